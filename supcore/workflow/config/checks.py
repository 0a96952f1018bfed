"""Validate what the schema cannot: values that contradict each other, and references to undefined entries."""

from collections.abc import Iterable, Mapping, Sequence
from itertools import product
from typing import Any

from supcore.attack.options import SCENE_BUDGETS
from supcore.data.download.registry import HubSource
from supcore.data.encodings import range_text
from supcore.data.layouts import GENERATED_LAYOUTS, check_layout_options, find_layout
from supcore.errors import SupError, UnreadableError
from supcore.evaluation.columns import CLEAN
from supcore.evaluation.sup_names import check_tile, tile_size
from supcore.networks.loading.building import check_network_options
from supcore.networks.registry import NETWORKS
from supcore.networks.spec.architecture import Architecture
from supcore.plan.plan import Plan
from supcore.plan.recipes import SECTIONS, WEIGHT_KINDS, lineage, origins
from supcore.plan.sup_sources import CONTROLS, WAYS, Source, source_networks, way_of
from supcore.utils.files.lookup import is_readable, is_readable_folder
from supcore.utils.files.package_files import resolve_path
from supcore.utils.validation.options import check_names
from supcore.workflow.checks.selection_leakage import reporting_split
from supcore.workflow.planning.planned_studies import PlannedStudies


def check_plan(plan: Plan) -> None:
    """Check a configuration that is valid against ``config/config.schema.yaml``.

    Raises:
        SupError: two values contradict each other; the one-line message names the key.
    """
    _check_layouts(plan.config["datasets"])
    _check_weights(plan)
    _check_network_options(plan)
    _check_sups(plan)
    _check_recipes(plan)
    _check_evaluation(plan)
    _check_printed_names(plan)
    _check_studies(plan)


def _check_studies(plan: Plan) -> None:
    """Check the settings of all studies, and that the tall SUPs of a study fit its datasets."""
    for name, study in PlannedStudies(plan).by_name.items():  # constructing a study validates its settings
        for source, dataset in product(study.settings.get("sources", []), study.datasets(plan)):
            if study.evaluates and source in plan.sources:
                _check_tall(plan, f"studies.{name}.sources", source, dataset)


def _check_tall(plan: Plan, key: str, source: str, dataset: str) -> None:
    if not plan._fits(source, plan.strongest(source).size, dataset):
        raise SupError(
            f"config key {key}: the tall SUPs of {source} do not fit the image size of {dataset}; remove the source "
            "or the dataset from this study"
        )


def _check_printed_names(plan: Plan) -> None:
    """Check that the key ``names`` refers only to configured networks, sources and datasets."""
    known = [*plan.names, *plan.config["datasets"]]
    check_names("names", "network, source or dataset", plan.config.get("names", {}), known)


# ---- datasets --------------------------------------------------------------------------------------------------------
def _check_layouts(datasets: Mapping[str, Any]) -> None:
    """Check the layouts of datasets on disk, and their options."""
    for name, entry in datasets.items():
        if entry["layout"] in GENERATED_LAYOUTS:
            continue
        try:
            find_layout(entry["layout"])
        except SupError as error:
            raise SupError(f"config key datasets.{name}.layout: {error}") from None
        try:
            check_layout_options(entry["layout"], entry.get("layout_options", {}))
        except SupError as error:
            raise SupError(f"config key datasets.{name}.layout_options: {error}") from None
        try:
            if "value_range" in entry:
                range_text(entry["value_range"])
        except SupError as error:
            raise SupError(f"config key datasets.{name}.{error}") from None  # the message begins with the key


def _check_split(plan: Plan, key: str, reference: Mapping[str, Any]) -> None:
    """Check that a referenced dataset and its split are defined.

    Args:
        plan: the plan of the configuration.
        key: the configuration key of the reference, for error messages.
        reference: the value of this key, with ``dataset`` and ``split``.
    """
    datasets = plan.config["datasets"]
    dataset = reference["dataset"]
    split = reference["split"]
    check_names(key, "dataset", [dataset], datasets)
    if split not in datasets[dataset]["splits"]:
        known = ", ".join(datasets[dataset]["splits"])
        raise SupError(f"config key {key}: dataset {dataset} has no split {split!r}; known: {known}")


