"""The checks of a configuration beyond its schema, and the questions the rules ask of it."""

import copy

import pytest

from supcore.data.download.registry import HubSource
from supcore.errors import SupError
from supcore.workflow.config.checks import missing_files
from supcore.workflow.config.configuration import checked_plan
from tests.configurations import ABSENT, CONFIG, REPOSITORY, changed, planned


def with_sources(**sources):
    return checked_plan(changed("sups.sources", sources))


def test_training_that_no_weights_use_may_be_absent():
    config = changed("networks.wide.weights", {"demo": {"bundled": "b"}})
    config["networks"]["psmnet"]["weights"].pop("trained")
    config["evaluation"]["datasets"]["street"]["weights"] = ["demo"]
    del config["training"]
    assert checked_plan(config).networks == ["psmnet", "wide"]


def test_names_by_kind_and_missing_files():
    plan = checked_plan(CONFIG)
    assert plan.datasets("synthetic") == ["street", "things"]
    assert missing_files(plan) == {
        "datasets.kitti.root": "/nowhere/kitti2015",
        "networks.psmnet.weights.demo.bundled": "a.safetensors",
        "networks.wide.weights.demo.bundled": "b.safetensors",
    }
    assert "datasets.kitti.root" not in missing_files(checked_plan(changed("datasets.kitti.root", str(REPOSITORY))))
    assert (plan.architecture("psmnet"), plan.architecture("wide")) == ("psmnet", "psmnet_deform6")


def test_weights_on_a_hub_need_no_registry():
    """Another revision is another file."""
    entry = {"hub": "me/stereo", "file": "small/w.pth"}
    released = checked_plan(changed("networks.psmnet.weights.mine", entry)).released_weights("psmnet", "mine")
    assert released.origins[0].file.source == HubSource("me/stereo", "small/w.pth", "main")
    other = checked_plan(changed("networks.psmnet.weights.mine", entry | {"revision": "refs/pr/1"}))
    assert other.released_weights("psmnet", "mine").plain() != released.plain()


# ---- what the mode decides -------------------------------------------------------------------------------------------


@pytest.mark.parametrize(("mode", "align_corners"), [("as_published", False), ("corrected", True)])
def test_options_are_those_of_the_network_the_registry_and_the_weights(mode, align_corners):
    """In this order: a user can say what the registry does not know."""
    config = changed("mode", mode)
    plan = checked_plan(config)
    expected = {"max_disparity": 192, "base_channels": 8, "align_corners": align_corners}
    assert plan.network_options("psmnet", "kitti15") == expected
    assert plan.network_options("psmnet", "demo") == {"max_disparity": 32, "base_channels": 8}
    assert plan.network_options("wide", "demo") == {}
    assert config == changed("mode", mode)
    config["networks"]["psmnet"]["weights"]["kitti15"]["options"] = {"align_corners": not align_corners}
    assert checked_plan(config).network_options("psmnet", "kitti15")["align_corners"] is not align_corners


@pytest.mark.parametrize(
    ("mode", "selection", "saturated"), [("as_published", "best", {"saturated": True}), ("corrected", "last", {})]
)
def test_the_mode_decides_on_selection_and_saturation_unless_a_key_does(mode, selection, saturated):
    config = changed("mode", mode)
    things = {"layout": "flyingthings3d", "root": "data", "splits": {"test": ":"}}
    own = things | {"layout_options": {"subset": "TEST", "saturated": False}}
    config["datasets"] |= {"pngs": things, "own": own}
    plan = checked_plan(config)
    assert plan.source("psmnet").selection == selection
    assert plan.layout_options("pngs") == saturated
    assert plan.layout_options("own") == own["layout_options"]
    assert all(plan.layout_options(name) == {} for name in CONFIG["datasets"])
    config["sups"]["selection"] = "best"
    assert checked_plan(config).source("psmnet").selection == "best"


# ---- sources ---------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("changes", "own", "expected"),
    [
        ({}, {"network": "psmnet"}, (0.0001, 0.0001)),
        ({}, {"network": "wide"}, (0.00005, 0.00005)),  # a network's
        ({}, {"network": "wide", "alpha": 0.003}, (0.003, 0.003)),
        ({}, {"network": "wide", "alpha_of_epsilon": 0.2}, (0.004, 0.001)),
        ({"alpha": None, "network_alpha": None, "alpha_of_epsilon": 0.1}, {"network": "wide"}, (0.002, 0.0005)),
        ({"epsilon_alpha": {0.005: 0.00003}}, {"network": "psmnet"}, (0.0001, 0.00003)),
        ({"epsilon_alpha": {0.005: 0.00003}}, {"network": "wide"}, (0.00005, 0.00005)),
        ({"epsilon_alpha": {0.005: 0.00003}}, {"network": "wide", "epsilon_alpha": {0.02: 0.0007}}, (0.0007, 0.0001)),
    ],
)
def test_alpha_is_a_source_s_own_its_network_s_that_of_the_epsilon_or_the_common_one(changes, own, expected):
    config = changed("sups.sources", {"one": own})
    config["sups"] = {key: value for key, value in (config["sups"] | changes).items() if value is not None}
    source = checked_plan(config).source("one")
    assert [source.alpha(epsilon) for epsilon in (0.02, 0.005)] == pytest.approx(expected)


