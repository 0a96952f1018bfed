"""The kinds of results. A rule declares its own by a param: ``result=kind("optimized SUP")``.

A kind says how files are hashed, which inputs count, and how many replaced results stay; ``supcore/_store/kind.py``
explains the arguments. It means files by their names in the rule. A rule without a kind counts every input by its
contents.
"""

from collections.abc import Mapping
from typing import Any

from supcore._store.kind import Kind
from supcore._store.record import Files
from supcore._store.result import Result
from supcore.errors import SupError, known_names
from supcore.workflow._kinds.cells import ErrorsBySup
from supcore.workflow._kinds.networks import StereoKind, read_predictions, read_weights
from supcore.workflow._kinds.pairs import ListedPairs, WrittenPairs, read_pairs
from supcore.workflow._kinds.work import Sup, Weights


def _readers(pairs: str = "", weights: str = "") -> dict[str, Any]:
    """The readers of the manifests and of the weights with these names, which spaces separate."""
    return dict.fromkeys(pairs.split(), read_pairs) | dict.fromkeys(weights.split(), read_weights)


_MANIFESTS = "manifest manifests training_manifest validation_manifest roles reported"
# Folders of images count through their manifests. Clean errors follow from the other inputs and the settings.
_IMAGES = ("images", "training_images", "validation_images")
_WRITTEN: dict[str, Any] = {"readers": _readers("manifest"), "stand_ins": {"images": "manifest"}, "repeats": True}
_MEASURED: dict[str, Any] = {
    "readers": _readers(_MANIFESTS, "weights targets") | {"predictions": read_predictions},
    "uncounted": (*_IMAGES, "clean_errors"),
    "follows": "clean_errors",  # whoever distrusts these distrusts the errors that are compared with them
}

_KINDS = [
    StereoKind(""),
    StereoKind("downloaded weights", repeats=True),
    StereoKind("downloaded SUP", repeats=True),
    StereoKind("downloaded data set", repeats=True),
    StereoKind("downloaded class maps", repeats=True),
    WrittenPairs("downloaded pairs", **_WRITTEN),
    WrittenPairs("rendered pairs", **_WRITTEN),
    ListedPairs(
        "listed pairs",
        readers=_readers("manifest"),
        uncounted=("unpacked", "class_maps"),  # which only bring the pairs
        is_listing=True,
        source="pairs",
        repeats=True,
    ),
    Weights("user's weights", readers=_readers(weights="weights"), source="content", repeats=True),
    Weights("converted weights", readers=_readers(weights="weights"), repeats=True),
    Weights("training", readers=_readers("training validation", "weights start teacher features"), uncounted=_IMAGES),
    # A SUP only waits for the clean errors, and does not read them.
    Sup("optimized SUP", readers=_readers(_MANIFESTS, "weights"), uncounted=(*_IMAGES, "awaited")),
    Sup("fixed SUP", repeats=True),
    StereoKind("predictions", **_MEASURED),
    StereoKind("errors", **_MEASURED),
    ErrorsBySup("errors by SUP", **_MEASURED),
    StereoKind("table", is_quick=True),
    StereoKind("summary", readers=_readers("pairs"), is_quick=True),  # of a manifest, it reads only the names
    StereoKind("view of pairs", readers=_readers(_MANIFESTS, "weights"), uncounted=_IMAGES, is_quick=True),
]


def kind(name: str) -> Kind:
    """The kind of results with a name.

    Raises:
        SupError: there is none.
    """
    for known in _KINDS:
        if known.name == name:
            return known
    raise SupError(f"{name}: unknown kind of result; {known_names(name, [known.name for known in _KINDS[1:]])}")


def _kind_in(params: Any) -> Kind:
    """The kind among the params of a job. In the job's own process, that is a copy."""
    declared = [value.name for value in params if isinstance(value, Kind)]
    return kind(declared[0] if declared else "")


def _result_of(rule: str, wildcards: Mapping[str, str], params: Any, inputs: Any, outputs: Any) -> Result:
    """The result of a job, from Snakemake's lists."""
    return Result(_kind_in(params), rule, wildcards, dict(params.items()), _by_name(inputs), _by_name(outputs))


def _by_name(files: Any) -> Files:
    """The paths in one of Snakemake's lists. Files without a name come first there, and are called ``files``."""
    named = {}
    for name, value in files.items():
        named[name] = [value] if isinstance(value, str) else list(value)
    unnamed = list(files)[: len(files) - sum(map(len, named.values()))]
    return {"files": unnamed} | named if unnamed else named
