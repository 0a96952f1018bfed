"""The paper's table on students: which rows become one cell, and which published number stands beside it."""

from dataclasses import replace
from itertools import product

import pandas as pd
import pytest

from supcore.reporting.reproduction.claimed_errors import Run
from supcore.reporting.reproduction.distilled_table import distilled_table
from supcore.reporting.reproduction.published import load_published
from tests.configurations import REPOSITORY

PUBLISHED = load_published(REPOSITORY / "resources/published")
STUDENTS = {"first": "aanet", "second": "aanet", "baseline": "psmnet"}
RUN = Run({"psmnet": "psmnet", **STUDENTS}, {}, [], students={name: {} for name in STUDENTS})
TABLE = pd.DataFrame(product([*RUN.networks, "halfway"], repeat=2), columns=["source", "target"]).assign(
    dataset="kitti2015",
    size="tile64",
    epsilon=0.02,
    reference="ground_truth",
    origin=lambda rows: rows["source"] + " on " + rows["target"],
)


def test_training_runs_share_a_cell_with_the_papers_number_and_the_diagonal_stays_white_box():
    cells = distilled_table(TABLE, RUN, PUBLISHED).groupby(["source", "target"])
    assert cells["origin"].agg(list).to_dict() == {
        ("aanet_distilled", "aanet_distilled"): ["first on first", "second on second"],
        ("aanet_distilled", "psmnet"): ["first on psmnet", "second on psmnet"],
        ("psmnet", "aanet_distilled"): ["psmnet on first", "psmnet on second"],
        ("psmnet", "psmnet"): ["psmnet on psmnet"],
    }
    assert cells["published_d1"].mean().round(1).tolist() == [48.4, 61.7, 19.7, 87.7]


@pytest.mark.parametrize(
    ("table", "run"),
    [
        (TABLE, replace(RUN, students={})),
        (TABLE, replace(RUN, miniatures={"first": {}, "second": {}})),
        (TABLE.assign(dataset="street"), RUN),
        (TABLE.assign(reference="clean"), RUN),
    ],
    ids=["no students", "miniatures", "other data", "no ground truth"],
)
def test_there_is_no_table_without_a_student_that_the_paper_has_a_number_for(table, run):
    assert distilled_table(table, run, PUBLISHED).empty
