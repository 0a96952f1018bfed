"""Label pairs without ground truth with a network's clean predictions, where these pass a left-right check."""

import math
import shutil
from collections.abc import Callable, Iterable
from dataclasses import replace
from pathlib import Path

import numpy as np
import torch
from safetensors.torch import load_file, save
from torch import Tensor
from tqdm import tqdm

from supcore.attack.search_utils import evenly_spaced
from supcore.data.dataset import StereoDataset, StereoPair
from supcore.errors import SupError, file_errors
from supcore.evaluation.disparity_range import disparity_limit, range_remedy
from supcore.metrics import wrong_pixels
from supcore.networks import StereoNetwork
from supcore.networks.determinism import repeatable_prediction
from supcore.networks.output_checks import network_name
from supcore.networks.spec.advice import option_text
from supcore.utils.runtime.progress import StepProgress
from supcore.utils.validation.correspondence import WIDEST, matched_points
from supcore.utils.validation.plausibility import FailedCheck, report_failed_checks

MOST_PAIRS = 400  # a training run draws only slightly more crops than this, and each pair costs two predictions
LEAST_LABELED = 0.1  # minimum fraction of pixels that must have a label
MATCHED_PAIRS = 8  # the number of pairs from which the range of the disparities is estimated
_MOST_BEYOND = 0.03  # tolerated fraction of matches beyond the range; repeated textures cause a few wrong matches
_CHANCE_MATCHES = 5
_MORE_ROOM = "set TMPDIR to a folder with more free space, or use fewer or smaller pairs"


class LabeledPairs(StereoDataset):
    """A dataset of up to :data:`MOST_PAIRS` evenly spaced pairs, labeled by the network with its current weights.

    The labeled pairs are stored in ``folder``, so that memory use does not grow with their number. They have labels in
    the left border, too. Without any, a network learns to report free space there.

    Raises:
        DoubtError: hardly any pixel has a label.
        SupError: the folder has too little free space for the labeled pairs.
    """

    def __init__(
        self,
        network: StereoNetwork,
        pairs: StereoDataset,
        folder: Path,
        *,
        uses_truth: bool,
        log: Callable[[str], object] | None = None,
    ) -> None:
        chosen = evenly_spaced(range(len(pairs)), MOST_PAIRS)
        super().__init__([], pairs.image_size)
        if len(pairs.samples) == len(pairs):  # pairs in memory have no files
            self.samples = [pairs.samples[index] for index in chosen]
        self._count = len(chosen)
        self._folder = folder

        # Check the free disk space first, because the labeled copies may occupy gigabytes.
        size = len(chosen) * sum(part.nbytes for part in vars(pairs[chosen[0]]).values())
        problem = f"{folder.parent}: cannot store {tqdm.format_sizeof(size, 'B')} of labeled pairs"
        if shutil.disk_usage(folder).free < size:
            raise SupError(f"{problem}; {_MORE_ROOM}")
        progress = None
        if log:
            log(f"Labeling the pairs; they occupy {tqdm.format_sizeof(size, 'B')} in {folder} until training ends")
            progress = StepProgress(len(chosen), "labeling", log, seconds=20, unit="pair")

        share = 0.0
        all_have_truth = uses_truth
        for number, index in enumerate(chosen):
            pair = pairs[index]
            all_have_truth = all_have_truth and bool(pair.disparity.any())
            pair = labeled(network, pair, uses_truth=uses_truth, with_border=True)
            content = save({name: part.contiguous() for name, part in vars(pair).items()})
            with file_errors(problem, _MORE_ROOM):
                (folder / str(number)).write_bytes(content)
            is_checked = (pair.disparity > 0) & ~_is_in_border(pair.disparity)
            share += float(is_checked.float().mean()) / len(chosen)
            if progress:
                progress(number + 1)
        if not all_have_truth:
            check_labeled_share(network, share)
            check_labeled_range(network, self, len(self))

    def __len__(self) -> int:
        return self._count

    def __getitem__(self, index: int) -> StereoPair:
        return StereoPair(**load_file(self._folder / str(range(len(self))[index])))


def large_disparity(pairs: Iterable[StereoPair]) -> float:
    """Return the disparity, in pixels, that only the largest 2 % of the pairs' labels exceed; 0 without labels."""
    labels = torch.cat([pair.disparity.flatten() for pair in pairs])
    labels = labels[labels > 0]
    return float(np.quantile(labels.numpy(), 0.98)) if len(labels) else 0.0


