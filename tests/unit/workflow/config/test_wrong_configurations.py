"""Configurations, checked in the same steps as by the workflow: what is wrong is one line that names the key."""

import copy
import json
import math
from datetime import date

import pytest
import yaml

from supcore.errors import SupError
from supcore.workflow.config.schema import check_config_files
from supcore.workflow.planning.planned_studies import PlannedStudies
from tests.configurations import ABSENT, CONFIG, REPOSITORY, changed, planned
from tests.refusal import check_refusal

DEMO = yaml.safe_load((REPOSITORY / "config/config.yaml").read_text())
WEIGHTS = "networks.psmnet.weights.demo"
TARGETS_ONLY = {name: network | {"target_only": True} for name, network in CONFIG["networks"].items()}
THEIRS = {"released": "authors"}
OURS = {"attack": "examples.own_attack:optimize"}
UNTRAINED = {"weights": {"fixed": {"untrained": True}}}
STUDIES_ONLY = {"split": "test", "weights": ["trained"], "studies_only": True}
OPTIONS = "config key networks.psmnet.options"
STREET, THINGS = ({"dataset": name, "split": "train"} for name in ("street", "things"))

# Key that is changed, its value, and how the line goes on behind "config key " and the key.
WRONG_VALUES = [
    # ---- types ----
    ("sups.sizes", "tile64", ": 'tile64' is not of type 'array'"),
    ("datasets", None, ": is empty; give it a value, or remove the key"),
    ("sups.seeds", [0, 10.0], "[1]: 10.0 is not of type 'integer'"),
    ("seed", True, ": True is not of type 'integer'"),
    ("sups.alpha", "1e-4", ": YAML reads '1e-4' as text; write the number with a point, as 1.0e-4"),
    ("sups.alpha", math.nan, ": nan is not of type 'number'"),
    ("training.recipe.learning_rate", math.inf, ": inf is not of type 'number'"),
    ("datasets", {2015: {}}, ": YAML reads it as the number 2015; put the text in quotes, such as '000150'"),
    ("networks", {"a\n": UNTRAINED}, r": 'a\n' does not match …; correct this key"),
    ("datasets.kitti.splits.test", "9" * 5000 + ":", ": '999…; correct this key"),
    ("weights_registry", "a\0b", r": 'a\x00b' does not match …; correct this key"),
    # ---- unknown values ----
    ("mode", "published", ": 'published' is not one of ['as_published', 'corrected']; correct this key"),
    ("sups.step_rule", "adam", ": 'adam' is not one of the step rules; known: spectral, clip, multistart"),
    ("networks.wide.architecture", "a:b:c", ": 'a:b:c' …; correct this key"),
    ("studies", {"depth": {}}, ".depth: unknown study; known: transfer, ranking, corruptions, …"),
    ("studies", {"depth": {"study": "nowhere:Depth"}}, ".depth.study: nowhere:Depth cannot be imported (…"),
    ("studies", {"depth": {"study": "pathlib:Path"}}, ".depth.study: pathlib:Path is not a subclass of "),
    ("sups.sizes", ["64"], "[0]: '64' does not match 'tile64' or 'tile64x128' or 'tall64' or 'full'; correct this key"),
    ("datasets.kitti.splits.test", "all", ": 'all' does not match ':' or ':160' or '160:'; correct this key"),
    ("sups.epsilons", [1.0e-12], "[0]: 1e-12 is less than the minimum of …; correct this key"),
    ("sups.epsilons", [8], "[0]: 8 is greater than the maximum of 1; correct this key"),
    ("sups.epsilons", [0.02, 0.02], ": [0.02, 0.02] has non-unique elements; correct this key"),
    # ---- references that point nowhere ----
    ("sups.training", {"dataset": "city", "split": "x"}, ": unknown dataset 'city'; known: street, things, kitti"),
    ("sups.validation", {"dataset": "street", "split": "x"}, ": dataset street has no split 'x'; known: train, vali"),
    ("evaluation.datasets.things", {"split": "x", "weights": ["demo"]}, ": dataset things has no split 'x'; known: "),
    (
        "evaluation.datasets.street.weights",
        ["kitti12"],
        ": none of kitti12 is in networks.psmnet.weights, which lists: demo, trained, kitti15; add one of these to "
        "evaluation.datasets.street.weights",
    ),
    ("evaluation.datasets.street.networks", ["b"], ": unknown network 'b'; known: psmnet, wide"),
    ("sups.weights", ["kitti12"], ": none of kitti12 is in networks.psmnet.weights, which lists: demo, "),
    ("sups.network_alpha", {"psmnt": 0.1}, ": unknown network 'psmnt'; did you mean psmnet? Known: psmnet, wide"),
    ("sups.sources", {"psm": {}}, ".psm: unknown network 'psm'; did you mean psmnet? Known: psmnet, wide"),
    ("sups.sources", {"wide": {}, "pssmnet": {}}, ".pssmnet: unknown network 'pssmnet'; did you mean psmnet?"),
    ("sups.sources", {"none": {"network": "wide"}}, ".none: this name is reserved for a control; choose another one"),
    ("sups.sources", {"noise": {"network": "wide"}}, ".noise: this name is reserved for a control; choose another one"),
    ("sups.sources", {"x": {"networks": ["wide", "b"]}}, ".x: unknown network 'b'; known: psmnet, wide"),
    ("sups.sources", {"wide": {"training": STREET | {"split": "x"}}}, ".wide.training: dataset street has no split"),
    ("networks.wide.weights.trained.train", "other", ": training.other does not exist"),
    ("training.recipe.datasets", [STREET, THINGS | {"split": "x"}], "[1]: dataset things has no split 'x'; known: "),
    ("training.recipe.validation", [{"dataset": "x", "split": "test"}], "[0]: unknown dataset 'x'; known: "),
    ("names", {"pssmnet": "Ours"}, ": unknown network, source or dataset 'pssmnet'; did you mean psmnet?"),
    # ---- options ----
    ("datasets.kitti.layout_options", {"subset": "TRAIN"}, ": layout kitti2015: unknown option subset; known: "),
    ("datasets.things.layout_options", {"gray": True}, ": {'gray': True} has no meaning here; remove it"),
    # ---- contradictions ----
    (WEIGHTS, {"bundled": "a", "registry": "b"}, ": give exactly one of bundled, registry"),
    (WEIGHTS, {"hub": "me/stereo"}, ": 'file' is a dependency of 'hub'; correct this key"),
    (WEIGHTS, {"hub": "stereo", "file": "w.pth"}, ".hub: stereo is no repository; write owner/name"),
    # ---- the short form of a network ----
    ("networks.aanet", {}, ".weights: is missing; specify one of kitti15, kitti12, … or the path of a file"),
    ("networks.aanet", {"weights": "kitti"}, ".weights: … not listed; choose from kitti15, "),
    ("networks.anynet", {"weights": "demo"}, ".weights: network anynet: has no demo weights; "),
    ("networks.aanet", {"weights": "hf://me"}, ".weights: hf://me: is not a file on the Hugging Face Hub; "),
    ("networks.aanet", {"weights": "kitti15", "key": "ema"}, ".key: applies only if weights is the path of a file; "),
    ("networks.ours", {"weights": "mine.pth"}, ": unknown network 'ours'; specify one of these as its architecture: "),
    ("networks.ours", {"architecture": "a.onnx", "weights": "a.pth"}, ".weights: an ONNX file contains its weights; "),
    ("sups.weights", ABSENT, ": is missing, and psmnet has several weights; list those to use, such as [demo]"),
    # ---- further contradictions ----
    ("networks", TARGETS_ONLY, ": every network is target_only, so no SUP can be optimized; remove target_only"),
    ("sups.sizes", ["tile65"], ": tile65 is larger than the image_size 64x128; choose smaller tiles"),
    ("sups.sizes", ["full", "tile64x129"], ": tile64x129 is larger than the image_size 64x128"),
    ("sups.sources", {"wide": {"sizes": ["tile96"]}}, ".wide.sizes: tile96 is larger than the image_size 64x128"),
    ("sups.sources", {"x": {"network": "wide", "networks": ["wide"]}}, ".x: specify network or networks, not both"),
    (
        "sups.sources",
        {"x": THEIRS | {"networks": ["wide", "psmnet"]}},
        ".x: … belong to one network; specify only that network",
    ),
    ("sups.epsilon_alpha", {"small": 0.1}, ": 'small' is not of type 'number'"),
    ("sups.epsilon_alpha", {2: 0.1}, ": 2 is greater than the maximum of 1; correct this key"),
    ("sups.sources", {"psmnet": THEIRS | {"snapshots": [1]}}, ".psmnet.snapshots: has no effect on released"),
    ("sups.sources", {"psmnet": THEIRS | {"stripes": 9}}, ".psmnet.stripes: has no effect on released"),
    ("sups.sources", {"psmnet": THEIRS | {"seeds": [0, 1]}}, ".psmnet.seeds: has no effect on released"),
    ("sups.sources", {"psmnet": {"options": {"steps": 1}}}, ".psmnet.options: has no effect on our optimizers; "),
    ("sups.sources", {"psmnet": OURS | {"steps": 1}}, ".psmnet.steps: has no effect on your own attack; remove"),
    ("sups.sources", {"psmnet": {"attack": "optimize"}}, ".psmnet.attack: is 'optimize'; specify a function as"),
    ("sups.sources", {"psmnet": {"attack": "absent.py:f"}}, ".psmnet.attack: absent.py is not a Python file; "),
    ("sups.sources", {"psmnet": {"stripes": 9, "target": {"shift": 5}}}, ".psmnet.target: has no effect on a stripe"),
    (
        "sups.sources",
        {"lines": {"pattern": {"period": 8}, "network": "wide"}},
        ".lines.network: has no effect on a fixed pattern",
    ),
    ("sups.sources", {"lines": {"pattern": {"period": 8, "rows": 1}}}, ".lines.pattern: specify period and offset"),
    ("sups.sources", {"psmnet": {"stripes": 9, "steps": 5}}, ".psmnet.steps: has no effect on a stripe search; remove"),
    ("sups.sources", {"psmnet": {"stripes": 9, "snapshots": [1]}}, ".psmnet.snapshots: has no effect on a stripe"),
    (
        "sups.sources",
        {"psmnet": THEIRS | {"target": {"shift": 5}}},
        ".psmnet.target: has no effect on released perturbations; remove",
    ),
    ("networks.wide.architecture", False, ": YAML reads it as False; put the text in quotes"),
    ("datasets.kitti.splits.test", date(2018, 7, 9), ": YAML reads it as 2018-07-09; put the text in quotes"),
    ("datasets.kitti.splits.test", 63, ": YAML reads it as the number 63; put the text in quotes, … or '1:3'"),
    ("datasets.things.splits.test", ":4", ": ':4' is not of type 'integer', 'object'"),
    (
        "evaluation.datasets",
        {"street": STUDIES_ONLY},
        ": every dataset is studies_only… remove studies_only from one of street",
    ),
]
# The same with the whole line, where the culprit is another one than the key.
WRONG_ELSEWHERE = [
    ("sups.epsilonz", [0.02], "config key sups: unknown key epsilonz; did you mean epsilons? Known: training, "),
    ("seed", 10**5000, "configuration: contains a number of more than 18 digits; make it smaller"),
    ("studies", json.loads("[" * 200 + "]" * 200), "configuration: nests more than 100 levels deep; make it smaller"),
    ("optimizer", "adam", "configuration: unknown key optimizer; known: mode, "),
    ("mode", ABSENT, "configuration: lacks mode; if your file is an overlay, pass the base configuration first"),
    ("datasets.kitti.root", ABSENT, "config key datasets.kitti: 'root' is a required property"),
    ("datasets.things.scene", ABSENT, "config key datasets.things: 'scene' is a required property"),
    ("datasets.things.layout", ABSENT, "config key datasets.things: 'layout' is a required property"),
    ("training.recipe.schedule", "piecewise", "config key training.recipe: 'learning_rates' is a required property"),
    ("sups.alpha_of_epsilon", 0.1, "config key sups: give only one of alpha, alpha_of_epsilon"),
    ("networks.psmnet.options.max_disparity", 33, f"{OPTIONS}: network psmnet: max_disparity must be a multiple of 16"),
    (f"{WEIGHTS}.options", {"align_corners": "a"}, f"{OPTIONS} (with weights.demo): … align_corners must be true or"),
    (
        "networks.raft",
        UNTRAINED,
        "config key networks.raft: unknown network 'raft'; specify one of these as its architecture: ",
    ),
    ("weights_registry", "no.yaml", "no.yaml: cannot be read … correct the path"),
    (f"{WEIGHTS[:-4]}kitti15.registry", "kitti18", "config/weights.yaml: weights.psmnet.kitti18: not listed; choose"),
    ("sups.sources", {"wide": {"released": "mine"}}, "config/weights.yaml: perturbations.mine: not listed; choose"),
]
WRONG = [(key, value, f"config key {key}{line}") for key, value, line in WRONG_VALUES] + WRONG_ELSEWHERE


