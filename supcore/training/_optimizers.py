"""The optimizers of a training: Adam, as published, and SOAP, for trainings of a few hundred steps."""

from typing import Any

import torch
from torch import Tensor
from torch.optim import Optimizer

from supcore.training.options import TrainingOptions

# SOAP keeps a square matrix for each axis of a weight. Longer axes get none, and short ones are joined up to this
# length, since each axis costs a pass over the weight.
LONGEST_AXIS = 128


def new_optimizer(groups: list[dict[str, Any]], options: TrainingOptions) -> Optimizer:
    """The optimizer that the options name, for these groups of parameters and without weight decay."""
    rate = options.schedule.learning_rate
    if options.optimizer == "adam":
        return torch.optim.Adam(groups, lr=rate)

    from pytorch_optimizer import SOAP  # takes seconds, which other trainings need not wait for

    optimizer: Optimizer = SOAP(
        groups, lr=rate, betas=(0.9, 0.99), weight_decay=0, merge_dims=True, max_precondition_dim=LONGEST_AXIS
    )
    optimizer.register_step_post_hook(_arrange_as_in_checkpoints)
    return optimizer


def _arrange_as_in_checkpoints(optimizer: Optimizer, *_: object) -> None:
    """Make SOAP's eigenvectors contiguous. Products round by the layout, so a resumed run would get other bytes."""
    for state in optimizer.state.values():
        state["Q"] = [basis.contiguous() if isinstance(basis, Tensor) else basis for basis in state["Q"]]
