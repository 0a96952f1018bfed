"""The result types, or *kinds*, that a rule can declare with a param such as ``result=kind("optimized SUP")``.

A kind specifies how files are hashed, which inputs are excluded from the fingerprint, and how many replaced results are
archived. It refers to inputs and outputs by their names in the rule. ``supcore/utils/cache/kind.py`` documents the
arguments. If a rule declares no kind, the contents of all its inputs enter the fingerprint.
"""

from collections.abc import Mapping
from typing import Any

from supcore.errors import SupError, known_names
from supcore.utils.cache.kind import Kind
from supcore.utils.cache.record import Files
from supcore.utils.cache.result import Result
from supcore.workflow.fingerprints.planned_job import AWAITED
from supcore.workflow.kinds.base import StereoKind, read_predictions, read_weights
from supcore.workflow.kinds.evaluations import ErrorsBySup
from supcore.workflow.kinds.manifests import ClassMaps, DownloadedPairs, ListedPairs, WrittenPairs
from supcore.workflow.kinds.pair_hashes import read_pairs
from supcore.workflow.kinds.sups_and_weights import Sup, Weights


def _readers(pairs: str = "", weights: str = "") -> dict[str, Any]:
    """Map the space-separated file names in ``pairs`` and ``weights`` to the hash functions for their file types."""
    return dict.fromkeys(pairs.split(), read_pairs) | dict.fromkeys(weights.split(), read_weights)


_MANIFESTS = "manifest manifests training_manifest validation_manifest roles reported"
# Image folders are covered by the hashes of their manifests. Clean metrics are determined by the other inputs and the
# settings. Both are therefore excluded from fingerprints.
_IMAGES = ("images", "training_images", "validation_images")
_WRITTEN: dict[str, Any] = {"readers": _readers("manifest"), "stand_ins": {"images": "manifest"}, "repeats": True}
_MEASURED: dict[str, Any] = {
    "readers": _readers(_MANIFESTS, "weights targets") | {"predictions": read_predictions},
    "uncounted": (*_IMAGES, "clean_errors"),
    "follows": "clean_errors",  # forcing the clean evaluation also forces the evaluations compared with it
}

_KINDS = [
    StereoKind(""),
    StereoKind("downloaded weights", repeats=True),
    StereoKind("downloaded SUP", repeats=True),
    DownloadedPairs("downloaded data set", repeats=True),
    ClassMaps("downloaded class maps", repeats=True),
    WrittenPairs("downloaded pairs", **_WRITTEN),
    WrittenPairs("rendered pairs", **_WRITTEN),
    ListedPairs(
        "listed pairs",
        readers=_readers("manifest"),
        uncounted=("unpacked", "class_maps"),  # these inputs only trigger downloads
        is_listing=True,
        source="pairs",
        repeats=True,
    ),
    Weights("user's weights", readers=_readers(weights="weights"), source="content", repeats=True),
    Weights("converted weights", readers=_readers(weights="weights"), repeats=True),
    Weights("training", readers=_readers("training validation", "weights start teacher features"), uncounted=_IMAGES),
    Sup("optimized SUP", readers=_readers(_MANIFESTS, "weights"), uncounted=_IMAGES),
    Sup("fixed SUP", repeats=True),
    StereoKind("predictions", **_MEASURED),
    StereoKind("errors", **_MEASURED),
    ErrorsBySup("errors by SUP", **_MEASURED),
    StereoKind("table", is_quick=True, quotes_records=True),
    StereoKind("summary", readers=_readers("pairs"), is_quick=True, opens_listed=False),
    StereoKind("view of pairs", readers=_readers(_MANIFESTS, "weights"), uncounted=_IMAGES, is_quick=True),
]


def kind(name: str) -> Kind:
    """Look up a result type (kind) by name.

    Raises:
        SupError: the name is unknown.
    """
    for known in _KINDS:
        if known.name == name:
            return known
    raise SupError(f"{name}: unknown kind of result; {known_names(name, [known.name for known in _KINDS[1:]])}")


def result_of(
    rule: str, wildcards: Mapping[str, str], params: Mapping[str, Any], inputs: Files, outputs: Files
) -> Result:
    """Build the :class:`Result` of a job. Its type is looked up by name, because a job receives only a copy."""
    name = next((value.name for value in params.values() if isinstance(value, Kind)), "")
    read = {key: paths for key, paths in inputs.items() if key != AWAITED}
    return Result(kind(name), rule, wildcards, params, read, outputs)
