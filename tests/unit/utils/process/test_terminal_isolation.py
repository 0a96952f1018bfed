"""A command works in the environment of a notebook, and survives a closed terminal only under nohup."""

import os
import subprocess
import sys

import pytest

from tests.unit.cli.command import supcore

HANG_UP = """
import signal
from supcore.utils.process.terminal_isolation import prepare_process

signal.signal(signal.SIGHUP, signal.{hangup})
signal.signal(signal.SIGINT, signal.{interruption})
prepare_process()
try:
    signal.raise_signal(signal.SIGHUP)
    print("continued")
except KeyboardInterrupt:
    signal.raise_signal(signal.SIGHUP)
    print("cleaned up")
"""


@pytest.mark.parametrize(
    ("hangup", "interruption", "outcome"),
    [
        ("SIG_DFL", "default_int_handler", "cleaned up"),
        ("SIG_DFL", "SIG_IGN", "cleaned up"),  # a background command of a script
        ("SIG_IGN", "default_int_handler", "continued"),  # nohup
    ],
)
def test_a_hangup_interrupts_once_unless_it_is_ignored(hangup, interruption, outcome):
    script = HANG_UP.format(hangup=hangup, interruption=interruption)
    done = subprocess.run([sys.executable, "-c", script], capture_output=True, text=True, check=True)
    assert done.stdout == f"{outcome}\n"


def test_a_command_replaces_the_backend_of_a_notebook(monkeypatch):
    monkeypatch.setenv("MPLBACKEND", "module://matplotlib_inline.backend_inline")
    supcore("--version")
    assert os.environ["MPLBACKEND"] == "agg"
