"""One line adds a network to any configuration, and one line removes it."""

import pytest

from supcore.utils.files.yaml_files import read_yaml
from supcore.workflow.config.configuration import read_plan
from tests.configurations import REPOSITORY, merged, planned

TEMPLATE = "examples/compare.yaml"
MODULE = "tests.toy_network:Toy"


@pytest.mark.parametrize(
    ("entry", "label", "long_form"),
    [
        ({"architecture": "anynet", "weights": "kitti12"}, "kitti12", {"registry": "kitti12"}),
        ({"architecture": "hitnet.onnx", "weights": "eth3d"}, "eth3d", {"registry": "eth3d"}),
        ({"architecture": "aanet", "weights": "demo"}, "demo", {"bundled": "resources/demo_weights/aanet.safetensors"}),
        ({"architecture": MODULE, "weights": "a.pth", "key": "ema"}, "own", {"bundled": "a.pth", "key": "ema"}),
        ({"architecture": MODULE, "weights": "hf://a/b@v1/c"}, "own", {"hub": "a/b", "file": "c", "revision": "v1"}),
        ({"architecture": MODULE}, "own", {"untrained": False}),
    ],
)
def test_the_words_of_the_command_line_become_the_long_form(entry, label, long_form):
    plan = planned(merged([TEMPLATE], networks={"ours": entry}))
    assert plan.config["networks"]["ours"]["weights"] == {label: long_form}
    assert plan.used_weights == [
        ("psmnet", "kitti15"),
        ("deeppruner", "kitti15"),
        ("aanet", "kitti15"),
        ("ours", label),
    ]
    assert plan.source("ours").weights == (label,)


def test_options_override_those_of_the_release_as_on_the_command_line():
    plan = planned(merged([TEMPLATE], networks={"psmnet": {"options": {"align_corners": False}}}))
    assert plan.network_options("psmnet", "kitti15") == {"align_corners": False}
    assert plan.network_options("aanet", "kitti15") == {"align_corners": True}  # as it was trained


@pytest.mark.parametrize("file", ["config/config.yaml", "config/paper.yaml", "config/claims.yaml"])
def test_an_added_network_gets_a_row_and_a_column_and_changes_nothing_else(file):
    before = read_plan(merged([file]))
    plan = read_plan(merged([file], networks={"ours": {"architecture": "rtstereonet", "weights": "kitti15"}}))
    dataset = plan.transfer_datasets[0]
    assert "ours" in plan.targets(dataset)
    assert "ours" in plan.attacking(dataset, "ours")
    assert [used for used in plan.used_weights if used[0] != "ours"] == before.used_weights
    assert [sup for sup in plan.all_sups if sup["source"] != "ours"] == before.all_sups
    assert plan.source("ours").training == before.source(before.sources[0]).training


def test_lists_that_would_exclude_a_network_from_the_whole_table_are_extended():
    limited = {"datasets": {"kitti2015": {"networks": ["psmnet"], "sources": ["psmnet"]}}}
    plan = planned(merged([TEMPLATE], evaluation=limited, networks={"deeppruner": None}))
    assert plan.targets("kitti2015") == plan.attacking("kitti2015") == ["psmnet", "aanet"]


@pytest.mark.parametrize(
    ("networks", "sources"),
    [({"aanet": None}, {}), ({"aanet": {"target_only": True}}, {}), ({}, {"aanet": None})],
)
def test_a_network_can_be_left_unattacked(networks, sources):
    config = merged([TEMPLATE], networks=networks)
    config["sups"]["sources"] = {"psmnet": {}, **sources}
    assert planned(config).sources == ["psmnet", "deeppruner"]


def test_the_template_is_short_and_depends_on_nothing_else():
    lines = (REPOSITORY / TEMPLATE).read_text().splitlines()
    assert len([line for line in lines if line.strip() and not line.strip().startswith("#")]) <= 30
    assert "experiment" not in read_yaml(REPOSITORY / TEMPLATE)
