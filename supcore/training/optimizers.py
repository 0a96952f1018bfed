"""Training optimizers: Adam, as in the published recipes, and SOAP, for runs of a few hundred steps."""

from typing import Any

import torch
from torch import Tensor
from torch.optim import Optimizer

from supcore.training.options import TrainingOptions

# SOAP keeps a square preconditioner for each axis of a weight tensor. Axes longer than this limit have none. Short axes
# are merged up to this length, because each axis costs a pass over the tensor.
LONGEST_AXIS = 128


def new_optimizer(groups: list[dict[str, Any]], options: TrainingOptions) -> Optimizer:
    """Create the optimizer selected by ``options`` for these parameter groups, without weight decay."""
    rate = options.schedule.learning_rate
    if options.optimizer == "adam":
        return torch.optim.Adam(groups, lr=rate)

    from pytorch_optimizer import SOAP  # imported only when needed, because the import takes seconds

    optimizer: Optimizer = SOAP(
        groups, lr=rate, betas=(0.9, 0.99), weight_decay=0, merge_dims=True, max_precondition_dim=LONGEST_AXIS
    )
    optimizer.register_step_post_hook(_arrange_as_in_checkpoints)
    return optimizer


def _arrange_as_in_checkpoints(optimizer: Optimizer, *_: object) -> None:
    """Make SOAP's eigenvectors contiguous, as after resuming, since rounding in products depends on memory layout."""
    for state in optimizer.state.values():
        state["Q"] = [basis.contiguous() if isinstance(basis, Tensor) else basis for basis in state["Q"]]
