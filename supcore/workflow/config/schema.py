"""Validate a configuration against its schema, and fill in the defaults.

``config/config.schema.yaml`` defines all keys except those of the studies. Each study defines its keys in its own
class, and :func:`complete_schema` adds them to the schema.
"""

import copy
import math
from collections.abc import Callable, Collection, Iterable, Iterator
from importlib import import_module
from pathlib import Path
from typing import Any, get_args

from jsonschema import ValidationError, validators  # type: ignore[import-untyped]

from supcore.attack.options import REMOVED_OPTIMIZERS
from supcore.corruptions.rig_faults import is_rig
from supcore.errors import SupError, known_names
from supcore.evaluation.sup_names import canonical_size
from supcore.networks.spec.architecture import Architecture
from supcore.plan.recipes import refuse_removed_methods
from supcore.studies import STUDIES, find_study
from supcore.utils.files.yaml_files import blank_keys, check_size, read_yaml
from supcore.utils.imports import is_import_path
from supcore.utils.validation.schema_violations import SchemaValidator, first_violation
from supcore.workflow.config.null_entries import Keys, Removed, remove_dependents, remove_networks_without_weights
from supcore.workflow.config.short_form import expand_networks
from supcore.workflow.config.typed_values import read_as_yaml

# Sections in which an overlay can remove an entry by leaving its value blank. Other optional keys require `null`.
REMOVABLE = (
    ("names",),
    ("networks",),
    ("datasets",),
    ("evaluation", "datasets"),
    ("sups", "sources"),
    ("sups", "network_alpha"),
    ("studies",),
    ("studies", "robust_design", "designs"),
)


# ---- the files of a configuration ------------------------------------------------------------------------------------
def check_config_files(files: Iterable[str | Path]) -> set[Keys]:
    """Read the files of a configuration again, to find mistakes that Snakemake ignores.

    Snakemake silently keeps the last of two duplicate keys, and lets an empty section replace an earlier one.

    Returns:
        The keys within sections that have no value, not even ``null``.

    Raises:
        SupError: a file has a duplicate key or an empty section, or cannot be read; the message names the location.
    """
    blank: set[Keys] = set()
    for name in files:
        file = Path(name)
        if file.suffix not in (".yaml", ".yml") or not file.is_file():
            continue
        try:
            content = read_yaml(file)
        except (OSError, ValueError) as error:
            raise SupError(f"{file}: {error}; correct the file") from error
        if not isinstance(content, dict) or not any(_nulls(content)):
            continue
        blank |= blank_keys(file)
        for key in content:
            if (key,) in blank:
                raise SupError(f"{file}: {key} is empty; add keys to it, or remove the line")
    return blank


# ---- the merged configuration ----------------------------------------------------------------------------------------
def complete_config(
    config: dict[str, Any], schema: str | Path, typed: Collection[str] = (), blank: Collection[Keys] = ()
) -> None:
    """Complete ``config`` in place: check all keys, fill in their defaults, and expand the short form of networks.

    Optional keys and entries that are null are removed, together with the entries that depend on them; see
    :mod:`supcore.workflow.config.null_entries`.

    Args:
        config: the merged YAML configuration.
        schema: JSON schema, written as YAML.
        typed: the top-level keys that the command line sets, in which Snakemake leaves numbers as text.
        blank: the keys left blank instead of set to ``null``, from :func:`check_config_files`. They are errors.

    Raises:
        SupError: a key is unknown or missing, or has an invalid value; the message names the key.
    """
    try:
        check_size(config)
    except ValueError as error:
        raise SupError(f"configuration: {error}; make it smaller") from error
    removed = Removed()
    _take_out(config, removed)
    refuse_removed_methods(config)

    rules = complete_schema(config, schema)
    missing = [name for name in rules["required"] if name not in config]
    if missing:
        raise SupError(
            f"configuration: lacks {', '.join(missing)}; if your file is an overlay, pass the base configuration "
            "first, as in --configfile config/config.yaml mine.yaml"
        )
    validator = _Validator(rules)
    if typed:
        read_as_yaml(config, typed, validator)
        _take_out(config, removed)
    _take_out_optional(config, validator, blank, removed)
    _validate(config, validator)
    if "sups" not in config:
        config["sups"] = _without_sources(config)
        _validate(config, validator)  # fills in the defaults of the new section

    expand_networks(config, removed)
    remove_dependents(config, removed)
    _check_folders(config.get("pathvars", {}))
    # A tile as large as the global `image_size` is named `full`, unless some dataset has a different image size.
    has_other_sizes = any(
        list(entry.get("image_size", config["image_size"])) != list(config["image_size"])
        for entry in config["datasets"].values()
        if entry["layout"] != "synthetic"
    )
    image_size = None if has_other_sizes else tuple(config["image_size"])
    for sizes in _tile_sizes(config):
        names = [canonical_size(size, image_size) for size in sizes]
        sizes[:] = dict.fromkeys(names)


