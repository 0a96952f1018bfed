"""Write the protocol of a run as one paragraph of prose, which an author can adapt for a paper.

The facts are the settings of the transfer study. ``facts.py`` derives most of them from the configuration,
and ``recorded.py`` adds the facts that are available only after the jobs have run.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from typing import TYPE_CHECKING, Any

from supcore import reporting
from supcore.attack.options import DECIDED_ERROR, MOST_FURTHER_STEPS, optimizer_named
from supcore.evaluation.columns import CLEAN, NOISE
from supcore.evaluation.display_names import attacked_by, display_name, ordered
from supcore.evaluation.sup_names import epsilon_text
from supcore.studies.captions import growing_note, listed, mode_in_words, seeds_in_words, shapes_in_words, tile_sides

if TYPE_CHECKING:
    import pandas as pd


_Facts = Mapping[str, Any]

_D1 = "D1 is the percentage of pixels whose disparity error exceeds both 3 px and 5 % of the reference disparity."
_FEWEST_STARTS = 3  # a budget with fewer initializations does not fit an optimizer's explanation


def protocol(table: pd.DataFrame, settings: _Facts, tall: Collection[str] = ()) -> str:
    """Describe how the errors in a transfer table were measured. Return "" if the settings lack this information.

    Args:
        table: the transfer table.
        settings: the settings of the transfer study.
        tall: the sources that appear only in the ranking.
    """
    if "images" not in settings or table.empty:
        return ""
    rows = reporting.with_attacked_targets(reporting.by_best_reference(table[table["n_images"] > 0]))
    perturbed = rows[rows["source"] != CLEAN]
    sentences = [*_evaluation(rows, settings), _D1, mode_in_words(settings, set(rows["target"]))]
    sentences += _network_exceptions(rows, settings)
    sentences += _guards(rows, settings)
    if len(perturbed):
        sentences.append(_definition(perturbed, settings))
        sentences += _methods(perturbed, settings)
        sentences.append(growing_note(perturbed, settings))
        sentences += _tall_shapes(perturbed[perturbed["source"].isin(list(tall))], settings)
        sentences += _method_exceptions(perturbed, settings)
        sentences += _controls(perturbed, settings)
    sentences += _training(rows, settings)
    version = settings.get("recorded", {}).get("version")  # tables of earlier versions lack this entry
    sentences.append(f"The tables were computed with supcore{f' {version}' if version else ''}.")
    return " ".join(filter(None, sentences))


def _names(names: Iterable[str]) -> str:
    """List the printed names of networks or sources."""
    return listed(display_name(name).replace(", guarded", " (guarded)") for name in ordered(names))


# ---- evaluation ------------------------------------------------------------------------------------------------------
def _evaluation(rows: pd.DataFrame, settings: _Facts) -> list[str]:
    """Describe the networks, test images and reference of each dataset."""
    sentences = []
    previous_networks = ""
    previous_errors = ""
    for (dataset,), of_dataset in reporting.groups(rows, ["dataset"]):
        images = settings["images"][dataset]
        networks = _names(of_dataset["target"])
        subject = "We also evaluate on" if networks == previous_networks else f"We evaluate {networks} on"
        previous_networks = networks
        errors = f"over {images['truth']}"
        if (of_dataset["reference"] == "clean").all():
            errors = "against each network's clean prediction, because there is no ground truth"
        ending = "" if errors == previous_errors else f", and measure errors {errors}"
        previous_errors = errors
        sentences.append(f"{subject} {images['frames']} of {display_name(dataset)}, {images['size']}{ending}.")
    return sentences


def _network_exceptions(rows: pd.DataFrame, settings: _Facts) -> list[str]:
    """List the networks that run at a fixed input size, on grayscale images, or in reduced precision."""
    recorded = settings.get("recorded", {})
    sizes = [settings["images"][dataset].get("sides") for dataset in set(rows["dataset"])]
    sentences = []
    gray = []
    by_precision: dict[str, list[str]] = {}
    for network in ordered(rows["target"]):
        facts = recorded.get("networks", {}).get(network, {})
        size = facts.get("size")
        if size and any(size != image_size for image_size in sizes):
            sentences.append(
                f"The input size of {display_name(network)} is fixed, so the images are resized to "
                f"{size[0]} × {size[1]} pixels after they are perturbed, and the predicted disparities are resized "
                "back."
            )
        if facts.get("is_gray") or network in settings.get("gray", ()):
            gray.append(network)
        if facts.get("precision", "float32") != "float32":
            by_precision.setdefault(facts["precision"], []).append(network)
    if gray:
        sentences.append(f"For {_names(gray)}, the perturbed images are converted to gray.")
    for precision, networks in by_precision.items():
        sentences.append(f"We evaluate {_names(networks)} in {precision}.")
    return sentences


def _guards(rows: pd.DataFrame, settings: _Facts) -> list[str]:
    """Describe the guard, and the training of its fallback."""
    guarded = settings.get("guarded", {})
    shown = guarded.keys() & set(rows["target"])
    if not shown:
        return []
    sentences = [
        f"In {_names(shown)}, a guard removes a vertical offset between the views, and replaces the network's "
        "disparities in regions where the views contradict them with those of a second, adversarially trained network, "
        "the fallback."
    ]
    included = {network for network in shown if guarded[network]}
    if included:
        subject = "The fallback" if included == shown else f"The fallback of {_names(included)}"
        sentences.append(
            f"{subject} was trained on KITTI 2015, KITTI raw, Middlebury 2006 and rendered scenes, partly with PSMNet "
            "as its teacher, and is for non-commercial use only."
        )
    return sentences


def _training(rows: pd.DataFrame, settings: _Facts) -> list[str]:
    """State which networks were trained on the test frames, and whose training data is unknown."""
    sentences = []
    unknown = set()
    unseen = []
    for (dataset,), of_dataset in reporting.groups(rows, ["dataset"]):
        findings = settings.get("training", {}).get(dataset)
        if findings is None:
            continue
        shown = set(of_dataset["target"])
        frames = "the test frames" if rows["dataset"].nunique() == 1 else f"the test frames of {display_name(dataset)}"
        trained = shown.intersection(findings["trained"])
        taught = shown.intersection(findings["taught"])
        unknown |= shown.intersection(findings["unknown"])
        if trained:
            sentences.append(f"The training data of {_names(trained)} includes {frames}, in whole or in part.")
        if taught:
            sentences.append(f"The teacher network of {_names(taught)} was trained on {frames}.")
        if not trained and not taught:
            unseen.append(display_name(dataset))
    if unseen and unknown != set(rows["target"]):
        place = f" of {listed(unseen)}" if sentences else ""
        sentences.append(f"No network is known to have been trained on the test frames{place}.")
    if unknown:
        sentences.append(f"The training data of {_names(unknown)} is unknown.")
    return sentences


# ---- perturbations ---------------------------------------------------------------------------------------------------
def _definition(perturbed: pd.DataFrame, settings: _Facts) -> str:
    """Define a SUP, with its sizes and bounds."""
    sizes = sorted(set(perturbed["size"]), key=lambda size: (size.startswith("tall"), size))
    tiles = [tile_sides(size, perturbed, settings) for size in sizes if size != "full"]
    shapes = []
    if tiles:
        shapes.append(f"a tile of {' or '.join(tiles)} pixels that is repeated over the image")
    if "full" in sizes:
        shapes.append("a pattern of the image's size")
    epsilons = [epsilon_text(epsilon) for epsilon in sorted(set(perturbed["epsilon"]), reverse=True)]
    return (
        "A stereoscopic universal perturbation (SUP) is the same for all stereo pairs, and adds to each view "
        f"{' or '.join(shapes)}. Its L∞ norm is bounded by ε = {listed(epsilons)}, for intensities in [0, 1]."
    )


def _methods(perturbed: pd.DataFrame, settings: _Facts) -> list[str]:
    """Describe how the SUPs and the searched stripes were made. Sources with the same method share their sentences."""
    methods = settings.get("methods", {})
    sources_by_text: dict[tuple[str, str], list[str]] = {}
    for source in ordered(set(perturbed["source"]) & methods.keys()):
        if attacked_by(source):
            text = _method(methods[source], set(perturbed["dataset"]))
            sources_by_text.setdefault((_subject(methods[source]), text), []).append(source)

    sentences = []
    subjects = [subject for subject, _ in sources_by_text]
    for (subject, text), sources in sources_by_text.items():
        method = methods[sources[0]]
        is_search = method.get("made_by") == "stripes"
        which = ""
        if subjects.count(subject) > 1:
            which = f" ({_names(sources)})" if is_search else f" from {_names(sources)}"
        sentences.append(f"{subject}{which} {text}")
        explanation = optimizer_named(method.get("step_rule", "")).explanation
        if method.get("starts", 0) >= _FEWEST_STARTS and explanation not in sentences:
            sentences.append(explanation)
        if "dataset" in method and perturbed["seed"].nunique() > 1:  # a published SUP has no seed
            seeds = seeds_in_words(perturbed[perturbed["source"].isin(sources)])
            sentences.append(f"{'The search uses' if is_search else 'These SUPs use'} {seeds}.")

    attacked = {network for source in set(perturbed["source"]) for network in _optimized_on(source, methods)}
    target_only = set(perturbed["target"]) - attacked
    if attacked and target_only:
        sentences.append(f"No SUP is optimized on {_names(target_only)}.")
    return sentences


def _subject(method: _Facts) -> str:
    """Return the name of a source's perturbations, as the subject of a sentence."""
    if method.get("is_scene"):
        return "Stripes that follow the scene"
    return "The searched stripes" if method.get("made_by") == "stripes" else "The SUPs"


