"""Terminals of any encoding get every letter."""

import io
import sys

import pytest

from supcore.cli.common.encoding import print_any_letter


@pytest.mark.parametrize(
    ("encoding", "shown"), [("ascii", b"\\xd7\\u2026"), ("latin-1", b"\xd7\\u2026"), ("utf-8", "×…".encode())]
)
def test_letters_that_the_terminal_lacks_are_printed_as_their_numbers(encoding, shown, monkeypatch):
    terminal = io.BytesIO()
    monkeypatch.setattr(sys, "stdout", io.TextIOWrapper(terminal, encoding))
    print_any_letter()
    print("×…", end="", flush=True)
    assert terminal.getvalue() == shown
