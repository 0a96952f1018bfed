"""Printed tables of the studies: cells with the published numbers, and what is bold."""

import re

import pytest

from supcore.reporting.tabular.latex_tables import to_latex
from supcore.reporting.tabular.printed_tables import document, to_markdown
from tests.unit.studies.rows import class_rows, corruption_rows, matrices_of, study_rows

STUDIES = {name: rows for name, *rows in study_rows()}
# Label of one table per study, words of its caption, and its rows.
PRINTED = {
    "corruptions-none-kitti2015-ground-truth-d1-change": (
        "Change of D1 (%) on KITTI 2015 with respect to ground truth: corrupted images, no perturbation",
        "no corruption | 0.00 | 0.00",
        "Gaussian blur | 30.00 | 30.00",
        "Gaussian blur, published | 26.53 | 1.24",
        "JPEG | 200.00 | 200.00",
        "JPEG, published | 3.96 | 0.68",
    ),
    "corruptions-psmnet-tile64-0.02-kitti2015-ground-truth-d1": (
        "SUP from PSMNet, tiles of 64 × 64, epsilon 0.02",
        "Gaussian blur | **26.00 [25.00, 27.00]** | 52.00 [51.00, 53.00]",
        "JPEG | **60.00 [59.00, 61.00]** | 120.00 [119.00, 121.00]",
    ),
    "classes-aanet-tile64-0.02-kitti2015-clean-d1": (
        "with respect to the clean prediction: SUP from AANet",
        "road | **4.50 [3.50, 5.50]** | 9.00 [8.00, 10.00]",
        "sky | **15.00 [14.00, 16.00]** | 30.00 [29.00, 31.00]",
        "car | **7.50 [6.50, 8.50]** | 15.00 [14.00, 16.00]",
    ),
    "samples-tile64-0.02-kitti2015-ground-truth-d1": (
        "white-box SUPs as tiles of 64 × 64 during optimization, epsilon 0.02",
        "5000 | 20.00 [19.00, 21.00] | 20.00 [19.00, 21.00]",
        "10000 | 40.00 [39.00, 41.00] | 40.00 [39.00, 41.00]",
        "10000, published | 83.79 | 47.36",
        "43000 | **47.00 [46.00, 48.00]** | **47.00 [46.00, 48.00]**",
        "43000, published | 87.36 | 48.05",
    ),
    "per-image-aanet-0.01-kitti2015-ground-truth-d1": (
        "per-image and universal attacks on AANet, epsilon 0.01",
        "none (clean) | 2.00 [1.00, 3.00] | 2.00 [1.00, 3.00]",
        "none (clean), published | 1.50 | 1.50",
        "SUP, tiles of 16 × 16 | 10.00 [9.00, 11.00] | 10.00 [9.00, 11.00]",
        "SUP, tiles of 64 × 64 | 20.00 [19.00, 21.00] | 20.00 [19.00, 21.00]",
        "SUP, full image | 30.00 [29.00, 31.00] | 30.00 [29.00, 31.00]",
        "per image, I-FGSM | **44.00 [43.00, 45.00]** | **44.00 [43.00, 45.00]**",
        "per image, FGSM | 12.00 [11.00, 13.00] | 12.00 [11.00, 13.00]",
        "per image, FGSM, published | 35.91 | 23.07",
    ),
    "designs-tile64-0.02-kitti2015-ground-truth-d1": (
        "95 % interval over training seeds",
        "plain | 2.50 [-3.85, 8.85] | 3.50 [-2.85, 9.85] | 60.50 [54.15, 66.85] | 11.00 [4.65, 17.35]",
        "deform | 2.50 [-3.85, 8.85] | 3.50 [-2.85, 9.85] | **20.50 [14.15, 26.85]** | 11.00 [4.65, 17.35]",
    ),
    "finetuning-tile64-0.02-kitti2015-ground-truth-d1": (
        "white-box SUPs as tiles of 64 × 64, epsilon 0.02",
        "AANet | 40.00 [39.00, 41.00] | **4.00 [3.00, 5.00]** | 20.00 [19.00, 21.00]",
        "AANet, published | 48.43 | 3.62 | 25.54",
    ),
    "targeted-shift-5-tile64-0.02-kitti2015-goal-success": (
        "Within 3 px of the target (%) on KITTI 2015 with respect to the target: SUPs as tiles of 64 × 64 targeting",
        "none (clean) | 1.00 [1.00, 1.00] | 1.00 [1.00, 1.00]",
        "random noise | 2.00 [2.00, 2.00] | 2.00 [2.00, 2.00]",
        "near | **40.00 [40.00, 40.00]** | **40.00 [40.00, 40.00]**",
    ),
    "sizes-aanet-0.02-kitti2015-ground-truth-d1": (
        "SUPs from AANet in several sizes, epsilon 0.02",
        "tiles of 16 × 16 | 20.00 [19.00, 21.00] | 20.00 [19.00, 21.00]",
        "tiles of 64 × 64 | 30.00 [29.00, 31.00] | 30.00 [29.00, 31.00]",
        "full image | **40.00 [39.00, 41.00]** | **40.00 [39.00, 41.00]**",
    ),
}


