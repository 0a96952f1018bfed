"""Build the sentences of table captions and notes. ``protocol/`` states the evaluation protocol."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Any

from supcore import reporting
from supcore.evaluation.display_names import display_name, ordered, size_key
from supcore.evaluation.sup_names import epsilon_text, tile_size
from supcore.reporting.leaderboards.reservations import scene_sources, still_growing
from supcore.utils.imports import LazyModule

if TYPE_CHECKING:
    import pandas as pd
else:
    pd = LazyModule("pandas")


MODES = {"as_published": "as in", "corrected": "without the known errors of"}
# The wording for each value of the entry `start` in a SUP's header. The value is "unknown" if the file is missing.
_STARTS = {
    "stripes": "Plain stripes, found without gradients, were kept as the SUP of {}.",
    "refined stripes": "Refined stripes were kept as the SUP of {}.",
    "unknown": "Plain stripes may have been kept as the SUP of {}.",
}


def listed(words: Iterable[object], conjunction: str = "and") -> str:
    """Join words as in "a, b and c"."""
    texts = list(map(str, words))
    if len(texts) < 2:
        return "".join(texts)
    return f"{', '.join(texts[:-1])} {conjunction} {texts[-1]}"


def mode_in_words(settings: Mapping[str, Any], shown: Collection[str] | None = None) -> str:
    """State which networks run as in the paper's code, or without its errors; "" if none does.

    Args:
        settings: the settings of the transfer study.
        shown: the networks of the printed table; None for all networks of the run.
    """
    # Tables of earlier versions do not list these networks, so nothing is known about them.
    networks = [network for network in settings.get("in_mode", ()) if shown is None or network in shown]
    if not networks:
        return ""
    subject = f"{listed(map(display_name, ordered(networks)))} {'run' if len(networks) > 1 else 'runs'}"
    return f"{subject} {MODES[settings['mode']]} the original code of Berger et al. (CVPR 2022)."


def tile_sides(size: str, rows: pd.DataFrame, settings: Mapping[str, Any]) -> str:
    """Return the sides of a tile, such as "256 × 64". The height of a tall tile is that of the images in ``rows``."""
    dataset = rows.loc[rows["size"] == size, "dataset"].iloc[0]
    image_height, _ = settings.get("images", {}).get(dataset, {}).get("sides", (0, 0))
    height, width = tile_size(size, (image_height, 0))
    return f"{height or 'image height'} × {width}"


def growing_note(rows: pd.DataFrame, settings: Mapping[str, Any]) -> str:
    """Name the sources in some rows of a transfer table whose attacks have not converged. Return "" if all have."""
    sources = ordered(still_growing(rows, settings)["source"])
    if not sources:
        return ""
    return f"SUPs from {listed(map(display_name, sources))} were still growing stronger at the limit of their steps."


def shapes_in_words(attacks: pd.DataFrame, settings: Mapping[str, Any]) -> list[str]:
    """Describe each shape of the perturbations in some rows of a transfer table, such as "tiles of 64 × 64"."""
    is_scene = attacks["source"].isin(scene_sources(attacks, settings))
    shapes = []
    for size in sorted(set(attacks.loc[~is_scene, "size"]), key=size_key):
        is_tall = size.startswith("tall")
        shapes.append(f"tiles of {tile_sides(size, attacks, settings)}" if is_tall else reporting.size_in_words(size))
    if is_scene.any():
        shapes.append("full-image stripes that follow the scene")
    return shapes


def with_images(matrix: reporting.Matrix, images: Mapping[str, Mapping[str, Any]]) -> reporting.Matrix:
    """Add the image size and the kind of ground truth to a caption, if ``images`` describes the table's dataset."""
    if matrix._dataset not in images:
        return matrix
    facts = images[matrix._dataset]
    sentence = f"Images are {facts['size']}"
    if matrix._reference == "ground_truth":
        sentence += f"; errors are measured over {facts['truth']}"
    title, _ = matrix._split_caption()
    return matrix._with_title(f"{title} {sentence}.")


