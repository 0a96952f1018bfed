"""Functions of earlier releases that are a line of today's: ``names.json`` leads to them, nothing else does.

The docstring of each, with which it warns, is what to write now.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from importlib import import_module
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
import torch
import torch.nn.functional as F
from filelock import FileLock
from torch import Tensor

from supcore import reporting
from supcore.compat import _arguments
from supcore.compat.unused import check_pairs
from supcore.data.dataset import StereoDataset, stack_pairs
from supcore.data.download.obtain import Expected, Retry, fetch
from supcore.data.download.registry import DriveSource, PypiSource
from supcore.data.image_io import read_disparity, stored_map
from supcore.data.layouts import find_layout
from supcore.data.pairing import Paths, find_files, visible_files
from supcore.errors import SupError
from supcore.evaluation.metric_registry import asked_metrics
from supcore.metrics import mean_over_pixels
from supcore.networks.fast.matching_convolution import warp_right
from supcore.perturbation import StereoPerturbation
from supcore.reporting.reproduction.missing_numbers import missing_reason
from supcore.reporting.reproduction.published import published_rows, with_published
from supcore.studies import make_study
from supcore.studies.corruption_scores import corruption_scores
from supcore.training.batches import draw_batch
from supcore.training.distributed import SINGLE_PROCESS, Shard
from supcore.utils.files import read_json, sha256
from supcore.utils.runtime.device import fix_arithmetic
from supcore.utils.runtime.resume import network_identity
from supcore.workflow.jobs.device import claim_device

_UNPUBLISHED: Any = None  # in place of the paper's numbers, for tables without them


# ---- data sets and files ---------------------------------------------------------------------------------------------
def known_total(layout: str, **options: Any) -> int | None:
    """Now ``supcore.data.layouts.find_layout(layout).expected(options)``."""
    return find_layout(layout).expected(options)


driving_stereo_total, flyingthings3d_total, spring_total, virtual_kitti2_total = (
    partial(known_total, layout) for layout in ("driving_stereo", "flyingthings3d", "spring", "virtual_kitti2")
)


def in_sibling_folder(path: Path, folder: str, other: str) -> Path:
    """Now ``supcore.data.match_pairs``, which takes patterns."""
    head, _, tail = str(path).rpartition(f"/{folder}/")
    return Path(f"{head}/{other}/{tail}")


def pair_files(
    root: Path, lefts: Sequence[str], right: tuple[str, str], **places: Callable[[Path], Path]
) -> list[Paths]:
    """Now ``supcore.data.match_pairs``, which takes patterns."""
    places = {"right": renamed(root, *right), **places}
    pairs = []
    for left in find_files(root, *lefts):
        pair = {"left": left}
        for role, place in places.items():
            pair[role] = place(left)
        pairs.append(pair)

    right_patterns = [pattern.replace(*right) for pattern in lefts]
    check_pairs(visible_files(root, *right_patterns), [pair["right"] for pair in pairs])
    return pairs


def renamed(root: Path, old: str, new: str, suffix: str = "") -> Callable[[Path], Path]:
    """Now ``supcore.data.match_pairs``, which takes patterns."""

    def place(file: Path) -> Path:
        path = root / str(file.relative_to(root)).replace(old, new)
        return path.with_suffix(suffix) if suffix else path

    return place


def driving_stereo_encoding(**options: Any) -> str:
    """Now ``supcore.data.layouts.find_layout("driving_stereo").encoding_of(options)``."""
    return find_layout("driving_stereo").encoding_of(options)


def read_visible(sample: Any) -> np.ndarray:
    """Now ``supcore.data.StereoDataset([sample]).visible(0)``, a tensor."""
    return np.asarray(StereoDataset([sample]).visible(0))[0]


def read_png16(path: str | Path, *, or_8_bits: bool = False) -> np.ndarray:
    """Now ``supcore.data.read_disparity(path)``, in pixels."""
    return (stored_map(path)[0] if or_8_bits else 256 * read_disparity(path)).astype(np.uint16)


def verify_cache(folder: str | Path) -> None:
    """Now ``supcore.data.image_cache.write_cache(samples, image_size, folder)``, which makes a new one."""
    for name, expected in read_json(Path(folder, "cache.json"))["sha256"].items():
        if not (file := Path(folder, f"{name}.npy")).is_file() or sha256(file) != expected:
            raise SupError(f"{file}: is missing or damaged; delete the folder and run again")


def fetch_drive(file_id: str, target: Path, *, expected: Expected, retry: Retry) -> None:
    """Now ``supcore.data.download.fetch(DriveSource(file_id), target)``."""
    fetch(DriveSource(file_id), target, expected=expected, retry=retry)


def fetch_sdist(project: str, version: str, target: Path, *, expected: Expected, retry: Retry) -> None:
    """Now ``supcore.data.download.fetch(PypiSource(project, version), target)``."""
    fetch(PypiSource(project, version), target, expected=expected, retry=retry)


def locked(path: Path) -> FileLock:
    """Now ``filelock.FileLock`` with a file for the lock alone, which it empties."""
    return FileLock(path.with_name(f".{path.name}.lock"))


def read_perturbation(path: str | Path) -> StereoPerturbation:
    """Now ``supcore.StereoPerturbation.load(path)``."""
    return StereoPerturbation.load(path)


def write_perturbation(path: str | Path, stored: StereoPerturbation, metadata: Mapping[str, Any]) -> None:
    """Now ``supcore.StereoPerturbation(…).save(path, metadata)``."""
    stored.save(path, metadata)


# ---- networks and training -------------------------------------------------------------------------------------------
def prepare_device(name: str, threads: int, gpus: int = 1, *, deterministic: bool = False) -> torch.device:
    """Now ``supcore.utils.runtime.device.fix_arithmetic(threads)``, then ``torch.device(name)``."""
    fix_arithmetic(threads, deterministic=deterministic)
    return claim_device(name, gpus)


class PublishedLength(float):
    """Now a plain ``float``."""


def wait_asleep() -> None:
    """Now ``import supcore``, which does it."""


def fingerprint(network: torch.nn.Module) -> str:
    """Now ``supcore.utils.runtime.resume.network_identity(network)["weights"]``."""
    return str(network_identity(network)["weights"])


def halved(state: Tensor) -> Tensor:
    """Now ``torch.nn.functional.avg_pool2d(state, 3, stride=2, padding=1)``."""
    return F.avg_pool2d(state, 3, stride=2, padding=1)


def resized(state: Tensor, like: Tensor) -> Tensor:
    """Now ``torch.nn.functional.interpolate(state, like.shape[-2:], mode="bilinear", align_corners=True)``."""
    return F.interpolate(state, like.shape[-2:], mode="bilinear", align_corners=True)


def matching_volume(left: Tensor, right: Tensor, samples: Tensor, *context: Tensor) -> Tensor:
    """Now ``convolve_matching_volume(layer, left, right, samples, *context)`` in DeepPruner's module."""
    lefts, *contexts = (m.unsqueeze(2).expand(-1, -1, samples.shape[1], -1, -1) for m in (left, *context))
    return torch.cat((lefts, warp_right(right, samples), samples.unsqueeze(1).to(left.dtype), *contexts), dim=1)


