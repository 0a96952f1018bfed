"""Which tables are copied before a run replaces them, and that no copy is ever overwritten."""

from types import SimpleNamespace

import pytest

from supcore import __version__
from supcore.utils.files import write_json, write_text
from supcore.workflow.upgrade import keep_earlier_tables


def keep(folder, release, text, output="tables/transfer.csv"):
    """Write a result of a release, and plan to replace it."""
    write_text(folder / output, text)
    write_json(folder / "record.json", {"versions": {"supcore": release}})
    result = SimpleNamespace(outputs={"table": [str(folder / output)]}, record_file=folder / "record.json")
    return keep_earlier_tables(folder, [result], dry_run=False)


@pytest.mark.parametrize(
    "output", ["tables/transfer.csv", "figures/a/b.png", "leaderboard.json", "leaderboard/a/row.json"]
)
def test_a_copy_is_made_once_and_never_changed(tmp_path, output):
    assert "supcore 0.13.0 wrote" in keep(tmp_path, "0.13.0", "first", output)
    assert keep(tmp_path, "0.13.0", "first", output) is None
    assert keep(tmp_path, "0.13.0", "second", output)
    copies = {copy.name: (copy / output).read_text() for copy in tmp_path.glob("*replaced*")}
    assert copies == {"replaced_0.13.0": "first", "replaced_0.13.0_2": "second"}


@pytest.mark.parametrize(("release", "output"), [(__version__, "tables/transfer.csv"), ("0.13.0", "sups/sup.png")])
def test_other_results_are_not_copied(tmp_path, release, output):
    assert keep(tmp_path, release, "text", output) is None
    assert not list(tmp_path.glob("*replaced*"))


def test_a_damaged_version_cannot_lead_out_of_the_folder(tmp_path):
    keep(tmp_path, "1/../../x", "text")
    assert [copy.name for copy in tmp_path.glob("replaced*")] == ["replaced_1_.._.._x"]
