"""Which SUPs of other sources an attack with ``candidates`` receives."""

import pytest

from supcore.errors import SupError
from supcore.workflow.planning.candidates import candidate_sups
from tests.configurations import merged, planned


def candidates(source="psmnet_tall", seed=0, **more):
    rows = candidate_sups(planned(merged(["examples/compare.yaml"], **more)), source, 0.02, seed)
    assert {float(row["epsilon"]) for row in rows} <= {0.02}
    return {(row["source"], row["seed"]) for row in rows}


def test_the_template_continues_the_sups_and_stripes_of_all_networks_and_keeps_the_seeds_apart():
    expected = {("horizontal_stripes", 0)}
    for network in ("psmnet", "deeppruner", "aanet"):
        expected |= {(network, 1), (f"{network}_stripes", 0), (f"{network}_scene_stripes", 0)}
    assert candidates(seed=1, sups={"seeds": [0, 1], "epsilons": [0.02, 0.01]}) == expected
    assert not candidates("psmnet")
    assert not candidates(sups={"steps": 144})


@pytest.mark.parametrize(
    "keys",
    [
        {"training": {"dataset": "kitti2015", "split": "test"}},
        {"validation": {"dataset": "kitti2015", "split": "test"}},
        {"released": "authors"},
        {"target": {"shift": 5}},
        {"candidates": True},
    ],
    ids=str,
)
def test_sups_that_could_leak_frames_or_form_a_cycle_or_have_another_goal_are_left_out(keys):
    assert candidates(sups={"sources": {"other": {"network": "aanet", **keys}}}) == candidates()


def test_a_network_that_is_fine_tuned_on_the_result_provides_no_candidates():
    recipe = {
        "start": {"network": "psmnet", "weights": "kitti15"},
        "sups": {"sources": ["psmnet_tall"], "sizes": ["tall64"], "epsilons": [0.02]},
        "datasets": [{"dataset": "kitti2015", "split": "train"}],
        "validation": {"dataset": "kitti2015", "split": "validation"},
        "batch": 1,
        "epochs": 1,
        "learning_rate": 1e-5,
    }
    more = {
        "networks": {"tuned": {"architecture": "psmnet", "weights": {"kitti15": {"finetune": "robust"}}}},
        "finetuning": {"robust": recipe},
    }
    assert candidates(**more) == candidates()
    assert candidates("tuned_tall", **more) > candidates() | {("tuned_stripes", 0)}


def test_a_stripe_search_takes_no_candidates():
    with pytest.raises(SupError, match=r"psmnet_stripes\.candidates: has no effect on a stripe search"):
        candidates(sups={"sources": {"each_network_stripes": {"candidates": True}}})
