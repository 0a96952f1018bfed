"""Resolve *recipes*, the training and fine-tuning settings of a configuration, and the weights that they depend on."""

from collections.abc import Iterator, Mapping
from typing import Any

from supcore.errors import SupError, sanitized
from supcore.migrations.checkpoints import REMOVED_METHODS
from supcore.training.removed_methods import LAST_RELEASE

# Maps each kind of weights that a recipe produces to the configuration section that contains these recipes.
SECTIONS = {"train": "training", "finetune": "finetuning"}
# All kinds of weights. Each entry of `networks.<name>.weights` contains exactly one of these keys.
WEIGHT_KINDS = ("bundled", "registry", "hub", "untrained", *SECTIONS)

Config = Mapping[str, Any]


def refuse_removed_methods(config: Config) -> None:
    """Name the release that can finish a recipe of a removed method. The configuration need not be valid.

    Raises:
        SupError: a fine-tuning recipe selects a removed method.
    """
    recipes = config.get("finetuning")
    if not isinstance(recipes, Mapping):
        return
    for name, recipe in recipes.items():
        for method in REMOVED_METHODS:
            if isinstance(recipe, Mapping) and recipe.get(method) is not None:
                raise SupError(
                    f"config key finetuning.{sanitized(name)}.{method}: this method was removed; finish its training "
                    f"runs with {LAST_RELEASE} and list their weights files as bundled, or use alternating"
                )


def without_checkpoints(options: Mapping[str, Any]) -> dict[str, Any]:
    """Return optimization or training options without ``checkpoint_every``, unless that key affects the result.

    The key affects the result only if the best checkpoint is selected.
    """
    kept = dict(options)
    if options.get("selection") != "best":
        kept.pop("checkpoint_every", None)
    return kept


def in_order(value: Any) -> Any:
    """Sort the keys of nested settings alphabetically, because Snakemake compares params as text."""
    if isinstance(value, Mapping):
        return {key: in_order(value[key]) for key in sorted(value)}
    if isinstance(value, list):
        return [in_order(item) for item in value]
    return value


def start_of(config: Config, network: str, weights: str) -> tuple[str, str] | None:
    """Return the (network, weights) from which a recipe initializes these weights, or None if there are none."""
    entry = config["networks"][network]["weights"][weights]
    for kind, section in SECTIONS.items():
        if kind not in entry:
            continue
        recipe = config.get(section, {}).get(entry[kind], {})
        start = recipe.get("start")
        if start:
            return start.get("network", network), start["weights"]
    return None


def origins(config: Config, network: str, weights: str) -> dict[str, tuple[str, str]]:
    """Map the recipe keys ``start``, ``teacher`` and ``features`` to the (network, weights) that they refer to."""
    places = {}
    start = start_of(config, network, weights)
    if start is not None:
        places["start"] = start
    entry = config["networks"][network]["weights"][weights]
    for kind, section in SECTIONS.items():
        recipe = config.get(section, {}).get(entry.get(kind), {})
        for key in ("teacher", "features"):
            if key in recipe:
                places[key] = (recipe[key]["network"], recipe[key]["weights"])
    return places


def ancestry(config: Config, *path: tuple[str, str]) -> Iterator[tuple[str, str]]:
    """Yield the last (network, weights) of ``path``, then all its ancestors by :func:`origins`, newest first."""
    network, weights = path[-1]
    if weights not in config["networks"].get(network, {}).get("weights", {}):
        return  # the recipe validation reports undefined weights
    yield network, weights
    for key, origin in origins(config, network, weights).items():
        if origin in path:
            first_network, first_weights = path[0]
            raise SupError(
                f"config key networks.{first_network}.weights.{first_weights}: depends on itself; change the {key} "
                "of a recipe"
            )
        yield from ancestry(config, *path, origin)


def lineage(config: Config, network: str, weights: str) -> Iterator[tuple[str, str]]:
    """Yield the section and name of every recipe that a network's weights depend on, newest first.

    Raises:
        SupError: the weights depend on themselves.
    """
    for ancestor, its_weights in ancestry(config, (network, weights)):
        entry = config["networks"][ancestor]["weights"][its_weights]
        for kind, section in SECTIONS.items():
            if kind in entry:
                yield section, entry[kind]
