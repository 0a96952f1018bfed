"""Find the weights in a file that was written by supcore, by a network's authors, or by a training framework."""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import islice
from pathlib import Path
from typing import Any

from torch import Tensor

from supcore.errors import SupError, sanitized
from supcore.networks.loading.checkpoint_search import USUAL_KEYS, Candidate, find_candidates, key_as_text
from supcore.networks.loading.entries import (
    Unreadable,
    checked_entries,
    checked_metadata,
    has_shape,
    is_extra_state,
    is_placeholder,
    is_tensor,
)
from supcore.networks.loading.non_tensor_entries import entries_in
from supcore.networks.loading.verification import holds
from supcore.networks.spec.advice import advice
from supcore.utils.files.tensorrt_weights import is_tensorrt_weights, read_tensorrt_weights
from supcore.utils.files.tensors import is_safetensors, read_unchecked_tensors, read_unchecked_torch
from supcore.utils.runtime.resume import is_checkpoint, read_checkpoint
from supcore.utils.validation.plausibility import FailedCheck, report_failed_checks

# The key for pretrained weights. Their authors' code loads `state_dict` or `model`, whatever else the file contains.
USUAL_ENTRY = ""
_MOST_LISTED = 8  # maximum number of entry names that a message lists


@dataclass(frozen=True)
class SavedState:
    """The state dict in a file, with the names that the file uses.

    Attributes:
        weights: tensors and extra states. Entries that cannot be read are :class:`Unreadable`.
        others: plain values that are stored with the weights. Only a ``load_state_dict`` hook can use them.
        metadata: the versions of the modules that saved the state dict, by module name; None if the file has none.
        is_current: whether the entries match the current module versions, regardless of ``metadata``.
    """

    weights: dict[str, Any]
    others: dict[str, Any]
    metadata: dict[str, Any] | None
    is_current: bool


def read_state_dict(path: str | Path, key: str | None = None) -> dict[str, Tensor]:
    """Read the tensors of a state dict or of a pickled module, and strip DataParallel's prefix ``module.``.

    Other objects in the file are ignored. No code that the file refers to is imported or called.

    Args:
        path: the file. Safetensors, NVIDIA's weights for TensorRT and the checkpoints of unfinished training runs are
            recognized by their content.
        key: the entry of a PyTorch file that contains the weights, with dots between nested entries. By default
            ``state_dict`` or ``model``, and if these contain none, the least nested state dict. Within one state dict,
            a key selects the entries whose names begin with it.

    Raises:
        SupError: the file contains no state dict or several, or one of its weights cannot be read.
    """
    tensors = {}
    for name, value in read_saved_state(path, key, {}).weights.items():
        if isinstance(value, Tensor):
            tensors[name] = value
        elif not is_extra_state(name):
            raise value.error(path, name)
    return without_data_parallel(path, tensors)


def without_data_parallel(path: str | Path, weights: Mapping[str, Any]) -> dict[str, Any]:
    """Strip DataParallel's prefix ``module.`` from the names of the weights."""
    state = {}
    for name, value in weights.items():
        short = name.removeprefix("module.")
        if short in state:
            raise SupError(
                f"{path}: contains {sanitized(short)} with and without 'module.' before it; keep one of them"
            )
        state[short] = value
    return state


def read_saved_state(path: str | Path, key: str | None, expected: Mapping[str, Any]) -> SavedState:
    """Read a file as :func:`read_state_dict` does. The shapes in ``expected`` help to select among its state dicts."""
    header: dict[str, Any] = {}
    if Path(path).suffix == ".safetensors" or is_safetensors(path):
        tensors, header = read_unchecked_tensors(path)  # a network without weights has no tensors
        whole = Candidate((), tensors | entries_in(path, header))
        chosen = _part(whole, key or "") or whole
    elif is_tensorrt_weights(path):
        chosen = Candidate((), read_tensorrt_weights(path))
    elif is_checkpoint(path):
        chosen = _choose(path, read_checkpoint(Path(path)), key or "network", expected)
    else:
        chosen = _choose(path, read_unchecked_torch(path, placeholders=True), key, expected)

    weights = {}
    others = {}
    for name, value in checked_entries(chosen.entries).items():
        is_lost_weight = isinstance(value, Unreadable) and ("." in name or not chosen.is_mixed)
        if is_tensor(chosen.entries[name]) or is_extra_state(name) or is_lost_weight:
            weights[name] = value
        elif not isinstance(value, Unreadable):
            others[name] = value
    is_current = chosen.is_module or "architecture" in header
    return SavedState(weights, others, checked_metadata(chosen.metadata), is_current)


