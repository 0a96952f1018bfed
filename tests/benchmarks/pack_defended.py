"""Store fine-tuned weights in resources/defended_weights, as differences from the pretrained weights.

It prints the hash of each new file, which belongs into config/weights.yaml.
"""

import argparse
from pathlib import Path

from supcore import load_pretrained
from supcore.data.download import load_registry
from supcore.networks.loading.finetuning_deltas import save_difference
from supcore.utils.files import sha256
from supcore.utils.files.tensors import read_tensors

PRETRAINED = {"anynet": "kitti15", "nvresnet2d": "kitti_raw"}


def pack(file, cache):
    _, header = read_tensors(file)
    name = header["architecture"]
    start = PRETRAINED[name]
    checkpoint_hash = load_registry("config/weights.yaml").entry(name, start).sha256
    metadata = {"architecture": name, "seen_pairs": header["seen_pairs"], "before_rounding": sha256(file)}
    if "defense" in header:
        metadata["defense"] = header["defense"]
    packed = Path(f"resources/defended_weights/{name}_kitti.safetensors")
    pretrained = load_pretrained(name, start, cache=cache)
    save_difference(load_pretrained(name, file), pretrained, checkpoint_hash, packed, metadata)
    print(packed, sha256(packed))


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("weights", nargs="+", type=Path)
    parser.add_argument("--cache", default="downloads", help="folder with the pretrained checkpoints")
    arguments = parser.parse_args()
    for weights in arguments.weights:
        pack(weights, arguments.cache)
