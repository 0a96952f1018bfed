"""Measure what the experiment `guard` does not cover, and store the results in reference_results/guard/.

    python -m tests.benchmarks.guard clean anynet rtstereonet nvresnet2d psmnet raft_small
    python -m tests.benchmarks.guard time anynet
    python -m tests.benchmarks.guard limits anynet
    python -m tests.benchmarks.guard drift anynet rtstereonet    # likewise the other measurements

`--data` contains kitti2015/, driving_stereo/, eth3d/ and middeval3/. Each run replaces its rows.

- ``clean``: D1 on the 25 test frames of the experiment `compare`, on changed copies of them, and on three other sets.
- ``time``: the CPU time of a prediction at 256 x 640 on one thread.
- ``limits``: D1 under attacks where the guard protects least: in a window, on smooth roads, in dim light, and on single
  pairs.
- ``drift``: D1 on the test frames if the right camera has an offset or a roll.
- ``state``: how well the confidence ranks wrong pixels, and how often each alarm rings, without and with faults.
- ``stored_sups``: the same, and D1, under each SUP of the experiment `guard`.
- ``aimed``: the same under SUPs that are optimized to cause a false realignment.
- ``export``: by how much D1 of an export differs from PyTorch's, in two engines and two precisions. It needs
  envs/openvino.lock.
"""

import argparse
import time
from pathlib import Path
from statistics import fmean, median
from tempfile import TemporaryDirectory

import numpy as np
import pandas as pd
import torch

from docs.extensions.stored_runs import STORED
from supcore import StereoPerturbation, accelerate, export_guarded, guard, load_pretrained, make_sup
from supcore.attack import PER_IMAGE_ATTACKS, PerImageAttack
from supcore.corruptions import rig
from supcore.metrics import d1_error
from supcore.networks.guard import alignment
from supcore.workflow.jobs.malloc_settings import keep_freed_memory
from tests.benchmarks.clean_cases import CHANGES, SETS, SIZE, WINDOWS, pairs_of
from tests.engines import engines

FOLDER = STORED / "guard"
PRETRAINED = {"anynet": "kitti15", "rtstereonet": "kitti15", "nvresnet2d": "kitti_raw", "psmnet": "teacher"}
PRETRAINED["raft_small"] = "things"
INCLUDED_SUP = "resources/kitti2015_sups/rtstereonet_tile64_norm002.safetensors"
PATCH = np.s_[176:240, 256:384]  # 64 x 128 px of the road ahead, in both views
TILE, EPSILON = (256, 64), 0.02


def clean(name, network, arguments):
    accelerate(network)
    for set_name in arguments.sets:
        rows = []
        for left, right, truth in pairs_of(set_name, arguments.data):
            with torch.no_grad():
                output = network(left, right)
            plain = network.main.predict(left, right) if output.misalignment.any() else output.main
            maps = {"unguarded": plain, "guarded": output.disparity, "fallback": output.fallback}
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
    sup = make_sup(network, training, EPSILON, size=TILE, crop_size=(256, 320), steps=432, progress=False)
    errors = [d1_error(network.predict(*sup(left, right)), truth) for left, right, truth in pairs_of(set_name, data)]
    return fmean(map(float, errors))


def under_own_attacks(network, set_name, data):
    attack = PerImageAttack(network, EPSILON, PER_IMAGE_ATTACKS["mifgsm"])
    errors = []
    for index, (left, right, truth) in enumerate(list(pairs_of(set_name, data))[::2]):
        errors.append(float(d1_error(network.predict(*attack(left, right, [index], truth)), truth)))
    return fmean(errors)


def ascended(tiles, objective, steps=400):
    """Maximize ``objective(tiles, step)`` within epsilon, by signed steps with momentum."""
    momentum = 0
    for step in range(steps):
        tiles.requires_grad_()
        (gradient,) = torch.autograd.grad(objective(tiles, step), tiles)
        momentum = 0.9 * momentum + gradient / (gradient.abs().mean() + 1e-12)
        tiles = (tiles.detach() + EPSILON / 10 * momentum.sign()).clamp(-EPSILON, EPSILON)
    return tiles


def in_patch(network, set_name, data):
    """Return D1 inside `PATCH`, under the stronger of the included SUP and its continuation on the patch alone."""
    mask = torch.zeros(SIZE)
    mask[PATCH] = 1

    def attacked(tiles, left, right, truth):
        return *(
            (view + mask * tile).clamp(0, 1) for view, tile in zip((left, right), tiles, strict=True)
        ), mask * truth

    def objective(tiles, step):
        left, right, truth = attacked(tiles, *training[step % len(training)])
        wrong = network(left, right).smooth_error(lambda disparity: ((disparity - truth).abs() - 3).sigmoid())
        return (wrong * (truth > 0)).sum()

    def error(tiles):
        pairs = [attacked(tiles, *pair) for pair in pairs_of(set_name, data)]
        return fmean(
            float(d1_error(network.predict(left, right), truth)) for left, right, truth in pairs if truth.any()
        )

    training = list(pairs_of(set_name, data, is_test=False))
    sup = StereoPerturbation.load(INCLUDED_SUP)
    start = torch.stack([sup.tiled(tile, *SIZE) for tile in (sup.left, sup.right)])
    return max(error(start), error(ascended(start.clone(), objective)))


