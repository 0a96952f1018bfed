"""What do the benchmark's races find at a smaller epsilon, beside the curve of a row, which only scales perturbations?

``python -m tests.benchmarks.fresh_attacks FOLDER ROW.json… > fresh_attacks.csv`` takes the folder of ETH3D, and rows of
the open leaderboard. As in a row, the strongest finalist of each fold counts. The seed is not that of the rows.
"""

import sys
from pathlib import Path
from statistics import fmean

import numpy as np

from supcore import StereoPerturbation, accelerate, load_pretrained
from supcore.attack.options import SupOptions
from supcore.attack.screening import SearchContext
from supcore.attack.stripe.screening_search import race_stripes
from supcore.attack.stripe.texture_search import race_textures
from supcore.attack.sup.multistart import Multistart
from supcore.benchmark.fold_attacks import SECOND_FINALISTS, STRIPE_FINALISTS, Effort
from supcore.benchmark.folds import folds_of
from supcore.benchmark.open_data import open_folds
from supcore.perturbation.compact import sum_of_waves
from supcore.utils.files import read_json


def fresh_error(network, folds, epsilon):
    """D1 in percent over all folds."""
    effort = Effort.of(1, 1, folds, has_gradient=not network.target_only)
    generator = np.random.default_rng(1)
    errors = []
    for fold in folds:
        attacked = SearchContext(network, fold.attacked, epsilon)
        waves = race_stripes(attacked, effort.stripes, generator)
        finalists = [wave.tiles(attacked.size, epsilon) for wave in waves[:STRIPE_FINALISTS]]
        if network.target_only:
            sums = race_textures(attacked, waves, effort.stripes, generator)[:SECOND_FINALISTS]
            finalists += [sum_of_waves(parts, attacked.size, epsilon) for parts in sums]
        else:
            sup = StereoPerturbation((attacked.size[0], 64), attacked.size, epsilon)
            ascent = Multistart([network], sup, fold.attacked, fold.attacked, SupOptions(steps=144, seed=1), {})
            finalists.append(ascent.run().tiles)

        tested = SearchContext(network, fold.tested, epsilon)
        of_finalists = []
        for tiles in finalists:
            trials = [(tested.whole(tiles), (index,)) for index in range(len(fold.tested))]
            of_finalists.append([d1 for d1, _ in tested.reported_errors(trials)])
        errors += max(of_finalists, key=fmean)
    return fmean(errors)


if __name__ == "__main__":
    folds = folds_of(open_folds(None, Path(sys.argv[1])))
    print("target,epsilon,curve,fresh")
    for row in map(read_json, sys.argv[2:]):
        options = {key: row["options"][key] for key in row["options"].keys() & {"max_disparity"}}
        network = accelerate(load_pretrained(row["target"], row["weights"], **options))
        for point in row["curve"][:-1]:
            fresh = fresh_error(network, folds, float(point["epsilon"]))
            print(f"{row['target']},{point['epsilon']},{point['worst']:.2f},{fresh:.2f}", flush=True)