@dataclass(frozen=True)
class TrainingBatches:
    """Now ``supcore.training.batches.draw_batch(pairs, options, step, share)``."""

    pairs: Any
    options: Any
    share: Shard = SINGLE_PROCESS

    def __getitem__(self, step: int) -> tuple[Tensor, Tensor, Tensor]:
        return draw_batch(self.pairs, self.options, step, self.share)


class Extension:
    """Now any class with the methods of ``supcore.training.AdversarialFinetuning``."""

    lowest, extra_block = None, False

    def change(self, step: int, left: Tensor, right: Tensor) -> tuple[Tensor, Tensor]:
        """The images of a step as the network gets them."""
        return left, right

    def assess(self, network: Any) -> dict[str, float]:
        """Further columns of the history."""
        return {}

    def identity(self) -> dict[str, Any]:
        """The values that the result depends on."""
        return {}


# ---- errors, tables and figures --------------------------------------------------------------------------------------
def mean_error(disparity: Tensor, reference: Tensor, mask: Tensor) -> Tensor:
    """Now ``supcore.metrics.mean_over_pixels((disparity - reference).abs(), mask)``."""
    return mean_over_pixels((disparity - reference).abs(), mask)


def evaluate_goals(target: Any, conditions: Sequence[Any], goals: Mapping[str, Any]) -> pd.DataFrame:
    """Now ``supcore.evaluation.per_image_errors.evaluate(target, conditions)`` with the ``goal`` of each condition."""
    aimed = [replace(condition, goal=goals[condition.labels["goal"]]) for condition in conditions]
    return make_study("targeted", {}).measure(target, aimed)


