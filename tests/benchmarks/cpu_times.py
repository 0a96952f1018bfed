"""Seconds of one core for a prediction and a step of each pretrained matcher, from which a run tells how long it takes.

PYTHONPATH=. python tests/benchmarks/cpu_times.py --clock cpu hitnet_eth3d_240x320.onnx > resources/cpu_times.csv
"""

import torch
from timing import CLOCKS, fastest, parser

from supcore.attack.sup.universal import UniversalAttack
from supcore.networks import build_network
from supcore.networks.acceleration import accelerate
from supcore.perturbation import StereoPerturbation
from supcore.workflow.planning.cost import STEP_SIZE
from tests.configurations import merged, planned

RANGE = {"max_disparity": 96}  # as in config/released.yaml
SGM = "examples.semi_global_matching:SemiGlobalMatching"
NETWORKS = {name: {} for name in ("anynet", "rtstereonet", "raft_small", "nvresnet2d", "nvtiny", "psmnet")}
NETWORKS |= {"mccnn": RANGE, SGM: RANGE}


def seconds(network, options):
    """Those of a prediction and, if the network has gradients, of a step. They do not depend on the weights."""
    left, right = torch.rand(2, 1, 3, *STEP_SIZE)
    actions = [lambda: network.predict(left, right)]
    if network.architecture != SGM:
        attack = UniversalAttack(network, StereoPerturbation((64, 64), STEP_SIZE, 0.02))
        actions.append(lambda: attack.step(left, right))
    return fastest(actions, options.repeats, CLOCKS[options.clock])


if __name__ == "__main__":
    arguments = parser(__doc__, repeats=1)
    arguments.add_argument("hitnet", help="HITNet's ONNX file")
    options = arguments.parse_args()
    torch.set_num_threads(1)
    print("network,prediction,step")
    networks = NETWORKS | {"hitnet.onnx": {"path": options.hitnet}}
    plan = planned(merged(["config/shipped_students.yaml"]))
    for student in (name for name in plan.config["networks"] if name.endswith("_distilled")):
        networks[f"{plan.architecture(student)}/distilled"] = plan.network_options(student, "distilled")
    for name, settings in networks.items():
        prediction, *step = seconds(accelerate(build_network(name.split("/")[0], **settings)), options)
        print(f"{name},{prediction:.3f},{f'{step[0]:.3f}' if step else ''}", flush=True)
