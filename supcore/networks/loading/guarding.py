"""Guard a network with the included fallback, or with one that was adapted to other pairs."""

from numbers import Integral
from pathlib import Path

from supcore.errors import SupError
from supcore.networks.base import StereoNetwork
from supcore.networks.guard import FALLBACK_WEIGHTS
from supcore.networks.guard.network import GuardedNetwork, unguarded
from supcore.networks.loading.pretrained import load_pretrained
from supcore.networks.spec.bare_modules import check_network
from supcore.utils.files.package_files import resolve_path, shipped_file
from supcore.utils.files.tensors import existing
from supcore.utils.process.default_device import cpu_as_default
from supcore.utils.runtime.device import forked_random_state


def guard(
    network: StereoNetwork, fallback: str | Path | None = None, *, max_disparity: int | None = None
) -> GuardedNetwork:
    """Protect a network against SUPs without training it.

    The result keeps the network's disparities where the two views confirm them, and uses those of a small robust
    network, the fallback, elsewhere. ``network`` is shared with the result and is not changed.

    Args:
        network: any network. If it is guarded already, the new guard replaces the old one.
        fallback: a weights file that ``supcore defend --guard`` has written. By default, the included fallback is used,
            whose weights are for non-commercial use only.
        max_disparity: the range that the fallback searches, in pixels. The default is the network's own
            ``max_disparity``, or else a quarter of the image width. It is at least the range that the fallback was
            trained with, which is 128 px for the included one.

    Examples:
        >>> import torch
        >>> guarded = guard(load_pretrained("psmnet", "demo"))
        >>> output = guarded(*torch.rand(2, 1, 3, 64, 128))
        >>> output.confirmed.shape, output.confirmed.dtype
        (torch.Size([1, 1, 64, 128]), torch.bool)
    """
    check_network(network)
    if not isinstance(network, StereoNetwork):
        raise SupError(f"guard: expected a network, got a {type(network).__name__}; load it with load_pretrained")
    if max_disparity is not None and not (isinstance(max_disparity, Integral) and max_disparity > 0):
        raise SupError(f"max_disparity must be a positive integer, got {max_disparity!r}")

    file = shipped_file(FALLBACK_WEIGHTS) if fallback is None else resolve_path(Path(fallback))
    existing(file)
    with forked_random_state(network.device), cpu_as_default():  # building a network draws its initial weights
        robust = load_pretrained("fallback", file.absolute())
    return GuardedNetwork(unguarded(network), robust, max_disparity and int(max_disparity))
