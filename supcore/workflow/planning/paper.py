"""Determine which of the paper's numbers, plots and claims a configuration reproduces."""

from collections.abc import Collection, Mapping
from pathlib import Path
from typing import Any

from supcore.errors import SupError
from supcore.evaluation.columns import PaperCell
from supcore.evaluation.display_names import published_label
from supcore.evaluation.miniatures import find_miniature
from supcore.evaluation.published.paper_frames import FRAMES
from supcore.networks.spec.architecture import Architecture
from supcore.plan.plan import Plan
from supcore.plan.students import distilled_networks, finished_students
from supcore.reporting.reproduction.published import TABLES, read_published
from supcore.utils.files.package_files import resolve_path
from supcore.workflow.planning.planned_studies import PlannedStudies


def published_folder(config: Mapping[str, Any]) -> Path:
    """Return the folder with the paper's published results."""
    return Path(resolve_path(str(config["published"])))


def reported_size(plan: Plan) -> list[int]:
    """Return the image size of the results compared with the paper: a dataset's own size, or the global size."""
    common = list(plan.config["image_size"])
    for dataset in plan.evaluated:
        if dataset in FRAMES and plan.image_size(dataset) != common:
            return plan.image_size(dataset)
    return common


def paper_plots(folder: str | Path, datasets: Collection[str]) -> list[str]:
    """Return the sorted names of the paper's line plots for these datasets.

    Raises:
        SupError: a table in the folder is missing or invalid.
    """
    missing = [f"{name}.csv" for name in TABLES if not (Path(folder) / f"{name}.csv").is_file()]
    if missing:
        raise SupError(
            f"config key published: {folder} lacks {', '.join(missing)}; specify the folder with the paper's numbers"
        )
    tables = {name: read_published(folder, name) for name in TABLES}  # read all tables to detect errors early
    return sorted({str(point["plot_id"]) for point in tables["line_plots"] if point["dataset"] in datasets})


def paper_cells(studies: PlannedStudies) -> list[list[str]]:
    """List the studies' measurements under the paper's names; see :class:`supcore.evaluation.columns.PaperCell`."""
    cells: set[PaperCell] = set()
    for study in studies.by_name.values():
        cells.update(study.asked(studies.plan))
    return sorted(list(cell) for cell in cells)


def non_occluded(plan: Plan) -> list[str]:
    """Return the evaluated datasets whose ground truth excludes occluded pixels, such as KITTI's ``disp_noc``."""
    names = []
    for dataset in plan.evaluated:
        folder = plan.layout_options(dataset).get("disparity")
        if "noc" in str(folder).split("_"):
            names.append(dataset)
    return names


def other_weights(plan: Plan) -> list[list[str]]:
    """Return [dataset, network, difference] for each evaluation whose weights differ from the paper's."""
    places = []
    for dataset in plan.evaluated:
        for network in plan.targets(dataset):
            difference = _unlike_paper(plan, dataset, network)
            if difference:
                places.append([dataset, network, f"other weights than the paper's ({difference})"])
    return places


def _unlike_paper(plan: Plan, dataset: str, network: str) -> str | None:
    """Return how a network's weights differ from the paper's (miniature, distilled, or a registry note), or None."""
    weights = plan.evaluation_weights(dataset, network)
    if "registry" in plan.config["networks"][network]["weights"][weights]:
        return plan.released_weights(network, weights).unlike_paper
    if dataset not in FRAMES or network != plan.architecture(network):
        # The paper reports no results for this dataset name or network name.
        return None
    miniature = find_miniature(network, plan.network_options(network, weights))
    if miniature:
        return miniature.describe(published_label(network))
    return "distilled" if distilled_networks(plan).get(network) == weights else None


def miniatures(plan: Plan) -> dict[str, dict[str, Any]]:
    """Return the argument of :func:`supcore.evaluation.display_names.print_miniatures` for a configuration.

    The result describes each miniature network, and each source or design that refers to a miniature.
    """
    networks = {}
    for network, weights in plan.used_weights:
        architecture = plan.architecture(network)
        miniature = find_miniature(architecture, plan.network_options(network, weights))
        if miniature is not None:
            options = {name: value for name, (value, _) in miniature.options.items()}
            networks[network] = {"architecture": architecture, "options": options}

    stand_ins = {name: attacked[0] for name, attacked in plan.names.items() if len(attacked) == 1}
    designs = plan.config.get("studies", {}).get("robust_design", {}).get("designs", {})
    for design, trainings in designs.items():
        stand_ins.setdefault(design, trainings[0])
    # Sorted, because Snakemake compares this param as text, and the key order of a configuration must not affect it.
    return {name: networks[network] for name, network in sorted(stand_ins.items()) if network in networks}