def tables(study, published, table=None):
    """The matrices of a study by their labels, of its own rows or of others."""
    own, transfer, settings = STUDIES[study]
    found = matrices_of(study, own if table is None else table, transfer, published, settings)
    assert len({matrix.label for matrix in found}) == len(found)
    return {matrix.label: matrix for matrix in found}


def rows(matrix):
    return [re.sub(" +", " ", line).strip("| ") for line in to_markdown(matrix).split("\n\n")[1].splitlines()[2:]]


@pytest.fixture(scope="module")
def printed(published):
    """All printed tables by their labels."""
    return {label: matrix for study in STUDIES for label, matrix in tables(study, published).items()}


@pytest.mark.parametrize("label", PRINTED)
def test_cells_have_the_published_numbers_and_the_best_are_bold(printed, label):
    caption, *expected = PRINTED[label]
    assert rows(printed[label]) == expected
    assert caption in printed[label].caption


@pytest.mark.parametrize("study", STUDIES)
def test_every_study_has_complete_tables_in_both_languages_and_none_without_rows(published, study):
    found = list(tables(study, published).values())
    markdown, latex = document(found, to_markdown), document(found, to_latex)
    assert markdown.count("n = ") == latex.count("\\begin{tabular}") == latex.count("\\end{tabular}") == len(found) > 0
    assert latex.count("{") == latex.count("}")
    assert "nan" not in markdown
    assert all("40 images, " in to_markdown(matrix).split("\n\n")[2] for matrix in found)
    table, transfer, settings = STUDIES[study]
    none = None if table is None else table.iloc[:0]
    assert matrices_of(study, none, transfer.iloc[:0], published, settings) == []


def test_printed_corruptions_have_their_severity_if_there_are_several(published):
    found = tables("corruptions", published, corruption_rows(severities=(1, 3)))
    names = list(found["corruptions-none-kitti2015-ground-truth-d1"].cells.index)
    assert names == ["no corruption", "Gaussian blur 1", "Gaussian blur 3", "JPEG 1", "JPEG 3"]


@pytest.mark.parametrize(("half", "bold"), [(0.9, True), (1.1, False)])
def test_the_lowest_of_a_row_is_bold_only_if_the_intervals_do_not_overlap(published, half, bold):
    """D1 2 and 4, each ± half."""
    found = tables("corruptions", published, corruption_rows(half=half))
    matrix = found["corruptions-none-kitti2015-ground-truth-d1"]
    assert matrix.bold.loc["no corruption"].tolist() == [bold, False]


def test_published_classes_are_those_of_all_pairs_and_a_number_without_a_rival_is_not_bold(published):
    table = class_rows().assign(dataset="kitti2015_classes")
    own = tables("classes", published, table)["classes-aanet-tile64-0.02-kitti2015-classes-clean-d1"]
    assert rows(own)[1] == "road, published | – | 15.51"
    alone = tables("classes", published, table[table["target"] == "aanet"])
    assert not any(matrix.bold.any(axis=None) for matrix in alone.values())
