"""Make a network with its final weights faster, for attacks and predictions."""

from torch import nn

from supcore.networks.base import StereoNetwork
from supcore.networks.fast.batch_norm import CONVOLUTIONS, fold_batch_norm
from supcore.networks.fast.compiled_convolution import compile_convolution
from supcore.networks.fast.fusion import FusedSequential
from supcore.networks.fast.instance_norm import InstanceNorm2d
from supcore.networks.registry import NETWORKS
from supcore.ops.allocation import CHANNELS_LAST


def accelerate(network: StereoNetwork) -> StereoNetwork:
    """Fold batch norm and, on a CPU, convolve with channels last and by our compiled kernels.

    The kernels compute float32 by Winograd's method, with the gradient of the images if the weights need none. They are
    compiled at first use; without a compiler, or with ``SUPCORE_CONV_BACKEND=torch``, PyTorch convolves.

    Results change by rounding only, but the network can no longer be trained, moved to another device or load a state
    dict.

    Networks from outside the library stay as they are. They may use a part of a ``Sequential`` by itself, or rely on
    the memory format of a tensor.

    Returns:
        The same network.
    """
    if network.architecture not in NETWORKS:
        return network
    # Stored checkpoints and results know a network by its weights before the nested norms are folded.
    known_weights = fold_batch_norm(network, nested=False).state_dict()
    if fold_batch_norm(network).state_dict().keys() != known_weights.keys():
        vars(network)["identifying_weights"] = known_weights
    if network.device.type != "cpu":
        return network
    network.is_accelerated = True
    # With channels last, PyTorch need not reorder inputs and outputs. Saves 18 % of the time and 11 % of the memory of
    # convolutions; without AVX-512, half the time of dilated ones with few channels.
    for module in network.modules():
        if isinstance(module, CONVOLUTIONS):
            memory_format = CHANNELS_LAST[module.weight.dim()]
            module.weight.data = module.weight.data.contiguous(memory_format=memory_format)
            compile_convolution(module)
        elif type(module) is nn.Sequential:
            module.__class__ = FusedSequential
        elif type(module) is nn.InstanceNorm2d and not (module.affine or module.track_running_stats):
            module.__class__ = InstanceNorm2d
    return network