@pytest.mark.parametrize(
    ("keys", "rule", "momentum", "alpha"),
    [
        ({}, "multistart", 0.95, None),
        ({"alpha": 0.001}, "clip", 0, 0.001),
        ({"step_rule": "clip"}, "clip", 0, 0.0001),
        ({"step_rule": "sign", "momentum": 0.5}, "sign", 0.5, 0.004),  # removed, but its finished SUPs stay current
        ({"step_rule": "two_stage"}, "two_stage", 0.95, None),
        ({"step_rule": "spectral", "alpha_of_epsilon": 0.2}, "spectral", 0.95, None),  # for sources with another rule
    ],
)
def test_the_step_rule_is_multistart_unless_there_is_an_alpha_and_steps_have_a_default(keys, rule, momentum, alpha):
    config = changed("sups.network_alpha", ABSENT)
    del config["sups"]["alpha"]
    config["sups"] |= keys
    options = checked_plan(config).source("psmnet").options(0.02)
    assert (options["step_rule"], options["momentum"], options.get("alpha")) == (rule, momentum, alpha)


@pytest.mark.parametrize(
    ("keys", "steps", "converges"),
    [
        ({}, [None, None], [True, True]),
        ({"steps": 144}, [144, 144], [False, False]),
        ({"further_steps": 6}, [None, 6], [True, False]),
        ({"sources": {"psmnet": {"target": {"shift": 5}}}}, [None, None], [True, True]),
        ({"step_rule": "spectral"}, [None, None], [False, False]),
    ],
)
def test_multistart_converges_unless_it_has_steps(keys, steps, converges):
    config = changed("sups.step_rule", "multistart")
    config["sups"] |= keys
    source = checked_plan(config).source("psmnet")
    assert [source.options(epsilon).get("steps") for epsilon in (0.02, 0.005)] == steps
    assert [source.converges(epsilon) for epsilon in (0.02, 0.005)] == converges


def test_a_limit_on_the_continuation_changes_only_the_sups_that_are_continued():
    config = changed("sups.step_rule", "multistart")
    config["sups"] |= {"further_steps": 6, "continued_steps": 640}
    source = checked_plan(config).source("psmnet")
    assert [source.options(epsilon).get("continued_steps") for epsilon in (0.02, 0.005)] == [640, None]


def test_with_further_steps_other_epsilons_start_from_the_sup_of_the_first():
    config = changed("sups.epsilons", [0.01, 0.02, 0.005])
    config["sups"] |= {"steps": 16, "further_steps": 6}
    source = checked_plan(config).source("psmnet")
    found = {epsilon: (source.start(epsilon), source.options(epsilon)["steps"]) for epsilon in (0.01, 0.02, 0.005)}
    assert found == {0.01: (None, 16), 0.02: ("0.01", 6), 0.005: ("0.01", 6)}
    config["sups"]["snapshots"] = [4]
    with pytest.raises(SupError, match=r"snapshots: require SUPs that are initialized with zeros"):
        checked_plan(config)
    del config["sups"]["further_steps"]
    assert checked_plan(config).source("psmnet").start(0.02) is None


def test_a_source_may_have_its_own_network_pairs_grid_and_attack():
    own = {"network": "wide", "training": {"dataset": "things", "split": "train"}}
    own |= {"sizes": ["full"], "epsilons": [0.01], "step_rule": "sign"}
    plan = with_sources(psmnet={}, sign=own)
    psmnet, sign = map(plan.source, plan.sources)
    assert (psmnet.networks, sign.networks) == (("psmnet",), ("wide",))
    assert (psmnet.weights, sign.weights, sign.folder) == (("kitti15",), ("demo",), "demo")
    assert psmnet.training == {"dataset": "street", "split": "train"}
    assert (sign.training, sign.attack["step_rule"]) == (own["training"], "sign")
    assert sign.grid == [("full", "0.01", 0), ("full", "0.01", 1)]
    assert len(set(psmnet.grid)) == len(psmnet.grid) == 3 * 2 * 2
    assert ("tile16x64", "0.005", 1) in psmnet.grid
    assert plan.sup_names("noise") == [*psmnet.grid, *sign.grid]


def test_a_network_without_gradients_is_no_source_unless_its_sups_are_released_or_stripes():
    config = changed("networks.wide.target_only", True)
    plan = checked_plan(config)
    assert plan.sources == ["psmnet"]
    assert plan.targets("street") == ["psmnet", "wide"]
    config["sups"]["sources"] = {"mine": {"networks": ["psmnet", "wide"]}}
    with pytest.raises(SupError, match=r"config key sups.sources.mine: network wide is target_only"):
        checked_plan(config)
    config["sups"]["sources"] = {"wide": {"released": "authors"}}
    assert checked_plan(config).sources == ["wide"]
    config["sups"]["sources"] = {"wide": {"stripes": 25}}
    plan = checked_plan(config)
    assert plan.sources_made_by("stripes") == ["wide"]
    assert plan.sources_made_by("gradients") == []
    assert plan.source("wide").options(0.02) == {"stripes": 25}


