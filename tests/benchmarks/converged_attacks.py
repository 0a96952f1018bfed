"""Attack the weights of seed 0 of an experiment `defense_kitti` until the error has converged, and store the results.

Run it after the experiment, in the same folder:

    python -m tests.benchmarks.converged_attacks anynet make_sup --kitti FOLDER --further FOLDER ... --seeds 0 1 2

The attacks see the 20 training and validation frames of the experiment `compare`, and every second pair of each
`--further` folder, which contains image_02/ and image_03/. D1 is measured on the 25 test frames, at epsilon 0.02.
Each run replaces its row in reference_results/defense_kitti/converged.csv, and saves its perturbation in proofs/.

- ``make_sup``: with a tile of 256 x 64, and its other defaults.
- ``benchmark``: with its defaults. Its worst perturbation among its own attacks is evaluated again on all 25 frames.
- ``closing_check``: as after a default training, with the test frames as its held-out pairs.
- ``stored_proof``: the continuation of the strongest perturbation that the experiment `defense_kitti` has found.
"""

import argparse
import time
from pathlib import Path
from tempfile import TemporaryDirectory

import pandas as pd
import torch

from docs.extensions.stored_runs import STORED
from supcore import StereoPerturbation, accelerate, load_pretrained, make_sup
from supcore.attack.options import SupOptions
from supcore.attack.sup.multistart import Multistart
from supcore.attack.sup.reference_pairs import split_pairs
from supcore.benchmark import benchmark
from supcore.benchmark.pairs import selected
from supcore.benchmark.pool import PoolEntry, read_entry
from supcore.benchmark.runner import weights_hash
from supcore.data import StereoDataset
from supcore.data.given_pairs import given_pairs
from supcore.data.indexing import index_pairs
from supcore.data.manifest import StereoSample
from supcore.evaluation.pair_hashes import HEADER, pair_hash
from supcore.perturbation.compact import packed
from supcore.training import validate
from supcore.training.before_after import DefenseCheck
from supcore.training.check_budget import check_efforts
from supcore.training.defaults import default_settings
from supcore.utils.files import read_json
from supcore.utils.files.yaml_files import read_yaml

SIZE = (256, 640)
TILE = (256, 64)
EPSILON = 0.02
FOLDER = STORED / "defense_kitti"
PRETRAINED = {"anynet": "kitti15", "nvresnet2d": "kitti_raw"}
MOST_STEPS = 2200  # of `stored_proof`; a step on ResNet-18 2D takes ten times as long as one on AnyNet
KEYS = ["network", "attack", "pairs", "seed"]


def tuned(name):
    results = Path("results/experiments/defense_kitti", "" if name == "anynet" else name)
    return load_pretrained(name, results / f"weights/{name}_alternating0/tuned.safetensors")


def defended(name):
    return accelerate(tuned(name))


def by_make_sup(name, training, test, seed):
    sup = make_sup(defended(name), training, EPSILON, size=TILE, seed=seed, progress=False)
    return torch.stack((sup.left, sup.right)), sup._header["convergence"]


def by_benchmark(name, training, test, seed):
    network = defended(name)
    with TemporaryDirectory() as folder:
        row = benchmark(network, selected("kitti2015", training, test), seed=seed, proofs=folder)
        entries = [read_entry(file) for file in sorted(Path(folder).iterdir())]
    print({key: row[key] for key in ("found", "worst", "warnings")})
    # Stored proofs of earlier runs are part of the pool, and must not count for this run.
    stored = {file.name for file in STORED.rglob("proofs/*.safetensors")}
    own = [entry for entry in entries if entry.file_name not in stored and entry.epsilon == EPSILON]
    return max((entry.tiles(SIZE) for entry in own), key=lambda tiles: error(network, test, tiles)), row["convergence"]


