"""Load a network with its weights: bundled demo weights, pretrained weights, or a file."""

from __future__ import annotations

import os
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

from supcore.errors import SupError
from supcore.networks.registry import NETWORKS, find_network
from supcore.networks.spec.architecture import Architecture
from supcore.networks.spec.bare_modules import check_name
from supcore.networks.spec.resolution import resolve
from supcore.networks.spec.weights import DEMO, REGISTRY, LazyRegistry, WeightsKind, demo_networks, named_weights
from supcore.utils.files import is_sha256, read_json, sha256
from supcore.utils.files.package_files import shipped_file
from supcore.utils.plain_numbers import to_builtin

if TYPE_CHECKING:
    from supcore.networks.base import StereoNetwork  # imports PyTorch, which listing the weights does not need


def load_pretrained(
    name: str,
    weights: str | Path | None = None,
    *,
    cache: str | Path | None = None,
    registry: str | Path | None = None,
    as_published: bool = False,
    key: str | None = None,
    prefix: str = "",
    **options: Any,
) -> StereoNetwork:
    """Build a network and load its weights, in evaluation mode on the CPU.

    Args:
        name: see :func:`~supcore.networks.build_network`.
        weights: ``"demo"`` for the small networks that come with the library; the name of pretrained weights in
            ``config/weights.yaml``, such as ``"kitti15"``, ``"sceneflow"`` or ``"distilled"``; a local file; or a file
            on the Hugging Face Hub, as ``"hf://owner/name/model.safetensors"``, or with a branch, tag or commit,
            ``"hf://owner/name@v1/…"``. Files written by :func:`~supcore.networks.save_weights` include the options of
            their network. None for a network without weights.
        cache: folder of downloads, by default ``supcore`` in the user's cache folder (``$XDG_CACHE_HOME``, else
            ``~/.cache``). Files are downloaded once and checked by their hashes; you can also put them there yourself.
            A folder that already contains the files may be read-only.
        registry: a registry of pretrained weights to use instead of the library's ``config/weights.yaml``.
        as_published: run pretrained weights as the paper's code does, even where that differs from their training.
            PSMNet then uses ``align_corners=False``, which triples its clean error.
        key: for a file, see :func:`~supcore.networks.load_weights`.
        prefix: for a file, see :func:`~supcore.networks.load_weights`.
        **options: network options, which override the options in the file or the registry.

    Examples:
        >>> network = load_pretrained("psmnet", "demo")
        >>> network.options.max_disparity
        32
    """
    from supcore.networks.spec.loader import load  # imported late, because it imports PyTorch

    check_name(name)
    find_network(name)  # reject an unknown name before anything is downloaded
    architecture = Architecture(name)
    if not architecture.runs_user_code:
        options = to_builtin(options)
    releases = LazyRegistry(registry or shipped_file(REGISTRY))
    chosen = named_weights(architecture, weights, releases)
    # Ignore `key` and `prefix` for pretrained weights, because a command passes the same key for all weights.
    if chosen.source is not WeightsKind.RELEASE:
        chosen = replace(chosen, key=key, prefix=prefix)
    if chosen.name == DEMO and chosen.path is not None:
        verify_hash(chosen.path)
    spec = resolve(architecture, chosen, options, releases=releases, as_published=as_published)
    return load(spec, downloads=default_cache() if cache is None else Path(cache))


def default_cache() -> Path:
    """The default folder for downloaded files."""
    return Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "supcore"


def weights_by_network() -> dict[str, list[str]]:
    """Return the names of the weights that :func:`load_pretrained` accepts for each network."""
    released = LazyRegistry().registry.weights
    bundled = demo_networks()
    names: dict[str, list[str]] = {}
    for network in {**NETWORKS, **released}:
        names[network] = list(released.get(network, {}))
        if network in bundled:
            names[network].insert(0, DEMO)
    return names


def verify_hash(weights: str | Path) -> None:
    """Raise an error if a weights file does not match the hash in its metadata file.

    A damaged file may load without an error, because a flipped bit still yields a valid number.
    """
    provenance = Path(weights).with_suffix(".json")
    try:
        stated = read_json(provenance)["artifacts"]["weights"]["sha256"]
    except OSError, ValueError, LookupError, TypeError:
        return  # the metadata file is missing, or describes another file
    if is_sha256(stated) and sha256(weights) != stated:
        raise SupError(f"{weights}: does not match {provenance}; download both files again")
