"""``snakemake --sdm conda``, for somebody who has nothing but Snakemake and conda."""

import json
import os
import shutil
import subprocess
import tomllib

import pandas as pd
import pytest
import yaml

import supcore
from tests.workflow.conftest import REPOSITORY, SMOKE, copy_repository

PROJECT = tomllib.loads((REPOSITORY / "pyproject.toml").read_text())["project"]


def from_pip(environment):
    return set(yaml.safe_load((REPOSITORY / f"envs/{environment}.yaml").read_text())["dependencies"][-1]["pip"])


def test_the_environments_have_the_ranges_of_the_package():
    needed = {
        *PROJECT["dependencies"],
        *PROJECT["optional-dependencies"]["workflow"],
        *PROJECT["optional-dependencies"]["onnx"],
    }
    from_elsewhere = {name for name in needed if name.startswith(("torch", "snakemake"))}
    assert from_pip("jobs") >= needed - from_elsewhere
    assert from_pip("planning") <= needed


def test_every_rule_with_a_script_has_the_environment():
    text = "".join(path.read_text() for path in (REPOSITORY / "rules").glob("*.smk"))
    assert text.count('"../envs/jobs.yaml"') == text.count("    script:\n") > 30


@pytest.mark.slow
def test_the_transfer_table_is_made_from_snakemake_alone(tmp_path):
    if not shutil.which("micromamba"):
        pytest.skip("needs micromamba, to install conda")
    base, clone = tmp_path / "base", tmp_path / "clone"
    outside = {name: value for name, value in os.environ.items() if name != "PYTHONPATH"}
    outside |= {"PATH": f"{base / 'bin'}{os.pathsep}{os.environ['PATH']}", "OMP_NUM_THREADS": "1"}

    # As in the Makefile, only the modules that are imported get compiled. pip reads 0 as the option being given.
    outside.pop("PYTHONDONTWRITEBYTECODE", None)
    outside["PIP_NO_COMPILE"] = "0"

    def run(*command):
        done = subprocess.run(command, cwd=clone, env=outside, capture_output=True, text=True, check=False)
        assert done.returncode == 0, (done.stdout + done.stderr)[-4000:]

    clone.mkdir()
    copy_repository(clone)
    python = "python=" + (REPOSITORY / ".python-version").read_text().strip()
    run("micromamba", "create", "--yes", "--prefix", base, "--channel", "conda-forge", "conda", "pip", python)
    (snakemake,) = [name for name in PROJECT["optional-dependencies"]["workflow"] if name.startswith("snakemake[")]
    run(base / "bin/pip", "install", snakemake.replace("[reports]", ""))

    # The smallest run that has every rule of the table.
    only_psmnet = 'networks={"aanet": null}'
    options = ("--configfile", SMOKE, "--config", only_psmnet)
    run(base / "bin/snakemake", "--sdm", "conda", "--cores", "all", "results/tables/transfer.csv", *options)

    table = pd.read_csv(clone / "results/tables/transfer.csv")
    assert {"none", "noise", "psmnet"} <= set(table["source"])
    assert table["d1_mean"].between(0, 100).all()
    versions = json.loads((clone / "results/tables/transfer.json").read_text())["versions"]
    assert versions["supcore"] == supcore.__version__
    for folder in (base, clone):  # gigabytes, which pytest would keep
        shutil.rmtree(folder)
