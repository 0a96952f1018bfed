"""Add the errors on whole scenes to stored rows of the open leaderboard, from their proofs and without a new attack.

    python -m tests.benchmarks.whole_scenes reference_results/benchmark/rows/open_data-*.json

Rows whose weights are not published stay as they are.
"""

import argparse
import shlex
from itertools import pairwise
from pathlib import Path

from supcore.benchmark.full_resolution import whole_scene_errors
from supcore.benchmark.open_data import open_folds
from supcore.benchmark.pool import read_entry
from supcore.benchmark.runner import weights_hash
from supcore.cli.common.options import chosen_network
from supcore.reporting.leaderboards.row import has_own_weights
from supcore.utils.files import read_json, write_json


def complete(file, pairs, cache):
    row = read_json(file)
    is_own_onnx_file = row["target"].endswith(".onnx") and not row["weights"]
    if has_own_weights(row) or is_own_onnx_file:
        return
    options = tuple(value for flag, value in pairwise(shlex.split(row["command"])) if flag == "--option")
    network = chosen_network(row["target"], row["weights"], options, None, cache, "cpu", only_predicts=True)
    if weights_hash(network) != row["weights_hash"]:
        raise SystemExit(f"{file}: was measured on other weights; run its command again")
    winners = [read_entry(file.parent / "proofs" / proof["file"]) for proof in row["proofs"]]
    errors = whole_scene_errors(network, pairs, winners, print)
    write_json(file, row | errors)
    print(file, errors, flush=True)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("rows", nargs="+", type=Path)
    parser.add_argument("--cache", type=Path, help="folder of downloads")
    arguments = parser.parse_args()
    scenes = open_folds(arguments.cache)
    for path in arguments.rows:
        complete(path, scenes, arguments.cache)
