"""Networks with their weights: demo weights that come with the library, released ones, or a file."""

import atexit
import functools
import logging
import os
from contextlib import ExitStack
from dataclasses import asdict
from pathlib import Path
from typing import TYPE_CHECKING, Any

from supcore.earlier.adapters import adapted_by
from supcore.errors import SupError, sanitized
from supcore.files import is_sha256, read_json, sha256
from supcore.files.package_files import shipped_file
from supcore.imports import is_import_path
from supcore.networks._spec.origin import origin_of, record_origin
from supcore.networks.loading._known_files import UNPACKED, doubt_options, onnx_options, release_in, unpacked_onnx
from supcore.networks.loading.building import build_network
from supcore.networks.registry import (
    NETWORKS,
    find_network,
    is_onnx_file,
    is_own,
    is_same_network,
    make_options,
    own_options,
)
from supcore.running.provenance import network_options

if TYPE_CHECKING:
    from supcore.download.registry import Registry, WeightsEntry
    from supcore.networks.base import StereoNetwork  # imports PyTorch, which the lists of weights do not need

logger = logging.getLogger(__name__)

REGISTRY = "config/weights.yaml"
DEMO = "demo"


@adapted_by("networks.load_earlier_network")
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
) -> "StereoNetwork":
    """Build a network and load its weights, in evaluation mode on the CPU.

    Args:
        name: see :func:`~supcore.networks.build_network`.
        weights: ``"demo"`` for the small networks that come with the library; the name of released weights in
            ``config/weights.yaml``, such as ``"kitti15"``, ``"balanced"`` or ``"distilled"``; a file; or one on the
            Hugging Face Hub, as ``"hf://owner/name/model.safetensors"``, or with a branch, tag or commit,
            ``"hf://owner/name@v1/…"``. Files by :func:`~supcore.networks.save_weights` state the options of their
            network. None for a network without weights.
        cache: folder of downloads, by default ``supcore`` in the user's cache folder (``$XDG_CACHE_HOME``, else
            ``~/.cache``). Files are downloaded once and checked by their hashes; you can also put them there yourself.
            A folder that has them may be read-only.
        registry: list of released weights to use instead of the library's ``config/weights.yaml``.
        as_published: run released weights as the paper's code does, where that differs from how they were trained:
            PSMNet's with ``align_corners=False``, which triples the clean error.
        key: for a file, see :func:`~supcore.networks.load_weights`.
        prefix: for a file, see :func:`~supcore.networks.load_weights`.
        **options: of the network; they override those of the file or the registry.

    Examples:
        >>> network = load_pretrained("psmnet", "demo")
        >>> network.options.max_disparity
        32
    """
    chosen = str(weights)
    find_network(name)  # refuses an unknown name before anything is downloaded
    downloads = default_cache() if cache is None else Path(cache)

    if weights is not None and is_onnx_file(name):
        return _released_onnx(name, chosen, _registry(registry), downloads, options)
    if is_onnx_file(name):
        options = onnx_options(Path(name), _registry(registry)) | options
    if weights is None:
        return _without_weights(name, options)

    # A file on the Hugging Face Hub.
    if chosen.startswith("hf://"):
        from supcore.download import obtained_file
        from supcore.download.registry import hub_weights

        (origin,) = hub_weights(chosen).origins
        with obtained_file(origin.file, downloads) as path:
            return _from_file(name, path, options, key, prefix)

    # The weights for the demo.
    if chosen == DEMO:
        return _from_file(name, _demo_weights(name), options, key, prefix)

    # A file. One without a suffix may have the name of released weights, which come first.
    path = Path(chosen)
    if path.is_file() and (path.suffix or chosen not in _registry(registry).weights.get(name, {})):
        options = _options_for_file(name, path, registry, as_published, options)
        return _from_file(name, path, options, key, prefix)
    if path.suffix or len(path.parts) > 1:  # no name of released weights has a suffix or a folder
        problem = "is a folder; give the path of a file in it" if path.is_dir() else "file not found; check the path"
        raise SupError(f"{path}: {problem}")

    # Released weights.
    known = _registry(registry)
    if is_import_path(name) and name not in known.weights:
        raise SupError(f"network {name}: has no weights called {chosen!r}; give the path of a file (--weights)")
    return _released(name, known.entry(name, chosen), chosen, downloads, as_published, options)


