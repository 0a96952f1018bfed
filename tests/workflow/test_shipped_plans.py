"""``supcore plan`` and a dry run work for every shipped configuration, experiment and template."""

import pytest

from supcore.cli.files import TEMPLATES
from supcore.utils.files.yaml_files import read_yaml
from tests.workflow.conftest import REPOSITORY, forked_snakemake, supcore

pytestmark = [pytest.mark.workflow, pytest.mark.promise]

EXPERIMENTS = read_yaml(REPOSITORY / "config/experiments.yaml")
# The files with a key `mode` are complete. Links are their earlier names.
COMPLETE = [
    file.name
    for file in sorted(REPOSITORY.glob("config/*.yaml"))
    if not file.is_symlink() and "mode" in read_yaml(file)
]
OF_NO_EXPERIMENT = [name for name in COMPLETE if [name] not in [entry["files"] for entry in EXPERIMENTS.values()]]


def check(folder, *files):
    listed = forked_snakemake(folder, ["plan", *files], main=supcore)
    assert (listed.returncode, "SUPs: " in listed.stdout) == (0, True), listed.stdout[-2000:]
    planned = forked_snakemake(folder, ["run", "-n", "--cores", "1", "--configfile", *files], main=supcore)
    assert planned.returncode == 0, planned.stdout[-2000:]
    assert "has no effect" not in planned.stdout
    assert "are not used" not in planned.stdout


@pytest.mark.parametrize("files", [*OF_NO_EXPERIMENT, "config.yaml benchmark.yaml"])
def test_a_configuration(tmp_path, files):
    check(tmp_path, *files.split())


@pytest.mark.parametrize("name", EXPERIMENTS)
def test_an_experiment(tmp_path, name):
    # This experiment names two ONNX files that the user has to provide.
    without_files = "networks: {hitnet: null, hitnet_int8: null}" if name == "released/transfer" else ""
    (tmp_path / "mine.yaml").write_text(f"experiment: {name}\n{without_files}")
    check(tmp_path, "mine.yaml")


@pytest.mark.parametrize("name", TEMPLATES)
def test_a_template(tmp_path, name):
    written = forked_snakemake(tmp_path, ["init", name], main=supcore).stdout
    check(tmp_path, *written.partition("--configfile")[2].split())