def finetuned_otherwise(studies: PlannedStudies) -> list[str]:
    """Return the networks of the study ``finetuning`` that are fine-tuned with a method other than the paper's."""
    if "finetuning" not in studies.by_name:
        return []
    plan = studies.plan
    original_of = {tuned: original for original, tuned in studies.by_name["finetuning"].settings["finetuned"].items()}
    originals = set()
    for network, weights in plan.used_weights:
        if network in original_of and plan.is_trained(network, weights) and "sups" not in plan.recipe(network, weights):
            originals.add(original_of[network])
    return sorted(originals)


def claimed_names(plan: Plan) -> dict[str, Any]:
    """Return the arguments of :func:`supcore.reporting.reproduction.claims.errors_by_design` for a configuration."""
    sources = _untargeted_sources(plan)
    return {"networks": _original_networks(plan), "sources": sources, "seen": _seen_datasets(plan, sources)}


def claimed_run(plan: Plan) -> dict[str, Any]:
    """Return the fields of :class:`supcore.reporting.reproduction.claimed_errors.Run`, which the claims need."""
    kinds = {network: plan.config["networks"][network]["weights"][weights] for network, weights in plan.used_weights}
    students = finished_students(plan)
    unfinished = distilled_networks(plan).keys() - students.keys()
    names = claimed_names(plan)
    for network in [*unfinished, *_repeated_weights(plan), *_shipped_defenses(plan)]:
        names["networks"].pop(network, None)
    if students:  # published SUPs are only controls for distilled networks, and may have seen the test frames
        for source in plan.sources_made_by("release"):
            names["sources"].pop(source, None)
    return names | {
        "miniatures": miniatures(plan),
        "released": sorted(
            network for network, entry in kinds.items() if "registry" in entry and network not in students
        ),
        "tuned": _tuned_on_sups(plan),
        "arms": _arms(plan),
        "sequences": sequence_datasets(plan),
        "fitted": _fitted(plan),
        "students": students,
    }


def _shipped_defenses(plan: Plan) -> list[str]:
    """Return the networks whose registry weights are fine-tuned, and so do not represent their architecture."""
    networks = []
    for network, weights in plan.used_weights:
        is_listed = "registry" in plan.config["networks"][network]["weights"][weights]
        if is_listed and plan.released_weights(network, weights).difference:
            networks.append(network)
    return networks


def _repeated_weights(plan: Plan) -> list[str]:
    """Return the networks that reuse the pretrained weights of the attacked network named after their architecture.

    They differ only in options such as upsampling, so averaging them as independent training runs would mislead.
    """
    files: dict[str, set[str | None]] = {}
    for network, weights in plan.used_weights:
        entry = plan.config["networks"][network]["weights"][weights]
        files.setdefault(network, set()).add(entry.get("registry"))

    attacked = _untargeted_sources(plan).values()
    baselines = {tuned["original"] for tuned in _tuned_on_sups(plan).values()}
    repeated = []
    for network, own_files in files.items():
        namesake = plan.architecture(network)
        if network == namesake or network in baselines or None in own_files:
            continue
        if namesake in attacked and own_files <= files[namesake]:
            repeated.append(network)
    return repeated


def sequence_datasets(plan: Plan) -> list[str]:
    """Return the evaluated datasets that are frames of a video according to their key ``sequence`` or their layout."""
    sequences = []
    for dataset in plan.evaluated:
        entry = plan.config["datasets"][dataset]
        if entry.get("sequence", entry["layout"] in ("kitti_raw", "driving_stereo")):
            sequences.append(dataset)
    return sequences


def _fitted(plan: Plan) -> dict[str, list[str]]:
    """Map each source to the datasets that are evaluated on the same split that its SUPs are optimized on."""
    fitted = {}
    for name in plan.sources_made_by("gradients"):
        training = plan.source(name).training
        evaluation = plan.config["evaluation"]["datasets"].get(training["dataset"], {})
        if evaluation.get("split") == training["split"]:
            fitted[name] = [training["dataset"]]
    return fitted


