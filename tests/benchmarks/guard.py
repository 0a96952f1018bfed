"""Measure pretrained networks with and without a guard, and store the results in reference_results/guard/.

    python -m tests.benchmarks.guard clean anynet rtstereonet --data FOLDER
    python -m tests.benchmarks.guard time anynet --data FOLDER
    python -m tests.benchmarks.guard attacked anynet --data FOLDER

`--data` contains kitti2015/, driving_stereo/, eth3d/ and middeval3/. Each run replaces its rows.

- ``clean``: D1 on the 25 test frames of the experiment `compare`, on changed copies of them, and on three other sets.
- ``time``: the CPU time of a prediction at 256 x 640 on one thread.
- ``attacked``: D1 on the test frames under each SUP in proofs/.
"""

import argparse
import time
from pathlib import Path
from statistics import fmean, median

import pandas as pd
import torch

from docs.extensions.stored_runs import STORED
from supcore import accelerate, guard, load_pretrained
from supcore.benchmark.pool import read_entry
from supcore.data import StereoDataset
from supcore.data.indexing import index_pairs
from supcore.data.manifest import StereoSample
from supcore.metrics import d1_error
from tests.benchmarks.converged_attacks import SIZE, error, read_pairs

FOLDER = STORED / "guard"
PRETRAINED = {"anynet": "kitti15", "rtstereonet": "kitti15", "nvresnet2d": "kitti_raw", "psmnet": "teacher"}


def noisy(view):
    return (view + 5 / 255 * torch.randn(view.shape)).clamp(0, 1)


# Changes of the KITTI frames, which are rounded to 8 bits afterwards.
CHANGES = {
    "KITTI": lambda left, right: (left, right),
    "dim": lambda left, right: (left / 4, right / 4),
    "noisy": lambda left, right: (noisy(left), noisy(right)),
    "offset": lambda left, right: (left, torch.cat([right[:, :, :1], right[:, :, :-1]], dim=2)),
}
SETS = [*CHANGES, "DrivingStereo", "ETH3D", "MiddEval3"]


def pairs_of(name, data):
    """Yield the views and the ground truth of each pair of a set."""
    if name in CHANGES:
        torch.manual_seed(0)
        for pair in read_pairs(data / "kitti2015", [])[1]:
            views = [(255 * view).round() / 255 for view in CHANGES[name](*pair.views())]
            yield *views, pair.disparity[None]
        return
    if name == "DrivingStereo":
        rows = index_pairs("driving_stereo", data / "driving_stereo", "12:25", subset="train").rows
        window = (..., slice(-256, None), slice(120, 760))  # the bottom center, at the original resolution
    else:
        rows = index_pairs(name.lower(), data / name.lower(), ":", occlusions="noc").rows
        window = ...
    for pair in StereoDataset([StereoSample(**row) for row in rows], None):
        yield [part[window] for part in (*pair.views(), pair.disparity[None])]


def clean(name, network, arguments):
    accelerate(network)
    for set_name in arguments.sets:
        rows = []
        for left, right, truth in pairs_of(set_name, arguments.data):
            with torch.no_grad():
                output = network(left, right)
            maps = {"unguarded": output.main, "guarded": output.disparity, "fallback": output.fallback}
            row = {key: float(d1_error(disparity, truth)) for key, disparity in maps.items()}
            rows.append(row | {"confirmed": 100 * float(output.confirmed.float().mean())})
        yield {"network": name, "case": set_name} | {key: fmean(row[key] for row in rows) for key in rows[0]}


def milliseconds(network, left, right):
    times = []
    for _ in range(21):
        begin = time.process_time()
        network.predict(left, right)
        times.append(1000 * (time.process_time() - begin))
    return median(times)


def timed(name, network, arguments):
    left, right, _ = next(pairs_of("KITTI", arguments.data))
    for case in ("plain", "accelerated"):
        unguarded, guarded = (milliseconds(each, left, right) for each in (network.main, network))
        yield {"network": name, "case": case, "unguarded": unguarded, "guarded": guarded}
        accelerate(network)


def attacked(name, network, arguments):
    _, test = read_pairs(arguments.data / "kitti2015", [])
    accelerate(network)
    for file in sorted(FOLDER.glob("proofs/*.safetensors")):
        tiles = read_entry(file).tiles(SIZE)
        unguarded, guarded = (error(each, test, tiles) for each in (network.main, network))
        yield {"network": name, "case": file.stem, "unguarded": unguarded, "guarded": guarded}


MEASUREMENTS = {"clean": clean, "time": timed, "attacked": attacked}


def store(row, file):
    tables = [pd.read_csv(file)] if file.exists() else []
    table = pd.concat([*tables, pd.DataFrame([row])]).drop_duplicates(["network", "case"], keep="last")
    table.to_csv(file, index=False, float_format="%.3f")


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("measurement", choices=MEASUREMENTS)
    parser.add_argument("networks", choices=PRETRAINED, nargs="+")
    parser.add_argument("--data", type=Path, default="data/real_frames")
    parser.add_argument("--sets", choices=SETS, nargs="+", default=SETS)
    arguments = parser.parse_args()
    torch.set_num_threads(1)
    for name in arguments.networks:
        network = guard(load_pretrained(name, PRETRAINED[name])).requires_grad_(False)
        for row in MEASUREMENTS[arguments.measurement](name, network, arguments):
            store(row, FOLDER / f"{arguments.measurement}.csv")
            print(row, flush=True)
