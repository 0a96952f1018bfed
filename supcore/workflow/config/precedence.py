"""Give the user's settings precedence over conflicting settings in the shipped configurations.

The shipped configurations use the optimizer ``spectral``, which has no step size. They also initialize most SUPs from a
SUP with another epsilon (``further_steps``). As a result, a step size that the user adds would have no effect, and a
number of steps would apply to only one epsilon.

:func:`prefer_own_settings` removes or replaces the conflicting shipped settings, and returns warnings about the
changes. A step size that would have no effect is an error, and so is a conflict between two of the user's files.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from supcore.attack.options import RULES_WITHOUT_ALPHA
from supcore.errors import SupError
from supcore.plan.sup_sources import STEP_SIZE_KEYS, WAYS, default_step_rule, way_of
from supcore.utils.files.package_files import portable_path, shipped_file
from supcore.utils.files.yaml_files import read_yaml

COMMAND_LINE = "--config"

# The step size, as a fraction of epsilon, that the optimizer `clip` uses with the shipped configurations. Its default
# step size would need thousands of steps.
FEW_STEPS_SHARE = 0.2
_WITH_FEW_STEPS = ("config/config.yaml", "config/real.yaml", "config/released.yaml", "config/paper_psmnet.yaml")
_OTHER_BUNDLED = ("config/benchmark.yaml", "config/paper.yaml", "config/robust_design.yaml", "examples/compare.yaml")
# For keys with these endings, such as `further_steps`, null is a valid value and does not remove the key.
_MAY_BE_NULL = ("steps", "crop_size")
_OVERLAYS = "config/overlays/"
_OPEN_DATA = "config/overlays/released/open_data.yaml"


@dataclass
class Places:
    """For each key of the section ``sups``, the file that sets it.

    Attributes:
        names: the names of all files, in merge order. Later files take precedence.
        bundled: maps each key, such as ``steps`` or ``sources.psmnet.steps``, to the last shipped file that sets it.
        own: maps each key to the last user file that sets it, or to the command line.
    """

    names: list[str] = field(default_factory=list)
    bundled: dict[str, str] = field(default_factory=dict)
    own: dict[str, str] = field(default_factory=dict)

    def add(self, name: str, sups: Mapping[str, Any]) -> None:
        """Add the keys of one file."""
        is_bundled = name in (*_WITH_FEW_STEPS, *_OTHER_BUNDLED) or name.startswith(_OVERLAYS)
        places = self.bundled if is_bundled else self.own
        self.names.append(name)
        for key in flat(sups):
            places[key] = name

    def is_later(self, key: str, other: str) -> bool:
        """Return whether the user sets ``key`` in a later file than the key ``other``."""
        return self.names.index(self.own[key]) > self.names.index(self.own[other])


def flat(sups: Mapping[str, Any]) -> dict[str, Any]:
    """Flatten the section ``sups``, naming the keys of sources like ``sources.psmnet.steps``.

    Keys that ``null`` removes are left out.
    """
    keys = {key: value for key, value in sups.items() if key != "sources"}
    for name, source in sources_of(sups).items():
        for key, value in source.items():
            keys[f"sources.{name}.{key}"] = value
    return {key: value for key, value in keys.items() if value is not None or key.endswith(_MAY_BE_NULL)}


def sources_of(sups: Mapping[str, Any]) -> dict[str, Any]:
    """Return the entries of ``sups.sources`` that are mappings. Schema validation reports the other entries."""
    entries = sups.get("sources")
    if not isinstance(entries, dict):
        return {}
    return {name: source for name, source in entries.items() if isinstance(source, dict)}


def find_places(sups: Mapping[str, Any], files: Iterable[str | Path]) -> Places:
    """Reread the files to find where each key of ``sups`` is set. Remaining keys come from the command line."""
    from snakemake.utils import update_config

    places = Places()
    merged: dict[str, Any] = {}
    for name in files:
        file = Path(name)
        if file.suffix not in (".yaml", ".yml") or not file.is_file():
            continue
        content = read_yaml(file)
        if isinstance(content, dict) and isinstance(content.get("sups"), dict):
            places.add(portable_path(str(file.resolve())), content["sups"])
            update_config(merged, content["sups"])

    values_in_files = flat(merged)
    places.names.append(COMMAND_LINE)
    for key, value in flat(sups).items():
        if key not in values_in_files or value != values_in_files[key]:
            places.own[key] = COMMAND_LINE
    return places


def prefer_own_settings(config: Mapping[str, Any], files: Iterable[str | Path]) -> list[str]:
    """Change the shipped settings in ``sups`` that conflict with the user's settings, in place.

    Args:
        config: the configuration merged from the files and the command line.
        files: the configuration files, in merge order.

    Returns:
        A warning for each change, and for a momentum of zero that weakens the optimizer.

    Raises:
        SupError: two of the user's own files contradict each other; the message names both keys and both files.
    """
    sups = config.get("sups")
    if not isinstance(sups, dict):
        return []
    places = find_places(sups, files)
    if _OPEN_DATA in places.names:
        _follow_on_open_data(config, places)
    changes = []
    for prefix, settings in _scopes(sups).items():
        _prefer_size(sups, prefix, settings, places)
        changes += _prefer_steps(prefix, settings, places)
        changes += _doubt_momentum(sups, prefix, settings, places)
    changes += _prefer_seeds(sups, places)
    _leave_out_snapshots(sups, places)
    return changes


def _follow_on_open_data(config: Mapping[str, Any], places: Places) -> None:
    """Apply the user's epsilons, seeds, networks and sources to the MiddEval3 SUPs of ``make released``."""
    sups = config["sups"]
    for name, source in sources_of(sups).items():
        for key in ("epsilons", "seeds"):
            place = f"sources.{name}.{key}"
            is_bundled = places.bundled.get(place) == _OPEN_DATA and place not in places.own
            if is_bundled and key in places.own and "released" not in source:
                source.pop(key, None)

    # Without KITTI, the default training pairs are removed, and so is every source that does not specify its own.
    if "training" in places.own or places.bundled.get("training") != "config/released.yaml":
        return
    if config["datasets"].get("synthetic_driving"):
        return
    overlay = read_yaml(shipped_file(_OPEN_DATA))
    bundled_networks = {*overlay["networks"], *read_yaml(shipped_file("config/released.yaml"))["networks"]}
    own_sources = [name for name in sources_of(sups) if any(key.startswith(f"sources.{name}.") for key in places.own)]
    for name, network in config["networks"].items():
        is_added = name not in bundled_networks and isinstance(network, dict) and not network.get("target_only")
        if is_added and "each_network" in sources_of(sups) and "released" in (network.get("weights") or ()):
            sups["sources"].setdefault(name, {})
            own_sources.append(name)
    for name, source in sources_of(sups).items():
        if name in own_sources and "training" in WAYS[way_of(source)].keys:
            source.setdefault("training", dict(overlay["sups"]["sources"]["anynet_middeval3"]["training"]))


