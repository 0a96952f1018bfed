"""Find the pairs that the command line specifies: a dataset, or the user's image files."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click
from click.core import ParameterSource

from supcore.cli.common.options import chosen_dataset
from supcore.cli.common.streams import log_line

if TYPE_CHECKING:  # this module imports PyTorch, which would slow down --help
    from supcore.data.dataset import StereoDataset

SIZED_PAIRS = 100  # number of pairs inspected to determine whether a dataset is resized


@dataclass(frozen=True)
class PairOptions:
    """The values of the command-line options that specify the pairs, stored under their parameter names.

    Attributes:
        image_size: (H, W). None if the option was omitted, or if ``--image-size stored`` selects the original size.
    """

    left: Path | None = None
    right: Path | None = None
    disparity: Path | None = None
    disparity_scale: float | None = None
    focal_length: float | None = None
    baseline: float | None = None
    dataset: str | None = None
    root: Path | None = None
    split: str | None = None
    layout_options: tuple[str, ...] = ()
    image_size: tuple[int, int] | None = None
    value_range: tuple[float, float] | None = None

    @property
    def encoding(self) -> dict[str, float]:
        """The user's settings for decoding ground-truth files, as options of the layout ``pairs``."""
        values = {"disparity_scale": self.disparity_scale, "focal_length": self.focal_length, "baseline": self.baseline}
        return {name: value for name, value in values.items() if value is not None}

    @property
    def has_paper_size(self) -> bool:
        """Whether the pairs default to the paper's image size: ``--dataset`` is given without ``--image-size``."""
        source = click.get_current_context().get_parameter_source("image_size")
        return bool(self.dataset) and source == ParameterSource.DEFAULT

    def check(self) -> None:
        """Raise a usage error for conflicting options, and warn about options that have no effect."""
        if self.dataset:
            if self.left or self.right or self.disparity:
                raise click.UsageError("--dataset cannot be combined with --left, --right or --disparity.")
            return
        context = click.get_current_context(silent=True)
        root = None if context and context.params.get("open_data") else self.root
        for flag, value in {"--root": root, "--split": self.split, "--layout-option": self.layout_options}.items():
            if value:
                log_line(f"Warning: {flag} has no effect without --dataset")
        if not self.disparity:
            for name in self.encoding:
                log_line(f"Warning: --{name.replace('_', '-')} has no effect without --disparity")

    def pairs(self, network_arguments: dict[str, Any], *, to_attack: bool = False) -> StereoDataset:
        """Find the pairs. The returned dataset's ``image_size`` is None if the pairs keep their original sizes.

        Args:
            network_arguments: the values of :func:`~supcore.cli.common.options.network_options`.
            to_attack: whether a SUP will be optimized on the pairs; see
                :func:`~supcore.evaluation.published.paper_datasets.paper_pairs`.
        """
        if network_arguments["guard"]:
            self._accept_drift()
        pairs = self._find(network_arguments, to_attack)
        self._tell_of_resizing(pairs)
        return pairs

    def _accept_drift(self) -> None:
        """Until the command ends, let the plausibility checks accept the offsets that the guard removes."""
        from supcore.evaluation.published.paper_datasets import paper_config
        from supcore.networks.guard.drifted_pairs import accepting_drift

        image_size = tuple(paper_config()["image_size"]) if self.has_paper_size else self.image_size
        click.get_current_context().with_resource(accepting_drift(image_size))

    def _find(self, network_arguments: dict[str, Any], to_attack: bool = False) -> StereoDataset:
        from supcore.data.dataset import StereoDataset, find_pairs

        if self.dataset:
            pairs = chosen_dataset(
                self.dataset,
                self.root,
                self.split,
                self.layout_options,
                self.image_size,
                network_arguments["as_published"],
                cache=network_arguments["cache"],
                truth_options=self.encoding,
                to_attack=to_attack,
                stored_range=self.value_range,
            )
            if not self.has_paper_size:
                pairs = StereoDataset(pairs.samples, self.image_size)
        elif self.left and self.right:
            samples = find_pairs(self.left, self.right, self.disparity, value_range=self.value_range, **self.encoding)
            pairs = StereoDataset(samples, self.image_size)
        else:
            raise click.UsageError("Give --left and --right, or --dataset.")
        return pairs

    def _tell_of_resizing(self, pairs: StereoDataset) -> None:
        if pairs.image_size and is_resized(pairs):
            height, width = pairs.image_size
            remedy = "; use --image-size stored to keep their original size" if self.has_paper_size else ""
            log_line(f"Pairs are resized to {height}x{width}, and disparities are measured at that size{remedy}")


def take_pair_options(arguments: dict[str, Any]) -> PairOptions:
    """Remove the options that specify the pairs from ``arguments``, validate them, and return them."""
    names = PairOptions.__dataclass_fields__.keys() & arguments.keys()
    options = PairOptions(**{name: arguments.pop(name) for name in names})
    options.check()
    return options


def is_resized(pairs: StereoDataset) -> bool:
    """Return whether any of the first ``SIZED_PAIRS`` pairs is resized when it is loaded."""
    from supcore.data.image_io import read_image_size

    if pairs.image_size is None:
        return False
    return any(read_image_size(sample.left) != pairs.image_size for sample in pairs.samples[:SIZED_PAIRS])