@pytest.mark.parametrize(("key", "value", "line"), WRONG, ids=[f"{key} {line[-30:]}" for key, _, line in WRONG])
def test_a_wrong_configuration_names_the_key(key, value, line, tmp_path, monkeypatch):
    monkeypatch.chdir(REPOSITORY)  # where the registry of weights is
    check_refusal(lambda: planned(changed(key, value)), tmp_path, line)


def test_a_network_without_weights_of_these_names_is_told_every_key_to_extend(monkeypatch):
    """One message for what else would take one run each; a dataset that does not evaluate it asks for nothing."""
    monkeypatch.chdir(REPOSITORY)
    config = changed("networks.mine", {"architecture": "my:Net", "weights": {"mine": {"untrained": True}}})
    config["evaluation"]["datasets"]["things"]["networks"] = ["psmnet"]
    with pytest.raises(SupError) as refused:
        planned(config)
    assert str(refused.value).endswith("; add one of these to sups.weights, evaluation.datasets.street.weights")


def test_a_key_that_stands_twice_in_a_file_is_named(tmp_path):
    file = tmp_path / "config.yaml"
    file.write_text("seed: 1\nsups:\n  batch: 1\n  batch: 2\n")
    line = f"{file}: duplicate key 'batch' … line 4, column 3; correct the file"
    check_refusal(lambda: check_config_files([file]), tmp_path, line)
    check_config_files(REPOSITORY.glob("config/**/*.yaml"))


@pytest.mark.parametrize(
    ("content", "line"),
    [
        (b"seed: 1\nsups:\n  # steps: 20\n", "sups is empty; add keys to it, or remove the line"),
        ("seed: 1\n".encode("utf-16"), "is not saved as UTF-8; correct the file"),
    ],
)
def test_a_file_that_snakemake_would_misread_is_named(content, line, tmp_path):
    file = tmp_path / "config.yaml"
    file.write_bytes(content)
    check_refusal(lambda: check_config_files([file]), tmp_path, f"{file}: {line}")


@pytest.mark.parametrize("config", [CONFIG, DEMO], ids=["that the cases change", "of the demo"])
def test_right_configurations_pass(config, monkeypatch):
    monkeypatch.chdir(REPOSITORY)
    assert (
        {"transfer"}
        <= set(PlannedStudies(planned(copy.deepcopy(config))).by_name)
        <= {"transfer", "ranking", "tile_sizes"}
    )
