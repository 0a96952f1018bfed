"""Run ``supcore`` in this process."""

import pandas as pd
from click.testing import CliRunner

from supcore.cli.main import main
from supcore.utils.files.package_files import SHIPPED

STREETS = SHIPPED / "resources" / "streets"
PAIRS = ("--left", str(STREETS / "left"), "--right", str(STREETS / "right"))
HELD_OUT = ("--left", str(STREETS / "held_out" / "left"), "--right", str(STREETS / "held_out" / "right"))
PAIR = ("--left", str(STREETS / "left" / "street_0.png"), "--right", str(STREETS / "right" / "street_0.png"))
DEMO = ("--network", "psmnet", "--weights", "demo")
TOY = ("--network", "tests.toy_network:Toy")  # where any network will do


def write_short_transfer_table(path):
    """The demo's, with two of its networks as targets and sources."""
    table = pd.read_csv(SHIPPED / "reference_results/demo/transfer.csv", dtype=str)
    kept = ["psmnet", "raft_stereo"]
    table[table["target"].isin(kept) & table["source"].isin([*kept, "none", "noise"])].to_csv(path, index=False)
    return path


def run(*arguments):
    """The command's result: ``exit_code``, ``stdout``, ``stderr`` and both as ``output``."""
    return CliRunner().invoke(main, [str(argument) for argument in arguments])


def supcore(*arguments):
    """What a successful command prints on stdout."""
    done = run(*arguments)
    assert done.exit_code == 0, done.output
    return done.stdout


def refused(*arguments):
    """The one line that a command prints for an error of the user."""
    done = run(*arguments)
    assert done.exit_code == 1, done.output
    *_, line = done.stderr.splitlines()
    assert line.startswith("Error: ")
    return line
