"""The schema of a configuration takes its lists of names from the library's registries."""

import copy
import re
import subprocess
import sys

import pytest
import yaml

from supcore.attack import PER_IMAGE_ATTACKS
from supcore.corruptions import CORRUPTIONS, GROUPS
from supcore.data.layouts import GENERATED_LAYOUTS, LAYOUTS
from supcore.data.synthetic import SCENES
from supcore.errors import SupError
from supcore.networks import NETWORKS
from supcore.workflow.config.schema import REGISTRIES, complete_config, complete_schema
from tests.configurations import CONFIG, SCHEMA


def test_every_registry_is_used_by_the_schema():
    """And no other: an unknown one would only fail for a configuration that has the key."""
    text = repr(complete_schema({}, SCHEMA))
    assert set(re.findall(r"'registry': '([a-z -]+)'", text)) == set(REGISTRIES)


def test_other_tools_know_the_layouts_that_are_made():
    """They ignore registries, and would want the folder of a rendered data set."""
    assert tuple(yaml.safe_load(SCHEMA.read_text())["$defs"]["made_layout"]["enum"]) == GENERATED_LAYOUTS


@pytest.mark.parametrize(
    ("registry", "entries", "use"),
    [
        ("networks", NETWORKS, {"networks": {"n": {"architecture": "new", "weights": {"demo": {"untrained": True}}}}}),
        ("layouts", LAYOUTS, {"datasets": {"d": {"layout": "new", "root": "data", "splits": {"test": ":"}}}}),
        ("corruptions and groups", CORRUPTIONS, {"studies": {"corruptions": {"corruptions": ["new"]}}}),
        ("corruption groups", GROUPS, {"studies": {"corruptions": {"corruptions": "new"}}}),
        ("scenes", SCENES, {"datasets": {"d": {"layout": "synthetic", "scene": "new", "splits": {"test": 1}}}}),
        ("per-image attacks", PER_IMAGE_ATTACKS, {"studies": {"per_image": {"sources": ["n"], "attacks": ["new"]}}}),
    ],
)
def test_a_name_added_to_a_registry_is_known(registry, entries, use, monkeypatch):
    """The how-to pages promise one entry, and no list to keep beside it."""
    config = copy.deepcopy(CONFIG) | use
    with pytest.raises(SupError, match=f"'new' is not one of the {registry}; known: "):
        complete_config(copy.deepcopy(config), SCHEMA)
    monkeypatch.setitem(entries, "new", next(iter(entries.values())))
    complete_config(config, SCHEMA)


def test_numbers_inside_a_mapping_on_the_command_line_are_numbers():
    """Snakemake leaves them as text."""
    config = copy.deepcopy(CONFIG)
    config["sups"] |= {"epsilons": ["0.01"], "store_clean": "true"}
    config["studies"] = {"corruptions": "null"}
    complete_config(config, SCHEMA, typed=("sups", "studies"))
    assert config["sups"]["epsilons"] == [0.01]
    assert config["sups"]["store_clean"] is True
    assert config["studies"] == {}


@pytest.mark.parametrize(("typed", "value"), [((), "0.01"), (("sups",), "0.01x"), (("sups",), "[")])
def test_other_text_in_place_of_a_number_is_refused(typed, value):
    config = copy.deepcopy(CONFIG)
    config["sups"]["epsilons"] = [value]
    with pytest.raises(SupError, match=re.escape(f"config key sups.epsilons[0]: {value!r} is not of type 'number'")):
        complete_config(config, SCHEMA, typed=typed)


def test_given_values_stay_and_are_not_another_configuration_s_defaults():
    """Null is a value, too; config/README.md has a table of all defaults."""
    first, second = copy.deepcopy(CONFIG), copy.deepcopy(CONFIG)
    first["training"]["recipe"]["gradient_clip"] = None
    complete_config(first, SCHEMA)
    assert first["training"]["recipe"]["gradient_clip"] is None
    first["evaluation"]["metrics"].append("bad1")
    complete_config(second, SCHEMA)
    assert (second["evaluation"]["metrics"], second["training"]["recipe"]["gradient_clip"]) == ([], 5.0)


def test_planning_does_not_import_pytorch():
    """It costs more than planning itself, and every job plans again."""
    modules = "planned_studies, paper, overlap"
    code = f"import sys, supcore.workflow.upgrade; from supcore.workflow.planning import {modules}; print(*sys.modules)"
    loaded = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True).stdout.split()
    assert not {"torch", "cv2", "scipy", "pandas"} & set(loaded)
