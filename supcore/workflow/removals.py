"""Take out of a configuration what cannot be made without the networks, data sets and sources that it removes.

A later file removes an entry by ``name: null``. Then ``networks: {anynet: null}`` is enough to run without AnyNet: its
SUPs go, too, and so does its name in every list.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any

from supcore.errors import SupError
from supcore.workflow.recipes import SECTIONS
from supcore.workflow.sources import EACH_NETWORK, named_sources, source_networks

# These keys of studies have words of the library, such as `stripes`, which may also be the name of a source.
_OTHER_WORDS = ("attacks", "corruptions", "norm", "target")


@dataclass
class Removed:
    """The names that a configuration no longer has.

    Attributes:
        networks: of the section ``networks``.
        datasets: of the section ``datasets``.
        evaluated: of ``evaluation.datasets``.
        sources: of ``sups.sources``.
    """

    networks: set[str] = field(default_factory=set)
    datasets: set[str] = field(default_factory=set)
    evaluated: set[str] = field(default_factory=set)
    sources: set[str] = field(default_factory=set)


def remove_dependents(config: dict[str, Any], removed: Removed) -> None:
    """Remove all that needs the removed entries, in place, and add it to ``removed``.

    Args:
        config: valid against the schema, and already without these entries.
        removed: their names.

    Raises:
        SupError: no SUP or no evaluation is left.
    """
    if removed == Removed():
        return

    # A fine-tuned network needs the SUPs of a source, and may itself be the network of another source.
    count = None
    while count != len(removed.networks):
        count = len(removed.networks)
        _remove_sources(config, removed)
        _remove_recipes(config, removed)
    _remove_evaluations(config, removed)
    if not config["sups"]["sources"] or not config["evaluation"]["datasets"] or not config["networks"]:
        names = ", ".join(sorted(removed.networks | removed.datasets))
        raise SupError(f"configuration: without {names}, there is nothing to measure; keep one of these")

    _replace_common_pairs(config, removed)
    still_there = {*config["networks"], *config["datasets"], *_source_names(config["sups"]["sources"], config)}
    gone = (removed.networks | removed.datasets | removed.sources) - still_there
    _remove_studies(config, removed, gone)
    for name in gone:
        config.get("names", {}).pop(name, None)
    for name in removed.networks:
        config["sups"].get("network_alpha", {}).pop(name, None)


def _remove_sources(config: dict[str, Any], removed: Removed) -> None:
    """Remove the sources that attack a removed network, or are made on the pairs of a removed data set."""
    entries = config["sups"]["sources"]
    earlier_entries = {name: {} for name in removed.sources} | entries
    earlier_names = named_sources(earlier_entries, lambda _: [*config["networks"], *removed.networks])

    for name, own_keys in list(entries.items()):
        datasets = set()
        if "released" not in own_keys:
            datasets.add(own_keys.get("training", config["sups"]["training"])["dataset"])
        if "released" not in own_keys and "stripes" not in own_keys:
            datasets.add(own_keys.get("validation", config["sups"]["validation"])["dataset"])
        if datasets & removed.datasets or removed.networks.intersection(source_networks(name, own_keys)):
            del entries[name]

    # An entry `each_network` may still give a source the name of a removed entry.
    removed.sources = set(earlier_names) - _source_names(entries, config)


def _source_names(entries: Mapping[str, Any], config: Mapping[str, Any]) -> set[str]:
    """The names that these entries of ``sups.sources`` may give to sources."""
    return set(named_sources(entries, lambda _: config["networks"])) - {EACH_NETWORK}


def _remove_recipes(config: dict[str, Any], removed: Removed) -> None:
    """Remove the trainings and fine-tunings that need something removed, and the networks that they make."""
    for kind, section in SECTIONS.items():
        for name, recipe in list(config.get(section, {}).items()):
            if not _needs_removed(recipe, removed):
                continue
            del config[section][name]
            for network, entry in list(config["networks"].items()):
                if any(weights.get(kind) == name for weights in entry["weights"].values()):
                    del config["networks"][network]
                    removed.networks.add(network)


def _needs_removed(recipe: Mapping[str, Any], removed: Removed) -> bool:
    """Whether a recipe starts from a removed network, or takes removed pairs or SUPs."""
    validation = recipe["validation"]
    splits = [*recipe["datasets"], *(validation if isinstance(validation, list) else [validation])]
    if any(split["dataset"] in removed.datasets for split in splits):
        return True
    if recipe.get("start", {}).get("network") in removed.networks:
        return True
    return not removed.sources.isdisjoint(recipe.get("sups", {}).get("sources", []))


def _remove_evaluations(config: dict[str, Any], removed: Removed) -> None:
    """Remove the evaluations on removed data sets, and those that list only removed networks."""
    evaluations = config["evaluation"]["datasets"]
    for dataset, entry in list(evaluations.items()):
        _shorten(entry, "sources", removed.sources)
        _shorten(entry, "networks", removed.networks)
        if dataset in removed.datasets or entry.get("networks") == []:
            del evaluations[dataset]
            removed.evaluated.add(dataset)


def _replace_common_pairs(config: dict[str, Any], removed: Removed) -> None:
    """Name other pairs in ``sups.training`` and ``sups.validation``, if theirs are gone. No source uses them."""
    splits = [own_keys["training"] for own_keys in config["sups"]["sources"].values() if "training" in own_keys]
    for dataset, entry in config["evaluation"]["datasets"].items():
        splits.append({"dataset": dataset, "split": entry["split"]})
    present = [split for split in splits if split["dataset"] not in removed.datasets]
    for key in ("training", "validation"):
        if config["sups"][key]["dataset"] in removed.datasets:
            config["sups"][key] = dict(present[0])


def _remove_studies(config: dict[str, Any], removed: Removed, gone: set[str]) -> None:
    """Shorten the lists of the studies. A study goes if a list loses all names, or if it needs one in another way.

    Args:
        config: the configuration.
        removed: what it no longer has.
        gone: those of these names that it has in no other section, either.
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
    """Take names out of a list of an entry, and return whether it had one of them."""
    listed = entry.get(key)
    if not isinstance(listed, list) or names.isdisjoint(_texts(listed)):
        return False
    # A new list, since YAML lets several entries share one.
    entry[key] = [name for name in listed if name not in names]
    return True


def _texts(value: Any) -> Iterator[str]:
    """All texts among the values of nested mappings and lists."""
    if isinstance(value, str):
        yield value
    elif isinstance(value, dict | list):
        for part in value.values() if isinstance(value, dict) else value:
            yield from _texts(part)