def check_crop_width(pairs: StereoDataset, width: int) -> None:
    """Fail a plausibility check if crops of this width cannot contain the matches of the larger disparities."""
    large = large_disparity(pairs[index] for index in evenly_spaced(range(len(pairs)), MATCHED_PAIRS))
    if large >= width:
        text = (
            f"the disparities reach {large:.0f} px, so crops that are {width} px wide cannot contain their matches; "
            f"raise the width in {option_text('crop_size')} to about {2 * large:.0f}, or make the images smaller"
        )
        report_failed_checks(FailedCheck(text, is_strong=True))


def check_labeled_share(network: StereoNetwork, share: float) -> None:
    """Fail a plausibility check if ``share``, the fraction of labeled pixels, is below ``LEAST_LABELED``."""
    if share < LEAST_LABELED:
        text = (
            f"{network_name(network)}: its predictions for the two views agree on only {share:.0%} of the pixels, too "
            "few to learn from; check the order of the views, or resize them to fit the network's disparity range"
        )
        report_failed_checks(FailedCheck(text, is_strong=True))


def check_labeled_range(network: StereoNetwork, pairs: StereoDataset, count: int) -> None:
    """Fail a plausibility check if keypoint matches in the first ``count`` pairs exceed the network's range.

    Beyond its disparity range, the network makes the same error in both views, so its wrong disparities pass the
    left-right check.
    """
    limit = disparity_limit(network)
    if limit == math.inf:
        return
    disparities: list[float] = []
    for index in evenly_spaced(range(count), MATCHED_PAIRS):
        pair = pairs[index]
        matches = matched_points(*(view.permute(1, 2, 0).numpy() for view in (pair.left, pair.right)))
        width = pair.left.shape[2]
        _, width_of_range = network.fixed_image_size or (0, width)
        disparities += list(matches.across[abs(matches.down) < 1] * width_of_range / min(width, WIDEST))
    beyond = sum(disparity > limit for disparity in disparities)
    if beyond > max(_CHANCE_MATCHES, _MOST_BEYOND * len(disparities)):
        text = (
            f"{network_name(network)}: {beyond / len(disparities):.0%} of the matched points lie beyond its range of "
            f"{limit:g} px, where its labels are wrong; {range_remedy(network)}"
        )
        report_failed_checks(FailedCheck(text))


def labeled(
    network: StereoNetwork, pair: StereoPair, *, uses_truth: bool = True, with_border: bool = False
) -> StereoPair:
    """Label a pair with the predictions that pass a left-right check.

    Args:
        network: the network that predicts the labels.
        pair: the pair to label.
        uses_truth: keep the ground truth, where there is any.
        with_border: also keep the predictions in the left border, which the right camera cannot see or check.
    """
    left, right = pair.views(network.device)
    of_left = repeatable_prediction(network, left, right)
    # Mirroring and swapping the views yields the disparity of the right view.
    of_right = repeatable_prediction(network, right.flip(3), left.flip(3)).flip(3)
    label = supported(of_left, of_right)
    if with_border:
        label = torch.where(_is_in_border(of_left) & of_left.isfinite(), of_left, label)
    label = label[0].cpu()
    if uses_truth:
        label = torch.where(pair.disparity > 0, pair.disparity, label)
    return replace(pair, disparity=label)


def _is_in_border(disparity: Tensor) -> Tensor:
    """Return where the match of a ...×W disparity map in pixels lies left of the right view."""
    return (torch.arange(disparity.shape[-1], device=disparity.device) - disparity).round() < 0


def supported(of_left: Tensor, of_right: Tensor) -> Tensor:
    """Apply a left-right check to two N×1×H×W maps in pixels: return the left map with inconsistent pixels set to 0.

    Examples:
        >>> left, right = torch.tensor([[1.0, 1, 1, 1], [1, 9, 1, 1]]).view(2, 1, 1, 1, 4)
        >>> supported(left, right).flatten().tolist()
        [0.0, 1.0, 0.0, 1.0]
    """
    of_left = of_left.nan_to_num(0, 0, 0).clamp(min=0)
    match = (torch.arange(of_left.shape[3], device=of_left.device) - of_left).round()
    returned = of_right.gather(3, match.clamp(min=0).long())
    return torch.where((match >= 0) & ~wrong_pixels(returned, of_left), of_left, 0)
