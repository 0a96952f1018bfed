"""Metrics: an entry in the table is all that it takes, and optional ones change nothing else."""

from dataclasses import replace
from importlib import import_module
from runpy import run_path

import numpy as np
import pytest
import torch
from click.testing import CliRunner

from supcore.data.dataset import StereoDataset, resize_disparity
from supcore.data.image_io import write_image
from supcore.errors import SupError
from supcore.evaluation.conditions import Condition
from supcore.evaluation.metric_registry import METRICS, Metric, added_metric_code, optional_metrics
from supcore.evaluation.own_pairs_summary import summary
from supcore.evaluation.per_image_errors import evaluate, write_records
from supcore.metrics import mean_over_pixels, valid_pixels
from supcore.reporting.plots.bars import transfer_bars, transfer_heatmap
from supcore.reporting.plots.curves import error_against_epsilon
from supcore.reporting.statistics.summary import TRANSFER_COLUMNS, write_csv
from supcore.reporting.tabular.stored_tables import read_csv, read_records
from supcore.studies import make_study
from supcore.workflow.config.schema import names_in

OCCLUDED = 20  # columns at the left border that the right camera does not see


@pytest.fixture(scope="module")
def target(make_target, make_samples):
    return make_target(make_samples(3, seed=4))


@pytest.fixture(scope="module")
def conditions(attack):
    """Clean images, and an attack in the place of the network's own SUP."""
    return [Condition("none"), replace(attack, source="psmnet")]


@pytest.fixture(scope="module")
def records(target, conditions):
    return evaluate(target, conditions)


@pytest.fixture(scope="module")
def records_with_more(target, conditions):
    """The same with two optional metrics."""
    return evaluate(replace(target, metrics=("bad3", "bad0.5")), conditions)


def clean_error(target, image):
    """The error of every pixel of a clean image, H×W in pixels."""
    prediction = np.load(target.clean_predictions)[image, 0]
    return np.abs(prediction - target.pairs[image].disparity[0].numpy())


# ---- a new metric ----------------------------------------------------------------------------------------------------
def accuracy(disparity, reference, mask=None):
    """Percentage of pixels within 1 px."""
    return 100 * mean_over_pixels((disparity - reference).abs() <= 1, valid_pixels(reference, mask))


@pytest.fixture
def new_metric(monkeypatch):
    """An entry in the table for the function above."""
    metric = Metric(f"{__name__}:accuracy", "Accuracy", "%", "ACC", higher_is_better=True)
    monkeypatch.setitem(METRICS, "accuracy", metric)


@pytest.fixture
def new_records(new_metric, target, conditions):
    return evaluate(replace(target, metrics=("accuracy",)), conditions)


def test_the_code_of_an_added_metric_is_identified_and_that_of_the_included_ones_is_not(tmp_path, monkeypatch):
    assert added_metric_code(optional_metrics()) == []
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setitem(METRICS, "mine", Metric("my_metric:error", "Mine", "px", "mine"))
    codes = set()
    for body in ("return 1", "return 2", "return 1"):
        (tmp_path / "my_metric.py").write_text(f"def error(): {body}")
        codes.update(added_metric_code(["bad1", "mine"]))
    assert len(codes) == 2


def test_a_new_metric_is_in_records(new_records, target):
    clean = new_records[new_records["source"] == "none"]
    expected = [100 * (clean_error(target, image) <= 1).mean() for image in range(3)]
    assert clean["accuracy"].tolist() == pytest.approx(expected)


def test_a_new_metric_is_in_tables(new_records, transfer_table):
    table = transfer_table(new_records)
    columns = [name for name in table if name.startswith("accuracy")]
    assert columns == ["accuracy_mean", "accuracy_std", "accuracy_ci_low", "accuracy_ci_high"]
    captions = [matrix.caption.partition(" on ")[0] for matrix in make_study("transfer", {}).matrices(table)]
    assert captions == ["D1 error (%)", "D1 error (%)", "Accuracy (%)", "Accuracy (%)", "EPE (px)", "EPE (px)"]


def test_a_new_metric_is_in_figures(new_records, transfer_table):
    table = transfer_table(new_records)
    for figure in (
        transfer_heatmap(table, metric="accuracy"),
        transfer_bars(table, metric="accuracy"),
        error_against_epsilon(table, "street", metric="accuracy"),
    ):
        labels = []
        for axes in figure.axes:
            labels += [axes.get_xlabel(), axes.get_ylabel()]
        assert "Accuracy (%)" in labels


