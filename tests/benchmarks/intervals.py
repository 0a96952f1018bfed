"""How often 95 % intervals contain the true mean of D1, over few and many images.

``python tests/benchmarks/intervals.py results/evaluations`` draws images from the records of a finished run, again and
again. The mean of all images of a record is the true one. It takes half a minute for the demo's.
"""

import argparse
from pathlib import Path

import numpy as np
import pandas as pd

from supcore.evaluation import intervals
from supcore.evaluation.columns import CONDITION
from supcore.reporting.tabular.stored_tables import read_records

COUNTS = (1, 2, 4, 8, 10, 16, 40)
SAMPLES = 200  # of images, for each condition
RESAMPLES = 1000  # of a bootstrap

intervals.FEWEST_IMAGES = 2  # what would be, if tables had them


def conditions(folder: Path) -> list[np.ndarray]:
    """D1 of all images on clean images and under every SUP, against ground truth."""
    records = read_records(sorted(folder.rglob("*.csv")))
    records = records.query("reference == 'ground_truth' and source != @NOISE and n_valid > 0")
    records = records.drop_duplicates([*CONDITION, "image"])
    return [rows["d1"].to_numpy() for _, rows in records.groupby([*CONDITION], dropna=False)]


def bootstrap(images: np.ndarray, generator: np.random.Generator) -> np.ndarray:
    """Percentile intervals, as earlier releases had them: 2×samples for n×samples errors."""
    chosen = generator.integers(len(images), size=(RESAMPLES, len(images)))
    return np.percentile(images[chosen].mean(axis=1), [2.5, 97.5], axis=0)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path, help="evaluations of a finished run")
    errors = conditions(parser.parse_args().folder)

    generator = np.random.default_rng(0)
    rows = []
    for count in COUNTS:
        covered, widths = [], []
        for images in errors:
            drawn = generator.choice(images, size=(count, SAMPLES))
            ours = intervals.mean_interval(drawn.mean(axis=0), drawn.std(axis=0), count, 100)
            limits = np.stack([bootstrap(drawn, generator), ours])
            contains = (limits[:, 0] <= images.mean()) & (images.mean() <= limits[:, 1])
            covered.append(100 * contains.mean(axis=1))
            widths.append(np.median(ours[1] - ours[0]))
        before, now = np.mean(covered, axis=0)
        lowest = np.min(covered, axis=0)[1]
        rows.append([count, before, now, lowest, np.mean(widths)])
    columns = ["images", "bootstrap (%)", "ours (%)", "in the worst condition (%)", "width (points)"]
    print(f"{len(errors)} conditions")
    print(pd.DataFrame(rows, columns=columns).round(1).to_markdown(index=False))


if __name__ == "__main__":
    main()
