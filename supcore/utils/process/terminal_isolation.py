"""Make a command or a workflow run independent of the terminal or notebook that started it."""

import os
import signal
import threading


def prepare_process() -> None:
    """Override an inherited Matplotlib backend, and treat a closed terminal as Ctrl-C.

    Only programs call this function. The library leaves the process of its caller unchanged.
    """
    # A notebook exports its own backend, and importing Matplotlib fails if that backend is not installed here. Figures
    # are only written to files, so no other backend is needed. Jobs inherit the variable.
    if "MPLBACKEND" in os.environ:
        os.environ["MPLBACKEND"] = "agg"

    # Under nohup, SIGHUP is ignored and must remain ignored.
    is_main_thread = threading.current_thread() is threading.main_thread()
    if is_main_thread and hasattr(signal, "SIGHUP") and signal.getsignal(signal.SIGHUP) is signal.SIG_DFL:
        signal.signal(signal.SIGHUP, _interrupt)


def _interrupt(*_: object) -> None:
    """Handle SIGHUP as Ctrl-C, so that the run cancels its jobs and releases its lock."""
    # Both the shell and the kernel send SIGHUP. A second interruption would abort the cleanup.
    signal.signal(signal.SIGHUP, signal.SIG_IGN)
    _discard_output_to_closed_terminal()
    # SIGINT may be ignored, as in a script's background command, so raise the interrupt directly.
    if signal.getsignal(signal.SIGINT) is signal.SIG_IGN:
        raise KeyboardInterrupt
    if os.getpgrp() == os.getpid():
        # If no shell forwards SIGHUP, the jobs have not received it, and Snakemake would wait for them to finish.
        os.killpg(os.getpid(), signal.SIGINT)
    else:
        signal.raise_signal(signal.SIGINT)


def _discard_output_to_closed_terminal() -> None:
    """Redirect stdout and stderr to the null device if they are closed, so that printing does not raise an error."""
    for descriptor in (1, 2):
        try:
            os.write(descriptor, b"")
        except OSError:
            null_device = os.open(os.devnull, os.O_WRONLY)
            os.dup2(null_device, descriptor)
