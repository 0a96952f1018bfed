"""A network whose options make it another one than the published network says so, wherever it is named."""

import pytest

from supcore.evaluation.display_names import display_name, print_miniatures, published_label
from supcore.evaluation.miniatures import find_miniature, stored_miniature
from supcore.networks import NETWORKS, build_network
from supcore.networks.layers.blocks import DeformableConvolution
from supcore.networks.registry import own_options
from supcore.reporting.html.rendering import to_html
from supcore.reporting.leaderboards.printing import to_text
from supcore.reporting.leaderboards.ranking import rank
from supcore.utils.files import read_json
from supcore.workflow.planning.paper import miniatures, other_weights
from tests.configurations import REPOSITORY, changed, merged, planned


@pytest.mark.parametrize(
    ("name", "options", "printed"),
    [
        ("psmnet_deform25", {"base_channels": 2, "block_counts": [1, 2, 1, 1]}, "mini PSMNet +5 DC"),
        ("psmnet_deform6", {"base_channels": 8, "block_counts": (1, 2, 1, 1)}, "mini PSMNet +2 DC"),
        ("psmnet_deform25_patchmatch", {"base_channels": 2}, "narrow PSMNet +25 DC, PM"),
        ("psmnet_deform25", {"deformable_layers": [2]}, "modified PSMNet +16 DC"),
        ("psmnet", {"base_channels": 64, "block_counts": [1, 1, 1, 1]}, "modified PSMNet"),
    ],
)
def test_a_name_has_the_deformable_convolutions_that_the_network_has(name, options, printed):
    print_miniatures({name: {"architecture": name, "options": options}})
    assert display_name(name) == printed
    layers = [layer for layer in build_network(name, **options).modules() if isinstance(layer, DeformableConvolution)]
    assert find_miniature(name, options).deformable[0] == len(layers)


# Options with which the same weights are run in another way.
SETTINGS = {"max_disparity", "align_corners", "iterations", "training_iterations", "recompute", "extra_padding_block"}
SETTINGS |= {"patch_match_iterations", "identity_smoothing", "noise_seed", "redraw", "slow_fast", "disparity_factor"}
SETTINGS |= {"post_crp_sampler", "temperature", "window", "semi_global", "small_penalty", "large_penalty"}
SETTINGS |= {"detach_flow"}


def other_value(value):
    if isinstance(value, tuple):
        return value[1:] or (1,)
    return "other" if isinstance(value, str) else type(value)(not value)


@pytest.mark.parametrize("name", NETWORKS)
def test_every_option_makes_another_network_unless_it_runs_the_same_weights(name):
    """A new option belongs into SETTINGS, or into the lists of supcore/evaluation/miniatures.py."""
    entry = NETWORKS[name]
    for option, value in vars(own_options(entry)(**entry.defaults)).items():
        changed_value = [1] * len(value) if option == "block_counts" else other_value(value)
        assert (find_miniature(name, {option: changed_value}) is None) == (option in SETTINGS), option


def test_sources_fine_tuned_networks_and_designs_are_named_like_their_networks():
    print_miniatures(miniatures(planned(merged(["config/config.yaml", "config/overlays/demo/studies.yaml"]))))
    assert [display_name("psmnet_clip"), display_name("psmnet_finetuned")] == [
        "mini PSMNet clip",
        "mini PSMNet finetuned",
    ]
    assert published_label("psmnet_deform25") == "PSMNet +25 DC"

    print_miniatures(miniatures(planned(merged(["config/robust_design.yaml"]))))
    assert [display_name("psmnet_deform6"), display_name("psmnet_deform6_seed1")] == [
        "mini PSMNet +2 DC",
        "mini PSMNet +2 DC seed1",
    ]
    assert display_name("aanet") == "AANet"
    assert miniatures(planned(merged(["config/paper.yaml"]))) == {}


def test_no_published_number_stands_beside_a_miniature_on_a_data_set_of_the_paper():
    config = changed("datasets.kitti2015", {"layout": "kitti2015", "root": "/nowhere", "splits": {"test": "160:"}})
    config["evaluation"]["datasets"]["kitti2015"] = {"split": "test", "weights": ["demo"]}
    ((dataset, network, reason),) = other_weights(planned(config))
    assert (dataset, network) == ("kitti2015", "psmnet")
    assert "a narrow version of PSMNet" in reason


def test_a_leaderboard_of_stored_results_names_miniatures_by_their_options():
    rows = rank([row | {"worst_seed": None} for row in read_json(REPOSITORY / "resources/benchmark_verdicts.json")])
    note = "is a miniature of PSMNet +25 DC, with 5 deformable convolutions instead of 25"
    assert f"psmnet_deform25 {note}" in to_text(rows)
    page = to_html(rows, {})
    assert f"mini PSMNet +5 DC {note}" in page
    assert ">PSMNet +25 DC<" not in page
    assert stored_miniature("psmnet", {"block_counts": "many"}) is None