def _validate(config: dict[str, Any], validator: Any) -> None:
    violation = first_violation(validator, config)
    if violation is not None:
        key, explanation = violation
        place = f"config key {key}" if key else "configuration"
        raise SupError(f"{place}: {explanation}")


def _without_sources(config: dict[str, Any]) -> dict[str, Any]:
    """Return the section ``sups`` of a run without SUPs. Only its epsilon is used, as the default of some studies."""
    dataset, entry = next(iter(config["evaluation"]["datasets"].items()))
    pairs = {"dataset": dataset, "split": entry["split"]}
    weights = []
    for network in config["networks"].values():
        if isinstance(network.get("weights"), dict):  # the names of the short form are added later
            weights += network["weights"]
    section = {"training": pairs, "validation": dict(pairs), "sizes": ["full"], "epsilons": [0.02], "sources": {}}
    return section | ({"weights": list(dict.fromkeys(weights))} if weights else {})


def _take_out(config: dict[str, Any], removed: Removed) -> None:
    """Remove the entries that are null in a section of :data:`REMOVABLE`, and add their names to ``removed``."""
    for path in REMOVABLE:
        section: Any = config
        for key in path:
            section = section.get(key) if isinstance(section, dict) else None
        if not isinstance(section, dict):
            continue
        for name, value in list(section.items()):
            if value is None:
                del section[name]
                removed.note((*path, name))


def _take_out_optional(config: dict[str, Any], validator: Any, blank: Collection[Keys], removed: Removed) -> None:
    """Remove the optional keys that are null, unless the schema allows null as a value, as for ``sups.steps``."""
    if not any(_nulls(config)):
        return
    trial = copy.deepcopy(config)  # copied because validation fills in defaults
    refused = {tuple(error.absolute_path) for error in _all_errors(validator, trial)}
    unwanted = set()
    for keys, section in list(_nulls(trial)):
        if keys in refused and tuple(map(str, keys)) not in blank:
            unwanted.add(keys)
            del section[keys[-1]]
    if not unwanted:
        return

    # Required keys are kept, so that validation reports them as empty instead of missing.
    for error in validator.iter_errors(trial):
        if error.validator == "required":
            unwanted -= {(*error.absolute_path, key) for key in error.validator_value}
    for keys, section in list(_nulls(config)):
        if keys in unwanted:
            del section[keys[-1]]
            removed.note(keys)
    remove_networks_without_weights(config, removed)


def _all_errors(validator: Any, config: dict[str, Any]) -> Iterator[Any]:
    """Yield every schema violation, including the violations nested in alternatives such as ``anyOf``."""
    waiting = list(validator.iter_errors(config))
    while waiting:
        error = waiting.pop()
        waiting += error.context
        yield error


def _nulls(section: dict[str, Any], above: Keys = ()) -> Iterator[tuple[Keys, dict[str, Any]]]:
    """Yield the path of every key whose value is null, together with the mapping that contains the key."""
    for key, value in section.items():
        if value is None:
            yield (*above, key), section
        elif isinstance(value, dict):
            yield from _nulls(value, (*above, key))


def _check_folders(folders: dict[str, str]) -> None:
    for name, folder in folders.items():
        if folder.startswith("~") or set(folder) & set("{}<>$"):
            signs = "~, $, braces and angle brackets"
            raise SupError(
                f"config key pathvars.{name}: {folder}: write the path without {signs}, which are not expanded"
            )


def _tile_sizes(config: dict[str, Any]) -> Iterator[list[str]]:
    """Yield every list of tile sizes in a configuration."""
    entries = [config["sups"], *config["sups"].get("sources", {}).values()]
    for recipe in config.get("finetuning", {}).values():
        if "sups" in recipe:
            entries.append(recipe["sups"])
    for entry in entries:
        if "sizes" in entry:
            yield entry["sizes"]