def _tall_shapes(rows: pd.DataFrame, settings: _Facts) -> list[str]:
    """State where the perturbations that appear only in the ranking are evaluated."""
    if rows.empty:
        return []
    shapes = listed(shapes_in_words(rows, settings))
    datasets = f" on {_names(rows['dataset'])}," if len(settings["images"]) > 1 else ""
    place = f"only{datasets} on the network that they attack"
    return [f"The {shapes} are evaluated {place}, and appear only in the ranking."]


def _optimized_on(source: str, methods: _Facts) -> Collection[str]:
    """Return the networks whose gradients were used to optimize the SUPs of a source."""
    if source == NOISE or methods.get(source, {}).get("made_by") == "stripes":
        return []
    return attacked_by(source)


def _method(method: _Facts, datasets: Collection[str]) -> str:
    """Describe the method of one source. The caller prepends the subject of the first sentence."""
    if "dataset" not in method:
        return f"are {method['method']}."
    pairs = f"{method['frames']} of {display_name(method['dataset'])}"
    if method.get("size"):
        pairs += f", {method['size']}"
    if method.get("crops"):
        pairs = f"{method['crops']} from {pairs}"
    if set(datasets).intersection(method["tested"]):
        pairs += ", which include test frames"
    if "made_by" not in method:  # tables saved by version 0.10.0 lack this key
        return f"are made on {pairs} ({method['method']})."

    search = f"are found for each network by {method['method']} on {pairs}. The search uses no gradients."
    if method.get("is_scene"):
        return (
            f"{search} In each image row, the apparent disparity of the stripes is offset from the network's median "
            "clean prediction, unless stripes of constant disparity are stronger."
        )
    if method["made_by"] == "stripes":
        return search
    text = f"are optimized by {method['method']}, on {pairs}."
    validation = f"{method['validation']['frames']} of {display_name(method['validation']['dataset'])}"
    if optimizer_named(method["step_rule"]).selects_on_validation:
        text += f" The result is selected on {validation}."
        validation = "these pairs"
    elif method["selection"] == "best":
        text += f" The strongest step is selected on {validation}."
        validation = "these pairs"
    if method.get("converges"):
        place = f" at ε = {listed(map(epsilon_text, method['converges']))}"
        text += (
            f" The optimization{place} is then continued until the validation error exceeds {DECIDED_ERROR:g} % or has "
            f"stopped growing, for at most {method.get('continued_steps', MOST_FURTHER_STEPS)} steps."
        )
    if method.get("candidates"):
        text += " The other SUPs and stripes of the run compete with its initializations."
    if method["second_start"]:
        text += f" Plain stripes, or a refinement of them, replace the result if they are stronger on {validation}."
    return text


