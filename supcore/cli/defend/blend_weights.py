"""``supcore defend --finished``: blend fine-tuned weights with the original weights, without training."""

from pathlib import Path
from typing import Any

from torch import Tensor

from supcore.attack.sup.seen_pairs import tuning_header
from supcore.cli.common.options import chosen_network
from supcore.cli.common.reproduction_commands import COMMAND, command_without_output
from supcore.errors import SupError
from supcore.networks import save_weights
from supcore.networks.guard.network import trained_part
from supcore.networks.loading.finetuning_deltas import origin_header
from supcore.networks.spec.origin_and_options import origin_of
from supcore.training.finetuning import mixed_weights
from supcore.utils.validation.plausibility import FailedCheck, report_failed_checks


def write_mix(finished: str, share: float, output: Path, network_arguments: dict[str, Any]) -> None:
    """Write a weighted average of fine-tuned weights and their original weights.

    Args:
        finished: the file or the name of the fine-tuned weights.
        share: the fraction of the original weights in the result, in [0, 1).
        output: the file to write.
        network_arguments: the arguments of :func:`~supcore.cli.common.options.chosen_network` that load the original
            weights.

    Raises:
        SupError: ``finished`` was not fine-tuned from the original weights, does not record how, or has failed the
            closing check with this fraction.
    """
    changes = {"guard": finished} if network_arguments["guard"] else {"weights": finished, "key": None}
    original = trained_part(chosen_network(**network_arguments, trains=True))
    tuned = trained_part(chosen_network(**network_arguments | changes, trains=True))
    header = origin_header(original, share)
    recorded = origin_of(tuned)
    before = original.state_dict()
    after = tuned.state_dict()

    mismatch = (
        f"{finished}: was not fine-tuned from these --weights; pass the weights that the fine-tuning started from"
    )
    shapes = {name: value.shape for name, value in after.items() if isinstance(value, Tensor)}
    if any(name not in before or before[name].shape != shape for name, shape in shapes.items()):
        raise SupError(mismatch)
    if recorded.original_hash not in (None, header["original_hash"]):
        report_failed_checks(FailedCheck(mismatch, is_strong=True))
    if recorded.original_hash is None or recorded.original_share is None:
        text = (
            f"{finished}: does not record its original weights and their fraction in it; continue only if it was "
            "fine-tuned from these --weights and never blended"
        )
        report_failed_checks(FailedCheck(text, is_strong=True))
    if recorded.failed_share is not None:
        header["failed_share"] = recorded.failed_share
        if share <= recorded.failed_share:
            text = (
                f"{finished}: failed the check up to an original share of {recorded.failed_share:g}; "
                "raise --original-share"
            )
            report_failed_checks(FailedCheck(text, is_strong=True))
    present_share = 0.0 if recorded.original_share is None else recorded.original_share
    if not (isinstance(present_share, int | float) and 0 <= present_share < 1):
        raise SupError(f"{finished}: its original_share must be at least 0 and below 1; restore the file")

    tuned.load_state_dict(mixed_weights(after, before, share, present_share=present_share))
    header |= tuning_header(tuned, [])
    header[COMMAND] = command_without_output()
    save_weights(tuned, output, header)
