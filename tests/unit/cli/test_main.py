"""Help appears at once and has examples, and the lists have all entries."""

import re
import subprocess
import sys

import click
import pytest
from click.testing import CliRunner

from supcore.cli.main import Commands, main
from supcore.corruptions import CORRUPTIONS
from supcore.data.layouts import LAYOUTS
from supcore.networks import NETWORKS
from supcore.studies import STUDIES, find_study
from tests.unit.cli.command import supcore


def test_help_imports_neither_torch_nor_pandas():
    """They take seconds."""
    program = (
        "import sys\nfrom click.testing import CliRunner\nfrom supcore.cli.main import main\n"
        "assert CliRunner().invoke(main, ['--help']).exit_code == 0\n"
        "assert all(CliRunner().invoke(main, [name, '--help']).exit_code == 0 for name in main.commands)\n"
        "print(*{name.partition('.')[0] for name in sys.modules} & {'torch', 'numpy', 'pandas', 'cv2', 'matplotlib'})"
    )
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True)
    assert done.stdout.split() == []


def test_a_study_is_described_with_all_of_its_keys():
    for name in STUDIES:
        keys = re.findall(rf"^studies\.{name}\.(\w+).*\n    \S", supcore("studies", name), re.MULTILINE)
        assert keys == list(find_study(name, {}).keys)
    assert "studies.corruptions.corruptions (required)" in supcore("studies", "Corruptions")


@pytest.mark.parametrize(
    ("words", "cause"),
    [("attack --alpha nan", "--alpha"), ("--colour", "--colour"), ("nothing", "nothing"), ("apply", "Missing")],
)
def test_an_invalid_command_line_gets_one_line(words, cause):
    result = CliRunner().invoke(main, words.split())
    (line,) = result.output.splitlines()
    assert result.exit_code == 2
    assert cause in line


def test_the_list_of_commands_has_whole_sentences():
    """Click cuts those that do not fit."""
    assert "..." not in supcore("--help").partition("Commands:")[2]


@pytest.mark.parametrize("name", main.commands)
def test_every_command_shows_an_example_of_itself(name):
    shown = supcore(name, "--help" if name == "run" else "-h")
    assert f"  supcore {name}" in shown.partition("Examples:")[2]


@pytest.mark.parametrize(
    ("name", "registry"),
    [("networks", NETWORKS), ("corruptions", CORRUPTIONS), ("layouts", LAYOUTS), ("studies", STUDIES)],
)
def test_a_list_has_one_line_for_each_entry(name, registry):
    lines = [line for line in supcore(name).splitlines() if not line.startswith("stereo_matching/")]
    assert [line.split()[0] for line in lines if ".onnx" not in line] == list(registry)
    assert all(len(line.split()) > 1 for line in lines)


def test_the_lists_name_the_weights_of_networks_and_the_severities_of_corruptions():
    lines = {line.split()[0]: line for name in ("networks", "corruptions") for line in supcore(name).splitlines()}
    assert "demo, kitti15" in lines["psmnet"]
    assert "demo" not in lines["igev_stereo"]
    assert lines["quantization"].endswith("truncation to 8 bits; severity 1")
    assert lines["gaussian_noise"].endswith("; severities 1-6, random")


def test_lack_of_memory_is_an_error_of_one_line():
    greedy = click.Command("greedy", callback=lambda: bytearray(1 << 60))
    done = CliRunner().invoke(Commands(commands={"greedy": greedy}), ["greedy"])
    assert done.exit_code == 1
    remedy = "use smaller images, a smaller --batch or a larger machine"
    assert done.stderr == f"Error: out of memory (no more memory); {remedy}\n"
