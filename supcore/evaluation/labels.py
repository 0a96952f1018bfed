"""The printed names of networks, data sets, sources and attacks in tables and figures, and their order."""

import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from textwrap import fill
from typing import Any

from supcore.evaluation.columns import CLEAN, NOISE, REFERENCES, SEARCHED
from supcore.evaluation.miniatures import Miniature, stored_miniature
from supcore.networks._spec.architecture import Architecture
from supcore.networks.registry import NETWORKS
from supcore.sup_names import epsilon_text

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
# CSV files have always had their rows in this order, in which three networks differ from the registry's.
_LAST = ("raft_small", "nvresnet2d", "nvtiny")
_BUILT_IN = [*(name for name in NETWORKS if name not in _LAST), *_LAST]
# The networks in the paper's order, then newer ones, then data sets. Their variants keep these names: see `label`.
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

# The order of CSV files, and of printed names that are not the run's. Names that are not here follow alphabetically.
_ORDER = [*_PRINTED, *REFERENCES]

_DEMO = ["psmnet", "psmnet_deform25", "deeppruner", "psmnet_deform25_patchmatch", "aanet", "raft_stereo"]

# The networks and sources of the run that this process prints, each with the networks that it attacks. It is a global,
# like Matplotlib's settings, because every function that prints a name needs it, also those in the studies of users.
_RUN: dict[str, Sequence[str]] = {}
# Printed names that the user has chosen.
_CHOSEN: dict[str, str] = {}
# The networks of that run that are not the published ones, and the sources and designs that are named after them.
_MINIATURES: dict[str, Miniature] = {}


# ---- names -----------------------------------------------------------------------------------------------------------
def label(name: str) -> str:
    """Printed name of a network, source, data set, attack or size of SUPs.

    A source that attacks several networks has their names: "PSMNet + AANet". A miniature says that it is one, with the
    deformable convolutions that it has: "mini PSMNet +5 DC". See :func:`print_miniatures`.

    Examples:
        >>> label("psmnet"), label("psmnet_seed0"), label("package.module:HAZE")
        ('PSMNet', 'PSMNet seed0', 'haze')
    """
    return network_label(name, _MINIATURES.get(name))


def network_label(name: str, miniature: Miniature | None) -> str:
    """Printed name of a network that is this miniature, or the published network for None.

    Examples:
        >>> from supcore.evaluation.miniatures import find_miniature
        >>> network_label("psmnet_deform25", find_miniature("psmnet_deform25", {"block_counts": [1, 2, 1, 1]}))
        'mini PSMNet +5 DC'
    """
    if name in _CHOSEN:
        return _CHOSEN[name]
    printed = published_label(name)
    if miniature is None or not printed.startswith(tuple(_NAMES.values())):
        return printed  # a name of the user's own promises no published network
    count, _ = miniature.deformable
    printed = re.sub(r" \+\d+ DC", f" +{count} DC", printed)
    return f"{miniature.kind} {printed}"


def published_label(name: str) -> str:
    """Printed name of what the paper calls so, whatever has this name in the run."""
    if name in _PRINTED:
        return _PRINTED[name]
    networks = attacked_by(name)
    if len(networks) > 1:
        return _label_of_ensemble(name, networks)
    tile = re.fullmatch(r"tile(\d+)(?:x(\d+))?", name)
    if tile and name not in _RUN:
        return f"tiles of {tile[1]} × {tile[2] or tile[1]}"
    architecture = Architecture(name)
    if architecture.is_imported:
        return _label_of_variant(architecture.builder.lower())
    return _label_of_variant(name)


def _label_of_ensemble(source: str, networks: Sequence[str]) -> str:
    """The names of the attacked networks. If another source attacks the same ones, the name of the source follows."""
    joined = " + ".join(label(network) for network in networks)
    sources_of_these = [other for other, attacked in _RUN.items() if list(attacked) == list(networks)]
    if len(sources_of_these) == 1:
        return joined
    return f"{joined} ({source.replace('_', ' ')})"


