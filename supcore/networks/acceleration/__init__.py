"""Make a network with its final weights faster, for attacks and predictions.

A network of the library gets its ``batch_norm`` folded and its ``instance_norm`` replaced. Any other one keeps its
layers: ``foreign_kernels`` tries our kernels on it, which ``plain_layout`` calls.
"""

from collections.abc import Iterator

from torch import nn

from supcore.networks.acceleration.batch_norm import CONVOLUTIONS, fold_batch_norm
from supcore.networks.acceleration.foreign_kernels import ForeignKernels
from supcore.networks.acceleration.instance_norm import InstanceNorm2d
from supcore.networks.base import StereoNetwork
from supcore.networks.fast.compiled_convolution import CompiledConvolution, compile_convolution
from supcore.networks.fast.fusion import FusedSequential
from supcore.networks.output_checks import network_name
from supcore.networks.registry import NETWORKS
from supcore.ops.allocation import CHANNELS_LAST


def accelerate(network: StereoNetwork) -> StereoNetwork:
    """Let a network on a CPU convolve by our compiled kernels. Results change by rounding only.

    The kernels compute float32, with the gradient of the images if the weights need none. They are compiled at first
    use; without a compiler, or with ``SUPCORE_CONV_BACKEND=torch``, PyTorch convolves.

    A network of the library also has its batch norms folded into its convolutions, on any device, except where a layer
    has hooks or a user's code. Training it, saving its weights and loading others are then refused.

    Any other network keeps its layers, its state dict, and the layout of every tensor. It uses the kernels only for
    gradients, and for the searches of attacks; ``predict`` stays plain PyTorch. Each new shape is first computed with
    and without them, and they are dropped with a warning if they change the result or take longer.

    Returns:
        The same network.
    """
    if network.architecture in NETWORKS:
        _fold(network)
    if network.device.type != "cpu":
        return network

    known_parameters: set[nn.Parameter] = set()
    for part in networks_of_library(network):
        _compile(part)
        known_parameters.update(part.parameters())
    if any(weight.dim() in CHANNELS_LAST and weight not in known_parameters for weight in network.parameters()):
        network._foreign.kernels = ForeignKernels(network_name(network))
        network._foreign.search_options = {"is_search": True}
    return network


def _fold(network: StereoNetwork) -> None:
    """Fold the batch norms, and note what is gone."""
    names = set(network.state_dict())
    # Stored checkpoints and results know a network by its weights before the nested norms are folded.
    known_weights = fold_batch_norm(network, nested=False).state_dict()
    remaining = fold_batch_norm(network).state_dict().keys()
    if remaining != known_weights.keys():
        vars(network)["identifying_weights"] = known_weights
    network._folded_entries = (*network._folded_entries, *sorted(names - remaining))


def networks_of_library(module: nn.Module) -> Iterator[StereoNetwork]:
    """The module if it is a network of the library, or else those within it."""
    if isinstance(module, StereoNetwork) and module.architecture in NETWORKS:
        yield module
        return
    for part in module.children():
        yield from networks_of_library(part)


def _compile(network: StereoNetwork) -> None:
    """Give the layers of a network of the library the subclasses that use the kernels."""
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
