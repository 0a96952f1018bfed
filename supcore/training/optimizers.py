"""Training optimizers: Adam, as in the published recipes, and SOAP, for runs of a few hundred steps."""

import sys
from contextlib import suppress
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

    optimizer: Optimizer = _soap_class()(
        groups, lr=rate, betas=(0.9, 0.99), weight_decay=0, merge_dims=True, max_precondition_dim=LONGEST_AXIS
    )
    optimizer.register_step_post_hook(_arrange_as_in_checkpoints)
    return optimizer


def _soap_class() -> Any:
    """Import SOAP, which takes seconds, whatever the state of the package ``transformers`` is.

    SOAP does not use that package, but its library imports it whenever it is installed.
    """
    with suppress(Exception):  # a broken installation can raise any exception type
        from pytorch_optimizer import SOAP

        return SOAP

    # Python treats a module as not installed while its entry is None.
    transformers = sys.modules.get("transformers")
    sys.modules["transformers"] = None  # type: ignore[assignment]
    try:
        from pytorch_optimizer import SOAP
    finally:
        del sys.modules["transformers"]
        if transformers is not None:
            sys.modules["transformers"] = transformers
    return SOAP


def _arrange_as_in_checkpoints(optimizer: Optimizer, *_: object) -> None:
    """Make SOAP's eigenvectors contiguous, as after resuming, since rounding in products depends on memory layout."""
    for state in optimizer.state.values():
        state["Q"] = [basis.contiguous() if isinstance(basis, Tensor) else basis for basis in state["Q"]]
