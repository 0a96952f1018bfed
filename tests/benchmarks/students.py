"""Errors of distilled weights on the frames that settings are chosen on, as CSV.

    python -m tests.benchmarks.students results/weights/*_distilled_0/distilled.safetensors

It needs ``results/manifests/{kitti2015,driving_stereo}/choosing.csv`` of ``config/distilled.yaml``. The columns are the
clean D1 in percent on both data sets; its rise in points if the right view is moved, on every third frame of KITTI; and
the mean length of the offsets in cells, on the first frame.
"""

import sys
from dataclasses import replace
from pathlib import Path
from statistics import fmean

import torch

from supcore import accelerate, load_pretrained
from supcore.data.dataset import StereoDataset, StereoPair
from supcore.data.manifest import read_manifest
from supcore.studies.offsets import _recorded_offsets
from supcore.training import validate
from supcore.utils.files import read_json, sha256
from supcore.workflow.jobs.malloc_settings import keep_freed_memory

MOVE = 10  # px


def choosing_pairs(dataset: str) -> list[StereoPair]:
    """The pairs of the split ``choosing`` at 256×640."""
    return list(StereoDataset(read_manifest(f"results/manifests/{dataset}/choosing.csv"), (256, 640)))


def moved(pair: StereoPair) -> StereoPair:
    """The pair with larger disparities, which a network that guesses from one view cannot follow."""
    width = pair.right.shape[2]
    columns = (torch.arange(width) + MOVE).clamp(max=width - 1)
    disparity = torch.where(pair.disparity > 0, pair.disparity + MOVE, 0)
    return replace(pair, right=pair.right[..., columns], disparity=disparity)


def main() -> None:
    keep_freed_memory(of_any_size=True)
    kitti = choosing_pairs("kitti2015")
    driving = choosing_pairs("driving_stereo")
    print("network,weights,steps,sha256,kitti2015,driving_stereo,rise_when_moved,offsets")
    for file in map(Path, sys.argv[1:]):
        params = read_json(file.with_suffix(".json"))["settings"]["params"]
        architecture = params["network"]["architecture"]
        network = accelerate(load_pretrained(architecture, file))

        with _recorded_offsets(network) as lengths:
            clean = [validate(network, kitti[:1])["d1"]]
        offsets = fmean(map(fmean, lengths.values())) if lengths else 0.0
        clean += [validate(network, [pair])["d1"] for pair in kitti[1:]]
        rise = validate(network, [moved(pair) for pair in kitti[::3]])["d1"] - fmean(clean[::3])

        numbers = [f"{number:.2f}" for number in (fmean(clean), validate(network, driving)["d1"], rise, offsets)]
        print(architecture, file.stem, params["training"]["steps"], sha256(file), *numbers, sep=",", flush=True)


if __name__ == "__main__":
    main()
