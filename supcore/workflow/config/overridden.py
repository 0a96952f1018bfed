"""Warn about user settings that have no effect.

Usually, a more specific key in an earlier file overrides the setting. If that key is in the same file or a later one,
the override is assumed to be intentional. The optimizer ``multistart`` also ignores some settings.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

from supcore.plan.plan import Plan
from supcore.plan.sup_sources import EACH_NETWORK, OWN_KEYS, STEP_SIZE_KEYS, WAYS, way_of
from supcore.utils.files.package_files import SHIPPED, portable_path
from supcore.utils.files.yaml_files import read_yaml
from supcore.workflow.config.null_entries import Keys

# Maps keys of `sups` to the more specific keys that override them for some epsilons or networks.
_MORE_SPECIFIC = {
    "seeds": ("epsilon_seeds",),
    "steps": ("further_steps",),
    "alpha": ("network_alpha", "epsilon_alpha"),
    "alpha_of_epsilon": ("network_alpha", "epsilon_alpha"),
}


def overridden_settings(plan: Plan, files: Sequence[str | Path], typed: Mapping[str, Any]) -> list[str]:
    """Return a warning for each user setting that has no effect, naming the overriding key and its file.

    Args:
        plan: the plan of the completed configuration.
        files: the configuration files, in merge order.
        typed: the values from the command line, which are merged last.
    """
    names = []
    contents = []
    for file in map(Path, files):
        if file.suffix in (".yaml", ".yml") and file.is_file():
            names.append(portable_path(str(file.resolve())) if _is_shipped(file) else str(file))
            contents.append(read_yaml(file))
    is_users = [not _is_shipped(Path(name)) for name in names]
    names.append("--config")
    is_users.append(True)

    # For each key, the position of the last file that sets it.
    origins: dict[Keys, int] = {}
    for index, content in enumerate([*contents, typed]):
        origins |= dict.fromkeys(_keys_in(content), index)

    warnings = []
    for key, overriding, extent in _overrides(plan):
        position = origins.get(key)
        if position is None or not is_users[position]:
            continue
        # The weights registry precedes all files.
        positions = [origins.get(each, -1) for each in overriding]
        if max(positions) < position:
            place = names[positions[0]] if positions[0] >= 0 else plan.config["weights_registry"]
            warnings.append(
                f"Warning: {_text(key)} in {names[position]} has no effect{extent}, because {_text(overriding[0])} in "
                f"{place} overrides it; {_remedy(key, overriding[0])}"
            )
    for key, reason in _ignored_by_optimizer(plan):
        position = origins.get(key)
        if position is not None and is_users[position]:
            warnings.append(
                f"Warning: {_text(key)} in {names[position]} has no effect, because the optimizer {reason}; "
                "remove the key"
            )
    return list(dict.fromkeys(warnings))


def _ignored_by_optimizer(plan: Plan) -> Iterator[tuple[Keys, str]]:
    """Yield (key, reason) for each setting that only optimizers with their own selection receive, and ignore."""
    reasons = dict.fromkeys(STEP_SIZE_KEYS, "uses no step size")
    reasons["selection"] = "always keeps the SUP that is strongest on the validation pairs"
    for name, reason in reasons.items():
        is_ignored: dict[Keys, bool] = {}
        step_rules: dict[Keys, str] = {}
        for source in map(plan.source, plan.sources_made_by("gradients")):
            value = source.settings.get(name)
            if value is None or value == "best":
                continue
            key: Keys = ("sups", name)
            if name in plan.own_keys[source.name]:
                entry = source.name
                if entry not in plan.config["sups"]["sources"]:
                    entry = entry.replace(source.networks[0], EACH_NETWORK, 1)
                key = ("sups", "sources", entry, name)
            ignores = source._always_selects and (name == "selection" or not source._optimizer.uses_alpha)
            is_ignored[key] = is_ignored.get(key, True) and ignores
            step_rules[key] = source.attack["step_rule"]
        yield from ((key, f"{step_rules[key]} {reason}") for key, ignored in is_ignored.items() if ignored)


def _overrides(plan: Plan) -> Iterator[tuple[Keys, list[Keys], str]]:
    """Yield (key, overriding keys, extent). The extent describes the affected part, or is empty if all is affected."""
    config = plan.config
    sups = config["sups"]
    for key, specific_keys in _MORE_SPECIFIC.items():
        for specific in specific_keys:
            extent = _extent(plan, key, specific)
            if extent:
                yield ("sups", key), [("sups", specific)], extent

    for key in OWN_KEYS:
        sources = {name: entry for name, entry in sups["sources"].items() if key in WAYS[way_of(entry)].keys}
        if key in WAYS["pattern"].keys:  # a control does not make a common setting effective
            sources = {name: entry for name, entry in sources.items() if "pattern" not in entry}
        if sources and all(entry.get(key, sups.get(key)) != sups.get(key) for entry in sources.values()):
            yield ("sups", key), [("sups", "sources", name, key) for name in sources], ""

    datasets = {name: config["datasets"][name] for name in plan.evaluated}
    if all(plan.image_size(name) != list(config["image_size"]) for name in datasets):
        yield ("image_size",), [("datasets", name, "image_size") for name in datasets], " on the evaluation"

    for network, weights in plan.used_weights:
        entry = config["networks"][network]
        in_use = plan.network_options(network, weights)
        for option, value in entry.get("options", {}).items():
            if in_use[option] != value:
                overriding: Keys = ("networks", network, "weights", weights, "options", option)
                is_released = "registry" in entry["weights"][weights]
                if option not in entry["weights"][weights].get("options", {}):
                    # Unless the weights are pretrained, the option is inherited from their initial weights.
                    if not is_released:
                        continue
                    overriding = ("weights", plan.architecture(network), plan.released_name(network, weights))
                yield ("networks", network, "options", option), [overriding], f" with the weights {weights}"


def _extent(plan: Plan, key: str, specific: str) -> str:
    """Describe the epsilons or networks for which ``specific`` overrides ``key`` in ``sups``; "" if there are none."""
    sups = plan.config["sups"]
    values = sups.get(specific)
    if not values or key not in sups:
        return ""
    if specific == "further_steps":
        affected = sups["epsilons"][1:]
    elif specific == "network_alpha":
        affected = [network for network in values if values[network] != sups[key]]
        return f" for {', '.join(affected)}" if affected else ""
    else:
        affected = [each for each in values if float(each) in sups["epsilons"] and values[each] != sups[key]]
    return f" at epsilon {', '.join(map(str, affected))}" if affected else ""


def _remedy(key: Keys, overriding: Keys) -> str:
    if overriding[0] == "weights":
        return f"set it in the options of these weights, below networks.{key[1]}.weights"
    return f"set {_text(overriding)}, or remove it with null"


def _keys_in(section: Any, above: Keys = ()) -> Iterable[Keys]:
    """Yield the path of every key in nested mappings, as a tuple."""
    for key, value in section.items() if isinstance(section, Mapping) else ():
        yield (*above, str(key))
        yield from _keys_in(value, (*above, str(key)))


def _is_shipped(file: Path) -> bool:
    """Return whether a file is a shipped configuration. Templates are treated as user files."""
    place = (SHIPPED / file if not file.exists() else file).resolve()
    return any(place.is_relative_to((SHIPPED / folder).resolve()) for folder in ("config", "reference_results"))


def _text(key: Keys) -> str:
    return ".".join(key)
