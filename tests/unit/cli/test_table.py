"""``supcore table`` prints what a paper shows of a run."""

import shutil

import pandas as pd
import pytest

from supcore.evaluation import display_names
from supcore.utils.files.package_files import SHIPPED
from tests.unit.cli.command import refused, supcore

TRANSFER = SHIPPED / "reference_results/demo/transfer.csv"
LABEL = "transfer-tile48-0.02-synthetic-driving-ground-truth-d1"


@pytest.fixture(autouse=True)
def names(monkeypatch):
    """No name stays for other tests."""
    for registry in ("CHOSEN", "RUN", "_MINIATURES"):
        monkeypatch.setattr(display_names, registry, {})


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


@pytest.mark.parametrize(
    ("command", "file", "metadata", "message"),
    [
        (
            "leaderboard",
            "transfer.csv",
            None,
            "transfer.csv: cannot be ranked, because no metadata describes",
        ),
        ("table", "ranking.csv", None, "ranking.csv: cannot be printed without the metadata of its run; "),
        ("table", "ranking.csv", '{"settings": {"params": {"names": {}}}}', "transfer.csv: cannot be ranked, "),
        ("leaderboard", "transfer.csv", '{"settings": ', "transfer.json: is not the metadata file of a table; "),
    ],
)
def test_a_ranking_is_not_guessed(tmp_path, command, file, metadata, message):
    for name in ("transfer.csv", "ranking.csv"):
        shutil.copy(SHIPPED / "reference_results/guard" / name, tmp_path)
    if metadata:
        (tmp_path / "transfer.json").write_text(metadata)
    assert f"{tmp_path}/{message}" in refused(command, tmp_path / file)


def test_a_transfer_table_without_its_metadata_has_every_source_and_says_what_is_unknown(tmp_path):
    stored = pd.read_csv(SHIPPED / "reference_results/guard/transfer.csv", dtype=str)
    stored.query("reference == 'ground_truth'").to_csv(tmp_path / "transfer.csv", index=False)
    supcore("table", tmp_path / "transfer.csv", "--label", "d1", "-o", tmp_path / "table.md")
    printed = (tmp_path / "table.md").read_text()
    assert all(display_names.display_name(source) in printed for source in set(stored["source"]))
    assert "white-box attacks may be unmarked" in printed


@pytest.mark.parametrize("experiment", ["guard", "worst"])
def test_a_stored_run_is_ranked_as_its_stored_ranking(tmp_path, experiment):
    folder = SHIPPED / "reference_results" / experiment
    stored = pd.read_csv(folder / "ranking.csv").query("metric == 'd1'")
    assert "no gradients" not in supcore("leaderboard", folder / "transfer.csv", "-o", tmp_path / "board.csv")
    supcore("table", folder / "ranking.csv", "-o", tmp_path / "table.md")
    is_noted = "no white-box SUP was tested" in (tmp_path / "table.md").read_text()
    assert is_noted == stored["white_box"].isna().any()
    columns = ["target", "rank", "white_box", "transfer", "worst"]
    board = pd.read_csv(tmp_path / "board.csv")
    pd.testing.assert_frame_equal(board[columns], stored[columns].reset_index(drop=True), check_dtype=False)