# ---- networks and their weights --------------------------------------------------------------------------------------
def _check_weights(plan: Plan) -> None:
    """Check the download or recipe of all configured weights."""
    for network, entry in plan.config["networks"].items():
        for name, weights in entry["weights"].items():
            (kind,) = [kind for kind in WEIGHT_KINDS if kind in weights]  # the schema allows exactly one kind
            _check_origin(plan, network, name, kind)


def _check_origin(plan: Plan, network: str, weights: str, kind: str) -> None:
    """Check the download or the recipe that weights come from. :func:`missing_files` checks weights in local files.

    Args:
        plan: the plan of the configuration.
        network: the name of the network.
        weights: the name of the weights.
        kind: the kind of the weights, one of ``WEIGHT_KINDS``.
    """
    if kind == "registry":
        plan.released_weights(network, weights)  # raises if the name is not in the registry
    elif kind == "hub":
        try:
            HubSource.of(plan.config["networks"][network]["weights"][weights])
        except SupError as error:
            # The message begins with the last part of the key, such as "hub: ".
            raise SupError(f"config key networks.{network}.weights.{weights}.{error}") from None
    elif kind in SECTIONS:
        check_trained_weights(plan.config, network, weights, kind)


def check_trained_weights(config: Mapping[str, Any], network: str, weights: str, kind: str) -> None:
    """Check the recipe of trained or fine-tuned weights, and the weights that the recipe starts from.

    Args:
        config: the configuration.
        network: the name of the network.
        weights: the name of the weights.
        kind: ``train`` or ``finetune``, the key that names the recipe.
    """
    section = SECTIONS[kind]
    recipe_name = config["networks"][network]["weights"][weights][kind]
    recipe = f"{section}.{recipe_name}"
    key = f"config key networks.{network}.weights.{weights}.{kind}"
    if recipe_name not in config.get(section, {}):
        raise SupError(f"{key}: {recipe} does not exist")
    _check_rates(f"config key {recipe}", config[section][recipe_name])

    places = origins(config, network, weights)
    for role, (origin, its_weights) in places.items():
        if its_weights not in config["networks"].get(origin, {}).get("weights", {}):
            use = "starts" if role == "start" else f"takes its {role}"
            raise SupError(f"{key}: {recipe} {use} from weights {its_weights!r} of {origin!r}, which do not exist")
    if "start" in places and "features" in places:
        raise SupError(
            f"config key {recipe}.features: would overwrite the features of the initial weights (start); remove one "
            "of the two keys"
        )

    first_network, _ = places.get("start", (network, weights))
    architecture = config["networks"][network].get("architecture", network)
    first_architecture = config["networks"][first_network].get("architecture", first_network)
    if architecture != first_architecture:
        raise SupError(
            f"{key}: {recipe} starts from a {first_architecture}, but {network} "
            f"is a {architecture}; use one architecture for both"
        )
    list(lineage(config, network, weights))  # raises if the weights depend on themselves


def _check_rates(key: str, recipe: Mapping[str, Any]) -> None:
    """Check that ``change_at`` has one value for each learning rate after the first, in rising order."""
    rates = recipe.get("learning_rates")
    changes = recipe.get("change_at", [])
    if rates is not None and len(rates) != len(changes) + 1:
        raise SupError(
            f"{key}.change_at: {len(rates)} learning_rates need {len(rates) - 1} values here, not {len(changes)}"
        )
    if changes != sorted(changes):
        raise SupError(f"{key}.change_at: must increase")


