"""Choose the share of the pretrained weights in the weights ``balanced``, and print the evidence as CSV.

    python -m tests.benchmarks.balanced_shares ETH3D MIDDLEBURY2005 KITTI2015 > reference_results/benchmark/shares.csv

The rule: take the smallest share among 0, 0.1, 0.2 and so on whose clean D1 is at most 3 points above that of the
pretrained weights, on each of three data sets at its own size. No attack takes part, nor any scene of the leaderboard.
A share that fails on one data set is not measured on the next ones.
"""

import argparse
from pathlib import Path

from supcore import accelerate, load_pretrained
from supcore.data.dataset import load_pair
from supcore.data.indexing import index_pairs
from supcore.data.manifest import StereoSample
from supcore.training import validate
from supcore.utils.files.yaml_files import read_yaml
from supcore.workflow.jobs.memory import keep_freed_memory

MOST_POINTS = 3.0
PRETRAINED = {"raft_small": "things", "nvresnet2d": "kitti_raw", "anynet": "kitti15"}
SCENES = {
    "eth3d": ["electro_1l", "playground_3s"],
    "middlebury2005": ["Art", "Books", "Dolls", "Laundry", "Moebius", "Reindeer"],
    "kitti2015": read_yaml(Path("config/distilled.yaml"))["datasets"]["kitti2015"]["splits"]["choosing"],
}


def read_scenes(layout, root):
    options = {"disparity": "disp_noc_0"} if layout == "kitti2015" else {}
    return [load_pair(StereoSample(**row)) for row in index_pairs(layout, root, SCENES[layout], **options).rows]


def mixed(name, share):
    network = load_pretrained(name, "defended")
    pretrained = load_pretrained(name, PRETRAINED[name]).state_dict()
    for key, weight in network.state_dict().items():
        if weight.is_floating_point():
            weight.lerp_(pretrained[key], share)
    return accelerate(network)


def choose(name, scenes):
    """Print the errors of the pretrained weights, and then those of every share up to the chosen one."""

    def error(share, layout):
        d1 = validate(mixed(name, share), scenes[layout])["d1"]
        print(f"{name},{share:g},{layout},{len(scenes[layout])},{d1:.2f}", flush=True)
        return d1

    limits = {layout: error(1, layout) + MOST_POINTS for layout in scenes}
    for tenths in range(10):
        if all(error(tenths / 10, layout) <= limit for layout, limit in limits.items()):
            return


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    for dataset in SCENES:
        parser.add_argument(dataset, type=Path)
    pairs = {layout: read_scenes(layout, root) for layout, root in vars(parser.parse_args()).items()}
    keep_freed_memory(of_any_size=True)
    print("network,original_share,dataset,n_images,d1")
    for architecture in PRETRAINED:
        choose(architecture, pairs)