def _method_exceptions(perturbed: pd.DataFrame, settings: _Facts) -> list[str]:
    """List the sources optimized without crops, in reduced precision, or on weights other than the evaluated ones."""
    recorded = settings.get("recorded", {})
    methods = settings.get("methods", {})
    sources = set(perturbed["source"]) & methods.keys()
    fixed = set()
    unknown = set()
    for source in sources:
        for network in attacked_by(source) if methods[source].get("crops") else ():
            facts = recorded.get("networks", {}).get(network, {})
            if facts.get("size"):
                fixed.add(network)
            elif "size" not in facts and network in settings.get("external", ()):
                unknown.add(network)  # the network was not evaluated, or an earlier version evaluated it

    sentences = []
    if fixed:
        sentences.append(
            f"Attacks on {_names(fixed)} use whole pairs instead of crops, because of the fixed input size."
        )
    if unknown:
        sentences.append(f"Attacks on {_names(unknown)} use whole pairs instead of crops if the input size is fixed.")
    for precision, of_precision in recorded.get("precisions", {}).items():
        if shown := sources.intersection(of_precision):
            sentences.append(f"SUPs from {_names(shown)} are computed in {precision}.")
    for dataset, networks in settings.get("unattacked_weights", {}).items():
        if shown := set(perturbed.loc[perturbed["dataset"] == dataset, "target"]).intersection(networks):
            sentences.append(
                f"On {display_name(dataset)}, we evaluate other weights of {_names(shown)} than those attacked."
            )
    return sentences


def _controls(perturbed: pd.DataFrame, settings: _Facts) -> list[str]:
    """Describe the perturbations that do not depend on any network."""
    controls = []
    for source in ordered(perturbed["source"]):
        if source == NOISE:
            controls.append("random noise of ±ε")
        elif source in settings.get("methods", {}) and not attacked_by(source):
            controls.append(f"“{display_name(source)}” (a {settings['methods'][source]['method']})")
    if not controls:
        return []
    return [f"The control{'s are' if len(controls) > 1 else ' is'} {listed(controls)}."]
