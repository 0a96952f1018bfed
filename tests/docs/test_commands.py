"""Configurations and Snakemake commands of the documentation can be planned; those of ``supcore`` run as written."""

import os
import re
import shlex
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from click.testing import CliRunner

from docs.extensions.stored_runs import RUNS
from supcore.cli.main import main
from supcore.evaluation import display_names
from tests.configurations import REPOSITORY, merged, planned
from tests.docs.blocks import PAGES, blocks
from tests.workflow.conftest import Workspace, forked_snakemake

CONFIGS = sorted(
    path.relative_to(REPOSITORY)
    for folder in ("config", "examples", "tests/workflow/config")
    for path in (REPOSITORY / folder).rglob("*.yaml")
    if path.name not in ("config.schema.yaml", "weights.yaml", "experiments.yaml") and not path.is_symlink()
)
PLANNABLE = {name: files for name, files in RUNS.items() if name != "released/transfer"}  # which needs ONNX files


def layers(path):
    """A configuration after those that its first line says it is merged into."""
    header = (REPOSITORY / path).read_text(encoding="utf-8").partition("\n\n")[0]
    command = re.search(r"--configfile ((?:\S+\.yaml ?)+)", header)
    if command:
        experiment = re.search(r"^experiment: (\S+)", (REPOSITORY / path).read_text(encoding="utf-8"), re.MULTILINE)
        below = [f"config/{file}" for file in RUNS[experiment[1]]] if experiment else []
        return [*below, *command[1].split()]
    for files in sorted(PLANNABLE.values(), key=len):
        if str(path).removeprefix("config/") in files[1:]:
            return [f"config/{file}" for file in files]
    below = re.search(r"(?:Adds to|Changes|On top of|after) (\S+\.yaml)", header)
    return [*(layers(below[1]) if below else ()), str(path)]


def snakemake_commands():
    """Arguments of every complete command in the pages: lines of shell blocks and code in the text."""
    lines = [line for block in blocks("bash") for line in block.code.splitlines()]
    for page in PAGES:
        lines += re.findall(r"`(snakemake [^`]+)`", page.read_text(encoding="utf-8"))
    found = {tuple(shlex.split(line, comments=True)[1:]) for line in lines if line.startswith("snakemake ")}
    return sorted(c for c in found if not re.search(r"…|<|\bFILE\b|\bNAME\b|--report|--sdm", " ".join(c)))


@pytest.fixture(scope="module")
def dry_run(tmp_path_factory):
    """Plans a command in a folder like the repository's, with the files that the pages tell a reader to write."""
    folder = Workspace(tmp_path_factory.mktemp("commands")).folder
    for name in ("config", "examples", "tests"):
        (folder / name).symlink_to(REPOSITORY / name)
    for block in blocks("yaml"):
        if name := re.match(r"# (\w+\.yaml)", block.code):
            (folder / name[1]).write_text(block.code)
    shutil.copy(REPOSITORY / "examples/compare.yaml", folder)  # as `supcore init compare` writes it

    def dry_run(*arguments):
        # Ours first: a command may end with "--" and its targets.
        ours = ["--snakefile", str(REPOSITORY / "Snakefile"), "--quiet", "all", "--cores", "1", "--dry-run"]
        dry = forked_snakemake(folder, [*ours, *arguments])
        assert dry.returncode == 0, dry.stdout[-2000:]

    return dry_run


@pytest.mark.parametrize("path", CONFIGS, ids=str)
def test_every_configuration_passes_its_checks(path, monkeypatch):
    monkeypatch.chdir(REPOSITORY)
    planned(merged(layers(path)))


@pytest.mark.workflow
@pytest.mark.slow
@pytest.mark.parametrize("path", CONFIGS, ids=str)
def test_every_configuration_can_be_planned(path, dry_run):
    dry_run("--quiet", "all", "--configfile", *layers(path))


@pytest.mark.workflow
@pytest.mark.slow
@pytest.mark.parametrize("name", PLANNABLE)
def test_every_experiment_can_be_planned(name, dry_run):
    dry_run("--config", f"experiment={name}")


# Tests of the workflow plan or run the same configurations.
PLANNED_ELSEWHERE = (
    "--cores all",
    "--cores all --configfile config/config.yaml config/overlays/demo/studies.yaml",
    "--cores all --configfile config/paper.yaml",
    "--cores 2 --configfile config/config.yaml examples/own_corruption.yaml",
    "--cores 2 --configfile config/config.yaml examples/own_study.yaml",
)


COMMANDS = [command for command in snakemake_commands() if " ".join(command) not in PLANNED_ELSEWHERE]


@pytest.mark.workflow
@pytest.mark.promise
@pytest.mark.parametrize("command", COMMANDS, ids=" ".join)
def test_every_command_can_be_planned(command, dry_run):
    dry_run(*command)


def supcore_commands():
    """Arguments of the commands of every page, by page."""
    found = {}
    for block in blocks("bash"):
        for line in block.code.replace("\\\n", " ").splitlines():
            if line.startswith("supcore ") and not block.skipped:
                found.setdefault(block.page, []).append(shlex.split(line, comments=True)[1:])
    return found


@pytest.mark.slow
@pytest.mark.parametrize("page", supcore_commands())
def test_commands_of_a_page_run(page, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PATH", str(Path(sys.executable).parent), prepend=os.pathsep)
    for name in ("resources", "examples"):
        (tmp_path / name).symlink_to(REPOSITORY / name)
    shutil.copytree(REPOSITORY / "reference_results/demo", tmp_path / "results/tables")
    monkeypatch.setattr(display_names, "CHOSEN", {})
    for arguments in supcore_commands()[page]:
        if arguments[0] == "run":  # planned, in a process of its own as any Snakemake
            command = [sys.executable, "-m", "supcore.cli", "run", "--dry-run", *arguments[1:]]
            subprocess.run(command, env={**os.environ, "PYTHONPATH": str(REPOSITORY)}, check=True)
            continue
        # One step suffices here: by default, an attack continues until it converges.
        is_converging = arguments[0] == "attack" and "--weights" in arguments and "--steps" not in arguments
        done = CliRunner().invoke(main, [*arguments, "--steps", "1"] if is_converging else arguments)
        assert done.exit_code == 0, (arguments, done.output)


def test_commands_and_configurations_are_found():
    """Without any, all tests above would pass."""
    assert len(CONFIGS) >= 13
    assert len(snakemake_commands()) >= 14
    assert len(supcore_commands()["docs/how-to/own-pairs.md"]) == 6
