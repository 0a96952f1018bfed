"""Configurations and registries of earlier releases, with their names of keys, values, networks and weights."""

import filecmp
import logging
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from supcore.compat.names import (
    CONFIG_KEYS,
    DEMO_WEIGHTS,
    NETWORKS,
    REGISTRY_KEYS,
    rename_keys,
    rename_values,
    todays_network,
)
from supcore.errors import SupError
from supcore.utils.files.package_files import shipped_file

logger = logging.getLogger(__name__)

# Bundled configurations with the rule `spectral`, and what replaces their settings if a user gives the steps a size
# and no rule. Everywhere else, `supcore.attack.options.step_settings` decides. Add no file here.
STEPS_WITH_A_SIZE: dict[str, dict[str, Any]] = {
    "config/config.yaml": {"step_rule": "sign", "steps": 40, "store_clean": True, "checkpoint_every": 20},
    "config/real.yaml": {"step_rule": "clipped_sign"},
    "config/released.yaml": {"step_rule": "clipped_sign"},
    "config/paper_psmnet.yaml": {"step_rule": "clipped_sign", "steps": 32, "checkpoint_every": 8},
}


def complete_earlier_config(todays: Callable[..., None], config: dict[str, Any], *values: Any, **options: Any) -> None:
    """Adapts :func:`supcore.workflow.config.schema.complete_config`; the log has one line about all changes."""
    changes = update_config(config)
    if changes:
        logger.warning("Names in the configuration that have changed: %s", "; ".join(changes))
    todays(config, *values, **options)


def read_earlier_registry(todays: Callable[[Path], Any], path: Path) -> Any:
    """Adapts the function by which :func:`supcore.data.download.load_registry` reads the file."""
    content = todays(path)
    changes = list(rename_keys(content, REGISTRY_KEYS))
    if changes:
        logger.warning("%s: names that have changed, such as %s", path, changes[0])
    return content


def update_config(config: dict[str, Any]) -> list[str]:
    """Rename keys and values of earlier releases, in place.

    Returns:
        One phrase for each change.

    Raises:
        SupError: the configuration needs weights of an earlier release that this installation lacks.
    """
    return [
        *rename_keys(config, CONFIG_KEYS),
        *rename_values(config),
        *_replace_demo_weights(config),
        *_replace_networks(config),
    ]


def _replace_demo_weights(config: dict[str, Any]) -> Iterator[str]:
    """Replace the path of an earlier demo's weights, which only networks with 16 base channels can load."""
    networks = config.get("networks")
    for name, network in networks.items() if isinstance(networks, dict) else ():
        try:
            is_earlier = network["options"]["base_channels"] == 16
            bundled = [(key, entry) for key, entry in network["weights"].items() if "bundled" in entry]
        except (AttributeError, KeyError, TypeError):  # without options, or wrong, which the schema reports
            continue
        for key, entry in bundled if is_earlier else ():
            path = str(entry["bundled"])
            today = DEMO_WEIGHTS.get(path)
            if today and not _is_own(path):
                place = f"networks.{name}.weights.{key}.bundled"
                try:
                    shipped_file(today)
                except SupError:
                    raise SupError(
                        f"config key {place}: the weights of the earlier demo are included only in a clone of the "
                        f"repository; copy {today} from there to {path}"
                    ) from None
                entry["bundled"] = today
                yield f"{place} is now {today}"


def _replace_networks(config: dict[str, Any]) -> Iterator[str]:
    """Give networks that had a second name the one of today, with their weights and options."""
    networks = config.get("networks")
    for name, network in networks.items() if isinstance(networks, dict) else ():
        try:
            earlier, own = network["architecture"], network.get("options", {})
            if earlier not in NETWORKS:
                continue
            for entry in network["weights"].values():
                # Those of the network move here: today's registry has options, too, which would replace them.
                options = {**own, **entry.get("options", {})}
                _, released, renamed = todays_network(earlier, entry.get("registry", ""), options)
                entry |= {"registry": released} if released else {}
                entry |= {"options": renamed} if renamed else {}
        except (AttributeError, KeyError, TypeError):  # wrong, which the schema reports
            continue
        network["architecture"] = NETWORKS[earlier].partition("/")[0]
        network.pop("options", None)
        yield f"networks.{name}.architecture: {earlier} is now {network['architecture']}"


def _is_own(path: str) -> bool:
    """Whether the working directory has another file there than this release."""
    try:
        return Path(path).exists() and not filecmp.cmp(path, shipped_file(path), shallow=False)
    except SupError:
        return True
