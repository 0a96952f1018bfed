"""``supcore table`` prints what a paper shows of a run."""

import pytest

from supcore.evaluation import display_names
from supcore.utils.files.package_files import SHIPPED
from tests.unit.cli.command import refused, supcore

TRANSFER = SHIPPED / "reference_results/demo/transfer.csv"
LABEL = "transfer-tile48-0.02-synthetic-driving-ground-truth-d1"


@pytest.fixture(autouse=True)
def names(monkeypatch):
    """No name stays for other tests."""
    monkeypatch.setattr(display_names, "CHOSEN", {})


def test_a_printed_table_has_the_networks_sources_and_names_that_were_asked_for(tmp_path):
    assert LABEL in supcore("table", TRANSFER, "--list").splitlines()
    chosen = ["--label", LABEL, "--network", "psmnet", "--network", "raft_stereo", "--source", "raft_stereo"]
    printed = supcore("table", TRANSFER, *chosen, "--name", "raft_stereo=Ours", "--no-intervals", "--caption", "SUPs")
    body = printed.partition("\\toprule\n")[2].partition("\\bottomrule")[0]
    assert [line.partition(" &")[0] for line in body.splitlines()] == [
        "source",
        "\\midrule",
        "none (clean)",
        "random noise",
        "Ours",
        "\\cmidrule{1-3}",
        "highest",
    ]
    assert "source & PSMNet & Ours" in body
    assert "\\caption{SUPs}" in printed

    supcore("table", TRANSFER, "--label", LABEL, "-o", tmp_path / "table.md")
    assert (tmp_path / "table.md").read_text().count("| source") == 1


@pytest.mark.parametrize(
    ("options", "message"),
    [
        (["--label", "tile47"], "--label tile47: matches no table of "),
        (
            ["--caption", "SUPs"],
            "--caption: requires a single table, but 100 tables are selected; choose one with --label (see --list)",
        ),
        (["--name", "psmnte=Ours"], "--name psmnte: not in "),
        (["--source", "psmnte"], "the table has no source psmnte, only none, noise, psmnet, "),
    ],
)
def test_the_error_names_the_option_whose_value_the_table_lacks(options, message):
    assert message in refused("table", TRANSFER, *options)


def test_a_table_that_no_study_made_is_refused(tmp_path):
    (tmp_path / "spread.csv").write_text("run,d1_mean\n")
    assert "spread.csv: the file name is not the name of a study, and spread.json is missing; " in refused(
        "table", tmp_path / "spread.csv"
    )
