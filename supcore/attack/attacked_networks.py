"""Networks under attack: which ones can be attacked, their gradients, and how an attack leaves them as they were."""

import logging
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, nullcontext
from functools import cache

import torch
from torch import Tensor, nn

from supcore.errors import NoGradientError, NotFiniteError, SupError
from supcore.networks import StereoNetwork, StereoOutput, masked_smooth_l1
from supcore.networks._spec.architecture import Architecture
from supcore.networks.fast.saved_tensors import MemorySavingBackward
from supcore.networks.modes import evaluation_mode

logger = logging.getLogger(__name__)

_MANY_PIXELS = 65_536
_WITHOUT_GRADIENT = "attack a differentiable substitute, or use a stripe search, which needs no gradient"


def as_networks(network: StereoNetwork | Sequence[StereoNetwork]) -> tuple[StereoNetwork, ...]:
    """Return one or several networks as a tuple.

    Raises:
        ValueError: no network at all.
        SupError: one of them is another module, or has no gradients, see :func:`check_gradients`.
    """
    networks = (network,) if isinstance(network, nn.Module) else tuple(network)
    if not networks:
        raise ValueError("there is no network to attack")
    for each in networks:
        if not isinstance(each, StereoNetwork):
            kind = type(each).__name__
            raise SupError(f"{kind} is not a StereoNetwork; load it with load_pretrained('file.py:build', weights)")
        check_gradients(each)
    return networks


def check_gradients(network: StereoNetwork) -> None:
    """Raise if the class or the weights of a network say that it has no gradients."""
    if network.target_only:
        raise NoGradientError(f"{describe(network)}: has no gradients (target_only); {_WITHOUT_GRADIENT}")
    if any(tensor.is_inference() for tensor in (*network.parameters(), *network.buffers())):
        raise SupError(
            f"{describe(network)}: was created inside torch.inference_mode(), which disables gradients; build or load "
            "it outside that context"
        )


def describe(network: StereoNetwork) -> str:
    """The network in messages, such as ``network psmnet``."""
    return f"network {network.architecture or type(network).__name__}"


def with_gradients(images: Tensor) -> Tensor:
    """The same images as a tensor that requires gradients, also if they were read in ``torch.inference_mode()``."""
    detached = images.detach()
    if detached.is_inference():
        detached = detached.clone()
    return detached.requires_grad_()


def own_loss(network: StereoNetwork, output: StereoOutput, target: Tensor) -> Tensor:
    """The loss of a network in evaluation mode, for an N×1×H×W target in pixels.

    Many networks return further maps only in training mode, and their loss fails without these. The smooth L1 error of
    the finest map then takes its place.
    """
    try:
        with network._foreign.surrounded(network):  # the loss of a subclass is a user's code, too
            return network.loss(output, target)
    except (IndexError, ValueError):
        if output.auxiliary:
            raise
    _warn_once(
        f"{describe(network)}: its loss needs disparity maps that are only returned in training mode; attacks use "
        "only the finest map"
    )
    return masked_smooth_l1(output.disparity, target, target > 0)


@cache
def _warn_once(message: str) -> None:
    logger.warning(message)


def gradients_of(loss: Tensor, images: Sequence[Tensor], network: StereoNetwork) -> list[Tensor]:
    """The gradients of a network's loss with respect to the images; zero for images that the network ignores.

    Args:
        loss: a scalar.
        images: tensors that require gradients.
        network: the network that the error names.

    Raises:
        SupError: the loss has no gradient, because a part of the network is not differentiable. Or the loss is finite,
            but its gradient is not. Attacks take the sign of NaN for 0, and would leave the images as they are.
    """
    gradients: Sequence[Tensor | None] = [None] * len(images)
    if loss.requires_grad:
        gradients = network._foreign.gradients(network, loss, images)
    if all(gradient is None for gradient in gradients):
        raise NoGradientError(f"{describe(network)}: its output has no gradient; {_WITHOUT_GRADIENT}")

    complete = []
    for image, gradient in zip(images, gradients, strict=True):
        complete.append(torch.zeros_like(image) if gradient is None else gradient)
    is_finite = torch.stack([gradient.abs().amax() for gradient in complete]).isfinite().all()
    if not is_finite and loss.isfinite():
        raise NotFiniteError(f"{describe(network)}: its gradient is infinite or NaN; {_WITHOUT_GRADIENT}")
    return complete


@contextmanager
def frozen(*networks: StereoNetwork, pixels: int = 0) -> Iterator[None]:
    """Within the block, networks keep their batch-norm statistics, and weights get no gradients.

    Images can have gradients, even if the caller has switched them off by ``torch.no_grad()``.

    With many pixels, the backward pass also saves memory by
    :class:`~supcore.networks.fast.saved_tensors.MemorySavingBackward`. With few pixels it would be up to a tenth
    slower, and is left out. Networks from elsewhere are left alone: they may recompute or compile parts of their
    backward pass.

    Args:
        networks: the networks to attack.
        pixels: the number of pixels of one view, over all pairs of a batch.
    """
    trainable = []
    for network in networks:
        trainable += [parameter for parameter in network.parameters() if parameter.requires_grad]

    for parameter in trainable:
        parameter.requires_grad_(False)

    are_ours = all(Architecture.of(network).is_built_in for network in networks)
    saves_memory = are_ours and pixels >= _MANY_PIXELS
    try:
        backward = MemorySavingBackward() if saves_memory else nullcontext()
        with evaluation_mode(*networks), torch.inference_mode(False), torch.enable_grad(), backward:
            yield
    finally:
        for parameter in trainable:
            parameter.requires_grad_(True)
