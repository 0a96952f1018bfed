"""Give the user's settings precedence over conflicting settings in the shipped configurations.

The shipped configurations use the optimizer ``spectral``, which has no step size. They also initialize most SUPs from a
SUP with another epsilon (``further_steps``). As a result, a step size that the user adds would have no effect, and a
number of steps would apply to only one epsilon.

:func:`prefer_own_settings` removes or replaces the conflicting shipped settings, and returns warnings about the
changes. A conflict between two of the user's own files is an error.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from supcore.earlier.configurations import STEPS_WITH_A_SIZE
from supcore.errors import SupError
from supcore.files.package_files import portable_path, shipped_file
from supcore.files.yaml_files import read_yaml
from supcore.workflow.planning.sources import STEP_SIZE_KEYS

COMMAND_LINE = "--config"

# The step size of `clip` on top of these configurations, as a share of epsilon. Its default is for thousands of steps.
FEW_STEPS_SHARE = 0.2
_OTHER_BUNDLED = ("config/benchmark.yaml", "config/paper.yaml", "config/robust_design.yaml", "examples/compare.yaml")
_MAY_BE_NULL = ("steps", "crop_size")  # and further_steps: the keys for which null is a value
_OVERLAYS = "config/overlays/"
_OPEN_DATA = "config/overlays/released/open_data.yaml"


@dataclass
class Places:
    """For each key of the section ``sups``, the file that sets it.

    Attributes:
        names: the names of all files, in their order. Later ones count.
        bundled: the last bundled file that has a key, by the key, such as ``steps`` or ``sources.psmnet.steps``.
        own: the same for the user's files and the command line.
    """

    names: list[str] = field(default_factory=list)
    bundled: dict[str, str] = field(default_factory=dict)
    own: dict[str, str] = field(default_factory=dict)

    def add(self, name: str, sups: Mapping[str, Any]) -> None:
        """Add the keys of one file."""
        is_bundled = name in (*STEPS_WITH_A_SIZE, *_OTHER_BUNDLED) or name.startswith(_OVERLAYS)
        places = self.bundled if is_bundled else self.own
        self.names.append(name)
        for key in flat(sups):
            places[key] = name

    def is_later(self, key: str, other: str) -> bool:
        """Whether a key is in a later file of the user's than another one."""
        return self.names.index(self.own[key]) > self.names.index(self.own[other])


def flat(sups: Mapping[str, Any]) -> dict[str, Any]:
    """The common keys, and those of single sources with a name such as ``sources.psmnet.steps``.

    Keys that ``null`` removes are left out.
    """
    keys = {key: value for key, value in sups.items() if key != "sources"}
    for name, source in sources_of(sups).items():
        for key, value in source.items():
            keys[f"sources.{name}.{key}"] = value
    return {key: value for key, value in keys.items() if value is not None or key.endswith(_MAY_BE_NULL)}


def sources_of(sups: Mapping[str, Any]) -> dict[str, Any]:
    """The entries of ``sups.sources`` that are mappings. The schema reports others as wrong."""
    entries = sups.get("sources")
    if not isinstance(entries, dict):
        return {}
    return {name: source for name, source in entries.items() if isinstance(source, dict)}


def find_places(sups: Mapping[str, Any], files: Iterable[str | Path]) -> Places:
    """Read the files again. Keys that are in none of them come from the command line."""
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
    """Change what a bundled file says in ``sups``, in place, where it contradicts a user's own setting.

    Args:
        config: merged from the files and the command line.
        files: the files of the configuration, in their order.

    Returns:
        A line for each change, and for a momentum of zero that weakens the step rule.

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
        changes += _prefer_size(sups, prefix, settings, places)
        changes += _prefer_steps(prefix, settings, places)
        changes += _doubt_momentum(sups, prefix, settings, places)
    changes += _prefer_seeds(sups, places)
    _leave_out_snapshots(sups, places)
    return changes


def _follow_on_open_data(config: Mapping[str, Any], places: Places) -> None:
    """Apply the user's epsilons, seeds, networks and sources to the SUPs that ``make released`` makes on MiddEval3."""
    sups = config["sups"]
    for name, source in sources_of(sups).items():
        for key in ("epsilons", "seeds"):
            place = f"sources.{name}.{key}"
            is_bundled = places.bundled.get(place) == _OPEN_DATA and place not in places.own
            if is_bundled and key in places.own and "released" not in source:
                source.pop(key, None)

    # Without KITTI, the common training pairs are gone, and with them every source that names none.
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
        if name in own_sources and "released" not in source:
            source.setdefault("training", dict(overlay["sups"]["sources"]["anynet_middeval3"]["training"]))


def _scopes(sups: dict[str, Any]) -> dict[str, dict[str, Any]]:
    """The common settings, and those of each source that follows gradients, by the text before their keys."""
    scopes = {"": sups}
    for name, source in sources_of(sups).items():
        if "stripes" not in source and "released" not in source:
            scopes[f"sources.{name}."] = source
    return scopes


def _has_step_size(sups: dict[str, Any], settings: dict[str, Any]) -> bool:
    """Whether the common settings or those of a source have a step size, in any key."""
    return any(scope.get(key) is not None for scope in (sups, settings) for key in STEP_SIZE_KEYS)


