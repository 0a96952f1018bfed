"""An attack with ``candidates`` waits for the other sources, and compares their SUPs."""

import pandas as pd
import pytest

from supcore.utils.files.tensors import read_tensors
from tests.workflow.project import SUP, Project


@pytest.mark.workflow
@pytest.mark.promise
def test_the_sups_and_stripes_of_other_sources_are_validated_and_their_pairs_count_as_seen(tmp_path):
    project = Project(tmp_path)
    config = project.config()
    config["datasets"]["mine"]["splits"]["further"] = "3:"
    sources = {
        "own": {"step_rule": "multistart", "steps": None, "continued_steps": 64, "batch": 1, "candidates": True},
        "stripes": {"network": "own", "stripes": 20, "training": {"dataset": "mine", "split": "further"}},
        "rows": {"pattern": {"period": 4}},
    }
    project.more = {"datasets": config["datasets"], "sups": config["sups"] | {"sources": sources}, "breadth": 2}
    project.make(SUP)
    history = pd.read_csv((tmp_path / SUP).with_name("history.csv"))
    assert list(history["step"][:3]) == [0, 0, 8]
    _, header = read_tensors(tmp_path / SUP)
    assert (len(header["seen_pairs"]), header["breadth"], header["device"]) == (3, 2, "cpu")
    project.more["breadth"], sources["own"]["breadth"] = 1, 2  # the source's key takes precedence
    assert not project.plan(SUP).rules

    sources["rows"]["pattern"]["period"] = 8
    assert project.plan(SUP).rules == {"fixed_pattern": 1, "train_sup": 1}
