"""Seconds of one core for a prediction and a step of each pretrained matcher, from which a run tells how long it takes.

The script updates resources/cpu_times.csv, for all networks or for those that you list:

PYTHONPATH=. python tests/benchmarks/cpu_times.py --clock cpu --hitnet hitnet_eth3d_240x320.onnx
PYTHONPATH=. python tests/benchmarks/cpu_times.py --clock cpu aanet deeppruner
"""

import torch
from timing import CLOCKS, fastest, parser

from supcore.attack.sup.universal import UniversalAttack
from supcore.networks import build_network
from supcore.networks.acceleration import accelerate
from supcore.perturbation import StereoPerturbation
from supcore.utils.files import write_text
from supcore.workflow.planning.duration import STEP_SIZE, TIMES
from tests.configurations import REPOSITORY, merged, planned

RANGE = {"max_disparity": 96}  # as in config/released.yaml
SGM = "examples.semi_global_matching:SemiGlobalMatching"
NETWORKS = {name: {} for name in ("anynet", "rtstereonet", "raft_small", "nvresnet2d", "nvtiny", "psmnet")}
NETWORKS |= {name: {} for name in ("aanet", "deeppruner", "raft_stereo")}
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
    arguments.add_argument("names", nargs="*", help="the networks to time; by default, all")
    arguments.add_argument("--hitnet", help="HITNet's ONNX file")
    options = arguments.parse_args()
    torch.set_num_threads(1)
    networks = NETWORKS | ({"hitnet.onnx": {"path": options.hitnet}} if options.hitnet else {})
    plan = planned(merged(["config/shipped_students.yaml"]))
    for student in (name for name in plan.config["networks"] if name.endswith("_distilled")):
        networks[f"{plan.architecture(student)}/distilled"] = plan.network_options(student, "distilled")
    lines = {line.split(",")[0]: line for line in (REPOSITORY / TIMES).read_text().splitlines()}
    for name in options.names or networks:
        prediction, *step = seconds(accelerate(build_network(name.split("/")[0], **networks[name])), options)
        lines[name] = f"{name},{prediction:.3f},{f'{step[0]:.3f}' if step else ''}"
        write_text(REPOSITORY / TIMES, "".join(f"{line}\n" for line in lines.values()))
