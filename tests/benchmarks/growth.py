"""How time and memory grow when a problem doubles: one line per quantity, as ratios; 2.0 is linear.

Run ``python tests/benchmarks/growth.py``. The memory is what a problem needs beyond the imported library.
"""

import tempfile
from collections.abc import Callable
from functools import partial
from pathlib import Path

import torch
from timing import alone, parser

from supcore.attack.sup.optimization import SupOptions, optimize_sup
from supcore.data.dataset import StereoDataset
from supcore.data.manifest import StereoSample
from supcore.data.synthetic import write_scenes
from supcore.evaluation.conditions import Condition, universal
from supcore.evaluation.per_image_errors import evaluate
from supcore.evaluation.predictions import Target, predict_clean
from supcore.networks import build_network
from supcore.networks.acceleration import accelerate
from supcore.perturbation import StereoPerturbation

PROBLEMS = {
    "optimization": {"height": 256, "width": 256, "disparities": 96, "batch": 1, "images": 4, "steps": 4},
    "evaluation": {"height": 128, "width": 256, "images": 4, "sups": 2},
}
EPSILON, TILE = 0.02, 64


def main() -> None:
    """Measure, and print the table's rows as they come."""
    made = parser(__doc__, repeats=1)
    made.add_argument("--threads", type=int, default=1)
    options = made.parse_args()

    def measured(problem: dict[str, int]) -> tuple[float, float]:
        with tempfile.TemporaryDirectory() as folder:
            return alone(options.clock, prepare, problem, options.threads, Path(folder))

    print("| of | doubled | time | memory |\n|---|---|---|---|", flush=True)
    for of, problem in PROBLEMS.items():
        seconds, megabytes = measured(problem)
        print(f"| {of} | – | {seconds:.1f} s | {megabytes:.0f} MB |", flush=True)
        for quantity in problem:
            twice = measured({**problem, quantity: 2 * problem[quantity]})
            print(f"| {of} | {quantity} | {twice[0] / seconds:.2f} | {twice[1] / megabytes:.2f} |", flush=True)


def prepare(problem: dict[str, int], threads: int, folder: Path) -> Callable[[], object]:
    """Build the network and the images; returns what is measured."""
    torch.set_num_threads(threads)
    torch.manual_seed(0)
    size = (problem["height"], problem["width"])
    network = accelerate(
        build_network("psmnet", max_disparity=problem.get("disparities", 96), pooling_sizes=(32, 16, 8, 4))
    )
    rows = write_scenes(folder, "driving", count=problem["images"], image_size=size, seed=0)
    pairs = StereoDataset([StereoSample(row["left"], row["right"], row["disparity"]) for row in rows])
    if "sups" in problem:
        return partial(evaluate_sups, network, pairs, size, problem["sups"], folder)
    steps = problem["steps"]
    options = SupOptions(1e-4, batch=problem["batch"], steps=steps, checkpoint_every=steps)  # validated once
    sup, validation = StereoPerturbation((TILE, TILE), size, EPSILON), StereoDataset(pairs.samples[:1])
    return partial(optimize_sup, network, sup, pairs, validation, options, checkpoint=folder / "checkpoint.pt")


def evaluate_sups(network, pairs: StereoDataset, size: tuple[int, int], count: int, folder: Path) -> None:
    """Clean predictions, and errors under some SUPs."""
    target = Target(network, pairs, folder / "clean.npy", dataset="scenes", name="psmnet")
    predict_clean(target)
    conditions = []
    for seed in range(count):
        generator = torch.Generator().manual_seed(seed)
        sup = StereoPerturbation.random_signs((TILE, TILE), size, EPSILON, generator)
        conditions.append(Condition("noise", seed=str(seed), perturb=universal(sup)))
    evaluate(target, conditions)


if __name__ == "__main__":
    main()