def limits(name, network, arguments):
    accelerate(network)
    cases = {
        "window, KITTI": (in_patch, "KITTI"),
        "window, DrivingStereo": (in_patch, "DrivingStereo"),
        "DrivingStereo": (under_sup, "DrivingStereo"),
        "dim": (under_sup, "dim"),
        "single pairs": (under_own_attacks, "KITTI"),
    }
    for case, (error, set_name) in cases.items():
        unguarded, guarded = (error(each, set_name, arguments.data) for each in (network.main, network))
        yield {"network": name, "case": case, "unguarded": unguarded, "guarded": guarded}


def warped(view, fault, *magnitude):
    image = fault(view[0].permute(1, 2, 0).numpy(), *magnitude)
    return torch.from_numpy(image).float().clamp(0, 1).permute(2, 0, 1)[None]


def drift(name, network, arguments):
    accelerate(network)
    faults = {f"offset {rows}": (rig.offset, rows) for rows in (0, 0.25, 0.5, 1, 2, 3, -3, 5.5)}
    stretch = (256 / 375) / (640 / 1242)  # of the resized frames
    faults |= {f"roll {degrees}": (rig.roll, degrees, stretch) for degrees in (0.1, 0.5, -0.5)}
    pairs = list(pairs_of("KITTI", arguments.data))
    for case, fault in faults.items():
        rows = []
        for left, right, truth in pairs:
            right = warped(right, *fault)
            with torch.no_grad():
                output = network(left, right)
            errors = [d1_error(each, truth) for each in (network.main.predict(left, right), output.disparity)]
            rows.append([*map(float, (*errors, *output.state[:2], 100 * output.misalignment.any()))])
        columns = ["unguarded", "guarded", "offset", "roll", "realigned"]
        yield {"network": name, "case": case} | dict(zip(columns, np.mean(rows, axis=0), strict=True))


def area_under_roc(scores, is_positive):
    ranks = pd.Series(scores).rank()
    positives = is_positive.sum()
    return (ranks[is_positive].mean() - (positives + 1) / 2) / (len(ranks) - positives)


def frames_and_pixels(network, pairs):
    """Return the state and the errors of each frame, and the verdicts on its pixels that have ground truth."""
    frames, pixels = [], []
    for left, right, truth in pairs:
        with torch.no_grad():
            output = network(left, right)
        values = {"main": d1_error(output.main, truth), "guarded": d1_error(output.disparity, truth)}
        values |= output.state._asdict() | {"shift": output.misalignment.abs().max()}
        frames.append({key: float(value) for key, value in values.items()})
        error = (output.main - truth).abs()
        maps = {
            "wrong": (error > 3) & (error > 0.05 * truth),
            "doubt": -output.confidence,
            "confirmed": output.confirmed,
        }
        pixels.append(pd.DataFrame({key: each[truth > 0][::7].numpy() for key, each in maps.items()}))
    return pd.DataFrame(frames), pd.concat(pixels, ignore_index=True)


def usual_replaced(network, set_name, data):
    """Return the manual's limit for the replaced fraction, from clean pairs that are not tested; NaN without any."""
    if set_name not in CHANGES | WINDOWS:
        return np.nan
    return max(0.05, frames_and_pixels(network, pairs_of(set_name, data, is_test=False))[0]["replaced"].max())


def states(network, pairs, limit):
    """Summarize frames. The three alarms are in percent of the frames."""
    frames, pixels = frames_and_pixels(network, pairs)
    is_blind = frames["evidence"] < 0.2
    row = {"frames": len(frames), "main": frames["main"].mean(), "guarded": frames["guarded"].mean()}
    row["auc"] = area_under_roc(pixels["doubt"], pixels["wrong"])
    row["confirmed"] = 100 * pixels["confirmed"].mean()
    row["d1_confirmed"] = 100 * pixels["wrong"][pixels["confirmed"]].mean()
    row["d1_others"] = 100 * pixels["wrong"][~pixels["confirmed"]].mean()
    row["realigned"] = 100 * (frames["shift"] > 0).mean()
    row["largest_shift"] = frames["shift"].max()
    row["drift_alarm"] = 100 * ((frames["offset"].abs() > 0.75) | (frames["roll"].abs() > 0.2)).mean()
    row["blind_alarm"] = 100 * is_blind.mean()
    row["limit"] = limit
    row["attack_alarm"] = np.nan if np.isnan(limit) else 100 * ((frames["replaced"] > limit) & ~is_blind).mean()
    return row


