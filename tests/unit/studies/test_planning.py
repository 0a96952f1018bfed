"""The studies of a configuration: their classes and their figures."""

import copy
import subprocess
import sys

import pytest

from supcore.errors import SupError
from supcore.studies import find_study, make_study
from supcore.studies.corruptions import Corruptions
from supcore.studies.sampling_efficiency import SamplingEfficiency
from supcore.workflow.config.configuration import checked_plan
from supcore.workflow.planning.planned_studies import PlannedStudies
from tests.configurations import CONFIG


class FogOnly(Corruptions):
    """A study of a user that extends one of the library's."""

    def chosen(self):
        return [("none", 0), ("imagenet_c_fog", 1)]


def test_the_baseline_of_corruptions_is_evaluated_on_every_data_set():
    """Otherwise, the scores of the networks could not be made, and the run would fail after all evaluations."""
    config = copy.deepcopy(CONFIG)
    config["evaluation"]["datasets"]["things"] |= {"networks": ["wide"]}
    config["studies"] = {"corruptions": {"corruptions": "published", "baseline": "psmnet"}}
    with pytest.raises(SupError, match=r"corruptions\.baseline: unknown network on things 'psmnet'; known: wide"):
        checked_plan(config)


def test_a_data_set_without_any_of_a_study_s_networks_or_sources_has_no_figure():
    config = copy.deepcopy(CONFIG)
    config["sups"] |= {"batch": 2, "sources": {"psmnet": {"snapshots": [2]}, "wide": {"sizes": ["tile16"]}}}
    config["evaluation"]["datasets"]["things"] |= {"networks": ["wide"], "sources": ["wide"]}
    config["studies"] = {
        "corruptions": {"corruptions": "published", "networks": ["psmnet"]},
        "sampling_efficiency": {"sources": ["psmnet"]},
        "per_image": {"sources": ["wide"], "networks": ["psmnet"], "attacks": ["fgsm"]},
    }
    drawn = {"street": [], "things": []}
    for study, figures in PlannedStudies(checked_plan(config)).figures.items():
        for drawing in figures.values():
            if "dataset" in drawing.options:
                drawn[drawing.options["dataset"]].append(study)
    assert drawn["things"] == ["transfer"]
    assert len(drawn["street"]) == 5


@pytest.mark.parametrize("module", ["supcore.studies.sampling_efficiency", "supcore.studies.attacks"])
def test_a_study_of_the_library_may_have_another_name_and_an_earlier_module(module):
    """Its code is not the user's own, which would have to be hashed."""
    config = copy.deepcopy(CONFIG)
    config["studies"] = {"fewer_samples": {"study": f"{module}:SamplingEfficiency", "sources": ["psmnet"]}}
    config["sups"] |= {"batch": 2, "sources": {"psmnet": {"snapshots": [2]}}}
    studies = PlannedStudies(checked_plan(config))
    assert studies.own_code("fewer_samples") == []
    assert isinstance(studies.by_name["fewer_samples"], SamplingEfficiency)


def test_the_plan_of_a_run_loads_neither_pytorch_nor_pandas_for_its_studies():
    """They take seconds, at every start of Snakemake."""
    program = (
        "import sys; from supcore.studies import STUDIES, make_study\n"
        "for name in STUDIES: make_study(name, {})\n"
        "print({'torch', 'pandas', 'numpy', 'matplotlib', 'scipy'} & set(sys.modules))"
    )
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True)
    assert done.stdout.strip() == "set()"


def test_a_study_of_a_user_is_planned_and_made_by_the_same_class():
    """It may also extend one of the library's studies."""
    settings = {"study": f"{__name__}:FogOnly", "corruptions": "published"}
    assert find_study("fog", settings) is FogOnly
    assert make_study("fog", settings).chosen() == [("none", 0), ("imagenet_c_fog", 1)]


def test_a_study_without_a_docstring_is_described_by_its_name():
    class Fog(Corruptions):
        pass

    assert Fog.schema()["description"] == "Fog"
