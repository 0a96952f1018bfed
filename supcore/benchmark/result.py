"""The type of a result of the benchmark, which is a row of a leaderboard.

Rows are plain dictionaries. The type checker reads their keys here, and Pydantic checks rows from files by the same
declarations. :func:`supcore.benchmark.benchmark` documents the entries.
"""

from typing import Annotated, Any, TypedDict

from pydantic import BeforeValidator, ConfigDict, Field, SkipValidation, with_config

from supcore.attack.options import Convergence
from supcore.benchmark.clean_sample import CHARACTERS
from supcore.evaluation.sup_names import epsilon_text

# A white-box attack is considered weak if another perturbation exceeds this multiple of its D1 plus these points.
MOST_TIMES_WHITE_BOX = 1.2
MOST_ABOVE_WHITE_BOX = 3.0

_Percent = Annotated[float, Field(ge=0, le=100, strict=True, allow_inf_nan=False)]
_Interval = Annotated[list[_Percent], Field(min_length=2, max_length=2)]
_Text = Annotated[str, BeforeValidator(str)]
_Epsilon = Annotated[str, BeforeValidator(lambda epsilon: epsilon_text(float(epsilon)))]
_Sample = Annotated[str, Field(min_length=CHARACTERS, max_length=CHARACTERS, pattern="^[A-Za-z0-9+/]+$")]
_KEEP_UNKNOWN_KEYS = ConfigDict(extra="allow")  # preserve the keys that users or later releases add to a row


@with_config(_KEEP_UNKNOWN_KEYS)
class Proof(TypedDict, total=False):
    """The strongest perturbation of one fold, and the errors under it."""

    fold: int
    file: _Text
    attack: _Text
    d1: _Percent
    bad1: _Percent
    n_images: int
    command: _Text


@with_config(_KEEP_UNKNOWN_KEYS)
class Point(TypedDict, total=False):
    """The worst error of a network at one epsilon."""

    epsilon: _Epsilon
    worst: _Percent
    worst_ci: _Interval | None
    worst_bad1: _Percent | None
    worst_by_image: list[_Percent]
    proofs: list[Proof]


@with_config(_KEEP_UNKNOWN_KEYS)
class BenchmarkResult(Point, total=False):
    """The result of one network on one dataset. Rows from a transfer table or an earlier release lack many entries."""

    # The network.
    target: _Text
    weights: SkipValidation[str | None]
    weights_hash: SkipValidation[str]
    code_hash: SkipValidation[str | None]
    options: SkipValidation[dict[str, Any]]
    guard: SkipValidation[dict[str, Any]]
    precision: _Text
    reported_precision: _Text
    family: SkipValidation[str | None]
    year: SkipValidation[int | None]
    license: SkipValidation[str | None]
    trained_on: _Text
    recipe: _Text
    made_by: _Text
    shipped: bool
    original_hash: _Text

    # The test conditions.
    dataset: _Text
    reference: _Text
    conditions: dict[_Text, _Text]
    tested_by: _Text
    command: _Text
    seed: int
    effort: float
    breadth: int
    device: _Text
    ascent: dict[str, int]
    pool: _Text
    n_images: int
    n_sups: int

    # The strongest perturbation.
    worst_is: _Text
    worst_attack: _Text
    worst_source: _Text
    worst_size: _Text
    worst_seed: SkipValidation[int | None]
    curve: list[Point]

    # Additional error measurements.
    clean: _Percent | None
    clean_bad1: _Percent | None
    clean_sample: _Sample
    constant: _Percent | None
    noise: _Percent | None
    white_box: _Percent | None
    waves: _Percent | None
    scene_stripes: _Percent
    transfer: _Percent | None
    found: _Percent | None
    found_blind: _Percent | None
    worst_as_newcomer: _Percent | None
    worst_as_newcomer_ci: _Interval | None
    per_image: _Percent | None
    per_image_bound: _Percent
    per_image_pairs: int
    worst_on_per_image_pairs: _Percent | None
    whole_clean: _Percent | None
    whole_attacked: _Percent | None

    # Indicators of whether the results are reliable.
    convergence: Convergence | None
    warnings: list[_Text]
    doubts: list[_Text]
    checks: SkipValidation[dict[str, float]]

    # Entries that the leaderboard adds.
    rank: SkipValidation[int | None]
    last_rank: SkipValidation[int | None]
    n_seeds: int
    worst_lowest: _Percent
    trainings: dict[str, _Percent]


def is_far_ahead(error: float, own_error: float) -> bool:
    """Return whether D1 under other perturbations far exceeds D1 under a run's own attacks, both in percent."""
    return error > MOST_TIMES_WHITE_BOX * own_error + MOST_ABOVE_WHITE_BOX
