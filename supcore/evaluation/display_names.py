"""The display names of networks, datasets, SUP sources and attacks in tables and figures, and their order."""

import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from textwrap import fill
from typing import Any

from supcore.evaluation.columns import CLEAN, NOISE, REFERENCES, SEARCHED
from supcore.evaluation.miniatures import Miniature, stored_miniature
from supcore.evaluation.sup_names import epsilon_text
from supcore.networks.registry import NETWORKS
from supcore.networks.spec.architecture import Architecture

_DATASETS = {
    "kitti2012": "KITTI 2012",
    "kitti2015": "KITTI 2015",
    "flyingthings3d": "FlyingThings3D",
    "eth3d": "ETH3D",
    "middeval3": "MiddEval3",
    "middlebury2005": "Middlebury 2005",
    "middlebury2006": "Middlebury 2006",
    "driving_stereo": "DrivingStereo",
}
# The row order of CSV files, which differs from the registry's order in that these three networks come last.
_LAST = ("raft_small", "nvresnet2d", "nvtiny")
_BUILT_IN = [*(name for name in NETWORKS if name not in _LAST), *_LAST]
# The networks in the paper's order, then newer networks, then datasets. `display_name` derives the names of variants.
_NAMES = {
    **{name: Architecture(name).label or name for name in _BUILT_IN},
    "hitnet": "HITNet",
    "hitnet_int8": "HITNet int8",
    **_DATASETS,
}
# The printed names of attacks, corruptions and other words in the tables of studies.
_WORDS = {
    "fgsm": "FGSM",
    "ifgsm": "I-FGSM",
    "mifgsm": "MI-FGSM",
    "di2fgsm": "DI²-FGSM",
    "mdi2fgsm": "MDI²-FGSM",
    "pgd": "PGD",
    "cospgd": "CosPGD",
    "apgd": "APGD",
    "jpeg": "JPEG",
    "gaussian": "Gaussian blur",
    "gaussian_blur": "Gaussian blur",
    "gaussian_noise": "Gaussian noise",
    "full": "full image",
    "white_box": "white-box SUP",
    "transfer": "transferred SUPs",
    "before": "before fine-tuning",
    "finetuned_original": "fine-tuned, original SUP",
    "finetuned_new": "fine-tuned, new SUP",
}
_PRINTED = {
    CLEAN: "none (clean)",
    NOISE: "random noise",
    "horizontal_stripes": "horizontal stripes",
    **_NAMES,
    **_WORDS,
}

# The sort order for CSV files, and for display names outside the current run. Unlisted names follow alphabetically.
_ORDER = [*_PRINTED, *REFERENCES]

_DEMO = ["psmnet", "psmnet_deform25", "deeppruner", "psmnet_deform25_patchmatch", "aanet", "raft_stereo"]

# The networks and SUP sources of the current run, each mapped to the networks that it attacks. This is global state,
# like Matplotlib's settings, because every function that displays a name needs it, including those in custom studies.
RUN: dict[str, Sequence[str]] = {}
# Display names that the user has chosen.
CHOSEN: dict[str, str] = {}
# The run's networks whose layers differ from the published ones, and the sources and designs named after them.
_MINIATURES: dict[str, Miniature] = {}


# ---- names -----------------------------------------------------------------------------------------------------------
def display_name(name: str) -> str:
    """Return the display name of a network, SUP source, dataset, attack or SUP size.

    An ensemble is labeled with its networks: "PSMNet + AANet". A miniature is marked, and labeled with its actual
    number of deformable convolutions: "mini PSMNet +5 DC". See :func:`print_miniatures`.

    Examples:
        >>> display_name("psmnet"), display_name("psmnet_seed0"), display_name("package.module:HAZE")
        ('PSMNet', 'PSMNet seed0', 'haze')
    """
    return network_label(name, _MINIATURES.get(name))