def _label_of_variant(name: str) -> str:
    """The name of a variant: ``psmnet_seed0`` becomes PSMNet, whose name is known, and the remaining words.

    A source that is named after its data set, such as ``anynet_eth3d``, becomes "AnyNet (ETH3D)". The name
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
    """Legend entry of a source."""
    if source == CLEAN:
        return "clean"
    if source == NOISE:
        return "random noise"
    if not attacked_by(source):
        return label(source)
    return f"SUP from {label(source)}"


def attack_words(source: str, size: str, epsilon: float) -> tuple[str, str]:
    """The name of an attack in the label of a LaTeX table, and in its caption."""
    if source == CLEAN:
        return CLEAN, "no perturbation"
    bound = epsilon_text(epsilon)
    return f"{source}-{size}-{bound}", f"{source_label(source)}, {label(size)}, epsilon {bound}"


def attack_title(source: str, size: str, epsilon: float) -> str:
    """An attack as the title of a panel."""
    if source == CLEAN:
        return "clean images"
    first_line = fill(source_label(source), width=22)
    return f"{first_line}\n{label(size)}, ε = {epsilon_text(epsilon)}"


# ---- the printed run -------------------------------------------------------------------------------------------------
def print_run(names: Mapping[str, Sequence[str]]) -> None:
    """From now on print the names of a run in its order, and give each a color that is the same in all figures.

    Args:
        names: each network, and each source with the networks that it attacks.
    """
    latest = dict(names)
    earlier = {name: networks for name, networks in _RUN.items() if name not in latest}
    _RUN.clear()
    _RUN.update(latest | earlier)


def print_names(names: Mapping[str, str]) -> None:
    """From now on print networks, sources, data sets and attacks by other names, in tables and figures.

    Args:
        names: the printed name for each name in files, such as ``{"my_network": "Ours"}``.
    """
    _CHOSEN.update(names)


def print_miniatures(networks: Mapping[str, Mapping[str, Any]]) -> None:
    """From now on print these networks as miniatures, and no others.

    Args:
        networks: ``architecture`` and ``options`` of networks, sources and designs, by their names in files. Those with
            the layers of the published network keep its name.
    """
    _MINIATURES.clear()
    for name, network in networks.items():
        miniature = stored_miniature(network["architecture"], network["options"])
        if miniature is not None:
            _MINIATURES[name] = miniature


def miniature_of(name: str) -> Miniature | None:
    """How a network of the run differs from the published one; None if it does not."""
    return _MINIATURES.get(name)


def miniature_note(name: str, miniature: Miniature) -> str:
    """A sentence that says what the miniature with this printed name is."""
    return f"{name} is {miniature.describe(published_label(miniature.architecture))}."


def attacked_by(source: str) -> Sequence[str]:
    """The networks that a source attacks; by default the one that it is named after. A fixed pattern attacks none."""
    return _RUN.get(source, [] if source in ("horizontal_stripes", SEARCHED) else [source])


def run_labels() -> list[str]:
    """Printed names of the run's networks and sources, in its order, which their colors follow.

    Without a run, as in a notebook, these are all known names, those of the demo first. All other names that
    the user has chosen, such as those of data sets, come last.
    """
    names = list(_RUN)
    if not names:
        others = [name for name in _NAMES if name not in _DEMO]
        names = [*_DEMO, *others]
    names += [name for name in _CHOSEN if name not in names]
    return [label(name) for name in names]


# ---- order -----------------------------------------------------------------------------------------------------------
def name_key(name: str) -> tuple[int, str]:
    """Sort key of a network, source, data set or reference."""
    place = _ORDER.index(name) if name in _ORDER else len(_ORDER)
    return place, name


def size_key(size: str) -> tuple[int, int, str]:
    """Sort key of a perturbation size: none, tiles by width, then the full image and unknown sizes."""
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
    """The distinct names in printing order.

    Clean images, noise, fixed patterns and searched stripes come first. The other names of the run follow in the order
    of its configuration, see :func:`print_run`, and then all remaining names in the order of :func:`name_key`.
    """
    remaining = set(names)
    patterns = [name for name, networks in _RUN.items() if not networks]
    if "horizontal_stripes" not in _RUN:  # a table without its run
        patterns.append("horizontal_stripes")
    leading = list(dict.fromkeys([CLEAN, NOISE, *patterns, SEARCHED, *_RUN]))
    return [name for name in leading if name in remaining] + sorted(remaining.difference(leading), key=name_key)