def bootstrap_interval(values: np.ndarray, generator: np.random.Generator, resamples: int = 2000) -> np.ndarray:
    """Now ``supcore.evaluation.intervals.mean_interval(mean, std, count)``, which holds for fewer images."""
    chosen = generator.integers(len(values), size=(resamples, len(values)), dtype=np.int32)
    means = np.stack([column[chosen].mean(axis=1) for column in values.T], axis=1)
    return np.percentile(means, [2.5, 97.5], axis=0)


def further_statistics(table: pd.DataFrame) -> list[str]:
    """Now ``supcore.reporting.statistics.summary.statistics(metrics)``."""
    return reporting.summary.statistics(asked_metrics(table, "_mean"))


def on_truth(table: pd.DataFrame, dataset: str) -> pd.DataFrame:
    """Now ``supcore.reporting.tabular.selection.by_best_reference(rows)``."""
    return reporting.by_best_reference(table[table["dataset"] == dataset])


def transfer_table(
    records: pd.DataFrame, published: Any, *, bootstrap_resamples: int = 2000, seed: int = 0
) -> pd.DataFrame:
    """Now ``supcore.studies.make_study("transfer", {}).table(files, {}, published, seed)``."""
    table = reporting.summary.summarize(records, seed=seed, bootstrap_resamples=bootstrap_resamples)
    if published is None:
        return table.assign(published_d1=np.nan, published_epe=np.nan)
    joined = with_published(table, table.assign(condition=""), published)
    return joined.drop(columns="published_d1_change")


def study_table(study: str, paths: Iterable[str | Path], settings: Mapping[str, Any], *, seed: int = 0) -> pd.DataFrame:
    """Now ``supcore.studies.make_study(study, settings).table(paths, {}, published, seed)``."""
    return make_study(study, settings).table(list(map(str, paths)), {}, _UNPUBLISHED, seed)


def finetuning(table: pd.DataFrame, finetuned: Mapping[str, str]) -> pd.DataFrame:
    """Now ``make_study("finetuning", {"finetuned": finetuned}).table([], {"transfer": table}, published, 0)``."""
    return make_study("finetuning", {"finetuned": finetuned}).table([], {"transfer": table}, _UNPUBLISHED, 0)


def robust_design(table: pd.DataFrame, designs: Mapping[str, Sequence[str]]) -> pd.DataFrame:
    """Now ``make_study("robust_design", {"designs": designs}).table([], {"transfer": table}, published, 0)``."""
    return make_study("robust_design", {"designs": designs}).table([], {"transfer": table}, _UNPUBLISHED, 0)


def _draw(study: str, shown: pd.DataFrame) -> Any:
    """Now ``supcore.studies.make_study(study, settings).draw(shown, tables, dataset=dataset)``."""
    return make_study(study, {}).draw(shown, {}, dataset=shown["dataset"].iloc[0])