# ---- selecting one of the state dicts in a file ----------------------------------------------------------------------
def _choose(path: str | Path, content: Any, key: str | None, expected: Mapping[str, Any]) -> Candidate:
    """Select the state dict with the network's weights from the content of a PyTorch file."""
    may_be_ambiguous = key is None
    key = key or None
    candidates = find_candidates(path, content, key)
    if key is None:
        eligible = [each for each in candidates if _is_usual(each) and not each.is_mixed] or candidates
    else:
        eligible = _under_key(candidates, key)
    if not eligible and key is not None:
        names = _listed(map(key_as_text, _top_level_keys(content))) or "no entries"
        raise SupError(f"{path}: contains no state dict under {key!r}; it has {names}")
    if not eligible:
        raise SupError(f"{path}: contains no state dict (a mapping of names to tensors); is it a weights file?")

    # Metrics and loss functions also contain tensors. Use the network's shapes to distinguish them from its weights.
    sizes = _Sizes(expected)
    eligible = [each for each in eligible if sizes.may_fit(each)] or eligible
    best_rank = min(map(_rank, eligible))
    best = [each for each in eligible if _rank(each) == best_rank]
    best = [each for each in best if sizes.covers_most(each)] or best
    if len(best) > 1:
        names = _listed(each.name for each in best)
        raise SupError(f"{path}: contains several state dicts, {names}; choose one with key")
    if may_be_ambiguous:
        # Weights of another network, such as a discriminator, resemble neither the network nor the selected weights.
        of_best = _Sizes(best[0].entries)
        alike = [each for each in candidates if sizes.covers_most(each) or of_best.covers_most(each)]
        _doubt_other_weights(path, best[0], alike)
        _doubt_prefixed_weights(path, best[0], expected)
    return best[0]


def _is_usual(candidate: Candidate) -> bool:
    """Return whether a candidate is stored under ``state_dict`` or ``model``, directly or one level deeper."""
    return len(candidate.place) in (1, 2) and candidate.place[0] in USUAL_KEYS


def _rank(candidate: Candidate) -> tuple[int, ...]:
    """Return a sort key that prefers pure state dicts, then the least nested ones, then those under the usual keys."""
    depth = min(len(candidate.place), 1) if _is_usual(candidate) else len(candidate.place)
    preferences = [USUAL_KEYS.index(name) if name in USUAL_KEYS else len(USUAL_KEYS) for name in candidate.place]
    return candidate.is_mixed, depth, *preferences


def _under_key(candidates: Sequence[Candidate], key: str) -> list[Candidate]:
    """Return the candidates at or below the dotted path ``key``, or else the state dict entries with that prefix."""
    key = key.removesuffix(".")
    at_key = [each for each in candidates if each.name == key]
    if at_key and not at_key[0].is_mixed:
        return at_key[:1]
    below_key = [each for each in candidates if f"{each.name}.".startswith(f"{key}.")]
    if below_key:
        return below_key

    searched = set()
    for candidate in sorted(candidates, key=_rank):
        prefix = key.removeprefix(f"{candidate.name}.")
        if (id(candidate.entries), prefix) in searched:
            continue
        searched.add((id(candidate.entries), prefix))
        part = _part(candidate, prefix)
        if part is not None:
            return [part]
    return []


def _part(candidate: Candidate, key: str) -> Candidate | None:
    """Return the entries whose names start with ``key`` and a dot, with this prefix removed; None if there are none."""
    prefix = f"{key.removesuffix('.')}."
    entries = below(prefix, candidate.entries)
    if not entries:
        return None
    return replace(candidate, entries=entries, metadata=metadata_below(prefix, checked_metadata(candidate.metadata)))


def below(prefix: str, entries: Mapping[str, Any]) -> dict[str, Any]:
    """Return the entries whose names start with ``prefix``, with the prefix removed."""
    return {name.removeprefix(prefix): value for name, value in entries.items() if name.startswith(prefix)}


def metadata_below(prefix: str, metadata: Mapping[str, Any] | None) -> dict[str, Any] | None:
    """Return the state dict metadata of the module at ``prefix`` and of its submodules."""
    if metadata is None:
        return None
    return below(prefix, metadata) | {"": metadata.get(prefix.removesuffix("."), {})}