def _check_network_options(plan: Plan) -> None:
    """Check the options of all networks. For user-defined networks, only the source code is inspected."""
    for network, entry in plan.config["networks"].items():
        architecture = plan.architecture(network)
        if not Architecture(architecture).is_known:
            raise SupError(
                f"config key networks.{network}: unknown network {architecture!r}; specify one of these as its "
                f"architecture: {', '.join(NETWORKS)}"
            )
        for weights in entry["weights"]:
            options = plan.network_options(network, weights)
            try:
                check_network_options(architecture, options)
            except SupError as error:
                # The invalid option may be set in the weights entry, so the message also mentions that entry.
                has_more = options != entry.get("options", {}) and set(entry["weights"][weights]) != {"bundled"}
                place = f"options (with weights.{weights})" if has_more else "options"
                raise SupError(f"config key networks.{network}.{place}: {error}") from None


# ---- SUPs ------------------------------------------------------------------------------------------------------------
def _check_sups(plan: Plan) -> None:
    """Check the common settings of all SUPs, then every source."""
    sups = plan.config["sups"]
    _check_split(plan, "sups.training", sups["training"])
    _check_split(plan, "sups.validation", sups["validation"])
    if sups.get("sources") != {} and not plan.sources and not plan.config.get("studies"):
        raise SupError(
            "config key networks: every network is target_only, so no SUP can be optimized; remove target_only from "
            "one network, or set stripes for a source"
        )
    check_names("sups.network_alpha", "network", sups.get("network_alpha", {}), plan.networks)
    # Check all names first, because `plan.source` builds every source and would fail on any unknown name.
    for name, own_keys in plan.own_keys.items():
        _check_names_of_source(plan, name, own_keys)
    for name in plan.sources:
        _check_source(plan, name)


def _check_names_of_source(plan: Plan, name: str, own_keys: Mapping[str, Any]) -> None:
    """Check that a source's name is not reserved, and that its networks exist and can be attacked."""
    key = f"sups.sources.{name}"
    if name in (*CONTROLS, CLEAN):
        raise SupError(f"config key {key}: this name is reserved for a control; choose another one")
    way = WAYS[way_of(own_keys)]
    for own_key, value in own_keys.items():
        if own_key not in (way.key, *way.keys) and value not in (None, []):  # an empty value asks for nothing
            raise SupError(f"config key {key}.{own_key}: has no effect on {way.words}; remove this key")
    if "pattern" in own_keys:
        _check_pattern(own_keys, key)
    networks = source_networks(name, own_keys)
    check_names(key, "network", networks, plan.networks)
    needs_gradients = way_of(own_keys) == "gradients"
    for network in networks:
        if needs_gradients and plan.target_only(network):
            raise SupError(
                f"config key {key}: network {network} is target_only; choose another one, or set stripes, which need "
                "no gradient"
            )


def _check_source(plan: Plan, name: str) -> None:
    """Check the settings of a source whose name and networks have already been validated."""
    key = f"sups.sources.{name}"
    source = plan.source(name)
    if source.sees_pairs:
        _check_split(plan, f"{key}.training", source.training)
        _check_split(plan, f"{key}.validation", source.validation)
    for size in source.settings["sizes"]:
        check_tile(f"config key {_key_of_sizes(plan, name)}", size, _sides(plan.source_size(name)))

    if source.stripes:
        _check_stripes(source, plan.own_keys[name], key)
    if source.function:
        _check_unseen_pairs(plan, source, key)
    if source.released is not None:
        _check_released(plan, source, key)
        return

    # With `further_steps`, the SUPs of the first epsilon initialize the SUPs of all other epsilons.
    starts_from_another = any(source.start(epsilon) for epsilon in source.settings["epsilons"])
    if source.snapshots and starts_from_another:
        raise SupError(
            f"config key {key}.snapshots: require SUPs that are initialized with zeros; remove further_steps"
        )


