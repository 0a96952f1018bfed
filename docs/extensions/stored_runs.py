"""The configurations behind the folders of ``reference_results/``. They say what the names in a stored table are."""

from collections.abc import Iterator
from contextlib import contextmanager
from functools import cache
from pathlib import Path
from typing import Any
from unittest.mock import patch

from snakemake.utils import update_config

from supcore.evaluation import display_names
from supcore.evaluation.display_names import print_miniatures
from supcore.plan.plan import Plan
from supcore.studies import Study, make_study
from supcore.utils.files.yaml_files import read_yaml
from supcore.workflow.config.configuration import checked_plan
from supcore.workflow.config.schema import complete_config
from supcore.workflow.planning.paper import miniatures
from supcore.workflow.planning.planned_studies import PlannedStudies

REPOSITORY = Path(__file__).parents[2]
STORED = REPOSITORY / "reference_results"
EXPERIMENTS = read_yaml(REPOSITORY / "config/experiments.yaml")
RUNS = {name: tuple(entry["files"]) for name, entry in EXPERIMENTS.items()}


@cache
def plan_of(*files: str) -> Plan:
    """The plan of a run with these files in ``config/``."""
    config: dict[str, Any] = {}
    for file in files:
        update_config(config, read_yaml(REPOSITORY / "config" / file))
    complete_config(config, REPOSITORY / "config/config.schema.yaml")
    return checked_plan(config)


def study_of(folder: str, name: str) -> Study:
    """A study with the settings that it has in the experiment behind a folder."""
    return make_study(name, PlannedStudies(plan_of(*RUNS[folder])).by_name[name].settings)


def print_networks_of(folder: str) -> None:
    """From now on print the networks as they are in the run behind a folder."""
    files = RUNS.get(folder)
    print_miniatures(miniatures(plan_of(*files)) if files else {})


@contextmanager
def names_of(folder: str) -> Iterator[None]:
    """Use the sources and the display names of the run behind a folder, without affecting other tables."""
    plan = plan_of(*RUNS[folder])
    print_networks_of(folder)
    with (
        patch.dict(display_names.RUN, plan.names, clear=True),
        patch.dict(display_names.CHOSEN, plan.config.get("names", {})),
    ):
        yield