class _Sizes:
    """Compares the tensor shapes of candidate state dicts with a network's, and caches the results."""

    def __init__(self, expected: Mapping[str, Any]) -> None:
        self._expected = _kinds_of_entries(expected)
        self._shapes = {shape for _, shape in self._expected}
        self._is_lazy = any(isinstance(value, Tensor) and not has_shape(value) for value in expected.values())
        self._comparisons: dict[int, tuple[bool, int]] = {}

    def may_fit(self, candidate: Candidate) -> bool:
        """Return False only if no entry of the candidate has the shape of any of the network's tensors."""
        return self._is_lazy or self._compare(candidate)[0]

    def covers_most(self, candidate: Candidate) -> bool:
        """Return whether a candidate matches over half of the network's entries by shape and last name component."""
        return 2 * self._compare(candidate)[1] > self._expected.total()

    def _compare(self, candidate: Candidate) -> tuple[bool, int]:
        entries = candidate.entries
        if id(entries) not in self._comparisons:
            kinds = _kinds_of_entries(entries)
            # Count unreadable weights as matches, so that they cause an error instead of the selection of others.
            unknown = sum(map(is_placeholder, entries.values()))
            may_fit = unknown > 0 or any(shape in self._shapes for _, shape in kinds)
            self._comparisons[id(entries)] = (may_fit, (kinds & self._expected).total() + unknown)
        return self._comparisons[id(entries)]


def _kinds_of_entries(entries: Mapping[str, Any]) -> Counter[tuple[str, tuple[int, ...]]]:
    """Count the entries by last name component, such as ``bias``, and shape. Batch counters are excluded."""
    kinds: Counter[tuple[str, tuple[int, ...]]] = Counter()
    for name, value in entries.items():
        last_name = name[-64:].rpartition(".")[2]
        if has_shape(value) and last_name != "num_batches_tracked":
            kinds[last_name, tuple(value.shape) or (1,)] += 1  # PyTorch before 0.4 saved scalars with one dimension
    return kinds


def _doubt_other_weights(path: str | Path, taken: Candidate, candidates: Sequence[Candidate]) -> None:
    """Report a failed check if a file contains other weights for the network, such as a moving average."""

    def kernels(entries: Mapping[str, Any]) -> list[Tensor]:
        return [value for value in entries.values() if isinstance(value, Tensor) and value.dim() > 1]

    by_shape: dict[tuple[int, ...], list[Tensor]] = {}
    for value in kernels(taken.entries):
        by_shape.setdefault(value.shape, []).append(value)

    def is_other(value: Tensor) -> bool:
        # A copy of the weights, such as a module in the hyperparameters, leaves nothing to choose.
        return value.shape in by_shape and not any(holds(own, value) for own in by_shape[value.shape])

    differs: dict[int, bool] = {}
    others = []
    for candidate in candidates:
        if id(candidate.entries) not in differs:
            differs[id(candidate.entries)] = candidate is not taken and any(map(is_other, kernels(candidate.entries)))
        if differs[id(candidate.entries)] and candidate.place:
            others.append(candidate)
    if others:
        names = _listed(each.name or "the top level" for each in (taken, *others))
        remedy = advice(python="the argument key", command="--key", configuration="key next to the file")
        text = f"{path}: contains several sets of weights, {names}; choose one with {remedy}"
        report_failed_checks(FailedCheck(text, is_strong=True))


def _doubt_prefixed_weights(path: str | Path, taken: Candidate, expected: Mapping[str, Any]) -> None:
    """Report a failed check if a state dict repeats its weights under a prefix that the network lacks, such as ema."""
    modules = {part for name in expected for part in name.split(".")}
    for prefix in dict.fromkeys(name.partition(".")[0] for name in taken.entries):
        if prefix in modules:
            continue
        inner = Candidate((*taken.place, prefix), below(f"{prefix}.", taken.entries))
        outer = {name: taken.entries[name] for name in inner.entries if name in taken.entries}
        if _Sizes(expected).covers_most(replace(taken, entries=outer)):
            _doubt_other_weights(path, replace(taken, entries=outer), [inner])


def _top_level_keys(content: Any) -> Iterable[Any]:
    """Return the top-level keys of a file's content: a dictionary, or an object with items or attributes."""
    for part in content.contents if is_placeholder(content) else [content]:
        if isinstance(part, dict):
            return part
    return ()


def _listed(names: Iterable[str]) -> str:
    """Join the first few names for use in a message."""
    first = [sanitized(name, 50) for name in islice(names, _MOST_LISTED + 1)]
    return ", ".join(first[:_MOST_LISTED]) + (", …" if len(first) > _MOST_LISTED else "")
