"""Select the table rows and example scenes that figures and printed tables show, and average over seeds."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import pandas as pd

from supcore.errors import SupError
from supcore.evaluation.columns import CLEAN, NOISE
from supcore.evaluation.display_names import display_name, ordered, size_key
from supcore.evaluation.intervals import without_few_images
from supcore.evaluation.sup_names import epsilon_text, tile_size

# Keys of the example scenes that `chosen_scenes` returns.
MEDIAN = "median"
WORST = "worst"


def average_seeds(table: pd.DataFrame, labels: Sequence[str] = ()) -> pd.DataFrame:
    """Average errors over SUPs that differ only in their seed. Rows without a usable image are left out.

    The interval limits are averaged too, so they still describe the uncertainty over images, not over seeds. Intervals
    over too few images are removed, see :mod:`supcore.evaluation.intervals`.

    Args:
        table: transfer table, or the table of a study.
        labels: additional key columns of the study.

    Returns:
        The table without ``seed``, and with ``n_images`` (the fewest of any seed), ``n_seeds`` and the standard
        deviation of each ``<metric>_mean`` over the seeds as ``<metric>_seed_std`` (NaN for one seed).
    """
    used = table[table["n_images"] > 0]
    key = ["dataset", "target", "source", "size", "epsilon", "reference", *labels]
    numbers = used.select_dtypes("number").columns
    statistics = [column for column in numbers if column not in {*key, "seed", "n_images"}]
    seeds = used.groupby(key, sort=False)
    averaged = seeds[statistics].mean()
    for column in statistics:
        if column.endswith("_mean"):
            averaged[column.replace("_mean", "_seed_std")] = seeds[column].std()
    averaged["n_images"] = seeds["n_images"].min()
    averaged["n_seeds"] = seeds.size()
    return without_few_images(averaged.reset_index())


def groups(table: pd.DataFrame, columns: Sequence[str]) -> Iterator[tuple[Any, pd.DataFrame]]:
    """Yield each distinct combination of values in ``columns`` with its rows, in table order."""
    yield from table.groupby(list(columns), sort=False)


def is_attack(table: pd.DataFrame) -> pd.Series[bool]:
    """Return a mask of the rows measured under a SUP, rather than on clean images or under random noise."""
    return ~table["source"].isin([CLEAN, NOISE])


def stripe_searches(table: pd.DataFrame) -> dict[str, str]:
    """Identify the per-network stripe searches by their names, in a table whose configuration is unknown.

    Returns:
        The network of each source that is named ``<network>_stripes`` or ``<network>_scene_stripes``, and is evaluated
        only on that network.
    """
    return _sources_named(table, "_stripes") | _sources_named(table, "_scene_stripes")


def tall_sources(table: pd.DataFrame) -> dict[str, str]:
    """Identify the sources that appear only in the ranking by their names, in a table whose configuration is unknown.

    Returns:
        The network of each source that is evaluated only on that network, and is either named
        ``<network>_scene_stripes``, or is named ``<network>_tall`` and has sizes such as ``tall64``.
    """
    tall_tiles = table.loc[table["size"].str.startswith("tall", na=False), "source"]
    named_tall = _sources_named(table, "_tall")
    sources = {source: network for source, network in named_tall.items() if source in set(tall_tiles)}
    return sources | _sources_named(table, "_scene_stripes")


def _sources_named(table: pd.DataFrame, suffix: str) -> dict[str, str]:
    """Return the network of each source that is named ``<network><suffix>`` and is evaluated only on that network."""
    networks = set(table["target"])
    sources = {}
    for (source,), rows in groups(table, ["source"]):
        network = source.removesuffix(suffix)
        if source not in networks and set(rows["target"]) == {network}:
            sources[source] = network
    return sources


def with_attacked_targets(rows: pd.DataFrame) -> pd.DataFrame:
    """Drop the networks that were not evaluated under any SUP, unless this would drop all networks."""
    attacked = rows.loc[is_attack(rows), "target"]
    return rows[rows["target"].isin(attacked)] if len(attacked) else rows


def by_best_reference(table: pd.DataFrame) -> pd.DataFrame:
    """Select the errors against ground truth, or against the clean prediction for datasets without ground truth."""
    against_truth = (table["reference"] == "ground_truth") & (table["n_images"] > 0)
    has_truth = table["dataset"].isin(table.loc[against_truth, "dataset"].unique())
    return table[table["reference"] == has_truth.map({True: "ground_truth", False: "clean"})]


def reference_note(rows: pd.DataFrame) -> str:
    """Return a figure note on the datasets that are measured against the clean prediction, or "" if there are none."""
    datasets = rows.loc[rows["reference"] == "clean", "dataset"].unique()
    if len(datasets) == 0:
        return ""
    if len(datasets) == rows["dataset"].nunique():
        return "against the clean prediction"
    return f"{', '.join(map(display_name, datasets))} against the clean prediction"


def usable_rows(table: pd.DataFrame, reference: str, dataset: str | None = None) -> pd.DataFrame:
    """Select the rows with the given reference and, optionally, the given dataset.

    For ``ground_truth``, datasets without ground truth fall back to their errors against the clean prediction.

    Raises:
        SupError: no row matches.
    """
    if dataset is not None:
        table = table[table["dataset"] == dataset]
    rows = by_best_reference(table) if reference == "ground_truth" else table[table["reference"] == reference]
    if rows.empty:
        missing = f"against {reference.replace('_', ' ')}"
        if dataset is not None:
            missing = f"{dataset} {missing}"
        raise SupError(f"the table has no rows for {missing}; evaluate it before drawing")
    return rows


def only_named(table: pd.DataFrame, column: str, names: str | Sequence[str] | None) -> pd.DataFrame:
    """Select the rows whose value in ``column`` is in ``names``, or all rows if ``names`` is None.

    Raises:
        SupError: the column lacks one of the names.
    """
    if names is None:
        return table
    chosen = [names] if isinstance(names, str) else list(names)
    known = set(table[column])
    for name in chosen:
        if name not in known:
            raise SupError(f"the table has no {column} {name}, only {', '.join(ordered(known))}")
    return table[table[column].isin(chosen)]


def attack_rows(
    table: pd.DataFrame, reference: str, size: str | None = None, epsilon: float | None = None
) -> tuple[pd.DataFrame, str]:
    """Return the rows for one perturbation size and epsilon, including clean images, and a figure title.

    Args:
        table: transfer table.
        reference: "ground_truth", or "clean" for errors against the clean prediction.
        size: the size of the perturbations; by default selected by :func:`choose_size`.
        epsilon: the bound of the perturbations; by default the largest one at this size.

    Raises:
        SupError: no row matches.
    """
    rows = average_seeds(usable_rows(table, reference))
    size = choose_size(rows, size)
    epsilons = sorted(set(rows.loc[rows["size"] == size, "epsilon"]))
    if epsilon is None:
        epsilon = epsilons[-1]
    epsilon = float(epsilon_text(epsilon))
    if epsilon not in epsilons:
        known = ", ".join(map(epsilon_text, epsilons))
        raise SupError(f"the table has no {size} perturbations with epsilon {epsilon_text(epsilon)}, only {known}")

    shown = with_attacked_targets(at_attack(rows, size, epsilon))
    title = f"{size_in_words(size)}, ε = {epsilon_text(epsilon)}"
    note = reference_note(shown)
    if note:
        title += f",\n{note}"
    return shown, title


def at_attack(table: pd.DataFrame, size: str, epsilon: float, column: str = "source") -> pd.DataFrame:
    """Select the rows of clean images and of perturbations with the given size and epsilon.

    Args:
        table: transfer table, or the table of a study.
        size: the size of the perturbations.
        epsilon: the bound of the perturbations.
        column: the column that contains the source of each perturbation and marks clean images.
    """
    chosen = (table["size"] == size) & (table["epsilon"] == epsilon)
    return table[chosen | (table[column] == CLEAN)]


def size_in_words(size: str) -> str:
    """Describe a perturbation size for a figure title. An unrecognized name is returned unchanged.

    Examples:
        >>> size_in_words("tile64"), size_in_words("tile32x64"), size_in_words("full")
        ('tiles of 64 × 64', 'tiles of 32 × 64', 'full-image perturbations')
    """
    if size == "full":
        return "full-image perturbations"
    if size.startswith("tall"):
        return display_name(size)
    try:
        height, width = tile_size(size, (0, 0))
    except SupError:
        return size
    return f"tiles of {height} × {width}"


def choose_size(table: pd.DataFrame, size: str | None = None) -> str:
    """Validate and return ``size``. The default is the size that most sources have; ties go to the smallest size.

    Raises:
        SupError: the table has no perturbation, or none of the given size.
    """
    sources = table[table["source"] != CLEAN].groupby("size")["source"].nunique()
    if sources.empty:
        raise SupError("transfer table: contains clean images only; evaluate a perturbation before drawing it")
    sizes = sorted(sources.index, key=size_key)
    if size is None:
        return max(sizes, key=sources.__getitem__)
    if size not in sizes:
        raise SupError(f"the table has no perturbations of size {size}, only {', '.join(sizes)}")
    return size


# ---- scenes ----------------------------------------------------------------------------------------------------------
@dataclass(frozen=True)
class Scene:
    """One image of a dataset under a perturbation.

    Attributes:
        image: the index of the image.
        reference: "ground_truth", or "clean" if no image has ground truth.
        clean: D1 (%) of the clean image; None if the reference is the clean prediction.
        attacked: D1 (%) of the perturbed image.
    """

    image: int
    reference: str
    clean: float | None
    attacked: float

    def describe(self, name: str = "") -> str:
        """Return a title with the name or index of the image and its errors."""
        name = name or f"image {self.image}"
        space = "\N{NO-BREAK SPACE}"
        attacked = f"{self.attacked:.1f}{space}%"
        if self.clean is None:
            return f"{name}, D1 against the clean prediction {attacked}"
        return f"{name}, D1 {self.clean:.1f}{space}% clean, {attacked} attacked"


def chosen_scenes(clean: pd.DataFrame, attacked: pd.DataFrame, sup: Mapping[str, Any]) -> dict[str, Scene]:
    """Select the images with the median D1 (the lower median) and with the largest D1 under one perturbation.

    Args:
        clean: the per-image errors of one network on clean images.
        attacked: the per-image errors of that network under perturbations.
        sup: ``source``, ``size``, ``epsilon`` and ``seed`` of the perturbation.

    Returns:
        The scenes keyed by ``MEDIAN`` and ``WORST``. Both are the same scene if there is only one image.

    Raises:
        SupError: ``attacked`` contains no image with valid pixels under this perturbation.
    """
    usable = attacked[(attacked["n_valid"] > 0) & (attacked["epsilon"] == float(sup["epsilon"]))]
    for name in ("source", "size", "seed"):
        usable = usable[usable[name] == sup[name]]
    truth = usable[usable["reference"] == "ground_truth"]
    ranked = (usable if truth.empty else truth).sort_values(["d1", "image"], kind="stable")
    if ranked.empty:
        named = ", ".join(f"{name} {sup[name]}" for name in ("source", "size", "epsilon", "seed"))
        raise SupError(f"per-image records: no usable image for {named}")

    lower_median = ranked.iloc[(len(ranked) - 1) // 2]
    return {MEDIAN: _scene(lower_median, clean), WORST: _scene(ranked.iloc[-1], clean)}


def _scene(attacked: pd.Series[Any], clean: pd.DataFrame) -> Scene:
    """Build a :class:`Scene` from one attacked image's errors, adding the clean error of the same image."""
    same_image = clean[(clean["image"] == attacked["image"]) & (clean["reference"] == attacked["reference"])]
    clean_error = float(same_image["d1"].iloc[0]) if len(same_image) else None
    return Scene(int(attacked["image"]), str(attacked["reference"]), clean_error, float(attacked["d1"]))