def _tuned_on_sups(plan: Plan) -> dict[str, dict[str, Any]]:
    """Describe the networks that the study ``finetuning`` fine-tunes on SUPs, and all others with the same recipes."""
    recipes = {}
    for network, weights in plan.used_weights:
        entry = plan.config["networks"][network]["weights"][weights]
        if "finetune" in entry and "sups" in plan.recipe(network, weights):
            recipes[network] = entry["finetune"]

    tuned: dict[str, dict[str, Any]] = {}
    for original, named in plan.config.get("studies", {}).get("finetuning", {}).get("finetuned", {}).items():
        for network, recipe in recipes.items():
            if recipe == recipes.get(named):
                sups = plan.config["finetuning"][recipe]["sups"]
                tuned[network] = {key: list(sups[key]) for key in ("sources", "sizes", "epsilons", "seeds")}
                tuned[network]["original"] = original
    return tuned


def _arms(plan: Plan) -> dict[str, list[str]]:
    """Return the networks of two paired designs, with plain and with deformable convolutions; {} if one is missing."""
    study = plan.config.get("studies", {}).get("robust_design", {})
    weights = dict(plan.used_weights)
    by_offsets: dict[str | None, list[str]] = {}
    for networks in study["designs"].values() if study.get("paired") else ():
        first = networks[0]
        if first in weights and plan.is_trained(first, weights[first]):
            offsets = plan.recipe(first, weights[first]).get("deformable", {}).get("offsets")
            by_offsets.setdefault(offsets, list(networks))
    if None not in by_offsets or "learned" not in by_offsets:
        return {}
    return {"plain": by_offsets[None], "deformable": by_offsets["learned"]}


def contrasted_names(plan: Plan) -> dict[str, Any]:
    """Return the information about a configuration that :mod:`supcore.reporting.reproduction.contrasts` requires."""
    sources = {}
    for name in plan.sources_made_by("gradients"):
        source = plan.source(name)
        if len(source.networks) == 1 and source.goal is None:
            sources[name] = [source.networks[0], source.settings["steps"] or "all", _seen_datasets(plan, [name])]
    study = plan.config.get("studies", {}).get("robust_design", {})
    return {
        "sources": sources,
        "designs": dict(study["designs"]) if study.get("paired") else {},
        "sequences": sequence_datasets(plan),
        "architectures": {network: _architecture_name(plan, network) for network in plan.networks},
    }


def _original_networks(plan: Plan) -> dict[str, str]:
    """Map each network that is not fine-tuned to the name of its architecture."""
    architectures = {}
    for name, entry in plan.config["networks"].items():
        is_finetuned = all("finetune" in weights for weights in entry["weights"].values())
        if not is_finetuned:
            architectures[name] = _architecture_name(plan, name)
    return architectures


def _architecture_name(plan: Plan, network: str) -> str:
    """Return the name under which claims group and print all networks of one architecture.

    A user's ONNX file or code, such as ``mine.py:build``, is named after the first network that uses it.
    """
    architecture = plan.architecture(network)
    is_listed = any("registry" in entry for entry in plan.config["networks"][network]["weights"].values())
    kind = Architecture(architecture)
    if is_listed or not (kind.runs_user_code or kind.is_onnx):
        return architecture
    name = next(other for other in plan.networks if plan.architecture(other) == architecture)
    return f"{name}_own" if Architecture(name).is_built_in else name  # avoid confusion with the paper's network


def _untargeted_sources(plan: Plan) -> dict[str, str]:
    """Map each source with an untargeted, non-stripe attack on a single network, as in the paper, to that network.

    If a network has several such sources, the source named after the network is used, or else the first source.
    """
    named_after_networks = [name for name in plan.sources if name in plan.networks]
    others = [name for name in plan.sources if name not in plan.networks]
    source_of: dict[str, str] = {}
    for name in named_after_networks + others:
        source = plan.source(name)
        if len(source.networks) == 1 and source.goal is None and source.made_by in ("gradients", "release"):
            source_of.setdefault(source.networks[0], name)
    return {source: network for network, source in source_of.items()}


def _seen_datasets(plan: Plan, sources: Collection[str]) -> list[str]:
    """Return the datasets on which these sources' SUPs are optimized or selected, and others with the same folder."""
    places = {}
    for name, entry in plan.config["datasets"].items():
        places[name] = (entry.get("root", name), entry["layout"])
    splits = []
    for name in sources:
        splits += [plan.source(name).training, plan.source(name).validation]
    seen_places = {places[split["dataset"]] for split in splits}
    if any(layout == "kitti_raw" for _, layout in seen_places):  # KITTI 2015 frames are taken from the KITTI raw drives
        seen_places |= {place for place in places.values() if place[1] == "kitti2015"}
    return sorted(name for name, place in places.items() if place in seen_places)
