"""Terminals of any encoding and logs of any width get whole lines."""

import io
import sys

import pytest

from supcore.cli.common.encoding import RUN_LOGGER, keep_lines_whole, print_any_letter
from tests.workflow.conftest import forked_snakemake

PATH = "data/" + "recordings_of_the_second_camera/" * 8 + "right/1.log"


@pytest.mark.parametrize(
    ("encoding", "shown"), [("ascii", b"\\xd7\\u2026"), ("latin-1", b"\xd7\\u2026"), ("utf-8", "×…".encode())]
)
def test_letters_that_the_terminal_lacks_are_printed_as_their_numbers(encoding, shown, monkeypatch):
    terminal = io.BytesIO()
    monkeypatch.setattr(sys, "stdout", io.TextIOWrapper(terminal, encoding))
    print_any_letter()
    print("×…", end="", flush=True)
    assert terminal.getvalue() == shown


def test_a_path_in_the_log_of_a_failed_run_stays_on_one_line(tmp_path):
    (tmp_path / "Snakefile").write_text(f'rule fail:\n    log: "{PATH}"\n    shell: "touch {{log}}; false"\n')
    keep_lines_whole()
    said = forked_snakemake(tmp_path, ["--cores", "1", "--logger", RUN_LOGGER]).stdout
    assert f"Log file: {PATH}\n" in said