@pytest.mark.usefixtures("new_metric")
def test_a_new_metric_is_in_configurations_and_in_the_command_evaluate(new_records):
    assert "accuracy" in names_in("metrics")
    summarized = summary(new_records.replace({"source": {"psmnet": "sup"}}))
    assert "ACC (%)" in summarized.columns.get_level_values(1)
    # Read anew, because a command lists its choices when Python reads it.
    command = run_path(import_module("supcore.cli.evaluate").__file__)["evaluate"]
    help_text = CliRunner().invoke(command, ["--help"]).output
    about_metric = help_text.partition("--metric")[2].partition("--seed")[0]
    assert "accuracy" in about_metric


# ---- optional metrics ------------------------------------------------------------------------------------------------
def test_tables_have_their_statistics_before_the_published_numbers(
    records, records_with_more, transfer_table, tmp_path
):
    table = transfer_table(records_with_more)
    further = ["bad0.5_mean", "bad0.5_std", "bad0.5_ci_low", "bad0.5_ci_high"]
    further += ["bad3_mean", "bad3_std", "bad3_ci_low", "bad3_ci_high"]
    assert list(table.columns) == [*TRANSFER_COLUMNS[:-2], *further, *TRANSFER_COLUMNS[-2:]]
    assert table[TRANSFER_COLUMNS].equals(transfer_table(records)), "intervals do not depend on other metrics"

    attacked = "source == 'psmnet' and reference == 'clean'"
    expected = records_with_more.query(attacked)["bad3"].mean()
    assert table.query(attacked)["bad3_mean"].item() == pytest.approx(expected, abs=1e-6)

    write_csv(table, tmp_path / "table.csv")
    assert list(read_csv(tmp_path / "table.csv", TRANSFER_COLUMNS)) == TRANSFER_COLUMNS
    assert list(read_csv(tmp_path / "table.csv", TRANSFER_COLUMNS, further=True)) == [*TRANSFER_COLUMNS, *further]


def test_records_that_lack_an_optional_error_are_refused(records_with_more, tmp_path):
    incomplete = records_with_more.copy()
    incomplete.loc[0, "bad0.5"] = float("nan")
    write_records(incomplete, tmp_path / "r.csv")
    with pytest.raises(SupError, match=r"r\.csv: an image with valid pixels has no error value"):
        read_records([tmp_path / "r.csv"])


# ---- occlusions ------------------------------------------------------------------------------------------------------
def with_occlusions(samples, folder, images):
    """The pairs, of which those with the given indices have an occlusion mask."""
    mask = np.full((32, 64), 255, np.uint8)
    mask[:, :OCCLUDED] = 128
    file = folder / "seen.png"
    write_image(file, mask)
    return [replace(sample, visible=str(file) if index in images else "") for index, sample in enumerate(samples)]


def test_occluded_and_visible_pixels_have_rows_of_their_own(target, conditions, records, tmp_path):
    """A pair without an occlusion mask counts for neither."""
    samples = with_occlusions(target.pairs.samples, tmp_path, images=(0, 2))
    all_rows = evaluate(replace(target, pairs=StereoDataset(samples)), conditions)
    columns = {"ground_truth_visible": slice(OCCLUDED, None), "ground_truth_occluded": slice(OCCLUDED)}
    assert all_rows[~all_rows["reference"].isin(columns)].reset_index(drop=True).equals(records)

    for reference, columns_of_part in columns.items():
        rows = all_rows[all_rows["reference"] == reference]
        assert len(rows) == 6, "three clean images and three attacked ones"
        assert rows.loc[rows["image"] == 1, "n_valid"].tolist() == [0, 0]
        clean = rows[rows["source"] == "none"].set_index("image")
        for image in (0, 2):
            error = clean_error(target, image)[:, columns_of_part]
            assert clean.loc[image, "epe"] == pytest.approx(error.mean(), rel=1e-5)
            assert clean.loc[image, "n_valid"] == error.size


def test_occlusion_masks_are_resized_like_the_ground_truth(target, tmp_path):
    samples = with_occlusions(target.pairs.samples, tmp_path, images=(0,))
    stored = StereoDataset(samples).visible(0)
    small = StereoDataset(samples, (16, 24)).visible(0)
    assert stored.sum() == 32 * (64 - OCCLUDED)
    expected = resize_disparity(stored[0].numpy().astype(np.float32), (16, 24)) > 0
    assert torch.equal(small[0], torch.from_numpy(expected))
