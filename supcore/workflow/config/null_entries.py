"""Remove the configuration entries that depend on an entry that the user has removed.

An overlay removes an entry with ``name: null``. For example, ``networks: {anynet: null}`` is sufficient to run without
AnyNet: this module also removes its SUPs, and deletes its name from every list.
"""

import logging
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any

from supcore.errors import SupError
from supcore.plan.recipes import SECTIONS, origins
from supcore.plan.sup_sources import EACH_NETWORK, WAYS, named_sources, source_networks, way_of

_LOG = logging.getLogger(__name__)

# Study keys whose values are built-in names, such as `stripes`, and must not be mistaken for names of removed entries.
_OTHER_WORDS = ("attacks", "corruptions", "norm", "target")

Keys = tuple[str, ...]  # the path of a nested configuration key


@dataclass
class Removed:
    """The names of the entries that have been removed from a configuration.

    Attributes:
        networks: the names removed from ``networks``.
        datasets: the names removed from ``datasets``.
        evaluated: the names removed from ``evaluation.datasets``.
        sources: the names removed from ``sups.sources``.
        weights: the removed weights, as (network, weights).
        recipes: the removed recipes, as (section, name), or as (section,) for a whole section.
        snapshots: whether any ``snapshots`` key was removed.
    """

    networks: set[str] = field(default_factory=set)
    datasets: set[str] = field(default_factory=set)
    evaluated: set[str] = field(default_factory=set)
    sources: set[str] = field(default_factory=set)
    weights: set[tuple[str, str]] = field(default_factory=set)
    recipes: set[Keys] = field(default_factory=set)
    snapshots: bool = False

    def note(self, keys: Keys) -> None:
        """Register a removed key if other entries may depend on it."""
        match keys:
            case ("networks", name):
                self.networks.add(name)
            case ("datasets", name):
                self.datasets.add(name)
            case ("evaluation", "datasets", name):
                self.evaluated.add(name)
            case ("sups", "sources", name):
                self.sources.add(name)
            case ("networks", network, "weights", name):
                self.weights.add((network, name))
            case ("training" | "finetuning", *name) if len(name) <= 1:
                self.recipes.add(keys)
            case ("sups", *_, "snapshots"):
                self.snapshots = True


def remove_dependents(config: dict[str, Any], removed: Removed) -> None:
    """Remove all entries that depend on the removed entries, in place, and add their names to ``removed``.

    Args:
        config: a configuration that is valid against the schema, and no longer contains the removed entries.
        removed: the names of the removed entries.

    Raises:
        SupError: no SUP or no evaluation is left.
    """
    if removed == Removed():
        return

    # Remember the explicitly removed sources before the sources of removed networks are added.
    removed_by_name = sorted(removed.sources)
    had_sources = bool(config["sups"]["sources"])
    _remove_weights(config, removed)
    # Repeat until stable: a fine-tuned network depends on a source's SUPs, and another source may attack that network.
    count = None
    while count != len(removed.networks):
        count = len(removed.networks)
        _remove_sources(config, removed)
        _remove_recipes(config, removed)
    _remove_evaluations(config, removed)
    lacks_sources = (had_sources or removed_by_name) and not config["sups"]["sources"]
    if removed_by_name and lacks_sources and not config.get("studies"):
        raise SupError(f"sups.sources: without {', '.join(removed_by_name)}, no source is left; keep one of these")
    has_lost_sups = lacks_sources and not (removed_by_name and config.get("studies"))
    if has_lost_sups or not config["evaluation"]["datasets"] or not config["networks"]:
        weights = {f"the weights {name} of {network}" for network, name in removed.weights}
        names = ", ".join(sorted(removed.networks | removed.datasets | weights))
        raise SupError(f"configuration: without {names}, there is nothing to measure; keep one of these")

    _replace_common_pairs(config, removed)
    still_there = {*config["networks"], *config["datasets"], *_source_names(config["sups"]["sources"], config)}
    gone = (removed.networks | removed.datasets | removed.sources) - still_there
    if removed.snapshots:
        _remove_sampled_sources(config)
    _remove_studies(config, removed, gone)
    for name in gone:
        config.get("names", {}).pop(name, None)
    for name in removed.networks:
        config["sups"].get("network_alpha", {}).pop(name, None)


