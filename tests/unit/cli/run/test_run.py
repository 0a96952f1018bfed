"""``supcore init``, ``plan`` and ``run``, as far as that goes without a run; tests/workflow has one."""

import importlib.util
import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from supcore.cli.files import TEMPLATES
from supcore.cli.run import _sorted_arguments, default_config
from supcore.utils.files.package_files import shipped_file
from tests.configurations import REPOSITORY
from tests.unit.cli.command import refused, run, supcore

MISSING_PLUGIN = "running on SLURM needs snakemake-executor-plugin-slurm: pip install 'supcore[workflow,cluster]'"


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def without_slurm(tmp_path):
    """Run ``supcore`` with links to all installed packages except the SLURM plugins, next to a site's profile."""
    packages = tmp_path / "packages"
    packages.mkdir()
    for path in Path(pytest.__file__).parents[1].iterdir():
        if "slurm" not in path.name:
            (packages / path.name).symlink_to(path)
    Path("site").mkdir()
    Path("site/config.yaml").write_text("executor: slurm")
    environment = os.environ | {"PYTHONPATH": os.pathsep.join([str(REPOSITORY), str(packages)])}

    def run_command(*arguments):
        command = [sys.executable, "-S", "-m", "supcore", *arguments]
        return subprocess.run(command, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)

    return run_command


@pytest.mark.parametrize("template", TEMPLATES)
def test_a_template_refers_only_to_its_own_files(template):
    *_, last = supcore("init", template).splitlines()
    configuration = TEMPLATES[template][0]
    assert last.endswith(f" {configuration}")
    assert {path.name for path in Path().iterdir()} == set(TEMPLATES[template])
    assert "examples" not in Path(configuration).read_text()


def test_a_template_can_be_planned_after_its_lines_for_a_released_network_are_uncommented():
    supcore("init", "own-pairs")
    template = Path("own_pairs.yaml")
    template.write_text(re.sub("^  # (psmnet:|  weights:)", r"  \1", template.read_text(), flags=re.MULTILINE))
    planned = supcore("plan", "own_pairs.yaml")
    assert re.search(r"^psmnet +psmnet +tile64", planned, re.MULTILINE)


def test_init_replaces_no_existing_file():
    Path("foreign_network.py").write_text("mine")
    assert "foreign_network.py: already exists" in refused("init", "own-network")
    assert [path.read_text() for path in Path().iterdir()] == ["mine"]


@pytest.mark.parametrize(
    ("line", "options", "targets"),
    [
        ("a.csv --configfile x.yaml y.yaml b.csv", "--configfile x.yaml y.yaml", "a.csv b.csv"),
        ("--config seed=1 mode=c a.csv", "--config seed=1 mode=c", "a.csv"),
        ("-n --quiet rules a.csv --quiet b.csv", "-n --quiet rules --quiet", "a.csv b.csv"),
        ("--keep-going -j 2 --unlock", "--keep-going -j 2 --unlock", ""),
        ("a.csv -- --keep-going", "--keep-going", "a.csv"),  # as earlier releases asked for it
        ("-n -- a.csv", "-n", "a.csv"),
    ],
)
def test_options_and_targets_are_told_apart_as_by_snakemake(line, options, targets):
    assert _sorted_arguments(line.split()) == (options.split(), targets.split())


def test_a_configuration_that_cannot_be_read_is_one_line(tmp_path):
    assert "configuration papre.yaml: not found" in refused("run", "--configfile", "papre.yaml")
    file = tmp_path / "tab.yaml"
    file.write_text("\tseed: 1\n")
    for command in (("run", "--configfile", file), ("plan", file)):
        assert refused(*command).startswith(f"Error: {file}: found character")


@pytest.mark.parametrize("text", ["samples: a.tsv\n", "datasets: {a: b}\nnetworks: [c]\n", "- a list\n", ""])
def test_the_configuration_of_another_project_is_not_taken_for_the_demo(text, capsys):
    assert default_config() == str(shipped_file("config/config.yaml"))
    Path("config").mkdir()
    Path("config/config.yaml").write_text(text)
    assert default_config() == str(shipped_file("config/config.yaml"))
    assert "config/config.yaml is not a supcore configuration" in capsys.readouterr().err
    Path("config/config.yaml").write_text("sups: {steps: 1}\n")
    assert default_config() == "config/config.yaml"


def test_without_the_packages_of_the_workflow_one_line_says_what_to_install(monkeypatch):
    find = importlib.util.find_spec
    monkeypatch.setattr("supcore.utils.imports.find_spec", lambda name: None if name == "snakemake" else find(name))
    assert refused("run") == "Error: supcore run needs snakemake: pip install 'supcore[workflow]'"


@pytest.mark.parametrize("content", ["", "# sups: {steps: 12}\n", "{}"])
def test_an_empty_configuration_is_refused_unless_it_is_an_overlay(content, tmp_path):
    (tmp_path / "mine.yaml").write_text(content)
    as_overlay = run("plan", "config.yaml", tmp_path / "mine.yaml")
    assert (as_overlay.exit_code, as_overlay.stdout) == (0, run("plan", "config.yaml").stdout)
    assert "mine.yaml: contains no setting, so the file is ignored" in as_overlay.stderr
    assert "mine.yaml: contains no setting; add your settings" in refused("plan", tmp_path / "mine.yaml")


def test_the_default_configuration_needs_no_sups(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("config").mkdir()
    Path("config/config.yaml").write_text("networks: {}\nevaluation: {}\n")
    assert default_config() == "config/config.yaml"


@pytest.mark.promise
@pytest.mark.parametrize(
    "options", ["--workflow-profile slurm", "--executor slurm", "--profile site", "--slurm-requeue"]
)
def test_slurm_without_its_plugin_is_one_line(options, without_slurm):
    done = without_slurm("run", *options.split())
    assert done.returncode == 1
    assert done.stdout == f"Error: {MISSING_PLUGIN}\n"


@pytest.mark.promise
def test_a_dry_run_without_the_slurm_plugin_warns_and_plans(without_slurm):
    options = ("--workflow-profile", "slurm", "--profile=site", "--config", "device=cuda")
    done = without_slurm("run", "-n", "results/sups/psmnet/demo/tile64_eps0.02/seed0/sup.safetensors", *options)
    assert done.returncode == 0, done.stdout
    assert f"a real run would stop: {MISSING_PLUGIN}" in done.stdout
    assert re.search("^train_sup +1$", done.stdout, re.MULTILINE)
    assert "finds no GPU" not in done.stdout


def test_an_unknown_key_in_a_profile_is_named_without_the_usage_text():
    Path("site").mkdir()
    Path("site/config.yaml").write_text("kores: 2")
    done = run("run", "--profile", "site")
    assert done.exit_code == 2
    assert "unrecognized arguments: --kores=2" in done.stderr
    assert len(done.stderr.splitlines()) < 6
