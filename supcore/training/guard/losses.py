"""What the attacks raise, and what the fallback and the arbiter lower. All maps are N×1×h×w, in pixels."""

from collections.abc import Sequence

import torch
import torch.nn.functional as F
from torch import Tensor

from supcore.networks.architectures.fallback import UNIT
from supcore.networks.base import StereoOutput
from supcore.networks.guard.arbiter import Verdict
from supcore.training.guard.attackers import Attack
from supcore.training.guard.scenes import Crops
from supcore.utils.runtime.device import upload

CLEAN_WEIGHT = 3.0  # replacing a right pixel of a clean crop costs this many times as much as any other wrong choice
LEAST_HARM = 0.08  # the alarm need not ring if the main network is wrong at a smaller fraction of the pixels
# The weights of the other answers next to the choice.
WEIGHT_OF_CONFIDENCE = 0.1
WEIGHT_OF_EVIDENCE = 0.12
WEIGHT_OF_ALARM = 0.04


def relative_errors(disparity: Tensor, label: Tensor) -> Tensor:
    """Return the errors in units of the D1 threshold, so that values above 1 are wrong."""
    return (disparity - label).abs() / _threshold(label)


def means(maps: Tensor, weights: Tensor) -> Tensor:
    """Return the N weighted means of the maps; 0 for a map without any weight."""
    return (maps * weights).sum(dim=(1, 2, 3)) / weights.sum(dim=(1, 2, 3)).clamp(min=1)


def harm(
    attacks: Sequence[Attack],
    aims_at_guard: Sequence[bool],
    main: Tensor,
    fallback: Tensor,
    verdict: Verdict,
    crops: Crops,
) -> Tensor:
    """Return the sum of the attacks' smooth D1. Those that do not aim at the guard attack the fallback alone."""
    rows = [
        (attack.side, attack.softness, attack.evasion, attack.stealth, attack.first_row, aims)
        for attack, aims in zip(attacks, aims_at_guard, strict=True)
    ]
    side, softness, evasion, stealth, first_row, aims = upload(torch.tensor(rows), main.device).t()[
        ..., None, None, None
    ]

    def smooth_errors(disparity: Tensor) -> Tensor:
        difference = disparity - crops.label
        error = torch.where(side == 0, difference.abs(), side * difference)
        return ((error - _threshold(crops.label)) / softness).clamp(-12, 12).sigmoid()

    margin = F.softsign(verdict.kept)
    errors = torch.lerp(smooth_errors(fallback), smooth_errors(main), aims * (1 + margin) / 2)
    errors = errors + aims * (evasion * margin.clamp(max=0) - stealth * F.softsign(verdict.perturbed))
    counts = crops.is_known & _is_visible(crops.label) & (_heights(main) >= first_row)
    return means(errors, counts).sum()


def fallback_loss(output: StereoOutput, crops: Crops, search_range: int) -> Tensor:
    """Return a loss that damps large errors, at the pixels whose disparity the fallback could find."""
    is_within = (crops.label > 0) & (crops.label < search_range - 8)
    weights = _weights(crops) * (is_within & crops.can_match)
    total = weights.new_zeros(())
    for share, disparity in zip((1.0, 0.5), (output.disparity, *output.auxiliary), strict=True):
        errors = torch.log1p(F.smooth_l1_loss(disparity, crops.label, reduction="none") / UNIT)
        total = total + share * means(errors, weights).mean()
    return total


def arbiter_loss(verdict: Verdict, main: Tensor, fallback: Tensor, crops: Crops, is_attacked: Tensor) -> Tensor:
    """Return the cross entropies of all answers. That of the choice is weighted by what the better choice gains.

    Args:
        verdict: the arbiter's answers.
        main: the disparities that it has judged.
        fallback: likewise.
        crops: their labels.
        is_attacked: N×1×1×1, which crops are perturbed.
    """
    of_main, of_fallback = relative_errors(main, crops.label), relative_errors(fallback, crops.label)
    weights = _weights(crops)

    # A tie keeps the main network, and so does a blind camera, under which any choice is luck.
    gain = (_cost(of_fallback) - _cost(of_main)) * ~crops.is_blind + 0.01
    importance = torch.where((gain > 0) & ~is_attacked, CLEAN_WEIGHT * gain, gain.abs())
    choice = means(importance * _cross_entropy(verdict.kept, gain > 0), weights)

    confidence = means(_cross_entropy(verdict.right, (of_main < 1) & ~crops.is_blind), weights + crops.is_blind)
    matches = crops.can_match & _is_visible(crops.label) & (torch.minimum(of_main, of_fallback) < 1)
    evidence = means(_cross_entropy(verdict.evidence, matches), weights + ~crops.can_match)

    is_harmed = means(of_main > 1, weights).view_as(is_attacked) > LEAST_HARM
    alarm = (
        _cross_entropy(verdict.perturbed, is_attacked) * torch.where(is_attacked, is_harmed, CLEAN_WEIGHT)
    ).flatten()
    return (choice + WEIGHT_OF_CONFIDENCE * confidence + WEIGHT_OF_EVIDENCE * evidence + WEIGHT_OF_ALARM * alarm).mean()


def _cost(errors: Tensor) -> Tensor:
    """Return a smooth D1 of relative errors, which also grows slowly with their size."""
    return (6 * (errors - 1)).sigmoid() + 0.1 * torch.log1p(3 * errors)


def _cross_entropy(logits: Tensor, answer: Tensor) -> Tensor:
    return F.softplus(torch.where(answer, -logits, logits))


def _threshold(label: Tensor) -> Tensor:
    return (0.05 * label).clamp(min=3)


def _is_visible(label: Tensor) -> Tensor:
    return label <= torch.arange(label.shape[3], device=label.device)


def _heights(maps: Tensor) -> Tensor:
    """Return the place of each row, h×1 from 0 at the top to 1 at the bottom."""
    return torch.linspace(0, 1, maps.shape[2], device=maps.device)[:, None]


def _weights(crops: Crops) -> Tensor:
    """Return the weight of each label. The upper rows count less, because a teacher guesses in the sky."""
    return crops.is_known * (0.5 + _heights(crops.label))
