"""Expand the one-line form of a network into the long form, which the rest of the workflow reads.

The short form ``aanet: {weights: kitti15}`` stands for these entries::

    networks: {aanet: {weights: {kitti15: {registry: kitti15}}}}
    sups: {weights: [kitti15], sources: {aanet: {}}}
    evaluation: {datasets: {kitti2015: {weights: [kitti15]}}}
"""

from collections.abc import Iterable, Mapping
from typing import Any

from supcore.data.download.registry import HubSource
from supcore.errors import SupError
from supcore.networks.spec.architecture import Architecture
from supcore.networks.spec.weights import DEMO, DEMO_FOLDER, LazyRegistry, WeightsKind, named_weights
from supcore.plan.sup_sources import EACH_NETWORK, source_networks, way_of
from supcore.workflow.config.null_entries import Removed

_READING_KEYS = ("key", "prefix")


def expand_networks(config: dict[str, Any], removed: Removed) -> None:
    """Expand every network that is in the short form, and complete the lists of weights, in place.

    Args:
        config: a configuration that is valid against the schema, with defaults filled in.
        removed: the entries that the configuration has removed. They are not added again.

    Raises:
        SupError: the weights of a network cannot be determined; the message names the key.
    """
    releases = LazyRegistry(config["weights_registry"])
    labels = {}
    for network, original in config["networks"].items():
        entry = config["networks"][network] = dict(original)  # YAML lets several networks share one mapping
        architecture = Architecture(entry.get("architecture", network))
        word = entry.get("weights")
        if isinstance(word, dict):
            _refuse_reading_keys(network, entry)
        elif architecture.is_onnx and not word:
            # An ONNX network need not be in the `weights` lists, and is attacked only if a source specifies it.
            entry["weights"] = {"exported": {"untrained": True}}
        else:
            labels[network], weights = _long_weights(network, architecture, entry, releases)
            entry["weights"] = {labels[network]: weights}

    _complete_weights_list(config, "sups", config["sups"], labels.values())
    for dataset, evaluation in config["evaluation"]["datasets"].items():
        _complete_weights_list(config, f"evaluation.datasets.{dataset}", evaluation, labels.values())
    for network in labels:
        _add_to_evaluations(config, "networks", network)
        has_sups = config["sups"]["sources"] or removed.sources  # a run without any source stays without SUPs
        is_removed = not removed.sources.isdisjoint({network, EACH_NETWORK})
        if has_sups and not is_removed and not config["networks"][network]["target_only"]:
            _add_source(config, network)


def _long_weights(
    network: str, architecture: Architecture, entry: dict[str, Any], releases: LazyRegistry
) -> tuple[str, dict[str, Any]]:
    """Return the label and long form of a network's weights. ``key`` and ``prefix`` move there from ``entry``."""
    key = f"config key networks.{network}.weights"
    word = entry.get("weights") or None
    if not architecture.is_known:  # `check_plan` reports the unknown architecture and lists the known names
        return "own", {"untrained": True}
    if architecture.is_onnx and word not in releases.names(architecture):
        raise SupError(f"{key}: an ONNX file contains its weights; remove this key")
    try:
        weights = named_weights(architecture, word, releases)
        hub = HubSource.parse(weights.name) if weights.source is WeightsKind.HUB else None
        if weights.source is WeightsKind.RELEASE:
            releases.entry(architecture, weights)
    except SupError as error:
        raise SupError(f"{key}: {str(error).removesuffix(' (--weights)')}") from None

    if weights.source is WeightsKind.FILE and weights.name != DEMO:
        reading = {name: entry.pop(name) for name in _READING_KEYS if name in entry}
        return "own", {"bundled": word, **reading}
    _refuse_reading_keys(network, entry)
    if weights.source is WeightsKind.FILE:
        return DEMO, {"bundled": f"{DEMO_FOLDER}/{architecture.name}.safetensors"}
    if hub is not None:
        return "own", {"hub": hub.hub, "file": hub.file, "revision": hub.revision}
    if weights.source is WeightsKind.RELEASE:
        # As with --option, the user's options take precedence over the options in the registry.
        options = {"options": dict(entry["options"])} if entry.get("options") else {}
        return weights.name, {"registry": weights.name, **options}
    if not architecture.is_imported:
        names = "".join(f"{name}, " for name in releases.names(architecture))
        raise SupError(f"{key}: is missing; specify one of {names}or the path of a file")
    return "own", {"untrained": False}


def _refuse_reading_keys(network: str, entry: Mapping[str, Any]) -> None:
    for name in _READING_KEYS:
        if name in entry:
            raise SupError(
                f"config key networks.{network}.{name}: applies only if weights is the path of a file; remove it, or "
                "move it next to the key bundled"
            )


def _complete_weights_list(config: dict[str, Any], key: str, section: dict[str, Any], labels: Iterable[str]) -> None:
    """Append the weight labels of the short-form networks to a section's ``weights`` list.

    A section needs no list if every network has a single set of weights, because there is then nothing to choose.
    """
    if "weights" not in section:
        labels = []
        for network, entry in config["networks"].items():
            if len(entry["weights"]) > 1:
                raise SupError(
                    f"config key {key}.weights: is missing, and {network} has several weights; list those to use, "
                    f"such as [{next(iter(entry['weights']))}]"
                )
            labels += entry["weights"]
    section["weights"] = list(dict.fromkeys([*section.get("weights", []), *labels]))


def _add_source(config: dict[str, Any], network: str) -> None:
    """Add a source of white-box SUPs for a network, unless an existing source already provides them."""
    sources = config["sups"]["sources"]
    if EACH_NETWORK not in sources and network not in sources:
        # Reuse the training pairs of the last single-network source, which a user's file may override.
        training = None
        for name, own_keys in sources.items():
            attacked = source_networks(name, own_keys)
            if attacked == (network,) and way_of(own_keys) in ("gradients", "release"):
                return
            if len(attacked) == 1:
                training = own_keys.get("training")
        sources[network] = {} if training is None else {"training": dict(training)}
    _add_to_evaluations(config, "sources", network)


def _add_to_evaluations(config: dict[str, Any], key: str, name: str) -> None:
    """Add a name to the lists ``networks`` or ``sources`` if it would otherwise be missing from the transfer table."""
    evaluations = [entry for entry in config["evaluation"]["datasets"].values() if not entry["studies_only"]]
    if all(name not in entry.get(key, [name]) for entry in evaluations):
        for entry in evaluations:
            entry[key] = [*entry[key], name]