def _check_pattern(own_keys: Mapping[str, Any], key: str) -> None:
    """Reject incomplete pattern parameters."""
    if set(own_keys["pattern"]) not in ({"period"}, {"period", "offset"}, {"rows", "columns", "shift", "phase"}):
        raise SupError(f"config key {key}.pattern: specify period and offset, or rows, columns, shift and phase")


def _key_of_sizes(plan: Plan, source: str) -> str:
    """Return the key of the configuration that sets the sizes of a source's SUPs."""
    return f"sups.sources.{source}.sizes" if "sizes" in plan.own_keys[source] else "sups.sizes"


def _sides(size: Sequence[int]) -> tuple[int, int]:
    height, width = size
    return height, width


def _check_released(plan: Plan, source: Source, key: str) -> None:
    """Reject settings that do not apply to published SUPs."""
    if len(source.networks) > 1:
        raise SupError(f"config key {key}: released perturbations belong to one network; specify only that network")
    plan.registry.collection(str(source.released))  # raises if the name is not in the registry


def _check_stripes(source: Source, own_keys: Mapping[str, Any], key: str) -> None:
    """Reject the sizes of a search for stripes that follow the scene."""
    if source.stripes in SCENE_BUDGETS and (own_keys.get("sizes", ["full"]) != ["full"] or own_keys.get("crop_size")):
        name = "crop_size" if own_keys.get("crop_size") else "sizes"
        raise SupError(f"config key {key}.{name}: stripes that follow the scene cover whole images; remove this key")


def _check_unseen_pairs(plan: Plan, source: Source, key: str) -> None:
    """Reject a user's attack that would receive reported pairs. Nothing restricts how it uses its validation pairs."""
    for role, pairs in (("training", source.training), ("validation", source.validation)):
        reported = reporting_split(plan, plan.evaluated, **pairs)
        if reported:
            raise SupError(
                f"config key {key}.{role}: your attack would see pairs of the reported split {reported}; set this key "
                "to other pairs"
            )


def _check_tiles(plan: Plan, key: str, sizes: Iterable[str]) -> None:
    """Check that tiles of these sizes fit into the images."""
    for size in sizes:
        check_tile(f"config key {key}", size, tuple(plan.config["image_size"]))


# ---- training and evaluation -----------------------------------------------------------------------------------------
def _check_recipes(plan: Plan) -> None:
    """Check the datasets and SUPs that training and fine-tuning recipes refer to."""
    for name, recipe in plan.config.get("training", {}).items():
        for role in ("datasets", "validation"):
            for number, reference in enumerate(recipe[role]):
                _check_split(plan, f"training.{name}.{role}[{number}]", reference)
    for name, recipe in plan.config.get("finetuning", {}).items():
        key = f"finetuning.{name}"
        for number, reference in enumerate(recipe["datasets"]):
            _check_split(plan, f"{key}.datasets[{number}]", reference)
        _check_split(plan, f"{key}.validation", recipe["validation"])
        if "sups" in recipe:
            check_names(f"{key}.sups", "source", recipe["sups"]["sources"], plan.sources)
            _check_tiles(plan, f"{key}.sups.sizes", recipe["sups"]["sizes"])


