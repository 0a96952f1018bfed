"""Measure what the experiment `guard` does not cover, and store the results in reference_results/guard/.

    python -m tests.benchmarks.guard clean anynet rtstereonet nvresnet2d psmnet
    python -m tests.benchmarks.guard time anynet
    python -m tests.benchmarks.guard limits anynet

`--data` contains kitti2015/, driving_stereo/, eth3d/ and middeval3/. Each run replaces its rows.

- ``clean``: D1 on the 25 test frames of the experiment `compare`, on changed copies of them, and on three other sets.
- ``time``: the CPU time of a prediction at 256 x 640 on one thread.
- ``limits``: D1 under attacks where the guard protects least: on smooth roads, in dim light, and on single pairs.
"""

import argparse
import time
from pathlib import Path
from statistics import fmean, median

import numpy as np
import pandas as pd
import torch

from docs.extensions.stored_runs import STORED
from supcore import accelerate, guard, load_pretrained, make_sup
from supcore.attack import PER_IMAGE_ATTACKS, PerImageAttack
from supcore.data import StereoDataset
from supcore.data.indexing import index_pairs
from supcore.data.manifest import StereoSample
from supcore.metrics import d1_error
from supcore.workflow.jobs.malloc_settings import keep_freed_memory
from tests.benchmarks.converged_attacks import EPSILON, TILE, read_pairs

FOLDER = STORED / "guard"
PRETRAINED = {"anynet": "kitti15", "rtstereonet": "kitti15", "nvresnet2d": "kitti_raw", "psmnet": "teacher"}
BORDER = 128  # px; the ground truth covers only what both cameras see, so cutting this much off creates a new border


def noisy(view):
    return (view + 5 / 255 * torch.randn(view.shape)).clamp(0, 1)


def border(left, right, truth):
    left, right, truth = (part[..., BORDER:] for part in (left, right, truth))
    return left, right, truth * (truth > torch.arange(truth.shape[3]))


# Changes of the KITTI frames, which are rounded to 8 bits afterwards.
CHANGES = {
    "KITTI": lambda left, right, truth: (left, right, truth),
    "dim": lambda left, right, truth: (left / 4, right / 4, truth),
    "noisy": lambda left, right, truth: (noisy(left), noisy(right), truth),
    "offset": lambda left, right, truth: (left, torch.cat([right[:, :, :1], right[:, :, :-1]], dim=2), truth),
    "border": border,
}
# Windows of DrivingStereo at its original resolution: that of the experiment `defense_kitti`, and the upper left one.
WINDOWS = {"DrivingStereo": np.s_[..., 130:386, 120:760], "foliage": np.s_[..., :256, :640]}
SETS = [*CHANGES, *WINDOWS, "ETH3D", "MiddEval3"]


def pairs_of(name, data, is_test=True):
    """Yield the views and the ground truth of each pair of a set."""
    if name in CHANGES:
        torch.manual_seed(0)
        for pair in read_pairs(data / "kitti2015", [])[is_test]:
            *views, truth = CHANGES[name](*pair.views(), pair.disparity[None])
            if truth.any():
                yield *((255 * view).round() / 255 for view in views), truth
        return
    if name in WINDOWS:
        split = "12:25" if is_test else ":12"
        rows = index_pairs("driving_stereo", data / "driving_stereo", split, subset="train").rows
    else:
        occlusions = "noc" if name == "MiddEval3" else "all"
        rows = index_pairs(name.lower(), data / name.lower(), ":", occlusions=occlusions).rows
    for pair in StereoDataset([StereoSample(**row) for row in rows], None):
        yield [part[WINDOWS.get(name, ...)].contiguous() for part in (*pair.views(), pair.disparity[None])]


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
    begin = time.process_time()
    network.predict(left, right)
    return 1000 * (time.process_time() - begin)


def timed(name, network, arguments):
    left, right, _ = next(pairs_of("KITTI", arguments.data))
    for case in ("plain", "accelerated"):
        rounds = [[milliseconds(each, left, right) for each in (network.main, network)] for _ in range(51)]
        unguarded, guarded = map(median, zip(*rounds, strict=True))
        yield {"network": name, "case": case, "unguarded": unguarded, "guarded": guarded}
        accelerate(network)


def under_sup(network, set_name, data):
    training = [(left, right, truth[0]) for left, right, truth in pairs_of(set_name, data, is_test=False)]
    sup = make_sup(network, training, EPSILON, size=TILE, crop_size=(256, 320), progress=False)
    errors = [d1_error(network.predict(*sup(left, right)), truth) for left, right, truth in pairs_of(set_name, data)]
    return fmean(map(float, errors))


def under_own_attacks(network, set_name, data):
    attack = PerImageAttack(network, EPSILON, PER_IMAGE_ATTACKS["mifgsm"])
    errors = []
    for index, (left, right, truth) in enumerate(list(pairs_of(set_name, data))[::2]):
        errors.append(float(d1_error(network.predict(*attack(left, right, [index], truth)), truth)))
    return fmean(errors)


def limits(name, network, arguments):
    accelerate(network)
    cases = {"DrivingStereo": (under_sup, "DrivingStereo"), "dim": (under_sup, "dim")}
    for case, (error, set_name) in (cases | {"single pairs": (under_own_attacks, "KITTI")}).items():
        unguarded, guarded = (error(each, set_name, arguments.data) for each in (network.main, network))
        yield {"network": name, "case": case, "unguarded": unguarded, "guarded": guarded}


MEASUREMENTS = {"clean": clean, "time": timed, "limits": limits}


def store(row, file):
    tables = [pd.read_csv(file)] if file.exists() else []
    table = pd.concat([*tables, pd.DataFrame([row])]).drop_duplicates(["network", "case"], keep="last")
    table.to_csv(file, index=False, float_format="%.4f")


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("measurement", choices=MEASUREMENTS)
    parser.add_argument("networks", choices=PRETRAINED, nargs="+")
    parser.add_argument("--data", type=Path, default="data/real_frames")
    parser.add_argument("--sets", choices=SETS, nargs="+", default=SETS)
    arguments = parser.parse_args()
    torch.set_num_threads(1)
    keep_freed_memory(of_any_size=False)  # as in the commands
    for name in arguments.networks:
        network = guard(load_pretrained(name, PRETRAINED[name])).requires_grad_(False)
        for row in MEASUREMENTS[arguments.measurement](name, network, arguments):
            store(row, FOLDER / f"{arguments.measurement}.csv")
            print(row, flush=True)
