"""Select the benchmark pairs from the command-line options of ``benchmark`` and ``evaluate --fold``."""

from __future__ import annotations

from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING, Any

import click

from supcore.cli.common.chosen_pairs import PairOptions

if TYPE_CHECKING:  # this module imports PyTorch, which would slow down --help
    from supcore.data.dataset import StereoDataset


def check_benchmark_pairs(named: PairOptions, open_data: bool) -> None:
    """Raise a usage error if the options that specify the pairs are conflicting or incomplete."""
    if open_data and (named.left or named.right or named.dataset or named.disparity or named.image_size):
        raise click.UsageError(
            "--open-data: uses fixed pairs and a fixed image size; remove either it or the options that specify your "
            "own pairs."
        )
    if (named.left is None) != (named.right is None):
        raise click.UsageError("Give both --left and --right, or neither.")
    of_own_pairs = {
        "--image-size": named.image_size,
        "--disparity": named.disparity,
        "--value-range": named.value_range,
    }
    for name, value in of_own_pairs.items():
        if value and not (named.left or named.dataset):
            raise click.UsageError(f"{name}: applies only to your own pairs; pass --left and --right.")


def in_one_size(named: PairOptions, network_arguments: dict[str, Any]) -> StereoDataset | None:
    """Return the user's pairs, resized to ``--image-size`` or else cropped to the smallest pair; None without pairs."""
    from supcore.data.dataset import StereoDataset, cropped, whole_tiles

    if not (named.dataset or named.left):
        return None
    pairs = named.pairs(network_arguments)
    if pairs.image_size is None:
        return StereoDataset(cropped(pairs.samples), whole_tiles(pairs.samples, (1, 1)))
    return pairs


def pairs_of_fold(named: PairOptions, open_data: bool, fold: int, network_arguments: dict[str, Any]) -> StereoDataset:
    """Return the test pairs of one benchmark fold under these options. Folds are numbered from 1."""
    from supcore.benchmark.open_data import PLACES, open_folds
    from supcore.benchmark.pairs import IMAGE_SIZE, SPLITS, divided, image_size_of, street_files
    from supcore.data.dataset import StereoDataset

    check_benchmark_pairs(named, open_data)
    count = len(PLACES) if open_data else 1
    if fold > count:
        raise click.UsageError(
            f"--fold {fold}: the number of folds for these pairs is {count}; copy the command from the benchmark "
            "result."
        )
    if open_data:
        pairs = open_folds(network_arguments["cache"], named.root)
        samples = [pairs.tested_samples[index] for index in pairs.folds[fold - 1]]
        return StereoDataset(samples, image_size_of(pairs.tested))
    given = in_one_size(named, network_arguments)
    if given is not None:
        return StereoDataset(divided(given).tested_samples, given.image_size)
    folder = click.get_current_context().with_resource(TemporaryDirectory(prefix="supcore-"))
    return StereoDataset(street_files(folder, "test", SPLITS["test"]), IMAGE_SIZE)