class_bars, corruption_bars, per_image_bars, finetuning_curves, sampling_curves = (
    partial(_draw, study) for study in ("classes", "corruptions", "per_image", "finetuning", "sampling_efficiency")
)


def paper_rows(study: str, table: pd.DataFrame) -> pd.DataFrame:
    """Now ``supcore.studies.make_study(study, {}).paper_rows(table)``."""
    return make_study(study, {}).paper_rows(table)


def measured_study(study: str, table: pd.DataFrame) -> pd.DataFrame:
    """Now ``supcore.studies.make_study(study, {}).numbers(table)``."""
    return make_study(study, {}).numbers(table)


measured_transfer = partial(measured_study, "transfer")


def published_numbers(published: Any) -> Iterator[dict[Any, Any]]:
    """Now ``supcore.reporting.reproduction.published.published_rows(published)``."""
    return iter(published_rows(published).to_dict("records"))


def missing_reasons(rows: pd.DataFrame, asked: Iterable[Sequence[str]]) -> pd.Series[str]:
    """Now ``supcore.reporting.reproduction.comparison.compare(…, asked=asked)["reason"]``."""
    known = {tuple(cell[:length]) for cell in asked for length in range(1, 7)}
    reasons = [missing_reason(row, known) for row in rows.to_dict("records")]
    return pd.Series(reasons, rows.index, dtype="object")


# ---- scores of corruptions, from a table with the columns network, corruption, severity, error and clean_error -------
def _scores(score: str, table: pd.DataFrame, baseline: str | None = None) -> pd.DataFrame:
    """Now ``supcore.studies.corruption_scores.corruption_scores(table, baseline)``."""
    clean = table.drop_duplicates("network").assign(corruption="none", severity=0, error=lambda rows: rows.clean_error)
    rows = pd.concat([clean, table]).rename(columns={"network": "target"})
    rows = rows.assign(dataset="", source="none", reference="ground_truth", n_images=1)
    rows = rows.assign(d1_mean=rows["error"], epe_mean=rows["error"])
    scores = corruption_scores(rows, baseline)
    return scores[scores["corruption"] != "mean"].pivot(index="network", columns="corruption", values=score)


corruption_errors, relative_corruption_errors, resilience_rates, error_increases = (
    partial(_scores, score) for score in ("d1_ce", "d1_relative_ce", "d1_resilience", "epe_increase")
)


def views_of_whole_tiles(pairs: Sequence[Any], device: torch.device) -> tuple[Tensor, Tensor]:
    """Now ``supcore.data.dataset.stack_pairs(pairs).views(device)``; the benchmark crops no images to whole tiles."""
    left, right = stack_pairs(pairs).views(device)
    height, width = (side // 48 * 48 for side in left.shape[2:])
    return left[..., :height, :width], right[..., :height, :width]


def _call_in(module: str, function: Callable[..., Any], *values: Any, **options: Any) -> Any:
    """Now the function of today that the documentation in ``_arguments.py`` names."""
    return function(import_module(f"supcore.{module}"), *values, **options)


fetch_url = partial(_call_in, "download.obtain", _arguments.fetch_url)
make_pyramid_features = partial(_call_in, "networks.layers.residual_features", _arguments.make_pyramid_features)
draw_batch_of_share = partial(_call_in, "training.batches", _arguments.draw_batch_of_share)
line_panels_with_looks = partial(_call_in, "reporting.plots.curves", _arguments.line_panels_with_looks)
chosen_scenes_of_one_source = partial(_call_in, "reporting.plots.pictures", _arguments.chosen_scenes_of_one_source)
qualitative_panel = partial(_call_in, "reporting.plots.pictures", _arguments.qualitative_panel)
leaderboard = partial(_call_in, "leaderboard.ranking", _arguments.leaderboard)