def network_label(name: str, miniature: Miniature | None) -> str:
    """Return the display name of a network, marked as a miniature unless ``miniature`` is None.

    Examples:
        >>> from supcore.evaluation.miniatures import find_miniature
        >>> network_label("psmnet_deform25", find_miniature("psmnet_deform25", {"block_counts": [1, 2, 1, 1]}))
        'mini PSMNet +5 DC'
    """
    if name in CHOSEN:
        return CHOSEN[name]
    printed = published_label(name)
    if miniature is None or not printed.startswith(tuple(_NAMES.values())):
        return printed  # a custom name cannot be mistaken for a published network
    count, _ = miniature.deformable
    printed = re.sub(r" \+\d+ DC", f" +{count} DC", printed)
    return f"{miniature.kind} {printed}"


def published_label(name: str) -> str:
    """Return the display name without custom names or miniature prefixes, as used for the paper's networks."""
    if name in _PRINTED:
        return _PRINTED[name]
    networks = attacked_by(name)
    if len(networks) > 1:
        return _label_of_ensemble(name, networks)
    tile = re.fullmatch(r"tile(\d+)(?:x(\d+))?", name)
    if tile and name not in RUN:
        return f"tiles of {tile[1]} × {tile[2] or tile[1]}"
    tall = re.fullmatch(r"tall(\d+)", name)
    if tall and name not in RUN:
        return f"full-height tiles of width {tall[1]}"
    architecture = Architecture(name)
    if architecture.is_imported:
        return _label_of_variant(architecture.builder.lower())
    return _label_of_variant(name)


def _label_of_ensemble(source: str, networks: Sequence[str]) -> str:
    """Join the names of the attacked networks, and append the source's name if another source has the same networks."""
    joined = " + ".join(display_name(network) for network in networks)
    sources_of_these = [other for other, attacked in RUN.items() if list(attacked) == list(networks)]
    if len(sources_of_these) == 1:
        return joined
    return f"{joined} ({source.replace('_', ' ')})"


def _label_of_variant(name: str) -> str:
    """Return the display name of a variant of a known network: ``psmnet_seed0`` becomes "PSMNet seed0".

    A source that is named after its dataset, such as ``anynet_eth3d``, becomes "AnyNet (ETH3D)". The name
    ``design_distilled`` denotes the paper's robust design with our distilled weights.
    """
    words = name.split("_")
    if words[:2] == ["design", "distilled"]:
        return " ".join(["robust design (distilled)", *words[2:]])
    for length in range(len(words) - 1, 0, -1):
        beginning = "_".join(words[:length])
        ending = "_".join(words[length:])
        if beginning in _NAMES and ending in _DATASETS:
            return f"{_NAMES[beginning]} ({_NAMES[ending]})"
        if beginning in _NAMES:
            return " ".join([_NAMES[beginning], *words[length:]])
    return " ".join(words)


def source_label(source: str) -> str:
    """Return the legend entry for the source of a perturbation, such as "SUP from PSMNet"."""
    if source == CLEAN:
        return "clean"
    if source == NOISE:
        return "random noise"
    if not attacked_by(source):
        return display_name(source)
    return f"SUP from {display_name(source)}"


def attack_words(source: str, size: str, epsilon: float) -> tuple[str, str]:
    """Return the two names of an attack in a LaTeX table: one for the label, and one for the caption."""
    if source == CLEAN:
        return CLEAN, "no perturbation"
    bound = epsilon_text(epsilon)
    return f"{source}-{size}-{bound}", f"{source_label(source)}, {display_name(size)}, epsilon {bound}"


def attack_title(source: str, size: str, epsilon: float) -> str:
    """Return the title of a figure panel that shows an attack."""
    if source == CLEAN:
        return "clean images"
    first_line = fill(source_label(source), width=22)
    return f"{first_line}\n{display_name(size)}, ε = {epsilon_text(epsilon)}"


# ---- the current run -------------------------------------------------------------------------------------------------
def print_run(names: Mapping[str, Sequence[str]]) -> None:
    """Register the names of a run, which sets their display order and gives each the same color in all figures.

    Args:
        names: the run's networks and SUP sources, each mapped to the networks that it attacks.
    """
    latest = dict(names)
    earlier = {name: networks for name, networks in RUN.items() if name not in latest}
    RUN.clear()
    RUN.update(latest | earlier)