def test_seeds_may_be_given_by_epsilon():
    """A source's own seeds go before the common table, its own table before both."""
    config = changed("sups.epsilon_seeds", {0.01: [0]})
    others = {"seeds": {"network": "wide", "seeds": [7]}, "table": {"network": "wide", "epsilon_seeds": {0.02: [3]}}}
    config["sups"] |= {"sizes": ["full"], "epsilons": [0.02, 0.01], "sources": {"psmnet": {}, **others}}
    plan = checked_plan(config)
    grids = {name: [(sup.epsilon, sup.seed) for sup in plan.sup_names(name)] for name in plan.sources}
    assert grids == {
        "psmnet": [("0.02", 0), ("0.02", 1), ("0.01", 0)],
        "seeds": [("0.02", 7), ("0.01", 7)],
        "table": [("0.02", 3), ("0.01", 0), ("0.01", 1)],
    }


def test_each_network_stands_for_the_networks_beside_other_sources():
    plan = with_sources(both={"networks": ["psmnet", "wide"]}, each_network={"seeds": [7]}, psmnet={})
    assert plan.sources == ["psmnet", "wide", "both"]
    seeds = {source: {name.seed for name in plan.sup_names(source)} for source in plan.sources}
    assert seeds == {"psmnet": {0, 1}, "wide": {7}, "both": {0, 1}}  # PSMNet has an entry of its own
    both = plan.source("both")
    assert (both.networks, both.weights, both.folder) == (("psmnet", "wide"), ("kitti15", "demo"), "kitti15-demo")


def test_what_is_made_on_each_network_may_be_measured_on_it_alone():
    """So that a newcomer to a benchmark makes its own SUPs, and not those of all others."""
    config = changed("networks.wide.target_only", True)
    config["sups"]["sources"] = {
        "each_network": {"transfer": False},
        "each_network_stripes": {"stripes": 9, "transfer": False},
        "fixed": {"network": "psmnet", "released": "authors"},
    }
    plan = checked_plan(config)
    assert plan.attacking("street", "psmnet") == ["psmnet", "psmnet_stripes", "fixed"]
    assert plan.attacking("street", "wide") == ["wide_stripes", "fixed"]  # it has no gradients
    assert {source for source, *_ in plan.perturbations("street", "wide")} == {"wide_stripes", "fixed", "noise"}

    for entry in config["evaluation"]["datasets"].values():
        entry["networks"] = ["wide"]
    assert checked_plan(config).sources == ["wide_stripes", "fixed"]


def test_released_source_has_one_seed_and_a_place_to_come_from():
    released = {"network": "psmnet", "released": "authors", "sizes": ["tile64"], "epsilons": [0.02]}
    plan = with_sources(theirs=released)
    source = plan.source("theirs")
    assert source.grid == [("tile64", "0.02", 0)]
    checkpoint = plan.released_sup(source, "tile64", 0.02)
    assert checkpoint.origins[0].member.endswith("psmnet/tile64_norm002/sups_psmnet_tile64_norm002.pth")


# ---- evaluation ------------------------------------------------------------------------------------------------------


def test_a_data_set_may_be_evaluated_with_some_networks_or_for_studies_only():
    """Networks without weights for it then need none."""
    config = changed("evaluation.datasets.street", {"split": "test", "weights": ["kitti15"], "networks": ["psmnet"]})
    config["evaluation"]["datasets"]["street"]["studies_only"] = True
    plan = checked_plan(config)
    assert (plan.targets("street"), plan.targets("things")) == (["psmnet"], ["psmnet", "wide"])
    assert (plan.evaluated, plan.transfer_datasets) == (["street", "things"], ["things"])


def test_a_method_without_weights_need_not_be_named_among_weights():
    config = copy.deepcopy(CONFIG)
    config["networks"]["wide"] |= {"target_only": True, "weights": {"none": {"untrained": True}}}
    config["sups"]["sources"] = {"psmnet": {}, "wide": {"stripes": 25}}
    plan = checked_plan(config)
    assert plan.source("wide").weights == ("none",)
    assert plan.evaluation_weights("street", "wide") == "none"


@pytest.mark.parametrize(("device", "default", "other"), [("cpu", 1, 2), ("cuda", 2, 1)])
def test_only_a_breadth_other_than_the_devices_default_enters_a_fingerprint(device, default, other):
    def plan(breadth):
        return planned(copy.deepcopy(CONFIG) | {"device": device, "breadth": breadth})

    assert plan(None).breadth_setting() == plan(default).breadth_setting() == plan(other).breadth_setting(default) == {}
    assert plan(other).breadth_setting() == {"breadth": other}