def _remove_weights(config: dict[str, Any], removed: Removed) -> None:
    """Remove the weights that depend on a removed recipe or on removed weights."""
    count = None
    while count != len(removed.weights):
        count = len(removed.weights)
        for network, entry in config["networks"].items():
            for name, weights in list(entry["weights"].items()):
                has_lost_origin = not removed.weights.isdisjoint(origins(config, network, name).values())
                if has_lost_origin or _has_lost_recipe(weights, removed):
                    del entry["weights"][name]
                    removed.weights.add((network, name))
    remove_networks_without_weights(config, removed)


def remove_networks_without_weights(config: dict[str, Any], removed: Removed) -> None:
    """Remove the networks whose last weights were removed, in place, and add them to ``removed``."""
    for network in {network for network, _ in removed.weights} - removed.networks:
        if not config["networks"][network]["weights"]:
            del config["networks"][network]
            removed.networks.add(network)


def _has_lost_recipe(weights: Mapping[str, Any], removed: Removed) -> bool:
    """Return whether the recipe of these weights has been removed."""
    for kind, section in SECTIONS.items():
        if kind in weights:
            return bool({(section,), (section, weights[kind])} & removed.recipes)
    return False


def _without_weights(config: Mapping[str, Any], removed: Removed, preferred: list[str]) -> set[str]:
    """Return the networks that, because of a removal, no longer have any of the ``preferred`` weights."""
    losers = {network for network, name in removed.weights if name in preferred}
    kept = {
        network for network, entry in config["networks"].items() if not entry["weights"].keys().isdisjoint(preferred)
    }
    return losers - kept


def _remove_sources(config: dict[str, Any], removed: Removed) -> None:
    """Remove the sources that attack a removed network, or are optimized on a removed dataset."""
    entries = config["sups"]["sources"]
    earlier_entries = {name: {} for name in removed.sources} | entries
    earlier_names = named_sources(earlier_entries, lambda _: [*config["networks"], *removed.networks])

    unattacked = removed.networks | _without_weights(config, removed, config["sups"]["weights"])
    for name, own_keys in list(entries.items()):
        if "pattern" in own_keys:  # a fixed pattern needs no network and no pairs
            continue
        settings = config["sups"] | own_keys
        is_kept = unattacked.isdisjoint(source_networks(name, own_keys))
        read_keys = WAYS[way_of(own_keys)].keys
        if is_kept and "training" in read_keys:
            is_kept = settings["training"]["dataset"] not in removed.datasets
        if is_kept and "validation" in read_keys:
            is_kept = _outlasts_validation(f"sups.sources.{name}", settings, removed)
        if not is_kept:
            del entries[name]

    # An `each_network` entry may still generate a source with the name of a removed entry.
    removed.sources = set(earlier_names) - _source_names(entries, config)


def _source_names(entries: Mapping[str, Any], config: Mapping[str, Any]) -> set[str]:
    """Return the source names to which these entries of ``sups.sources`` can expand."""
    return set(named_sources(entries, lambda _: config["networks"])) - {EACH_NETWORK}


def _remove_recipes(config: dict[str, Any], removed: Removed) -> None:
    """Remove the training and fine-tuning recipes that depend on a removed entry, and the networks they produce."""
    for kind, section in SECTIONS.items():
        for name, recipe in list(config.get(section, {}).items()):
            if not _needs_removed(recipe, removed) and _outlasts_validation(f"{section}.{name}", recipe, removed):
                continue
            del config[section][name]
            for network, entry in list(config["networks"].items()):
                if any(weights.get(kind) == name for weights in entry["weights"].values()):
                    del config["networks"][network]
                    removed.networks.add(network)


def _outlasts_validation(key: str, entry: dict[str, Any], removed: Removed) -> bool:
    """Return whether a recipe or source remains usable if a validation dataset was removed. Logs a warning if one was.

    A training recipe uses its validation splits only for reporting, so they can be dropped. Fine-tuning and SUP
    optimization may select their result on the validation split, so they require it.
    """
    validation = entry["validation"]
    if not isinstance(validation, list):
        if validation["dataset"] in removed.datasets:
            remedy = "to keep them, set its validation to another dataset"
            _LOG.warning(f"Without {validation['dataset']}, {key} and its results are left out; {remedy}")
        return validation["dataset"] not in removed.datasets
    lost = sorted(removed.datasets.intersection(split["dataset"] for split in validation))
    if lost:
        _LOG.warning(f"{key} is trained without its validation on {', '.join(lost)}")
        entry["validation"] = [split for split in validation if split["dataset"] not in lost]
    return True