def print_names(names: Mapping[str, str]) -> None:
    """Register custom display names of networks, SUP sources, datasets and attacks for tables and figures.

    Args:
        names: the display name for each name used in files, such as ``{"my_network": "Ours"}``.
    """
    CHOSEN.update(names)


def print_miniatures(networks: Mapping[str, Mapping[str, Any]]) -> None:
    """Register the networks that are labeled as miniatures, replacing any earlier registration.

    Args:
        networks: ``architecture`` and ``options`` of networks, sources and designs, by their names in files. Networks
            with the same layers as the published architecture keep its name.
    """
    _MINIATURES.clear()
    for name, network in networks.items():
        miniature = stored_miniature(network["architecture"], network["options"])
        if miniature is not None:
            _MINIATURES[name] = miniature


def print_as_recorded(settings: Mapping[str, Any]) -> None:
    """Register the names, display names and miniatures in the ``settings`` of a table's metadata file."""
    print_run(settings["params"].get("names", {}))
    print_names(settings.get("display_names", {}))
    print_miniatures(settings["params"].get("miniatures", {}))


def miniature_of(name: str) -> Miniature | None:
    """Return how a network of the current run differs from the published architecture, or None if it does not."""
    return _MINIATURES.get(name)


def miniature_note(name: str, miniature: Miniature) -> str:
    """Return a sentence that describes how the miniature with this display name differs from the published network."""
    return f"{name} is {miniature.describe(published_label(miniature.architecture))}."


def attacked_by(source: str) -> Sequence[str]:
    """Return the networks that a SUP source attacks: by default, the network of the same name; none for stripes."""
    return RUN.get(source, [] if source in ("horizontal_stripes", SEARCHED) else [source])


def run_labels() -> list[str]:
    """Return the display names of the run's networks and SUP sources, in the order that determines their colors.

    If no run is registered, as in a notebook, all known names are returned, the demo's networks first. Other custom
    names, such as dataset names, come last.
    """
    names = list(RUN)
    if not names:
        others = [name for name in _NAMES if name not in _DEMO]
        names = [*_DEMO, *others]
    names += [name for name in CHOSEN if name not in names]
    return [display_name(name) for name in names]


# ---- order -----------------------------------------------------------------------------------------------------------
def name_key(name: str) -> tuple[int, str]:
    """Return the sort key of a network, SUP source, dataset or reference name."""
    place = _ORDER.index(name) if name in _ORDER else len(_ORDER)
    return place, name


def size_key(size: str) -> tuple[int, int, str]:
    """Return the sort key of a perturbation size: no size first, then tiles by width, then full and unknown sizes."""
    if not size:
        return 0, 0, size
    width = size.removeprefix("tile")
    if width.isdigit():
        return 1, int(width), size
    return 2, 0, size


SORT_KEYS: dict[str, Callable[[Any], Any]] = {
    "dataset": name_key,
    "target": name_key,
    "source": name_key,
    "size": size_key,
    "reference": name_key,
}
"""Sort keys by column; the values of other columns keep the order of the table."""


def ordered(names: Iterable[str]) -> list[str]:
    """Return the distinct names in display order.

    Clean images, noise, fixed patterns and searched stripes come first. The other names of the run follow in the order
    of its configuration, see :func:`print_run`, and then all remaining names in the order of :func:`name_key`.
    """
    remaining = set(names)
    patterns = [name for name, networks in RUN.items() if not networks]
    # List horizontal stripes as a fixed pattern even if no run has registered their name.
    if "horizontal_stripes" not in RUN:
        patterns.append("horizontal_stripes")
    leading = list(dict.fromkeys([CLEAN, NOISE, *patterns, SEARCHED, *RUN]))
    return [name for name in leading if name in remaining] + sorted(remaining.difference(leading), key=name_key)
