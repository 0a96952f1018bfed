"""Outputs that are no plain files get the same bytes as a file, and stay what they are."""

import os
import subprocess

import pytest
import torch

from supcore.cli.main import main
from supcore.perturbation import StereoPerturbation
from tests.unit.cli.command import PAIR, STREETS, TOY, refused, run, supcore, write_short_transfer_table

pytestmark = pytest.mark.thorough

TRUTH = ("--disparity", STREETS / "disparity/street_0.png")
# Every command with an output, and its arguments; {sup} and {table} are files.
COMMANDS = {
    "attack": (*TOY, *PAIR, "--steps", 1),
    "evaluate": (*TOY, *PAIR, "--sup", "{sup}"),
    "defend": (*TOY, *PAIR, *TRUTH, "--steps", 1, "--crop-size", "64x64"),
    "show": ("{sup}",),
    "export-card": ("{sup}",),
    "leaderboard": ("{table}",),
    "table": ("{table}",),
}
TAKES_MINUTES = {"benchmark"}
FOLDERS = {"apply": ("{sup}", *PAIR), "cut": (STREETS / "left",)}


@pytest.fixture
def sup(tmp_path):
    generator = torch.Generator().manual_seed(0)
    path = tmp_path / "sup.safetensors"
    StereoPerturbation.random_signs((64, 64), (128, 256), 0.02, generator).save(path)
    return path


def test_the_tests_of_this_file_cover_every_command_with_an_output():
    with_output = {name for name, command in main.commands.items() if "output" in {p.name for p in command.params}}
    assert with_output == {*COMMANDS, *FOLDERS, *TAKES_MINUTES}


@pytest.mark.parametrize("name", COMMANDS)
@pytest.mark.slow
def test_standard_output_and_a_pipe_get_the_same_bytes_as_a_file(name, sup, tmp_path):
    table = write_short_transfer_table(tmp_path / "transfer.csv")
    command = [name, *(str(word).format(sup=sup, table=table) for word in COMMANDS[name])]
    formats = {"attack": ".safetensors", "defend": ".safetensors", "show": ".png", "table": ".tex"}
    file = tmp_path / f"file{formats.get(name, '')}"
    supcore(*command, "-o", file)
    content = file.read_bytes()
    assert run(*command, "-o", "-").stdout_bytes == content

    pipe = tmp_path / "pipe"
    os.mkfifo(pipe)
    received = tmp_path / "received"
    with received.open("wb") as target, subprocess.Popen(["cat", pipe], stdout=target) as reader:
        supcore(*command, "-o", pipe)
        reader.wait(timeout=60)
    assert received.read_bytes() == content
    assert pipe.is_fifo()


@pytest.mark.parametrize("name", FOLDERS)
def test_a_command_that_writes_a_folder_refuses_standard_output(name, sup):
    command = [name, *(str(word).format(sup=sup) for word in FOLDERS[name])]
    assert "this command writes a folder" in refused(*command, "-o", "-")