def seeds_in_words(sups: pd.DataFrame) -> str:
    """List the seeds in some rows of a transfer table, such as "seeds 0 and 1 at ε = 0.02, and seed 0 at ε = 0.01"."""
    seeds_of_sources = sups.groupby(["epsilon", "source"])["seed"].agg(_seeds)
    if (seeds_of_sources.groupby("epsilon").nunique() > 1).any():  # the sources use different seeds
        sources_by_seeds: dict[str, list[str]] = {}
        for source in ordered(sups["source"]):
            sources_by_seeds.setdefault(seeds_in_words(sups[sups["source"] == source]), []).append(display_name(source))
        return "; ".join(f"{seeds} ({listed(sources)})" for seeds, sources in sources_by_seeds.items())

    epsilons_by_seeds: dict[str, list[str]] = {}
    for epsilon in sorted(set(sups["epsilon"]), reverse=True):
        seeds = _seeds(sups.loc[sups["epsilon"] == epsilon, "seed"])
        epsilons_by_seeds.setdefault(seeds, []).append(epsilon_text(epsilon))
    if len(epsilons_by_seeds) == 1:
        return next(iter(epsilons_by_seeds))
    return ", and ".join(f"{seeds} at ε = {listed(epsilons)}" for seeds, epsilons in epsilons_by_seeds.items())


def _seeds(values: Iterable[Any]) -> str:
    """List the distinct seeds, such as "seed 0" or "seeds 0 and 1"."""
    seeds = sorted({int(value) for value in values})
    return f"seed{'s' if len(seeds) > 1 else ''} {listed(seeds)}"


def kept_stripes_note(starts: Sequence[Mapping[str, Any]], sups: pd.DataFrame) -> str:
    """State which SUPs in some rows of a transfer table come from the second initialization, which is stripes.

    Args:
        starts: the ``source``, ``size``, ``epsilon``, ``seed`` and ``start`` of SUPs with two initializations.
        sups: the rows, with one row for each seed.
    """
    if not starts:
        return ""
    key = ["source", "size", "epsilon", "seed"]
    shown = sups[key].drop_duplicates().merge(pd.DataFrame(starts), on=key, how="left")
    sentences = []
    for start, sentence in _STARTS.items():
        places = []
        for source in ordered(shown.loc[shown["start"] == start, "source"]):
            of_source = shown[shown["source"] == source]
            places.append(display_name(source) + _which_sups(of_source[of_source["start"] == start], of_source))
        if places:
            sentences.append(sentence.format(", ".join(places)))
    return " ".join(sentences)


def _which_sups(chosen: pd.DataFrame, of_source: pd.DataFrame) -> str:
    """Describe a subset of a source's SUPs in parentheses. Return "" if the subset contains all of its SUPs."""
    if len(chosen) == len(of_source):
        return ""
    epsilons_by_words: dict[tuple[str, str], list[str]] = {}
    for (size, _), sups in chosen.groupby(["size", "epsilon"]):
        epsilon = sups["epsilon"].iloc[0]
        has_all_seeds = len(sups) == ((of_source["size"] == size) & (of_source["epsilon"] == epsilon)).sum()
        size_words = display_name(str(size)) if of_source["size"].nunique() > 1 else ""
        seed_words = "" if has_all_seeds else _seeds(sups["seed"])
        epsilons_by_words.setdefault((size_words, seed_words), []).append(epsilon_text(epsilon))

    places = []
    for (size_words, seed_words), epsilons in epsilons_by_words.items():
        epsilon_words = f"ε = {listed(epsilons)}" if of_source["epsilon"].nunique() > 1 else ""
        places.append(", ".join(filter(None, [size_words, epsilon_words, seed_words])))
    return f" ({'; '.join(places)})"


def own_size_note(inputs: Mapping[str, Mapping[str, Any]], shown: Collection[str], images: Mapping[str, Any]) -> str:
    """State which of the ``shown`` networks do not run at the image size that the caption gives."""
    places = []
    for network in ordered(shown):
        size = inputs.get(network, {}).get("size")
        if size and size != images.get("sides"):
            places.append(f"{display_name(network)} runs at {size[0]} × {size[1]} pixels.")
    return " ".join(places)


def published_note(images: Mapping[str, Any]) -> str:
    """State where the published numbers come from, and how their evaluation differs from ours."""
    note = "Published: Berger et al. (CVPR 2022)"
    if images["unlike_paper"]:
        note += f", with different {listed(images['unlike_paper'])}"
    return f"{note}."
