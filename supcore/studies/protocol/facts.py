"""Derive a description of a run's protocol from the configuration: images, ground truth, optimization, training.

All results are plain values, so that they can be stored with the table and read by ``supcore table``. Networks, sources
and datasets keep their configuration names, because display names are available only when a table is printed.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Any

from supcore.attack.options import SCENE_BUDGETS
from supcore.data.layouts import find_layout
from supcore.evaluation.sup_names import tile_size
from supcore.networks.registry import NETWORKS
from supcore.networks.spec.resolution import default_options
from supcore.networks.spec.weights import DEMO_FOLDER
from supcore.studies.protocol.fallbacks import fallback_findings, fallbacks
from supcore.studies.protocol.frames import frames_in_words, share_frames, split_frames
from supcore.utils.files.package_files import portable_path

if TYPE_CHECKING:
    from supcore.plan.plan import Plan
    from supcore.plan.sup_sources import Source

# The paper's image size, and its test frames for the dataset layouts that it evaluates only in part.
_PAPER_SIZE = [256, 640]
_PAPER_FRAMES = {"kitti2015": range(160, 200), "kitti2012": range(160, 194)}


def describe_images(plan: Plan, dataset: str) -> dict[str, Any]:
    """Describe the test images of an evaluated dataset.

    Returns:
        A mapping with the phrases ``frames``, ``size`` and ``truth``; ``unlike_paper``, which lists the aspects that
        differ from the paper's evaluation; and ``sides``, the image height and width.
    """
    entry = plan.config["datasets"][dataset]
    split = plan.config["evaluation"]["datasets"][dataset]["split"]
    height, width = plan.image_size(dataset)
    is_cropped = entry.get("fit") == "crop"

    options = _layout_options(plan, dataset)
    folder_words = re.split(r"[^a-z]+", str(options.get("disparity")).lower())
    is_non_occluded = "noc" in folder_words or options.get("occlusions") == "noc"
    truth = "all pixels with ground truth"
    if is_non_occluded:
        truth = "non-occluded pixels only"
    elif "occ" in folder_words or "occlusions" in options:
        truth += ", including occluded ones"

    unlike_paper = []
    if entry["layout"] in _PAPER_FRAMES and split_frames(plan, dataset, split) != set(_PAPER_FRAMES[entry["layout"]]):
        unlike_paper.append("frames")
    if is_cropped or [height, width] != _PAPER_SIZE:
        unlike_paper.append("image size")
    if is_non_occluded:
        unlike_paper.append("ground truth")

    frames = frames_in_words(plan, dataset, split)
    if "subset" in options:
        frames += f" of the {options['subset'].lower()} subset"
    size = _size_in_words(plan, dataset)
    return {"frames": frames, "size": size, "sides": [height, width], "truth": truth, "unlike_paper": unlike_paper}


def _size_in_words(plan: Plan, dataset: str) -> str:
    """Describe the size at which the images of a dataset are used, such as "resized to 256 × 640 pixels"."""
    entry = plan.config["datasets"][dataset]
    height, width = plan.image_size(dataset)
    fit = "cropped to" if entry.get("fit") == "crop" else "resized to"
    if entry["layout"] == "synthetic":
        fit = "generated at"
    return f"{fit} {height} × {width} pixels"


def _layout_options(plan: Plan, dataset: str) -> dict[str, Any]:
    """Return the options of a dataset's layout, including the defaults."""
    if dataset not in plan.datasets_on_disk:
        return {}
    layout = find_layout(plan.config["datasets"][dataset]["layout"])
    options = {name: option.default for name, option in layout.options.items()}
    options |= plan.layout_options(dataset)
    if not isinstance(options.get("subset"), str):  # a user-defined layout may give this option another meaning
        options.pop("subset", None)
    return options


def networks_in_mode(plan: Plan) -> list[str]:
    """List the networks of the paper that are evaluated with exactly the options that the run's ``mode`` implies."""
    is_as_published = plan.config["mode"] == "as_published"
    agrees: dict[str, bool] = {}
    for dataset in plan.evaluated:
        for network in plan.targets(dataset):
            weights = plan.evaluation_weights(dataset, network)
            agrees[network] = agrees.get(network, True) and _runs_in_mode(plan, network, weights, is_as_published)
    return sorted(filter(agrees.get, agrees))