def _prefer_size(sups: dict[str, Any], prefix: str, settings: dict[str, Any], places: Places) -> list[str]:
    """If the user sets a step size, replace the rule ``spectral`` of a bundled file, which has none."""
    # The default step size of `clip` is for thousands of steps. These bundled files have few.
    rule = settings.get("step_rule", sups.get("step_rule"))
    is_on_few_steps = places.bundled.get("step_rule") in STEPS_WITH_A_SIZE
    if rule == "clip" and is_on_few_steps and not _has_step_size(sups, settings):
        settings["alpha_of_epsilon"] = FEW_STEPS_SHARE

    # The key by which the user sets a step size.
    own_sizes = [key for key in STEP_SIZE_KEYS if prefix + key in places.own]
    if not own_sizes:
        return []
    size = prefix + own_sizes[0]
    if size == "alpha" and "alpha_of_epsilon" in places.bundled and "alpha_of_epsilon" not in places.own:
        sups.pop("alpha_of_epsilon", None)  # it would win over the user's own size

    # The steps of the rule `spectral` have no size. If a bundled file has set the rule, another one replaces it. If the
    # user has, and adds a size later, the two contradict each other.
    if rule != "spectral" or (prefix == "" and _is_for_single_sources(places)):
        return []
    own_rules = [key for key in (f"{prefix}step_rule", "step_rule") if key in places.own]
    if not own_rules:
        return [_replace_steps(size, prefix, settings, places)]
    own_rule = own_rules[0]
    if places.is_later(size, own_rule):
        raise SupError(
            f"config key sups.{size} in {places.own[size]}: has no effect with sups.{own_rule}: spectral in "
            f"{places.own[own_rule]}, which uses no step size; set another step_rule, or remove one of the two keys"
        )
    return []


def _is_for_single_sources(places: Places) -> bool:
    """Whether the user has sources with a step rule of their own. Then a common step size is for these."""
    return any(key.startswith("sources.") and key.endswith(".step_rule") for key in places.own)


def _replace_steps(size: str, prefix: str, settings: dict[str, Any], places: Places) -> str:
    """Give the common settings, or those of a source, a step rule that has a step size. Keys of the user stay."""
    bundled = places.bundled.get("step_rule") or places.bundled[f"{prefix}step_rule"]
    if bundled not in STEPS_WITH_A_SIZE:
        raise SupError(
            f"config key sups.{size} in {places.own[size]}: has no effect with the optimizer spectral in {bundled}, "
            f"which uses no step size; add sups.{prefix}step_rule, such as clip or sign, or remove the step size"
        )
    replaced = []
    for key, value in {**STEPS_WITH_A_SIZE[bundled], "further_steps": None}.items():
        if key not in places.own and prefix + key not in places.own:
            settings[key] = value
            replaced.append(f"{key}: {'null' if value is None else value}")
    return (
        f"sups.{size} in {places.own[size]} does not apply to the optimizer spectral in {bundled}, which uses no step "
        f"size. Using {', '.join(replaced)} instead. This fallback is deprecated; set step_rule explicitly"
    )


def _prefer_steps(prefix: str, settings: dict[str, Any], places: Places) -> list[str]:
    """Let the number of steps count for every epsilon, and make snapshots of SUPs that start from zero."""
    own_keys = [prefix + key for key in ("steps", "snapshots") if prefix + key in places.own]
    has_own_further_steps = "further_steps" in places.own or f"{prefix}further_steps" in places.own
    if not own_keys or has_own_further_steps or "further_steps" not in places.bundled:
        return []
    settings["further_steps"] = None
    key = own_keys[0]
    bundled = places.bundled["further_steps"]
    return [f"sups.{key} in {places.own[key]} applies to every epsilon; ignoring further_steps in {bundled}"]


def _doubt_momentum(sups: dict[str, Any], prefix: str, settings: dict[str, Any], places: Places) -> list[str]:
    """Warn of a momentum of zero, the default of the other step rules, where the user has not chosen ``spectral``."""
    key = f"{prefix}momentum"
    if key not in places.own or settings.get("momentum") not in (0, "0"):
        return []
    default_rule = "clip" if _has_step_size(sups, settings) else "spectral"
    rule = settings.get("step_rule", sups.get("step_rule", default_rule))
    if rule != "spectral" or "step_rule" in places.own or f"{prefix}step_rule" in places.own:
        return []
    place = places.bundled.get("step_rule", "the defaults")
    return [
        f"sups.{key}: 0 in {places.own[key]} weakens the optimizer spectral in {place}, whose default is 0.95; "
        "remove the line, or set the step_rule that it is intended for"
    ]


def _prefer_seeds(sups: dict[str, Any], places: Places) -> list[str]:
    """Let the seeds count for every epsilon."""
    if "seeds" not in places.own or "epsilon_seeds" in places.own or "epsilon_seeds" not in places.bundled:
        return []
    sups.pop("epsilon_seeds", None)
    return [
        f"sups.seeds in {places.own['seeds']} applies to every epsilon; ignoring epsilon_seeds in "
        f"{places.bundled['epsilon_seeds']}"
    ]


def _leave_out_snapshots(sups: dict[str, Any], places: Places) -> None:
    """Request no snapshots from bundled sources of published SUPs, which have none."""
    if "snapshots" not in places.own:
        return
    for name, source in sources_of(sups).items():
        if f"sources.{name}.released" in places.bundled:
            source.setdefault("snapshots", [])