def _scopes(sups: dict[str, Any]) -> dict[str, dict[str, Any]]:
    """Return the common settings and the settings of each gradient-based source, by their flattened key prefix."""
    scopes = {"": sups}
    for name, source in sources_of(sups).items():
        if way_of(source) == "gradients":
            scopes[f"sources.{name}."] = source
    return scopes


def _has_step_size(sups: dict[str, Any], settings: dict[str, Any]) -> bool:
    """Return whether any step size key is set in the common settings or in the source's settings."""
    return any(scope.get(key) is not None for scope in (sups, settings) for key in STEP_SIZE_KEYS)


def _prefer_size(sups: dict[str, Any], prefix: str, settings: dict[str, Any], places: Places) -> None:
    """Apply the user's step size, or raise an error if the optimizer ``spectral`` would ignore it."""
    # The default step size of `clip` is meant for thousands of steps, but these shipped files use only a few.
    rule = settings.get("step_rule", sups.get("step_rule"))
    is_on_few_steps = places.bundled.get("step_rule") in _WITH_FEW_STEPS
    if rule == "clip" and is_on_few_steps and not _has_step_size(sups, settings):
        settings["alpha_of_epsilon"] = FEW_STEPS_SHARE

    # The step size keys that the user has set.
    own_sizes = [key for key in STEP_SIZE_KEYS if prefix + key in places.own]
    if not own_sizes:
        return
    size = prefix + own_sizes[0]
    if size == "alpha" and "alpha_of_epsilon" in places.bundled and "alpha_of_epsilon" not in places.own:
        sups.pop("alpha_of_epsilon", None)  # this key would override the user's `alpha`

    # The optimizer `spectral` uses no step size. Setting one is an error if a shipped file selected this optimizer,
    # or if the user selected it in an earlier file.
    if rule != "spectral" or (prefix == "" and _is_for_single_sources(places)):
        return
    own_rules = [key for key in (f"{prefix}step_rule", "step_rule") if key in places.own]
    if not own_rules:
        bundled = places.bundled.get("step_rule") or places.bundled[f"{prefix}step_rule"]
        raise SupError(
            f"config key sups.{size} in {places.own[size]}: has no effect with the optimizer spectral in {bundled}, "
            f"which uses no step size; add sups.{prefix}step_rule: clip, or remove the step size"
        )
    own_rule = own_rules[0]
    if places.is_later(size, own_rule):
        raise SupError(
            f"config key sups.{size} in {places.own[size]}: has no effect with sups.{own_rule}: spectral in "
            f"{places.own[own_rule]}, which uses no step size; set another step_rule, or remove one of the two keys"
        )


