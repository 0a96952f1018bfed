"""Check that networks can be attacked, compute their input gradients, and freeze them during an attack."""

import logging
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager, nullcontext
from functools import cache

import torch
from torch import Tensor, nn

from supcore.errors import NoGradientError, NotFiniteError, SupError
from supcore.networks import StereoNetwork, StereoOutput, masked_smooth_l1
from supcore.networks.acceleration import kernels_for_attack
from supcore.networks.eval_mode import evaluation_mode
from supcore.networks.fast.saved_tensors import MemorySavingBackward
from supcore.networks.spec.architecture import Architecture
from supcore.networks.spec.bare_modules import check_network

logger = logging.getLogger(__name__)

_MANY_PIXELS = 65_536
_WITHOUT_GRADIENT = "attack a differentiable substitute, or use a stripe search, which needs no gradient"


def as_networks(network: StereoNetwork | Sequence[StereoNetwork]) -> tuple[StereoNetwork, ...]:
    """Return one or several networks as a tuple.

    Raises:
        ValueError: the sequence is empty.
        SupError: an item is not a ``StereoNetwork`` or provides no gradients, see :func:`check_gradients`.
    """
    networks = (network,) if isinstance(network, nn.Module) else tuple(network)
    if not networks:
        raise ValueError("there is no network to attack")
    for each in networks:
        if not isinstance(each, StereoNetwork):
            kind = type(each).__name__
            raise SupError(f"{kind} is not a StereoNetwork; wrap a module with supcore.from_module(module)")
        check_gradients(each)
    return networks


def check_gradients(network: StereoNetwork) -> None:
    """Raise a SupError if a network is marked ``target_only``, or was created in ``torch.inference_mode()``."""
    check_network(network)
    if network.target_only:
        raise NoGradientError(f"{describe(network)}: has no gradients (target_only); {_WITHOUT_GRADIENT}")
    if any(tensor.is_inference() for tensor in (*network.parameters(), *network.buffers())):
        raise SupError(
            f"{describe(network)}: was created inside torch.inference_mode(), which disables gradients; build or load "
            "it outside that context"
        )


def describe(network: StereoNetwork) -> str:
    """Return the label of a network for messages, such as ``network psmnet``."""
    return f"network {network.architecture or type(network).__name__}"


def with_gradients(images: Tensor) -> Tensor:
    """Return the images as a leaf tensor that requires gradients, even if they come from ``torch.inference_mode()``."""
    detached = images.detach()
    if detached.is_inference():
        detached = detached.clone()
    return detached.requires_grad_()


def own_loss(network: StereoNetwork, output: StereoOutput, target: Tensor) -> Tensor:
    """Compute a network's training loss in evaluation mode, for an N×1×H×W target in pixels.

    Many networks return auxiliary disparity maps only in training mode, and their loss fails without these maps. In
    that case, the smooth L1 error of the finest map is used instead.
    """
    try:
        with network._foreign.surrounded(network):  # a subclass may implement its loss in user code
            return network.loss(output, target)
    except IndexError, ValueError:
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
    """Compute the gradients of a loss with respect to the images. Images that the network ignores get zeros.

    Args:
        loss: a scalar.
        images: tensors that require gradients.
        network: the network that produced the loss; its name appears in error messages.

    Raises:
        SupError: a part of the network is not differentiable, or the loss is finite but its gradient is not. Attacks
            would treat the sign of NaN as 0, and leave the images unchanged.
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
    """Freeze the weights and batch-norm statistics of networks within the context.

    Gradients with respect to the images are enabled, even inside ``torch.no_grad()``. A user's network runs with
    the compiled kernels, see :func:`~supcore.accelerate`.

    For large inputs, the backward pass saves memory with
    :class:`~supcore.networks.fast.saved_tensors.MemorySavingBackward`. This optimization is skipped for small inputs,
    where it would be up to 10 % slower, and for third-party networks, which may recompute or compile parts of their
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
        with (
            evaluation_mode(*networks),
            torch.inference_mode(False),
            torch.enable_grad(),
            backward,
            ExitStack() as stack,
        ):
            for network in networks:
                stack.enter_context(kernels_for_attack(network))
            yield
    finally:
        for parameter in trainable:
            parameter.requires_grad_(True)
