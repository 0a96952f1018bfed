"""Whether the default attack reaches the same error in the precision of a GPU's searches as in float32.

Run ``python -m tests.benchmarks.gpu_precision TRAINING TEST --network psmnet --weights teacher > precision.csv``. Both
folders contain the folders ``left``, ``right`` and ``disparity``. Each row is one SUP of ``make_sup`` with 144 steps on
crops of 256×320, and its D1 on the test pairs at 256×640, evaluated in float32.
"""

import argparse
import itertools
import os
import time
from pathlib import Path

from supcore import accelerate, guard, load_pretrained, make_sup
from supcore.data.dataset import StereoDataset, find_pairs
from supcore.evaluation import evaluate_pairs
from supcore.networks.passes.precision import VARIABLE, pass_precision


def main() -> None:
    """Measure, and print the rows of a CSV file as they come."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("folders", nargs=2, type=Path)
    parser.add_argument("--network", required=True)
    parser.add_argument("--weights", required=True)
    parser.add_argument("--guard", action="store_true")
    parser.add_argument("--cache")
    parser.add_argument("--device", default="cuda")
    parser.add_argument("--epsilons", nargs="+", type=float, default=[0.02, 0.005])
    parser.add_argument("--seeds", nargs="+", type=int, default=[0, 1, 2])
    parser.add_argument("--steps", type=int, default=144)
    options = parser.parse_args()

    training, test = map(pairs_in, options.folders)
    network = load_pretrained(options.network, options.weights, cache=options.cache).to(options.device)
    network = accelerate(guard(network) if options.guard else network)
    name = f"guarded-{options.network}" if options.guard else options.network
    print("network,weights,epsilon,seed,precision,seconds,clean_d1,d1")
    for seed, epsilon, passes in itertools.product(options.seeds, options.epsilons, ("auto", "plain")):
        os.environ[VARIABLE] = passes
        begin = time.perf_counter()
        sup = make_sup(network, training, epsilon, steps=options.steps, crop_size=(256, 320), seed=seed, progress=False)
        cells = [
            name,
            options.weights,
            epsilon,
            seed,
            pass_precision(network, False),
            round(time.perf_counter() - begin),
        ]
        errors = evaluate_pairs(network, sup, test).query("reference == 'ground_truth'").groupby("source")["d1"].mean()
        print(*cells, f"{errors['none']:.2f}", f"{errors['sup']:.2f}", sep=",", flush=True)


def pairs_in(folder: Path) -> StereoDataset:
    """The pairs of a folder at 256×640."""
    samples = find_pairs(*(folder / part for part in ("left", "right", "disparity")))
    return StereoDataset(samples, (256, 640), keep_in_memory=True)


if __name__ == "__main__":
    main()