def _is_for_single_sources(places: Places) -> bool:
    """Return whether the user sets ``step_rule`` for individual sources. A common step size is then meant for them."""
    return any(key.startswith("sources.") and key.endswith(".step_rule") for key in places.own)


def _prefer_steps(prefix: str, settings: dict[str, Any], places: Places) -> list[str]:
    """Disable the shipped ``further_steps`` if the user sets ``steps`` or ``snapshots``, and return the warnings."""
    own_keys = [prefix + key for key in ("steps", "snapshots") if prefix + key in places.own]
    has_own_further_steps = "further_steps" in places.own or f"{prefix}further_steps" in places.own
    if not own_keys or has_own_further_steps or "further_steps" not in places.bundled:
        return []
    settings["further_steps"] = None
    key = own_keys[0]
    bundled = places.bundled["further_steps"]
    return [f"sups.{key} in {places.own[key]} applies to every epsilon; ignoring further_steps in {bundled}"]


def _doubt_momentum(sups: dict[str, Any], prefix: str, settings: dict[str, Any], places: Places) -> list[str]:
    """Return a warning if the user sets zero momentum, as for the paper's optimizer, but inherits an optimizer."""
    key = f"{prefix}momentum"
    if key not in places.own or settings.get("momentum") not in (0, "0"):
        return []
    default_rule = default_step_rule(_has_step_size(sups, settings))
    rule = settings.get("step_rule", sups.get("step_rule", default_rule))
    if rule not in RULES_WITHOUT_ALPHA or "step_rule" in places.own or f"{prefix}step_rule" in places.own:
        return []
    place = places.bundled.get("step_rule", "the defaults")
    return [
        f"sups.{key}: 0 in {places.own[key]} weakens the optimizer {rule} in {place}, whose default is 0.95; "
        "remove the line, or set the step_rule that it is intended for"
    ]


def _prefer_seeds(sups: dict[str, Any], places: Places) -> list[str]:
    """Drop the shipped ``epsilon_seeds`` so that the user's seeds apply to every epsilon, and return the warnings."""
    if "seeds" not in places.own or "epsilon_seeds" in places.own or "epsilon_seeds" not in places.bundled:
        return []
    sups.pop("epsilon_seeds", None)
    return [
        f"sups.seeds in {places.own['seeds']} applies to every epsilon; ignoring epsilon_seeds in "
        f"{places.bundled['epsilon_seeds']}"
    ]


def _leave_out_snapshots(sups: dict[str, Any], places: Places) -> None:
    """Disable snapshots for the shipped sources of published SUPs, which provide no snapshots."""
    if "snapshots" not in places.own:
        return
    for name, source in sources_of(sups).items():
        if f"sources.{name}.released" in places.bundled:
            source.setdefault("snapshots", [])