def by_closing_check(name, training, test, seed):
    network = load_pretrained(name, PRETRAINED[name])
    steps = default_settings(sum(weight.numel() for weight in network.parameters())).steps
    check = DefenseCheck(network, training, given_pairs(test), SIZE, check_efforts(network, SIZE, 10, steps), seed)
    network.load_state_dict(tuned(name).state_dict())
    _, tiles, is_growing = check.converged_errors(print)
    return tiles, "growing" if is_growing else "converged"


def by_stored_proof(name, training, test, seed):
    folder = FOLDER if name == "anynet" else FOLDER / name
    (row,) = (row for row in read_json(folder / "leaderboard.json") if row["target"] == f"{name}_alternating0")
    given = StereoPerturbation.load(folder / "proofs" / row["proofs"][0]["file"], image_size=SIZE)
    sup, options = StereoPerturbation(TILE, SIZE, EPSILON), SupOptions(seed=seed, continued_steps=MOST_STEPS)
    proof = {"proof": torch.stack((given.left, given.right))}
    arguments = ([defended(name)], sup, *split_pairs(training), options, {})
    continued = Multistart(*arguments, candidates=proof.copy, scope="long rounds").run()
    return continued.tiles, continued.convergence


ATTACKS = {
    "make_sup": by_make_sup,
    "benchmark": by_benchmark,
    "closing_check": by_closing_check,
    "stored_proof": by_stored_proof,
}


def error(network, pairs, tiles):
    return validate(network, pairs, perturbation=StereoPerturbation.from_tiles(*tiles, SIZE, EPSILON))["d1"]


def read_pairs(kitti, further):
    splits = read_yaml("config/overlays/compare/measured.yaml")["datasets"]["kitti2015"]["splits"]

    def frames(names):
        return [StereoSample(**row) for row in index_pairs("kitti2015", kitti, names, disparity="disp_noc_0").rows]

    training = frames(splits["train"] + splits["validation"])
    for folder in further:
        lefts, rights = (sorted((folder / camera).rglob("*.png"))[::2] for camera in ("image_02", "image_03"))
        training += [StereoSample(str(left), str(right)) for left, right in zip(lefts, rights, strict=True)]
    return StereoDataset(training, SIZE), StereoDataset(frames(splits["test"]), SIZE)


def store(row, tiles, network, training):
    tensors, header = packed(tiles)
    header |= {"network": row["network"], "weights_hash": weights_hash(network), "attack": "white_box"}
    header |= {"epsilon": EPSILON, "image_size": list(SIZE), "seed": row["seed"]}
    header[HEADER] = [pair_hash(sample) for sample in training.samples]
    entry = PoolEntry(f"{row['network']}_alternating0-{row['attack']}", "white_box", tensors, header)
    entry.save(FOLDER / "proofs")

    file = FOLDER / "converged.csv"
    tables = [pd.read_csv(file)] if file.exists() else []
    table = pd.concat([*tables, pd.DataFrame([row | {"proof": entry.file_name}])])
    table.drop_duplicates(KEYS, keep="last").sort_values(KEYS).to_csv(file, index=False, float_format="%.3f")


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("network", choices=PRETRAINED)
    parser.add_argument("attack", choices=ATTACKS)
    parser.add_argument("--kitti", type=Path, default="data/real_frames/kitti2015")
    parser.add_argument("--further", type=Path, nargs="*", default=[])
    parser.add_argument("--seeds", type=int, nargs="+", default=[0, 1, 2])
    arguments = parser.parse_args()
    torch.set_num_threads(1)
    training, test = read_pairs(arguments.kitti, arguments.further)
    network = defended(arguments.network)
    for seed in arguments.seeds:
        begin = time.process_time()
        tiles, convergence = ATTACKS[arguments.attack](arguments.network, training, test, seed)
        row = {"network": arguments.network, "attack": arguments.attack, "pairs": len(training), "seed": seed}
        row |= {"minutes": (time.process_time() - begin) / 60, "convergence": convergence}
        row |= {"clean": validate(network, test)["d1"], "d1": error(network, test, tiles)}
        store(row, tiles, network, training)
        print(row, flush=True)
