"""Turn failures that the user can fix, such as a full disk, into one log line with a remedy.

GPU out-of-memory errors are also saved next to the log, so that Snakemake's retries of the job fail immediately.
"""

import errno
import re
from contextlib import suppress
from pathlib import Path

from supcore.errors import SupError, lack_of_memory

# Operating system errors that the user can fix. Any other OSError is treated as a bug.
_FULL_OR_BROKEN_DISK = {errno.ENOSPC, errno.EDQUOT, errno.EFBIG, errno.EIO}
_REFUSED_ACCESS = {errno.EROFS, errno.EACCES, errno.EPERM, errno.ESTALE}
_TOO_MANY_FILES = {errno.EMFILE, errno.ENFILE}
_FIXABLE = _FULL_OR_BROKEN_DISK | _REFUSED_ACCESS | _TOO_MANY_FILES | {errno.ENAMETOOLONG}

FULL_GPU = "the GPU is out of memory"
# For each rule, the settings that determine its GPU memory use.
_GPU_SETTINGS = {
    "train_sup": "sups.batch or image_size",
    "search_stripes": "image_size",
    "own_attack": "the batch of your attack or image_size",
    "train_stereo": "batch or crop_size of the network's recipe in training",
    "finetune_stereo": "batch or crop_size of the network's recipe in finetuning",
    "evaluate_clean": "evaluation.batch or image_size",
    "evaluate_perturbed": "evaluation.batch or image_size",
    "evaluate_study": "evaluation.batch or image_size",
    "save_outputs": "image_size",
    "save_clean_outputs": "image_size",
    "draw_scenes": "image_size",
}
# An out-of-memory message that contains one of these words refers to GPU memory.
_GPU_WORDS = re.compile("CUDA|cuDNN|CUBLAS|HIP")


def explain_error(error: BaseException, rule: str = "") -> str | None:
    """Return a one-line message with a remedy if the user can fix the error, and None otherwise.

    Args:
        error: the exception that the job raised.
        rule: the name of the job's rule, which determines the settings that the remedy mentions.
    """
    shortage = lack_of_memory(error)
    if shortage and _GPU_WORDS.search(shortage):
        settings = _GPU_SETTINGS.get(rule, "the batch or the image_size")
        return f"{FULL_GPU} ({shortage}); lower {settings}, or use a GPU with more free memory"
    if shortage:
        return f"out of memory ({shortage}); lower the batch or the image_size, or raise resources.mem_mb"
    if isinstance(error, SupError):
        return str(error)
    if isinstance(error, OSError) and error.errno in _FIXABLE:
        return _explain_file_error(error)

    # On a full disk, some writers, such as Matplotlib's PDF writer, fail again when they close their file. The second
    # error does not mention the disk, so the chain of causes is searched as well.
    cause = error.__cause__ or error.__context__
    while cause is not None:
        if isinstance(cause, OSError) and cause.errno in _FULL_OR_BROKEN_DISK:
            return _explain_file_error(cause)
        cause = cause.__cause__ or cause.__context__
    return None


def _explain_file_error(error: OSError) -> str:
    """Return a one-line message with a remedy for a file that cannot be read or written."""
    file = "a file" if error.filename is None else error.filename
    if error.errno in _TOO_MANY_FILES:
        remedy = "raise the limit of open files (ulimit -n), or run fewer jobs at once"
    elif error.errno == errno.ENAMETOOLONG:
        remedy = "choose shorter names, or other folders with pathvars"
    else:
        remedy = "free space, fix the permissions, or choose other folders with pathvars"
    return f"{file}: {error.strerror}; {remedy}"


# ---- errors that a retry cannot fix ---------------------------------------------------------------------------------
def note_lasting_error(log: Path, error: str) -> None:
    """Save a GPU out-of-memory error, so that retries of the job fail immediately. Other errors are ignored.

    Snakemake retries a job after any error, with more host memory each time, which cannot fix a lack of GPU memory.

    Args:
        log: the job's log file. The error is saved next to it, because Snakemake deletes the log before a retry.
        error: a message returned by :func:`explain_error`.
    """
    if error.startswith(FULL_GPU):
        with suppress(OSError):
            _note_file(log).write_text(error, encoding="utf-8")


def lasting_error(log: Path, attempt: int) -> str | None:
    """Return the error that :func:`note_lasting_error` saved in an earlier attempt of this job, or None.

    Args:
        log: the log file of the job.
        attempt: the number of the current attempt, starting at 1.
    """
    note = _note_file(log)
    if attempt <= 1:
        # This is a new run. Discard the error of an earlier run, because the settings may have changed.
        with suppress(OSError):
            note.unlink()
        return None
    try:
        return note.read_text(encoding="utf-8")
    except OSError, UnicodeDecodeError:
        return None


def _note_file(log: Path) -> Path:
    return log.with_suffix(".lasting_error")
