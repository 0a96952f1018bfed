"""One evaluation job of a study: its networks and SUPs, and the conditions that most studies need."""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

import torch

from supcore.evaluation.columns import CLEAN, NOISE
from supcore.evaluation.conditions import Condition, noise, universal
from supcore.evaluation.predictions import Target
from supcore.networks import StereoNetwork
from supcore.perturbation import StereoPerturbation


@dataclass(frozen=True)
class Sup:
    """One SUP on disk.

    Attributes:
        source: the name of the SUP's source networks in tables.
        size: ``tile64`` … or ``full``.
        epsilon: the bound as text.
        seed: the seed of its optimization.
        batch: number of pairs in a step of its optimization.
        file: the study's ``attack_file``, by default the SUP.
    """

    source: str
    size: str
    epsilon: str
    seed: int
    batch: int
    file: Path


@dataclass(frozen=True)
class StudyJob:
    """One evaluation job of a study on a dataset.

    Attributes:
        network: name of the network that the job belongs to.
        attacked: loads this network.
        sups: the SUPs that the study needs.
        targets: loads the evaluated networks one after the other.
        image_size: (height, width) of the pairs.
        epsilons: the bounds of the configuration's SUPs.
        seed: the seed of all random numbers.
        device: the device to compute on.
    """

    network: str
    attacked: Callable[[], StereoNetwork]
    sups: Sequence[Sup]
    targets: Callable[[], Iterator[Target]]
    image_size: tuple[int, int]
    epsilons: Sequence[float]
    seed: int
    device: torch.device

    def clean_noise_and_sups(self) -> list[Condition]:
        """Return the conditions: clean images, random noise for each SUP size, epsilon and seed, and the SUPs."""
        conditions = [Condition(CLEAN)]

        # SUPs from different networks may share size, epsilon and seed. Evaluate the matching noise only once.
        names = dict.fromkeys((sup.size, sup.epsilon, sup.seed) for sup in self.sups)
        for size, epsilon, seed in names:
            signs = noise(self.seed, self.image_size, size, epsilon, seed).to(self.device)
            conditions.append(Condition(NOISE, size, epsilon, str(seed), universal(signs)))

        for sup in self.sups:
            perturbation = StereoPerturbation.load(sup.file).to(self.device)
            conditions.append(Condition(sup.source, sup.size, sup.epsilon, str(sup.seed), universal(perturbation)))
        return conditions
