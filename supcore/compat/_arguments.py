"""Calls with the arguments of earlier releases, for ``earlier_call``. Each warns with its docstring.

They are given the module of today's function, so that nothing here imports the code that leads to it.
"""

from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from types import ModuleType, SimpleNamespace
from typing import Any

import numpy as np
import pandas as pd

from supcore.errors import SupError
from supcore.utils.files import atomic_path


def fetch_url(
    today: ModuleType, url: str, target: Path, *, expected: Any = None, session: Any = None, retry: Any = None
) -> None:
    """Now ``supcore.data.download.fetch(url, target)``, which takes proxies and certificates from the environment."""
    expected = expected or today.UNKNOWN
    if session is None:
        today.fetch(url, target, expected=expected, retry=retry or today.DEFAULT_RETRY)
        return
    with atomic_path(target) as temporary:
        response = session.get(url, timeout=60)
        response.raise_for_status()
        temporary.write_bytes(response.content)
        problem = today.find_problem(temporary, expected)
        if problem:
            raise SupError(f"{target.name}: {problem}; try again later")


def make_pyramid_features(
    today: ModuleType,
    features: Any,
    base: int,
    block_counts: Sequence[int],
    pooling_sizes: Sequence[int],
    deformable_layers: Sequence[int],
    align_corners: bool,
    **options: Any,
) -> None:
    """Now ``PyramidFeatures(options)``, with the options of a network."""
    chosen: Any = SimpleNamespace(
        base_channels=base,
        block_counts=block_counts,
        pooling_sizes=pooling_sizes,
        deformable_layers=deformable_layers,
        align_corners=align_corners,
    )
    today.PyramidFeatures.__init__(features, chosen, **options)


def draw_batch_of_share(today: ModuleType, pairs: Any, options: Any, step: int, share: Any) -> Any:
    """Now ``supcore.training.batches.draw_batch(pairs, options, step, shard)``."""
    return today.draw_batch(pairs, options, step, share)


def line_panels_with_looks(
    today: ModuleType,
    panels: Mapping[str, Mapping[str, pd.DataFrame]],
    looks: Mapping[str, Mapping[str, Any]],
    *,
    x: str,
    x_label: str,
    metric: str,
    title: str,
) -> Any:
    """Now ``line_panels(panels, looks, title, x=x, metric=metric)``, which knows the labels of its columns."""
    figure = today.line_panels(panels, looks, title, x=x, metric=metric)
    for axes in figure.axes:
        axes.set_xlabel(x_label)
    return figure


def chosen_scenes_of_one_source(
    today: ModuleType, clean: pd.DataFrame, attacked: pd.DataFrame, *, size: str, epsilon: float, seed: int
) -> Any:
    """Now ``chosen_scenes(clean, attacked, sup)``, with source, size, epsilon and seed of the SUP."""
    sup = {"source": attacked["source"].iloc[0], "size": size, "epsilon": epsilon, "seed": seed}
    return today.chosen_scenes(clean, attacked, sup)


def qualitative_panel(
    today: ModuleType,
    left: Any,
    right: Any,
    sup_left_tiled: Any,
    clean_disparity: Any,
    attacked_disparity: Any,
    ground_truth: Any,
    max_disparity: float,
    title: str = "",
) -> Any:
    """Now ``qualitative_panel(photograph, perturbed, …, title, limit=max_disparity)``, without the right view."""
    del right
    photograph = np.clip(np.asarray(left) - np.asarray(sup_left_tiled), 0, 1)
    maps = clean_disparity, attacked_disparity, ground_truth
    return today.qualitative_panel(photograph, left, sup_left_tiled, *maps, title, limit=max_disparity)


def leaderboard(
    today: ModuleType,
    table: pd.DataFrame,
    attacked: Mapping[str, Sequence[str]] | None = None,
    families: Mapping[str, str | None] | None = None,
    published: Mapping[str, Mapping[str, Any]] | None = None,
) -> Any:
    """Now ``leaderboard(table, attacked, about)``, with the ``family``, ``year`` and ``license`` of each network."""
    about: dict[str, dict[str, Any]] = {}
    for network, facts in (published or {}).items():
        about[network] = dict(facts)
    for network, family in (families or {}).items():
        about.setdefault(network, {})["family"] = family
    return today.leaderboard(table, attacked, about)


def named_sources(today: ModuleType, given: Mapping[str, Any], networks: Iterable[str]) -> dict[str, Any]:
    """Now ``named_sources(entries, lambda keys: networks)``, whose sources have the key ``network``."""
    each = dict.fromkeys(networks, given[today.EACH_NETWORK]) if today.EACH_NETWORK in given else {}
    return each | {name: keys for name, keys in given.items() if name != today.EACH_NETWORK}