def _needs_removed(recipe: Mapping[str, Any], removed: Removed) -> bool:
    """Return whether a recipe needs a removed network, or trains on removed datasets or SUPs."""
    if any(split["dataset"] in removed.datasets for split in recipe["datasets"]):
        return True
    if any(recipe.get(key, {}).get("network") in removed.networks for key in ("start", "teacher", "features")):
        return True
    return not removed.sources.isdisjoint(recipe.get("sups", {}).get("sources", []))


def _remove_evaluations(config: dict[str, Any], removed: Removed) -> None:
    """Remove the evaluations on removed datasets, and those that list only removed networks."""
    evaluations = config["evaluation"]["datasets"]
    for dataset, entry in list(evaluations.items()):
        _shorten(entry, "sources", removed.sources)
        if _shorten(entry, "own_sups_only", removed.networks) and not entry["own_sups_only"]:
            del entry["own_sups_only"]
        for network in removed.networks:
            entry.get("network_epsilons", {}).pop(network, None)
            entry.get("network_sources", {}).pop(network, None)
        for sources in entry.get("network_sources", {}).values():
            sources[:] = [source for source in sources if source not in removed.sources]
        unmeasured = _without_weights(config, removed, entry["weights"]) - removed.networks
        if unmeasured:
            entry.setdefault("networks", list(config["networks"]))
        _shorten(entry, "networks", removed.networks | unmeasured)
        if dataset in removed.datasets or entry.get("networks") == []:
            del evaluations[dataset]
            removed.evaluated.add(dataset)


def _replace_common_pairs(config: dict[str, Any], removed: Removed) -> None:
    """Replace removed datasets in ``sups.training`` and ``sups.validation``, which no remaining source inherits."""
    splits = [own_keys["training"] for own_keys in config["sups"]["sources"].values() if "training" in own_keys]
    for dataset, entry in config["evaluation"]["datasets"].items():
        splits.append({"dataset": dataset, "split": entry["split"]})
    present = [split for split in splits if split["dataset"] not in removed.datasets]
    for key in ("training", "validation"):
        if config["sups"][key]["dataset"] in removed.datasets:
            config["sups"][key] = dict(present[0])


def _remove_sampled_sources(config: dict[str, Any]) -> None:
    """Remove sources without snapshots from the study ``sampling_efficiency``, and the study if no source remains."""
    study = config.get("studies", {}).get("sampling_efficiency")
    if study is None:
        return
    sources = named_sources(config["sups"]["sources"], lambda _: config["networks"])
    common = config["sups"].get("snapshots")
    without = {name for name, own_keys in sources.items() if not own_keys.get("snapshots", common)}
    if _shorten(study, "sources", without) and not study["sources"]:
        del config["studies"]["sampling_efficiency"]


def _remove_studies(config: dict[str, Any], removed: Removed, gone: set[str]) -> None:
    """Delete removed names from the studies' lists. Drop a study if a list becomes empty or it needs a removed entry.

    Args:
        config: the configuration.
        removed: the names of the removed entries.
        gone: the removed names that no remaining network, dataset or source uses.
    """
    studies = config.get("studies", {})
    names_by_key = {"networks": removed.networks, "datasets": removed.evaluated, "sources": removed.sources}
    for name, settings in list(studies.items()):
        is_emptied = False
        for key, names in names_by_key.items():
            if _shorten(settings, key, names) and not settings[key]:
                is_emptied = True
        named = [value for key, value in settings.items() if key not in _OTHER_WORDS]
        if is_emptied or not gone.isdisjoint(_texts(named)):
            del studies[name]


def _shorten(entry: dict[str, Any], key: str, names: set[str]) -> bool:
    """Remove ``names`` from the list ``entry[key]``, and return whether the list contained any of them."""
    listed = entry.get(key)
    if not isinstance(listed, list) or names.isdisjoint(_texts(listed)):
        return False
    # Create a new list, because YAML anchors let several entries share one list.
    entry[key] = [name for name in listed if name not in names]
    return True


def _texts(value: Any) -> Iterator[str]:
    """Yield all strings among the values of nested mappings and lists."""
    if isinstance(value, str):
        yield value
    elif isinstance(value, dict | list):
        for part in value.values() if isinstance(value, dict) else value:
            yield from _texts(part)