def _check_evaluation(plan: Plan) -> None:
    """Check the references in ``evaluation.datasets``, and that the transfer table has at least one dataset."""
    for name, entry in plan.config["evaluation"]["datasets"].items():
        key = f"evaluation.datasets.{name}"
        _check_split(plan, key, {"dataset": name, "split": entry["split"]})
        check_names(f"{key}.networks", "network", entry.get("networks", []), plan.networks)
        check_names(f"{key}.sources", "source", entry.get("sources", []), plan.sources)
        check_names(f"{key}.own_sups_only", "network", entry.get("own_sups_only", []), plan.networks)
        check_names(f"{key}.network_epsilons", "network", entry.get("network_epsilons", {}), plan.networks)
        check_names(f"{key}.network_sources", "network", entry.get("network_sources", {}), plan.networks)
        for network, sources in entry.get("network_sources", {}).items():
            check_names(f"{key}.network_sources.{network}", "source", sources, plan.sources)
        _check_applied(plan, f"{key}.epsilons", "epsilon", entry.get("epsilons", []))
        _check_applied(plan, f"{key}.seeds", "seed", entry.get("seeds", []))
        for network, epsilons in entry.get("network_epsilons", {}).items():
            _check_applied(plan, f"{key}.network_epsilons.{network}", "epsilon", epsilons)
        for network in plan.targets(name):
            plan.evaluation_weights(name, network)  # raises if the network has none of the listed weights
            if not plan.sources or plan.perturbations(name, network):
                continue
            if not any(plan._fits(sup["source"], sup["size"], name) for sup in plan.all_sups):
                raise SupError(
                    f"config key datasets.{name}.image_size: differs from the size of the images that the tall SUPs "
                    "are optimized on; use that size, or add tile64 to sups.sizes"
                )
            if "seeds" in entry or "network_epsilons" in entry:
                raise SupError(
                    f"config key {key}: its epsilons and seeds exclude every SUP for {network}; add epsilons or seeds"
                )
            raise SupError(
                f"config key evaluation.paired_seeds: no SUP on {name} has the seed of {network}; add it to sups.seeds"
            )
        if name in plan.transfer_datasets:
            _check_fit(plan, name)
    if not plan.transfer_datasets:
        raise SupError(
            "config key evaluation.datasets: every dataset is studies_only, which leaves none for the transfer table; "
            f"remove studies_only from one of {', '.join(plan.evaluated)}"
        )


def _check_applied(plan: Plan, key: str, wildcard: str, values: list[float]) -> None:
    """Check that a SUP exists for each ``epsilon`` or ``seed`` that an evaluation requests."""
    for value in values:
        if not any(float(sup[wildcard]) == value for sup in plan.all_sups):
            raise SupError(f"config key {key}: no SUP has {wildcard} {value}; add it to sups.{wildcard}s, or remove it")


def _check_fit(plan: Plan, dataset: str) -> None:
    """Check that SUPs and noise fit the images of an evaluated dataset, which may have its own image size."""
    key = f"config key datasets.{dataset}.image_size"
    height, width = plan.image_size(dataset)
    for source in plan.sources:
        made_at = _sides(plan.source_size(source))
        for size in plan.source(source).settings["sizes"]:
            if not plan._fits(source, size, dataset):  # the dataset skips tall SUPs of another image size
                continue
            check_tile(key, size, (height, width))
            is_whole_image = tile_size(size, made_at) == made_at
            if is_whole_image and made_at != (height, width) and source in plan.attacking(dataset):
                raise SupError(
                    f"{key}: the SUPs of {source} cover whole images of {made_at[0]}x{made_at[1]}, not of "
                    f"{height}x{width}; choose this size, or smaller tiles in {_key_of_sizes(plan, source)}"
                )


# ---- files -----------------------------------------------------------------------------------------------------------
def missing_files(plan: Plan) -> dict[str, str]:
    """Return the dataset roots and weights files that are missing or unreadable, by configuration key.

    An unreadable path is replaced by the message that says why it cannot be read.
    """
    paths = {}
    for dataset in plan.datasets_on_disk:
        if dataset not in plan.fetched_datasets:
            paths[f"datasets.{dataset}.root"] = str(plan.config["datasets"][dataset].get("root", ""))
    for network, entry in plan.config["networks"].items():
        for name, weights in entry["weights"].items():
            if "bundled" in weights:
                paths[f"networks.{network}.weights.{name}.bundled"] = str(weights["bundled"])

    missing = {}
    for key, path in paths.items():
        is_present = is_readable_folder if key.startswith("datasets.") else is_readable
        try:
            if not path or not is_present(resolve_path(path)):
                missing[key] = path
        except UnreadableError as error:
            missing[key] = str(error)
    return missing