def _options_for_file(
    name: str, path: Path, registry: str | Path | None, as_published: bool, given: dict[str, Any]
) -> dict[str, Any]:
    """The options for a file. If the library has unpacked it, they include those of the name that it came from."""
    if name not in NETWORKS:
        return given
    _, stored = _read_network(name, path)
    if stored and path.suffix == ".safetensors":
        return given
    entry = release_in(path, name, _registry(registry))
    if entry is None:
        return given
    needed = entry.network_options(as_published=as_published)
    if path.suffix != UNPACKED:
        open_options = {option: value for option, value in needed.items() if option not in given}
        doubt_options(path, entry, open_options, _defaults(name) | (stored if isinstance(stored, dict) else {}))
        return given
    _tell_of_corrections(entry, as_published, given)
    return needed | given


def _defaults(name: str) -> dict[str, Any]:
    """The options that a network of the library has unless others are given."""
    network = find_network(name)
    return asdict(make_options(name, network, own_options(network), {}))


def _awaiting_weights(name: str, options: dict[str, Any]) -> Any:
    """Build a network for weights that follow. A user's code gets them before its first ``eval()``."""
    from supcore.networks.own.surroundings import building_device, building_on

    with building_on(building_device(), awaits_weights=True):
        return build_network(name, **options)


def _without_weights(name: str, options: dict[str, Any]) -> "StereoNetwork":
    """Build a network that needs no file, because it has no weights or loads them itself."""
    network: StereoNetwork = build_network(name, **options)
    if network.state_dict() and not _brings_weights(name, network, options):
        raise SupError(f"network {name}: needs weights; give a name from `supcore networks`, or a file (--weights)")
    return network


def _released(
    name: str, entry: "WeightsEntry", weights: str, downloads: Path, as_published: bool, options: dict[str, Any]
) -> "StereoNetwork":
    """Build a network with released weights and the options that they need, after downloading them if necessary."""
    from supcore.download.obtain import checkpoint_place
    from supcore.networks.loading.checkpoints import load_weights
    from supcore.networks.loading.differences import add_difference
    from supcore.networks.loading.students import obtain_weights

    needed = entry.network_options(as_published=as_published)
    network: StereoNetwork = _awaiting_weights(name, {**needed, **options})
    content = "pretrained" if entry.difference else weights  # users take such files for what their names say
    with checkpoint_place(downloads, f"{name}_{content}{UNPACKED}") as checkpoint:
        obtain_weights(entry, checkpoint, downloads)
        load_weights(network, checkpoint)
        difference = entry.difference
        if difference:
            add_difference(network, checkpoint, difference.path, difference.sha256, difference.original_share)
    _tell_of_corrections(entry, as_published, options)
    return network


def _tell_of_corrections(entry: "WeightsEntry", as_published: bool, given: dict[str, Any]) -> None:
    """Log the options that differ from those of the paper's code, unless the user has given them."""
    corrected = [f"{option}={value}" for option, value in entry.corrected.items() if option not in given]
    if corrected and not as_published:
        _warn_once(
            f"{entry.label}: runs with {', '.join(corrected)}, unlike the paper's code; "
            "for that, as_published=True or --as-published"
        )


def _released_onnx(
    name: str, weights: str, registry: "Registry", downloads: Path, options: dict[str, Any]
) -> "StereoNetwork":
    """Build a network from a released ONNX file, after downloading it if necessary."""
    from supcore.download import obtain_checkpoint
    from supcore.download.obtain import checkpoint_place, find_copy

    if name not in registry.weights or Path(name).exists():
        raise SupError(f"{name}: an ONNX file has its weights; leave out --weights, or give '' for this network")
    entry = registry.entry(name, weights)
    needed = entry.network_options(as_published=False)
    with ExitStack() as stack:
        file = stack.enter_context(checkpoint_place(downloads, unpacked_onnx(name, weights)))
        obtain_checkpoint(entry, file, downloads=downloads)
        if not file.is_relative_to(downloads):
            # The path is an option, which checkpoints record, so a lasting one is better than a temporary one.
            file = find_copy(entry, downloads / "checkpoints") or find_copy(entry, downloads) or file
        network: StereoNetwork = build_network(name, **{"path": str(file), **needed, **options})
        atexit.register(stack.pop_all().close)  # the network reads its file again for gradients
    return network


