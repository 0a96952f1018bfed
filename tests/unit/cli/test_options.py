"""Options take the spellings that papers and people use."""

import signal

import click
import pytest

from supcore.cli.benchmark import _resuming_device
from supcore.cli.common.options import Epsilon, Size, continuable
from supcore.utils.runtime.resume import save_checkpoint
from tests.unit.cli.command import refused, run


@pytest.mark.parametrize("text", ["256x640", "256X640", "256×640", " 256 x 640 "])
def test_a_size_may_be_written_with_any_cross_and_with_spaces(text):
    assert Size().convert(text, None, None) == (256, 640)


@pytest.mark.parametrize(("text", "value"), [("0.02", 0.02), ("8/255", 8 / 255), ("1", 1.0), ("2e-2", 0.02)])
def test_an_epsilon_may_be_a_number_or_a_fraction(text, value):
    assert Epsilon().convert(text, None, None) == value


@pytest.mark.parametrize("text", ["0", "8", "8/0", "eight", "-0.1", "nan"])
def test_an_epsilon_outside_of_0_to_1_is_refused(text):
    with pytest.raises(click.BadParameter, match=r"write 0\.02 or 8/255"):
        Epsilon().convert(text, None, None)


EVALUATE = ("evaluate", "--network", "psmnet", "--weights", "w.pth", "--left", "left", "--right", "r*.png", "--sup")


@pytest.mark.parametrize(
    ("command", "output", "message"),
    [
        (("leaderboard", "a.csv", "table.csv"), "./table.csv", "is an input of this command; choose another output"),
        ((*EVALUATE[:3], "--dataset", "x", "--root", "left", "--layout-option", "csv=a.csv"), "left/a.csv", "an input"),
        ((*EVALUATE, "s.pth"), "left/0.png", "is an input"),
        ((*EVALUATE, "s.pth"), "right.png", "is an input"),
        (("attack", *EVALUATE[1:-1]), "w.pth", "is an input"),
        (("attack", *EVALUATE[1:-1]), "sup.npy", "must end with .safetensors or .pth; rename it"),
        ((*EVALUATE, "s.pth"), "errors.xlsx", "this command writes text, not .xlsx files"),
        ((*EVALUATE, "s.pth"), "left", "is a folder; add the name of a file"),
        (("export-card", "s.pth"), "table.csv/card.md", "table.csv is not a folder; choose another folder"),
        (("apply", "s.pth", *EVALUATE[5:-1]), "table.csv", "table.csv is not a folder; choose another folder"),
    ],
)
def test_an_output_that_is_an_input_or_has_a_wrong_format_is_refused_before_any_work(
    command, output, message, tmp_path, monkeypatch
):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "left").mkdir()
    for name in ("table.csv", "w.pth", "right.png", "left/0.png", "left/a.csv"):
        (tmp_path / name).write_text(name)
    line = refused(*command, "-o", output)
    assert message in line
    assert output.removeprefix("./") in line
    assert (tmp_path / "left/0.png").read_text() == "left/0.png"


def test_a_pattern_that_the_shell_replaced_is_explained():
    done = run("evaluate", "--network", "psmnet", "--left", "l/1.png", "l/2.png", "--right", "r/1.png", "r/2.png")
    assert "extra arguments (l/2.png r/2.png). Put patterns such as 'left/*.png' in quotes" in done.stderr


@pytest.mark.parametrize(
    ("checkpoint", "line"),
    [
        (None, "Rerun the same command to resume."),
        ("saved", "Rerun the same command to resume."),
        ("not saved", "Nothing was saved yet, so rerunning the command starts from the beginning."),
    ],
)
def test_an_interruption_says_how_to_continue(tmp_path, capsys, checkpoint, line):
    (tmp_path / "saved").touch()
    signal.signal(signal.SIGINT, signal.default_int_handler)  # which a shell sets to ignore for jobs in the background
    with pytest.raises(SystemExit), continuable(checkpoint and tmp_path / checkpoint):
        signal.raise_signal(signal.SIGINT)
    assert capsys.readouterr().err == f"\nStopped. {line}\n"
    assert signal.getsignal(signal.SIGINT) is signal.default_int_handler


@pytest.mark.parametrize(
    ("option", "begun_on", "device"), [("auto", "cpu", "cpu"), ("auto", "cuda", "auto"), ("cuda", "cpu", "cuda")]
)
def test_by_default_a_benchmark_that_was_begun_on_the_cpu_resumes_there(tmp_path, option, begun_on, device):
    save_checkpoint(tmp_path / "unfinished", {"job": {"device": begun_on}})
    assert _resuming_device(option, tmp_path / "unfinished") == device


@pytest.mark.parametrize(("command", "option"), [("attack", "--alpha"), ("defend", "--learning-rate")])
@pytest.mark.parametrize("text", ["nan", "inf"])
def test_a_number_that_is_not_finite_is_refused(command, option, text):
    assert "not a finite number" in run(command, option, text).output