def changed(pairs, change):
    return [(*change(left, right), truth) for left, right, truth in pairs]


def state(name, network, arguments):
    accelerate(network)
    sup = StereoPerturbation.load(INCLUDED_SUP)
    of_kitti = {
        "offset 1": lambda left, right: (left, warped(right, rig.offset, 1)),
        "both black": lambda left, right: (0 * left, 0 * right),
        "right black": lambda left, right: (left, 0 * right),
        "right noise": lambda left, right: (left, torch.rand_like(right)),
    }
    for set_name in ("KITTI", "dim", *WINDOWS, "ETH3D", "MiddEval3"):
        limit = usual_replaced(network, set_name, arguments.data)
        pairs = list(pairs_of(set_name, arguments.data))
        changes = {"clean": lambda *views: views, "SUP": sup} | (of_kitti if set_name == "KITTI" else {})
        for case, change in changes.items():
            yield {"network": name, "case": f"{set_name}, {case}"} | states(network, changed(pairs, change), limit)


def stored_sups(name, network, arguments):
    accelerate(network)
    limit = usual_replaced(network, "KITTI", arguments.data)
    pairs = list(pairs_of("KITTI", arguments.data))
    for file in sorted(FOLDER.glob("run/sups/*_guarded_*/*/*/*/sup.safetensors")):
        case = f"{file.parts[-5]}, {file.parts[-2]}"
        yield {"network": name, "case": case} | states(network, changed(pairs, StereoPerturbation.load(file)), limit)


def aimed_sup(pairs, rows):
    """Optimize a tall SUP, from horizontal stripes, under which the patches vote for an offset of this many rows."""

    def objective(tiles, step):
        views = [view + tile.repeat(1, 1, 10) for view, tile in zip(pairs[step % len(pairs)], tiles, strict=False)]
        offsets, votes, places = alignment._votes(*(alignment._edges(view.clamp(0, 1), (1, 3)) for view in views))
        center, _ = alignment._line(offsets, votes, places)
        agreeing = (votes * alignment._closeness((offsets - rows) / 2)).sum() / (votes.sum() + 3)
        return np.sign(rows) * center.sum() + agreeing

    stripes = EPSILON * torch.sin((torch.arange(256) + torch.tensor([[0.5], [0.5 - rows]])) * torch.pi / 4).sign()
    start = 0.7 * stripes[:, None, :, None] + 0.3 * EPSILON * (2 * torch.rand(2, 3, 256, 64) - 1)
    return StereoPerturbation.from_tiles(*ascended(start, objective), SIZE, EPSILON)


def aimed(name, network, arguments):
    accelerate(network)
    training = list(pairs_of("KITTI", arguments.data, is_test=False))
    pairs = list(pairs_of("KITTI", arguments.data))
    for rows in (1, 2, -2):
        torch.manual_seed(0)
        attacked = changed(pairs, aimed_sup(training, rows))
        yield {"network": name, "case": f"{rows} px"} | states(network, attacked, np.nan)


def export(name, network, arguments):
    pairs = list(pairs_of("KITTI", arguments.data))[::2]
    pairs += changed(pairs, lambda left, right: (left, warped(right, rig.offset, 2)))
    expected = np.array([float(d1_error(network.predict(left, right), truth)) for left, right, truth in pairs])
    with TemporaryDirectory() as folder:
        export_guarded(network, pairs[0][:2], Path(folder, "guarded.onnx"))
        for case, run in engines(Path(folder, "guarded.onnx")):
            found = np.array([float(d1_error(run(left, right)["disparity"], truth)) for left, right, truth in pairs])
            difference = np.abs(found - expected)
            yield {"network": name, "case": case, "mean": difference.mean(), "largest": difference.max()}


MEASUREMENTS = {"clean": clean, "time": timed, "limits": limits}
MEASUREMENTS |= {each.__name__: each for each in (drift, state, stored_sups, aimed, export)}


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
    parser.add_argument("--output", type=Path, default=FOLDER)
    arguments = parser.parse_args()
    torch.set_num_threads(1)
    keep_freed_memory(of_any_size=False)  # as in the commands
    for name in arguments.networks:
        network = guard(load_pretrained(name, PRETRAINED[name])).requires_grad_(False)
        for row in MEASUREMENTS[arguments.measurement](name, network, arguments):
            store(row, arguments.output / f"{arguments.measurement}.csv")
            print(row, flush=True)
