"""Crop size against the number of steps, at equal CPU time: how strong a SUP of released networks gets on KITTI 2015.

``python tests/benchmarks/crops.py --kitti2015 FOLDER > reference_results/released/crops.csv``. Every SUP has a tile of
64 px and epsilon 0.02. It takes ``spectral`` steps on the frames 000001 to 000026 at 256×640, on one thread, as many as
make the same number of pixels for every crop size. D1 is against the ground truth of 000027 to 000030, which no other
table reports. PSMNet runs as published, and needs crops of 256×256 at least.
"""

import argparse
import csv
import sys
import time
from pathlib import Path
from statistics import mean

import torch

from supcore import StereoPerturbation, UniversalAttack, load_pretrained
from supcore.data import StereoDataset, StereoSample
from supcore.metrics import d1_error
from supcore.networks.acceleration import accelerate
from supcore.utils.runtime.seeding import numpy_generator, torch_generator

IMAGE_SIZE = (256, 640)
TRAINING = range(1, 27)
FRAMES = {"selection": range(27, 31), "held_out": [*range(31, 41), *range(150, 161)]}
# For each network: its weights, the number of steps on whole frames, and the crops.
RUNS = {
    "rtstereonet": ("kitti15", 10, [(128, 128), (128, 256), (256, 320), IMAGE_SIZE]),
    "nvresnet2d": ("kitti_raw", 6, [(128, 128), (128, 256), (256, 320), IMAGE_SIZE]),
    "psmnet": ("kitti15", 4, [(256, 256), (256, 320), IMAGE_SIZE]),
}


def main():
    options = arguments()
    torch.set_num_threads(1)
    training = kitti_frames(options.kitti2015, TRAINING)
    measured = kitti_frames(options.kitti2015, FRAMES[options.frames])
    table = csv.writer(sys.stdout, lineterminator="\n")
    table.writerow(["network", "crop", "steps", "seed", "cpu_seconds", "frames", "n_images", "d1"])
    for name in options.networks:
        weights, whole_steps, crops = RUNS[name]
        if name == "psmnet":
            weights = options.psmnet_weights
        network = accelerate(load_pretrained(name, weights, cache=options.cache, as_published=name == "psmnet"))
        for seed in options.seeds:
            for height, width in crops:
                if options.crop not in (None, f"{height}x{width}"):
                    continue
                steps = round(whole_steps * IMAGE_SIZE[0] * IMAGE_SIZE[1] / (height * width))
                started = time.process_time()
                sup = optimized(network, training, (height, width), steps, seed)
                seconds = time.process_time() - started
                if options.keep:
                    sup.save(options.keep / f"{name}_{height}x{width}_{seed}.safetensors")
                d1 = mean(error(network, sup, pair) for pair in measured)
                run = [name, f"{height}x{width}", steps, seed]
                table.writerow([*run, f"{seconds:.1f}", options.frames, len(measured), f"{d1:.2f}"])
                sys.stdout.flush()


def arguments():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--kitti2015", type=Path, required=True, help="the folder with `training` in it")
    parser.add_argument("--cache", type=Path, default="downloads", help="the folder of downloaded weights")
    parser.add_argument("--psmnet-weights", default="kitti15")
    parser.add_argument("--networks", nargs="+", choices=RUNS, default=list(RUNS))
    parser.add_argument("--seeds", nargs="+", type=int, default=[0, 1, 2])
    parser.add_argument("--crop", help="only this size, such as 256x256")
    parser.add_argument("--frames", choices=FRAMES, default="selection", help="held_out: the 21 of the transfer table")
    parser.add_argument("--keep", type=Path, help="a folder for the SUPs")
    return parser.parse_args()


def kitti_frames(root, numbers):
    samples = []
    for number in numbers:
        files = [root / "training" / folder / f"{number:06d}_10.png" for folder in ("image_2", "image_3", "disp_noc_0")]
        samples.append(StereoSample(*map(str, files)))
    pairs = StereoDataset(samples, IMAGE_SIZE)
    return [pairs[index] for index in range(len(pairs))]


def optimized(network, pairs, crop_size, steps, seed):
    sup = StereoPerturbation((64, 64), IMAGE_SIZE, epsilon=0.02)
    attack = UniversalAttack(network, sup, generator=torch_generator(seed, "crops"), crop_size=crop_size)
    order = numpy_generator(seed, "order").permutation(len(pairs))
    for step in range(steps):
        attack.step(*pairs[order[step % len(pairs)]].views())
    return sup


def error(network, sup, pair):
    return float(d1_error(network.predict(*sup(*pair.views())), pair.disparity[None]))


if __name__ == "__main__":
    main()
