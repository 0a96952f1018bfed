"""Guard a network with the included fallback, or with one that was adapted to other pairs."""

from numbers import Integral
from pathlib import Path

from supcore.errors import SupError, sanitized
from supcore.networks.base import StereoNetwork
from supcore.networks.guard import FALLBACK_TERMS, FALLBACK_WEIGHTS
from supcore.networks.guard.network import GuardedNetwork, unguarded
from supcore.networks.loading.pretrained import load_pretrained
from supcore.networks.spec.bare_modules import check_network
from supcore.networks.spec.header import read_header
from supcore.networks.spec.origin_and_options import origin_of, record_origin
from supcore.utils.files.package_files import resolve_path, shipped_file
from supcore.utils.files.tensors import existing
from supcore.utils.process.default_device import cpu_as_default
from supcore.utils.runtime.device import forked_random_state


def guard(
    network: StereoNetwork, fallback: str | Path | None = None, *, max_disparity: int | None = None
) -> GuardedNetwork:
    """Protect a network against SUPs without training it.

    The result removes a vertical offset and a roll between the views. Where the views contradict the network's
    disparities in a whole region, it uses those of a small robust network, the fallback. ``network`` must have its
    weights. It is shared with the result, and is not changed.

    Args:
        network: any network. If it is guarded already, the new guard replaces the old one.
        fallback: a weights file that ``supcore defend --guard`` has written. By default, the included fallback is used,
            whose weights are for non-commercial use only.
        max_disparity: the range that the fallback searches, in pixels. The default is the network's own
            ``max_disparity``, or else a quarter of the image width. It is at least the range that the fallback was
            trained with, which is 128 px for the included one. Larger disparities are replaced only if the views
            match better under those of the fallback.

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

    network._foreign.complete_options(network)  # auto-detection cannot run within PyTorch's exporter
    return GuardedNetwork(unguarded(network), _fallback(fallback, network), max_disparity and int(max_disparity))


def _fallback(given: str | Path | None, main: StereoNetwork) -> StereoNetwork:
    """Load the fallback from a file, by default the included one."""
    included = shipped_file(FALLBACK_WEIGHTS)
    file = included if given is None else resolve_path(Path(given))
    existing(file)
    remedy = "pass a file that `supcore defend --guard` has written, or none for the included fallback"
    header = read_header(file)
    if "epsilon" in header:
        raise SupError(f"{file}: is a SUP, not a fallback; {remedy}")
    if header.get("architecture", "fallback") != "fallback":
        raise SupError(f"{file}: contains weights of {sanitized(header['architecture'])}, not of a fallback; {remedy}")
    try:
        with forked_random_state(main.device), cpu_as_default():  # building a network draws its initial weights
            fallback = load_pretrained("fallback", file.absolute())
    except SupError as error:
        reason = str(error).removeprefix(f"{file.absolute()}: ").partition(";")[0]
        raise SupError(f"{file}: is not a usable fallback ({sanitized(reason, 200)}); {remedy}") from error

    # Weights that have seen the pairs of the included fallback have its terms, even if their header omits them.
    origin = origin_of(fallback)
    if not origin.terms and any(pair in (origin.seen_pairs or ()) for pair in read_header(included)["seen_pairs"]):
        record_origin(fallback, origin, terms=FALLBACK_TERMS)
    return fallback
