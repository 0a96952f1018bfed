"""Find the settings with which a run can go on after a job has failed for lack of a download or of gradients.

A plan is made without downloading files or loading networks, so only a job can detect these problems. Its error names
the settings. ``supcore run`` writes them to an overlay, and restarts the workflow with it.
"""

from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import yaml

from supcore.data.download.registry import Checkpoint
from supcore.errors import NoGradientError, SupError
from supcore.utils.files.yaml_files import read_yaml

LEFT_OUT = "left_out.yaml"
WITHOUT_GRADIENTS = "without_gradients.yaml"


class DetourError(SupError):
    """An error that other settings avoid. ``detour`` maps the name of an overlay to these settings."""

    def __init__(self, message: str, overlay: str, settings: Mapping[str, Any]) -> None:
        super().__init__(message)
        self.detour = {overlay: settings}


@contextmanager
def downloading(without: Mapping[str, Any], checkpoint: Checkpoint | None = None) -> Iterator[None]:
    """Add to the error of a download the settings ``without`` which the run needs it, or the registry's overlay."""
    try:
        yield
    except SupError as error:
        line = yaml.safe_dump(dict(without), default_flow_style=True, width=10**6).strip()[1:-1]
        remedy = f"add `{line}` to the configuration"
        overlays = {origin.file.without for origin in checkpoint.origins} if checkpoint else set()
        if len(overlays) == 1 and None not in overlays:
            remedy = f"add {overlays.pop()} to --configfile"
        raise DetourError(f"{error}; to go on without it, {remedy}", LEFT_OUT, without) from error


def without_network(config: Mapping[str, Any], network: str) -> dict[str, Any]:
    """Return the settings that remove a network, or that restrict it to the SUPs for which it has stored metrics."""
    from supcore.plan.plan import Plan  # imported here so that other jobs start faster

    plan = Plan(config)
    datasets = [name for name in plan.evaluated if plan.is_stored(f"evaluations/{name}/{network}")]
    stored = [name for name in plan.sources if plan.is_stored(f"sups/{name}")]
    if not datasets or stored == plan.sources:  # without a new source, the network itself must be reevaluated
        return {"networks": {network: None}}
    return {"evaluation": {"datasets": {name: {"network_sources": {network: list(stored)}} for name in datasets}}}


def left_out(files: Iterable[str | Path]) -> list[str]:
    """Return the networks, SUP sources and datasets that a ``left_out.yaml`` among the given files removes."""
    names = []
    for file in map(Path, files):
        if file.name == LEFT_OUT:
            removals = read_yaml(file)
            names += [*removals.get("networks", ()), *removals.get("datasets", ())]
            names += removals.get("sups", {}).get("sources", ())
            for entry in removals.get("evaluation", {}).get("datasets", {}).values():
                names += [f"{network} under new SUPs" for network in entry["network_sources"]]
    return list(dict.fromkeys(names))


def without_gradients(config: Mapping[str, Any], source: str, error: NoGradientError) -> DetourError:
    """Return the error of a job that could not optimize a SUP of a source."""
    from supcore.plan.plan import Plan
    from supcore.plan.sup_sources import EACH_NETWORK, source_networks, way_of

    networks = Plan(config).source(source).networks
    problem = str(error).partition("; ")[0]
    if len(networks) > 1:
        message = (
            f"config key sups.sources.{source}: {problem}; remove that network from this source, and set "
            "target_only: true in its entry under networks"
        )
        return DetourError(message, WITHOUT_GRADIENTS, {"sups": {"sources": {source: None}}})

    (network,) = networks
    settings: dict[str, Any] = {"networks": {network: {"target_only": True}}}
    for name, own_keys in config["sups"]["sources"].items():
        if name != EACH_NETWORK and way_of(own_keys) == "gradients" and network in source_networks(name, own_keys):
            settings.setdefault("sups", {"sources": {}})["sources"][name] = None
    message = (
        f"config key networks.{network}: no SUP can be optimized ({problem}); set target_only: true in this entry, "
        "to evaluate the network only under stripes and under the SUPs of other networks"
    )
    return DetourError(message, WITHOUT_GRADIENTS, settings)
