"""Check that networks can be attacked, and compute their own losses."""

import logging
from collections.abc import Sequence
from functools import cache

from torch import Tensor, nn

from supcore.errors import NoGradientError, SupError
from supcore.networks import StereoNetwork, StereoOutput, masked_smooth_l1
from supcore.networks.output_checks import network_name
from supcore.networks.passes import WITHOUT_GRADIENT
from supcore.networks.spec.bare_modules import check_network

logger = logging.getLogger(__name__)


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
        raise NoGradientError(f"{network_name(network)}: has no gradients (target_only); {WITHOUT_GRADIENT}")
    if any(tensor.is_inference() for tensor in (*network.parameters(), *network.buffers())):
        raise SupError(
            f"{network_name(network)}: was created inside torch.inference_mode(), which disables gradients; build "
            "or load it outside that context"
        )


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
        f"{network_name(network)}: its loss needs disparity maps that are only returned in training mode; attacks use "
        "only the finest map"
    )
    return masked_smooth_l1(output.disparity, target, target > 0)


@cache
def _warn_once(message: str) -> None:
    logger.warning(message)
