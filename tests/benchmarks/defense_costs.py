"""Measure D1 of the weights of the experiment `defense_kitti` on the clean sets of clean_cases.py.

Run it after the experiment, in the same folder. `--data` contains kitti2015/, driving_stereo/, eth3d/ and middeval3/.
"""

import argparse
from pathlib import Path
from statistics import fmean

import pandas as pd
import torch

from docs.extensions.stored_runs import STORED
from supcore import load_pretrained
from supcore.metrics import d1_error
from tests.benchmarks.clean_cases import SETS, pairs_of

WEIGHTS = Path("results/experiments/defense_kitti/weights")


def measure(data):
    for file in sorted(WEIGHTS.glob("*/tuned.safetensors")):
        network = load_pretrained("anynet", file)
        for name in SETS:
            errors = [d1_error(network.predict(left, right), truth) for left, right, truth in pairs_of(name, data)]
            yield {"network": file.parent.name, "case": name, "d1": fmean(map(float, errors))}


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--data", type=Path, default="data/real_frames")
    torch.set_num_threads(1)
    table = pd.DataFrame(measure(parser.parse_args().data))
    table.to_csv(STORED / "defense_kitti/clean.csv", index=False, float_format="%.4f")