def _runs_in_mode(plan: Plan, network: str, weights: str, is_as_published: bool) -> bool:
    architecture = plan._architecture(network)
    if not architecture.is_of_paper:
        return False
    expected = default_options(architecture)  # the defaults are those of the paper's code
    if "registry" in plan.config["networks"][network]["weights"][weights]:
        released = plan.released_weights(network, weights)
        if released.student:
            return False
        expected |= released.network_options(as_published=is_as_published)
    elif not is_as_published:  # corrections are applied only to weights from the registry
        return False
    actual = default_options(architecture) | plan.network_options(network, weights)
    return json.dumps(actual) == json.dumps(expected)  # lists and tuples are equal in JSON


def describe_networks(plan: Plan) -> dict[str, Any]:
    """List the networks whose evaluation may deviate from the common protocol.

    Returns:
        A mapping with three entries. ``gray`` lists the built-in networks that convert images to grayscale.
        ``external`` lists the networks whose input size is known only after they are built. ``unattacked_weights``
        lists, per dataset, the networks whose evaluated weights differ from the weights that their SUPs attack.
        If there are guarded networks, a fourth entry, ``guarded``, states for each whether its fallback is the included
        one.
    """
    attacked: dict[str, set[str]] = {}
    for source in plan.sources:
        for row in plan.attacked(source):
            attacked.setdefault(row["network"], set()).add(row["weights"])
    unattacked_weights: dict[str, list[str]] = {}
    for dataset in sorted(plan.transfer_datasets):
        for network in sorted(attacked.keys() & set(plan.targets(dataset))):
            if plan.evaluation_weights(dataset, network) not in attacked[network]:
                unattacked_weights.setdefault(dataset, []).append(network)

    entries = {network: NETWORKS.get(plan.architecture(network)) for network in sorted(plan.networks)}
    description: dict[str, Any] = {
        "gray": [network for network, entry in entries.items() if entry and entry.network == "MCCNN"],
        "external": [network for network in entries if not plan._architecture(network).is_built_in],
        "unattacked_weights": unattacked_weights,
    }
    guarded = fallbacks(plan, sorted(plan.networks))
    if guarded:
        description["guarded"] = {network: fallback is True for network, fallback in guarded.items()}
    return description


def describe_source(plan: Plan, source: Source) -> dict[str, Any]:
    """Describe how the SUPs of a source are made.

    Returns:
        A mapping with ``made_by`` and the ``weights`` folder. For SUPs generated in this run, it also describes the
        training ``dataset``, ``frames``, ``size`` and ``crops``, and ``tested`` lists the evaluated datasets whose test
        frames are known to overlap the training frames. For gradient-based SUPs, ``converges`` lists the epsilons whose
        SUPs are continued.
    """
    facts: dict[str, Any] = {"made_by": source.made_by, "weights": source.folder}
    if not source.sees_pairs:
        return facts

    pairs = source.training
    facts["dataset"] = pairs["dataset"]
    facts["frames"] = frames_in_words(plan, pairs["dataset"], pairs["split"])
    # For evaluated datasets, `describe_images` already reports the image size.
    if pairs["dataset"] not in plan.transfer_datasets:
        facts["size"] = _size_in_words(plan, pairs["dataset"])
    facts["crops"] = _describe_crops(source, plan.image_size(pairs["dataset"]))
    facts["tested"] = [name for name in sorted(plan.transfer_datasets) if _includes_test_frames(plan, pairs, name)]
    if source.made_by == "stripes":
        return facts | {"is_scene": source.stripes in SCENE_BUDGETS}

    facts["validation"] = {
        "dataset": source.validation["dataset"],
        "frames": frames_in_words(plan, **source.validation),
    }
    if source.made_by == "gradients":
        facts["step_rule"] = source.attack["step_rule"]
        facts["converges"] = [float(epsilon) for epsilon in source.settings["epsilons"] if source.converges(epsilon)]
        facts["second_start"] = source.second_start
    return facts


