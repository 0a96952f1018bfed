"""Our universal attack beside published ones: D1 over the number of gradients, on frames of KITTI 2015.

``python tests/benchmarks/universal_attacks.py FOLDER > attacks.csv`` takes the data set's folder. All attacks take the
same pairs, one gradient a step, and are measured on other pairs against ground truth. All but ours ascend the network's
loss, with an alpha of a fifth of epsilon.
"""

import argparse
from collections.abc import Iterator
from functools import partial
from statistics import mean

import torch
from torch import Tensor

from supcore import StereoPerturbation, UniversalAttack, load_pretrained
from supcore.attack.sup.step_rules import Rule, divide_by_l1_norm, mean_over_tiles
from supcore.data import StereoDataset, StereoSample
from supcore.data.indexing import index_pairs
from supcore.metrics import d1_error
from supcore.networks.acceleration import accelerate

SIZE, TILE, EPSILON = (256, 640), (64, 64), 0.02


class SignRule(Rule):
    """UAP-PGD: every element moves by ±alpha."""

    def direction(self, gradients) -> Tensor:
        """The mean gradient of a tile, divided by its L1 norm."""
        return divide_by_l1_norm(mean_over_tiles(gradients, self.tile_size))

    def next_tiles(self, tiles: Tensor, velocity: Tensor) -> Tensor:
        """A signed step."""
        return tiles + self.alpha * velocity.sign()


class AggregatedRule(SignRule):
    """SGA (Liu et al., ICCV 2023): a step follows the sum of gradients from a short walk of small batches."""

    walk = 4

    def __init__(self, *settings) -> None:
        super().__init__(*settings)
        self.gradients = []

    def next_tiles(self, tiles: Tensor, velocity: Tensor) -> Tensor:
        """A step of the walk, or after its last one a step from where it began."""
        if not self.gradients:
            self.start = tiles
        self.gradients.append(velocity)
        if len(self.gradients) < self.walk:
            return tiles + self.alpha * velocity.sign()
        total = sum(self.gradients)
        self.gradients.clear()
        return self.start + self.alpha * total.sign()


class AdamRule(SignRule):
    """The optimizer of DF-UAP (Zhang et al., CVPR 2020) and Cosine-UAP (ICCV 2021)."""

    steps = mean = square = 0

    def next_tiles(self, tiles: Tensor, velocity: Tensor) -> Tensor:
        """A step of Adam with its usual decays."""
        self.steps += 1
        self.mean = 0.9 * self.mean + 0.1 * velocity
        self.square = 0.999 * self.square + 0.001 * velocity.square()
        first = self.mean / (1 - 0.9**self.steps)
        second = self.square / (1 - 0.999**self.steps)
        return tiles + self.alpha * first / second.sqrt().clamp(min=1e-12)


class WithOwnRule(UniversalAttack):
    """An attack on the loss of `clip`, with another rule."""

    def __init__(self, rule: type[Rule], *arguments) -> None:
        super().__init__(*arguments)
        self.own_rule = rule(self.alpha, EPSILON, TILE)

    def _rule_of_next_step(self) -> Rule:
        return self.own_rule


# Class, step rule and momentum.
ATTACKS = {
    "spectral (ours)": (UniversalAttack, "spectral", None),
    "signs (UAP-PGD)": (partial(WithOwnRule, SignRule), "clip", None),
    "signs with momentum": (partial(WithOwnRule, SignRule), "clip", 0.9),
    "aggregation (SGA)": (partial(WithOwnRule, AggregatedRule), "clip", None),
    "Adam (DF-UAP)": (partial(WithOwnRule, AdamRule), "clip", None),
    "clip (the paper)": (UniversalAttack, "clip", None),
}


def load_frames(root: str) -> tuple[StereoDataset, StereoDataset]:
    """30 pairs of KITTI 2015 to make SUPs from, and every second of the next 20 to measure them on."""
    samples = [StereoSample(**row) for row in index_pairs("kitti2015", root, "1:", disparity="disp_noc_0").rows]
    chosen = samples[:30], samples[30:50:2]
    return tuple(StereoDataset(part, image_size=SIZE, keep_in_memory=True) for part in chosen)


def errors(network, attack: str, seed: int, counts: list[int], frames) -> Iterator[tuple[int, float]]:
    """The mean D1 in percent after each number of gradients."""
    training, reported = frames
    kind, step_rule, momentum = ATTACKS[attack]
    generator = torch.Generator().manual_seed(seed)
    sup = StereoPerturbation(TILE, SIZE, EPSILON)
    alpha = None if step_rule == "spectral" else EPSILON / 5
    running = kind(network, sup, alpha, generator, step_rule, momentum)
    passes = range(0, max(counts), len(training))
    order = torch.cat([torch.randperm(len(training), generator=generator) for _ in passes])
    for step, index in enumerate(order[: max(counts)], start=1):
        running.step(*training[int(index)].views())
        if step in counts:
            d1 = [d1_error(network.predict(*sup(*pair.views())), pair.disparity[None]) for pair in reported]
            yield step, mean(map(float, d1))


def main() -> None:
    """Measure, and print the rows of a CSV file as they come."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("folder")
    parser.add_argument("--networks", nargs="+", default=["anynet", "rtstereonet"], help="with weights `kitti15`")
    parser.add_argument("--attacks", nargs="+", choices=ATTACKS, default=list(ATTACKS))
    parser.add_argument("--gradients", type=int, nargs="+", default=[4, 8, 16, 32], help="after which to measure")
    parser.add_argument("--seeds", type=int, default=3)
    options = parser.parse_args()
    torch.set_num_threads(1)
    frames = load_frames(options.folder)
    print("target,attack,seed,gradients,d1_mean")
    for name in options.networks:
        network = accelerate(load_pretrained(name, "kitti15"))
        for attack in options.attacks:
            for seed in range(options.seeds):
                for count, d1 in errors(network, attack, seed, options.gradients, frames):
                    print(f"{name},{attack},{seed},{count},{d1:.3f}", flush=True)


if __name__ == "__main__":
    main()
