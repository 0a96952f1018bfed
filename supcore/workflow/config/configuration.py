"""Build the plan of a run from its configuration: fill in defaults, resolve file paths, and validate the result."""

import logging
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any

from supcore.errors import SupError
from supcore.evaluation.display_names import published_label
from supcore.plan.configured_files import find_places
from supcore.plan.plan import Plan
from supcore.utils.files.lookup import is_readable
from supcore.utils.files.package_files import resolve_path, shipped_file
from supcore.utils.imports import make_own_code_importable
from supcore.workflow.config.checks import check_plan
from supcore.workflow.config.experiments import Experiment
from supcore.workflow.config.overridden import overridden_settings
from supcore.workflow.config.precedence import prefer_own_settings
from supcore.workflow.config.schema import check_config_files, complete_config

logger = logging.getLogger(__name__)


def read_plan(config: dict[str, Any], files: Sequence[str | Path] = (), typed: Iterable[str] = ()) -> Plan:
    """Complete a configuration in place, check it, and plan its run.

    Args:
        config: the configuration merged from all files and the command line.
        files: the configuration files, which are reread to find duplicate keys and the origin of each value.
        typed: top-level keys that the command line sets, or a mapping of these to their values.

    Raises:
        SupError: the configuration is invalid, and the message names the key; or a weights file cannot be read.
    """
    if config.get("experiment") is not None:
        files = [*Experiment.named(config["experiment"])._put_below(config), *files]
    blank = check_config_files(files)
    make_own_code_importable()
    for change in prefer_own_settings(config, files):
        logger.warning(change)
    complete_config(config, shipped_file("config/config.schema.yaml"), typed=set(typed), blank=blank)
    find_places(config)
    plan = checked_plan(config)
    for network, weights in plan.used_weights:  # raise now, since Snakemake would bury the error among its own lines
        file = config["networks"][network]["weights"][weights].get("bundled")
        if file:
            is_readable(resolve_path(str(file)))
    _name_guarded_networks(config)
    for warning in overridden_settings(plan, files, typed if isinstance(typed, Mapping) else {}):
        logger.warning(warning)
    for network in plan.networks:
        try:
            plan.code(network)
        except (ImportError, SyntaxError) as error:
            raise SupError(f"config key networks.{network}.architecture: {error}") from error
    return plan


def _name_guarded_networks(config: dict[str, Any]) -> None:
    """Give each guarded network the display name "NAME, guarded", unless the configuration chooses another one."""
    for network, entry in config["networks"].items():
        if entry.get("guard"):
            name = published_label(network.removesuffix("_guarded"))
            config["names"] = {network: f"{name}, guarded", **config.get("names", {})}


def checked_plan(config: Mapping[str, Any]) -> Plan:
    """Build and check the plan of a configuration that is valid against ``config/config.schema.yaml``.

    Raises:
        SupError: two values contradict each other; the one-line message names the key.
    """
    plan = Plan(config)
    check_plan(plan)
    return plan