def _describe_crops(source: Source, image_size: list[int]) -> str:
    """Describe the crops of a source, which contain a whole tile and fit the image. Return "" for whole pairs."""
    if source.crop_size is None:
        return ""
    height, width = image_size
    crops = {}
    for size in source.settings["sizes"]:
        tile_height, tile_width = tile_size(size, (height, width))
        crop_height = min(max(source.crop_size[0], tile_height), height)
        crop_width = min(max(source.crop_size[1], tile_width), width)
        crops[crop_height, crop_width] = f"{crop_height} × {crop_width} crops"
    if list(crops) == [(height, width)]:
        return ""
    return crops[min(crops)] if len(crops) == 1 else f"{crops[min(crops)]} (enlarged to contain larger SUPs)"


def describe_training(plan: Plan, dataset: str) -> dict[str, list[str]]:
    """Classify the networks evaluated on a dataset by whether their training data includes the test frames.

    Returns:
        Three lists of networks: ``trained`` on at least one test frame, ``taught`` (distilled from a teacher that was
        trained on a test frame), and ``unknown`` (the training data is unknown).
    """
    networks: dict[str, list[str]] = {"trained": [], "taught": [], "unknown": []}
    for network in plan.targets(dataset):
        findings = set(_findings(plan, dataset, network, plan.evaluation_weights(dataset, network)))
        findings.update(fallback_findings(plan, dataset, network))
        for finding, names in networks.items():
            if finding in findings:
                names.append(network)
                break
    return networks


def _findings(plan: Plan, dataset: str, network: str, weights: str) -> Iterator[str]:
    """Yield the :func:`describe_training` categories of the given weights and of the weights they derive from."""
    entry = plan.config["networks"][network]["weights"][weights]
    released = plan._pretrained(network, weights)
    if released is not None:
        layout = plan.config["datasets"][dataset]["layout"]
        split = plan.config["evaluation"]["datasets"][dataset]["split"]
        if layout in released.trained_on and share_frames(plan, dataset, split, released.trained_on[layout]):
            # The registry lists the KITTI 2015 frames for a distilled network because its teacher was trained on them.
            yield "taught" if released.student and layout == "kitti2015" else "trained"
    elif plan.is_trained(network, weights):
        for pairs in plan.recipe(network, weights)["datasets"]:
            overlaps = _includes_test_frames(plan, pairs, dataset)
            if overlaps is not False:
                yield "trained" if overlaps else "unknown"
    elif Path(portable_path(entry.get("bundled", ""))).is_relative_to(DEMO_FOLDER):
        # The miniatures were trained only on the demo's rendered splits `pretrain`.
        if plan.config["evaluation"]["datasets"][dataset]["split"] == "pretrain":
            yield "unknown"
    # A user-defined network may load weights itself, so its training data is unknown even with `untrained`.
    elif "untrained" not in entry or not plan._architecture(network).is_built_in:
        yield "unknown"

    for role, origin in plan.origins(network, weights).items():
        for finding in _findings(plan, dataset, *origin):
            yield "taught" if role == "teacher" and finding == "trained" else finding


def _includes_test_frames(plan: Plan, pairs: Mapping[str, str], dataset: str) -> bool | None:
    """Return whether a split overlaps a dataset's test split, or None if this requires reading the files."""
    split = plan.config["evaluation"]["datasets"][dataset]["split"]
    if (pairs["dataset"], pairs["split"]) == (dataset, split):
        return True
    used = plan.config["datasets"][pairs["dataset"]]
    tested = plan.config["datasets"][dataset]
    if used["layout"] != tested["layout"] or used["layout"] == "synthetic":
        return False
    if dataset not in plan.datasets_on_disk:
        return None
    # KITTI frame numbers are the same in every copy. Other names and positions are comparable only if the root folder
    # and the layout options are equal.
    if not find_layout(tested["layout"]).numbered:
        for key in ("root", "layout_options"):
            if used.get(key) != tested.get(key):
                return False
    return share_frames(plan, dataset, split, used["splits"][pairs["split"]])
