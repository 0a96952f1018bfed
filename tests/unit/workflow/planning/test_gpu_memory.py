"""Small jobs share a GPU, and the others keep it to themselves."""

from supcore.workflow.jobs.gpu_slots import SLOTS, slots_for
from supcore.workflow.planning.gpu_memory import evaluation_mb, sup_mb
from tests.configurations import merged, planned

PSMNET = {"source": "psmnet", "epsilon": "0.02"}
DEFORM = {"source": "psmnet_deform6", "epsilon": "0.02"}


def test_eight_jobs_of_the_demo_fit_on_24_gb():
    plan = planned(merged(["config/config.yaml"]))
    estimates = [sup_mb(plan, PSMNET), evaluation_mb(plan, "synthetic_driving", ["psmnet"])]
    assert [slots_for(megabytes, 24_000) for megabytes in estimates] == [1, 1]
    assert sup_mb(plan, {"source": "without_iterations", "epsilon": "0.02"}) > estimates[0]


def test_only_a_long_optimization_of_a_large_network_needs_a_large_gpu_for_itself():
    assert sup_mb(planned(merged(["config/paper.yaml"])), PSMNET) is None
    short = sup_mb(planned(merged(["config/paper.yaml"], sups={"sources": {"psmnet_deform6": {"steps": 100}}})), DEFORM)
    assert short > 2 * 4000
    assert slots_for(short, 80_000) < slots_for(short, 8000) == SLOTS


def test_the_memory_of_a_users_module_is_unknown():
    own = {"architecture": "examples.defense:Rounded", "weights": {"demo": {"untrained": True}}}
    plan = planned(merged(["config/config.yaml"], networks={"own": own}))
    assert evaluation_mb(plan, "synthetic_driving", ["psmnet", "own"]) is None