def _brings_weights(name: str, network: "StereoNetwork", options: dict[str, Any]) -> bool:
    """Whether a class from outside of the library loads its weights itself, as a wrapper around another network may do.

    Two networks of such a class have the same weights. Otherwise the weights are random, and differ.
    """
    if not is_import_path(name):
        return False
    others = build_network(name, **options).state_dict()
    return all(value.equal(others[key]) for key, value in network.state_dict().items())


def _from_file(name: str, path: Path, options: dict[str, Any], key: str | None, prefix: str) -> "StereoNetwork":
    """Build a network with the options that a file states, and load the weights of the file."""
    from supcore.networks.loading.checkpoints import load_weights

    architecture, stored = _read_network(name, path)
    if is_same_network(str(architecture), name):
        architecture = name
    elif is_import_path(name) and (architecture in NETWORKS or is_own(str(architecture))):
        # The weights are of a network inside this one, which has options of its own.
        architecture = name
        stored = {}
    if architecture != name or not isinstance(stored, dict):
        raise SupError(
            f"{path}: contains weights of {sanitized(architecture)}, not of {name}; check the network's name"
        )
    if "factor" in options:  # the stored width belongs to the stored factor
        stored = {option: value for option, value in stored.items() if option != "reference_width"}
    network: StereoNetwork = _awaiting_weights(name, {**stored, **options})
    if is_own(name):
        vars(network)["_taken_from_file"] = sorted(stored.keys() - options.keys())
    load_weights(network, path, key=key, prefix=prefix)
    if "values" in options:  # which is then no guess
        record_origin(network, origin_of(network), open_ranges={})
    return network


@adapted_by("networks.read_earlier_network")
def _read_network(name: str, path: Path) -> tuple[str, Any]:
    """The name and the options of the network that a file of weights is for; ``name`` if the file does not say it."""
    from supcore.files.tensors import is_safetensors, read_tensors

    header: dict[str, Any] = {}
    if is_safetensors(path):
        _, header = read_tensors(path, only_header=True)
    # Without options in the file, the provenance beside it may have them.
    options = header["options"] if "options" in header else network_options(path)
    return header.get("architecture", name), options


def _registry(path: str | Path | None = None) -> "Registry":
    """The list of released weights, by default that of the library."""
    from supcore.download.registry import load_registry

    return load_registry(path or shipped_file(REGISTRY))


@functools.cache
def _warn_once(message: str) -> None:
    logger.warning(message)


def default_cache() -> Path:
    """The default folder for downloaded files."""
    return Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "supcore"


def weights_by_network() -> dict[str, list[str]]:
    """Names of the weights that :func:`load_pretrained` takes, for each network."""
    released = _registry().weights
    bundled = bundled_networks()
    names: dict[str, list[str]] = {}
    for network in {**NETWORKS, **released}:
        names[network] = list(released.get(network, {}))
        if network in bundled:
            names[network].insert(0, DEMO)
    return names


def bundled_networks() -> list[str]:
    """Names of the networks with demo weights."""
    return sorted(file.stem for file in shipped_file("resources/demo_weights").glob("*.safetensors"))


def _demo_weights(name: str) -> Path:
    """The file of a network's demo weights, after checking it."""
    if name not in bundled_networks():
        raise SupError(f"network {name}: has no demo weights; those that have are {', '.join(bundled_networks())}")
    weights = shipped_file(f"resources/demo_weights/{name}.safetensors")
    verify_hash(weights)
    return weights


def verify_hash(weights: str | Path) -> None:
    """Raise an error if weights differ from the hash in their provenance file.

    Damaged weights may load, since a changed bit of a number gives another number.
    """
    provenance = Path(weights).with_suffix(".json")
    try:
        stated = read_json(provenance)["artifacts"]["weights"]["sha256"]
    except (OSError, ValueError, LookupError, TypeError):
        return  # there is no provenance, or it is about another file
    if is_sha256(stated) and sha256(weights) != stated:
        raise SupError(f"{weights}: does not match {provenance}; download both files again")
