"""Locate the files that a configuration refers to, and hash their contents for fingerprints."""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from functools import cache, wraps
from pathlib import Path
from typing import Any, cast

from supcore.data.download.registry import load_registry
from supcore.data.encodings import range_text
from supcore.data.indexing import IndexedPairs, index_pairs
from supcore.data.layouts.datasets import class_map
from supcore.data.manifest import CROP
from supcore.data.pairing import visible_files
from supcore.errors import SupError
from supcore.networks.registry import (
    check_onnx_packages,
)
from supcore.networks.spec.architecture import Architecture
from supcore.networks.spec.header import read_header
from supcore.networks.spec.resolution import plannable_options, recognized_options
from supcore.networks.spec.weights import LazyRegistry
from supcore.utils.files import lookup, read_json, sha256
from supcore.utils.files.package_files import resolve_path


def _cached_in_folder[Function: Callable[..., Any]](function: Function) -> Function:
    """Cache a function separately for each working directory, because its path arguments may be relative."""
    cached = cache(lambda folder, *values, **options: function(*values, **options))

    @wraps(function)
    def call(*values: Any, **options: Any) -> Any:
        return cached(Path.cwd(), *values, **options)

    return cast(Function, call)


@_cached_in_folder
def file_content(path: str | Path | None) -> str | None:
    """Return the hash of a file, or None if it is missing. The job that needs a missing file reports the error.

    Raises:
        UnreadableError: the file cannot be read.
    """
    if not path:
        return None
    place = Path(resolve_path(str(path)))
    with lookup.reading(place):
        return sha256(place) if lookup.is_file(place) else None


@_cached_in_folder
def onnx_content(path: str) -> str:
    """Return the hash of an ONNX file with its external data, as text.

    Raises:
        SupError: the file is missing or damaged.
    """
    check_onnx_packages(path, ("onnx",))  # with --sdm conda, the other ONNX packages are installed only for the jobs
    from supcore.networks.onnx.onnx_content import content_hash, read_graph

    file = Path(resolve_path(path))
    return f"SHA-256 {content_hash(file, read_graph(file))}"


@_cached_in_folder
def declared_contents(key: str, paths: tuple[str, ...]) -> dict[str, list[str | None]]:
    """Return the hashes of the files that a network declares, including files in declared folders, by file name.

    Raises:
        SupError: a path does not exist, or cannot be read.
    """
    contents: dict[str, list[str | None]] = {}
    for path in paths:
        place = Path(resolve_path(path))
        if not lookup.is_readable(place):
            raise SupError(f"config key {key}: {path}: not found; correct or remove the path")
        for file in sorted(visible_files(place, "**/*")) if place.is_dir() else [place]:
            content = None if "__pycache__" in file.relative_to(place).parts else file_content(file)
            if content:
                contents.setdefault(file.name, []).append(content)
    return contents


@_cached_in_folder
def saved_options(
    architecture: str, path: str, record: str, registry: str | None, as_published: bool
) -> dict[str, Any]:
    """Return the non-default options that a weights file stores, or that it needs as a copy of pretrained weights.

    Args:
        architecture: the network that the file is loaded into.
        path: the weights file, or an ONNX file.
        record: the metadata file of the converted weights, which provides the options if the file is missing.
        registry: the path of the weights registry; None for the library's.
        as_published: whether pretrained weights run as in the paper's code.
    """
    file = Path(resolve_path(path))
    try:
        if file.exists():
            stored = plannable_options(Architecture(architecture), read_header(file))
            return stored or recognized_options(Architecture(architecture), file, LazyRegistry(registry), as_published)
        settings = read_json(record)["settings"]
        return plannable_options(Architecture(architecture), settings.get("saved_with", settings["params"]["network"]))
    except OSError, ValueError, KeyError, TypeError, AttributeError:
        # An unreadable metadata file is ignored here. The job that converts the weights reports the problem.
        return {}


def find_places(config: dict[str, Any]) -> None:
    """Validate the paths in a configuration, and resolve linked dataset folders and user ONNX files, in place.

    Raises:
        SupError: a path contains characters that Snakemake would replace.
    """
    for entry, key in _named_files(config):
        path = entry[key]
        if set(path) & set("{}<>"):
            problem = "contains braces or angle brackets, which Snakemake treats as placeholders"
            raise SupError(f"config key {key}: {path}: {problem}; rename the file")
    for dataset in config["datasets"].values():
        if dataset["layout"] in ("monkaa", "driving"):
            dataset["root"] = _folder_of_links(dataset["root"], dataset["layout"])
    for network in config["networks"].values():
        if Architecture(str(network.get("architecture"))).is_onnx:
            _prefer_own_onnx(network, config["weights_registry"])


def _prefer_own_onnx(network: dict[str, Any], registry: str) -> None:
    """Drop a network's registry weights if an overlay has replaced its architecture with the user's ONNX file."""
    architecture = network["architecture"]
    own_weights = {name: entry for name, entry in network["weights"].items() if "registry" not in entry}
    if own_weights == network["weights"]:
        return
    if Path(resolve_path(architecture)).exists() or architecture not in load_registry(registry).weights:
        network["weights"] = own_weights or {"exported": {"untrained": True}}


def _named_files(config: dict[str, Any]) -> Iterator[tuple[dict[str, Any], str]]:
    """Yield each configuration entry that specifies a file, as the containing mapping and the key."""
    places = [(config, "weights_registry"), (config, "published")]
    for network in config["networks"].values():
        for weights in network["weights"].values():
            places.append((weights, "bundled"))
    for dataset in config["datasets"].values():
        places.append((dataset, "exclude"))
    for entry, key in places:
        if entry.get(key):
            yield entry, key


def _folder_of_links(root: str, name: str) -> str:
    """Return the parent of ``root`` if ``root`` is missing and the parent has the dataset's folders, else ``root``."""
    folder = Path(root).parent
    if not Path(root).exists() and any(folder.glob(f"{name}_frames_*")):
        return str(folder)
    return root


def class_maps_lie_in(folder: str, dataset: Mapping[str, Any]) -> bool:
    """Return whether the dataset has a ``segmentation`` path pattern that points into ``folder``."""
    pattern = dataset.get("layout_options", {}).get("segmentation")
    if pattern is None:
        return False
    example = class_map(Path(dataset.get("root", "")), pattern)(Path("000000_10.png"))
    return example.absolute().is_relative_to(Path(folder).absolute())


def listed_pairs(dataset: Mapping[str, Any], split: str, options: Mapping[str, Any]) -> IndexedPairs:
    """Index the pairs of a split on disk, and return them with their manifest rows.

    Args:
        dataset: the dataset's entry in the configuration.
        split: the name of one of the dataset's ``splits``.
        options: the options of the dataset's layout.
    """
    exclude = dataset.get("exclude")
    if exclude:
        exclude = resolve_path(exclude)
    pairs = index_pairs(dataset["layout"], dataset["root"], dataset["splits"][split], exclude=exclude, **options)
    reading = {}
    if dataset.get("fit") == CROP:
        reading["fit"] = CROP
    if "value_range" in dataset:
        reading["value_range"] = range_text(dataset["value_range"])
    return replace(pairs, rows=[row | reading for row in pairs.rows])
