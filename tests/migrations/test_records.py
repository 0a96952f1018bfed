"""What was recorded for an earlier release stays there for it."""

import json
import tarfile

import pytest

from tests.configurations import REPOSITORY
from tests.workflow.conftest import Workspace

pytestmark = pytest.mark.workflow

STORED = REPOSITORY / "tests/migrations/stored/f40571a.tar.xz"
SUP = "results/sups/own/trained/tile16_eps0.02/seed0/sup.safetensors"
RECORD = SUP.replace(".safetensors", ".json")


def test_reading_changes_no_record_and_a_run_only_adds_the_fingerprint(tmp_path, monkeypatch):
    with tarfile.open(STORED) as archive:
        archive.extractall(tmp_path, filter="data")
    monkeypatch.syspath_prepend(tmp_path)
    workspace = Workspace(tmp_path)

    def records(folder):
        files = (tmp_path / ".snakemake" / folder).rglob("*")
        return {file.name: file.read_bytes() for file in files if file.is_file()}

    before = records("metadata")
    provenance = json.loads(workspace.read(RECORD))
    assert "Changed for" not in workspace.plan(SUP, config="stored.yaml").text
    assert "Changed for" not in workspace.make(SUP, "--summary", config="stored.yaml")
    workspace.make(SUP, "--report", "report.html", config="stored.yaml")
    workspace.make(SUP, "--unlock", config="stored.yaml")
    assert json.loads(workspace.read(RECORD)) == provenance
    assert records("metadata") == before

    # Snakemake runs the job of a target whose rule has changed.
    assert f"{SUP}: reused" in workspace.make(SUP, config="stored.yaml")
    assert "Nothing to be done" in workspace.make(SUP, config="stored.yaml")
    taken_over = json.loads(workspace.read(RECORD))
    assert taken_over.pop("fingerprint")["settings"]["attack"]["steps"] == 4
    assert taken_over == provenance
