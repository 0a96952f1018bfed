"""Speed up attacks and predictions for a network whose weights no longer change.

For built-in networks, ``batch_norm`` folds the batch norms and ``instance_norm`` replaces the instance norms. Other
networks keep their layers: ``third_party_kernels`` checks whether our compiled kernels work for them, and
``convolution_dispatch`` dispatches their convolutions to these kernels.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from weakref import WeakKeyDictionary

from torch import nn

from supcore.networks.acceleration.batch_norm import CONVOLUTIONS, fold_batch_norm
from supcore.networks.acceleration.instance_norm import InstanceNorm2d
from supcore.networks.acceleration.third_party_kernels import ForeignKernels
from supcore.networks.base import StereoNetwork
from supcore.networks.fast.compiled_convolution import CompiledConvolution, compile_convolution
from supcore.networks.fast.fusion import FusedSequential
from supcore.networks.guard.network import GuardedNetwork, unguarded
from supcore.networks.output_checks import network_name
from supcore.networks.registry import NETWORKS
from supcore.networks.spec.bare_modules import check_network
from supcore.ops.allocation import CHANNELS_LAST

# The kernels of networks that were attacked without `accelerate`. Keeping them avoids repeating their trial runs.
_KERNELS_OF_ATTACKS: WeakKeyDictionary[StereoNetwork, ForeignKernels] = WeakKeyDictionary()


def accelerate(network: StereoNetwork) -> StereoNetwork:
    """Run a network's convolutions on the CPU with our compiled kernels. Results change only by rounding.

    The kernels compute in float32, and support image gradients if the weights do not require gradients. They are
    compiled on first use. Without a compiler, or with ``SUPCORE_CONV_BACKEND=torch``, PyTorch's convolutions are used.

    For built-in networks, batch norms are also folded into the convolutions, on any device, except in layers with hooks
    or user code. After that, training the network, saving its weights or loading other weights raises an error.

    Other networks keep their layers, their state dict, and the memory layout of every tensor. They use the kernels only
    to compute gradients and to rank candidate perturbations in attacks; ``predict`` uses plain PyTorch. Each new input
    shape is first run with and without the kernels. If the kernels change the result or are slower, they are disabled
    for that shape, with a warning. Attacks use the kernels in this way even without this function.

    Returns:
        The same network.
    """
    check_network(network)
    if isinstance(network, GuardedNetwork):
        accelerate(network.main)
        accelerate(network.fallback)
        return network
    if network.architecture in NETWORKS:
        _fold(network)
    if network.device.type != "cpu":
        return network

    for part in networks_of_library(network):
        _compile(part)
    if _has_foreign_convolutions(network):
        network._foreign.kernels = ForeignKernels(network_name(network))
        network._foreign.search_options = {"is_search": True}
    return network


@contextmanager
def kernels_for_attack(network: StereoNetwork) -> Iterator[None]:
    """Within the block, run a user's network as if it had been passed to :func:`accelerate`, without changing it."""
    network = unguarded(network)
    state = network._foreign
    if state.kernels is not None or network.device.type != "cpu" or not _has_foreign_convolutions(network):
        yield
        return

    if network not in _KERNELS_OF_ATTACKS:
        _KERNELS_OF_ATTACKS[network] = ForeignKernels(network_name(network))
    search_options = state.search_options
    state.kernels = _KERNELS_OF_ATTACKS[network]
    state.search_options = {**search_options, "is_search": True}
    try:
        yield
    finally:
        state.kernels = None
        state.search_options = search_options


def _has_foreign_convolutions(network: StereoNetwork) -> bool:
    """Return whether a network has convolution weights that do not belong to a built-in network."""
    if network.architecture in NETWORKS:
        return False
    known_parameters: set[nn.Parameter] = set()
    for part in networks_of_library(network):
        known_parameters.update(part.parameters())
    return any(weight.dim() in CHANNELS_LAST and weight not in known_parameters for weight in network.parameters())


def _fold(network: StereoNetwork) -> None:
    """Fold the batch norms, and store the names of the state dict entries that this removes."""
    names = set(network.state_dict())
    # Stored checkpoints and results identify a network by its weights before nested batch norms are folded.
    known_weights = fold_batch_norm(network, nested=False).state_dict()
    remaining = fold_batch_norm(network).state_dict().keys()
    if remaining != known_weights.keys():
        vars(network)["identifying_weights"] = known_weights
    network._folded_entries = (*network._folded_entries, *sorted(names - remaining))


def networks_of_library(module: nn.Module) -> Iterator[StereoNetwork]:
    """Yield the module if it is a built-in network, otherwise the built-in networks among its submodules."""
    is_guard = isinstance(module, GuardedNetwork)  # it has the architecture of its main network
    if isinstance(module, StereoNetwork) and module.architecture in NETWORKS and not is_guard:
        yield module
        return
    for part in module.children():
        yield from networks_of_library(part)


def _compile(network: StereoNetwork) -> None:
    """Switch the layers of a built-in network to subclasses that use the compiled kernels."""
    network.is_accelerated = True
    for module in network.modules():
        if isinstance(module, CONVOLUTIONS):
            compile_convolution(module, has_few_channels=network._has_few_channels)
            if isinstance(module, CompiledConvolution):
                module._prefers_channels_last = True
        elif type(module) is nn.Sequential:
            module.__class__ = FusedSequential
        elif type(module) is nn.InstanceNorm2d and not (module.affine or module.track_running_stats):
            module.__class__ = InstanceNorm2d