# ---- the schema ------------------------------------------------------------------------------------------------------
def complete_schema(config: dict[str, Any], schema: str | Path) -> dict[str, Any]:
    """Load the schema, and add the keys that each study defines in its class.

    Args:
        config: the configuration, which may include user-defined studies.
        schema: JSON schema, written as YAML.

    Raises:
        SupError: a study cannot be imported.
    """
    sections = {}
    for name in STUDIES:
        study = find_study(name, {})
        if study.keys:
            sections[name] = study.schema()

    # Add the user-defined studies. Entries that are not mappings are skipped here and reported by schema validation.
    studies = config.get("studies")
    if isinstance(studies, dict):
        for name, entry in studies.items():
            # A user-defined study may have the same name as a built-in study that was added in a later release.
            is_own = isinstance(entry, dict) and (name not in STUDIES or ("study" in entry and name != "transfer"))
            if is_own:
                sections[name] = find_study(name, entry).schema()
                # The key `study` contains the import path of a user-defined study.
                sections[name]["properties"]["study"] = {"type": "string"}

    complete: dict[str, Any] = read_yaml(schema)
    complete["properties"]["studies"]["properties"] = sections
    return complete


# The allowed values of the schema keyword `registry`. Each registry is imported on demand, because corruptions need
# OpenCV and SciPy, which take a quarter of a second to import. No registry imports PyTorch.
REGISTRIES = {
    "networks": ["supcore.networks.registry:NETWORKS"],
    "layouts": ["supcore.data.layouts:GENERATED_LAYOUTS", "supcore.data.layouts:LAYOUTS"],
    "layouts on disk": ["supcore.data.layouts:LAYOUTS"],
    "scenes": ["supcore.data.synthetic:SCENES"],
    "corruptions and groups": ["supcore.corruptions.registry:CORRUPTIONS", "supcore.corruptions.registry:GROUPS"],
    "corruption groups": ["supcore.corruptions.registry:GROUPS"],
    "step rules": ["supcore.attack.options:StepRule"],
    "selections": ["supcore.attack.options:Selection"],
    "per-image attacks": ["supcore.attack.options:PER_IMAGE_ATTACKS"],
    "metrics": ["supcore.evaluation.metric_registry:optional_metrics"],
}


def names_in(registry: str) -> list[str]:
    """Return the names in one of the :data:`REGISTRIES`: dictionary keys, ``Literal`` values or a function's result."""
    names: list[str] = []
    for path in REGISTRIES[registry]:
        module, _, attribute = path.partition(":")
        registered = getattr(import_module(module), attribute)
        words = get_args(registered)
        if words:
            names += words
        elif callable(registered):
            names += registered()
        else:
            names += registered
    return names


def _is_further_corruption(name: str) -> bool:
    """Return whether a name may denote an unregistered corruption. The study validates the name later."""
    from supcore.corruptions.registry import is_gaussian, is_wave

    return is_import_path(name) or is_gaussian(name) or is_wave(name) or is_rig(name)


# The registries that also accept unlisted names, each with a function that recognizes these names.
_OPEN: dict[str, Callable[[str], bool]] = {
    "networks": lambda name: Architecture(name).is_known,
    "layouts": is_import_path,
    "layouts on disk": is_import_path,
    "corruptions and groups": _is_further_corruption,
    "step rules": lambda name: name in REMOVED_OPTIMIZERS,  # finished SUPs are reused; a run refuses to make new ones
}


def _in_registry(_: Any, registry: str, instance: Any, __: dict[str, Any]) -> Iterator[Any]:
    """Implement the schema keyword ``registry``: check that the value is a name in the given registry."""
    known = names_in(registry)
    if instance in known:
        return
    if registry in _OPEN and isinstance(instance, str) and _OPEN[registry](instance):
        return
    yield ValidationError(f"{instance!r} is not one of the {registry}; {known_names(instance, known)}")


def _fill_in(validator: Any, properties: dict[str, Any], instance: Any, schema: dict[str, Any]) -> Iterator[Any]:
    """Implement the schema keyword ``properties`` so that it fills in defaults, as the jsonschema docs suggest."""
    if validator.is_type(instance, "object"):
        for name, rule in properties.items():
            if "default" in rule:
                instance.setdefault(name, copy.deepcopy(rule["default"]))
    yield from SchemaValidator.VALIDATORS["properties"](validator, properties, instance, schema)


def _is_integer(_: Any, value: Any) -> bool:
    """Return whether a value is an ``int``. JSON Schema would also accept 10.0, which Python's ``range`` rejects."""
    return isinstance(value, int) and not isinstance(value, bool)


def _is_number(checker: Any, value: Any) -> bool:
    """Return whether a value is a finite number. The schema's bounds do not catch YAML's NaN and infinity."""
    return _is_integer(checker, value) or (isinstance(value, float) and math.isfinite(value))


_Validator = validators.extend(
    SchemaValidator,
    {"properties": _fill_in, "registry": _in_registry},
    type_checker=SchemaValidator.TYPE_CHECKER.redefine_many({"integer": _is_integer, "number": _is_number}),
)
