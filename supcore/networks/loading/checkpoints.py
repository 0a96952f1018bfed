"""Save a network's weights to a file, and load weights from a file into a network."""

import json
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import nullcontext, suppress
from copy import deepcopy
from dataclasses import asdict
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np
from torch import Tensor, nn

from supcore.errors import SupError, sanitized
from supcore.networks.base import StereoNetwork, folded_error
from supcore.networks.custom.module_network import ModuleNetwork
from supcore.networks.guard.network import GuardedNetwork
from supcore.networks.layers.deformed import deform_as_stored
from supcore.networks.loading.dtypes import BATCH_COUNTER, cast, check_finite, check_types
from supcore.networks.loading.entries import Unreadable, has_shape, is_extra_state, memory_of
from supcore.networks.loading.finetuning_deltas import BASE
from supcore.networks.loading.learned_ranges import note_learned_range
from supcore.networks.loading.load_hooks import has_load_hooks, hook_attempts, with_metadata
from supcore.networks.loading.non_tensor_entries import header_for
from supcore.networks.loading.state_dicts import SavedState, read_saved_state, without_data_parallel
from supcore.networks.loading.verification import Attempt, Initial, Outcome, holds, load_first
from supcore.networks.registry import is_own
from supcore.networks.spec.architecture import Architecture
from supcore.networks.spec.missing_options import check_needed_options
from supcore.networks.spec.origin_and_options import WeightsOrigin, origin_of, record_origin
from supcore.networks.third_party import ThirdPartyState
from supcore.utils.files.private_paths import without_private_paths
from supcore.utils.files.tensors import is_safetensors, read_tensors, write_tensors
from supcore.utils.runtime.fingerprint import fingerprint_of
from supcore.utils.validation.plausibility import FailedCheck, report_failed_checks

_PYTORCH_WRAPPERS = re.compile(r"(?<![^.])(module|_orig_mod)\.")
# The attribute of a network with the file entries that its own `load_state_dict` has stored outside its state dict.
# They are saved again, because loading the saved file would otherwise give another network.
_SIDE_ENTRIES = "_side_entries"


def save_weights(network: nn.Module, path: str | Path, metadata: Mapping[str, Any] | None = None) -> None:
    """Write parameters and buffers as safetensors, atomically.

    If the network was built by :func:`~supcore.networks.build_network`, the header stores its name and options, so that
    :func:`~supcore.networks.load_pretrained` can rebuild it. ``metadata`` is added to the header. For weights that were
    loaded from a fine-tuned file, the header keeps the hashes of the original weights and of the training pairs.
    Paths in the header are made relative, or replaced by placeholders if they leave the working directory.

    Raises:
        SupError: the weights are not finite. An existing file at ``path`` is left unchanged.
    """
    _refuse_guard(network, path)
    if isinstance(network, StereoNetwork) and network._folded_entries:
        raise folded_error(network, "be saved")
    parameters = dict(network.named_parameters())
    for name, value in network.state_dict().items():
        if not isinstance(value, Tensor):
            continue
        # A buffer may be infinite on purpose, as in an attention mask.
        if value.isnan().any() or (name in parameters and value.isinf().any()):
            raise SupError(f"{path}: not written, because {name} is not finite; train with a lower learning rate")
    third_party = getattr(network, "_foreign", ThirdPartyState())
    third_party.complete_options(network)
    header: dict[str, Any] = {}
    architecture = getattr(network, "architecture", None)
    if architecture:
        header["architecture"] = architecture
        header["options"] = _storable(network.options)
    if getattr(network, "_stated_arguments", None):
        header["forward_arguments"] = fingerprint_of(vars(network)["_stated_arguments"])
    header.update(origin_of(network).inherited_header())
    header.update(metadata or {})
    state = network.state_dict() if third_party.order is None else third_party.order.state_to_save(network)
    state = state | vars(network).get(_SIDE_ENTRIES, {})
    part = f"{third_party.saved_part}." if third_party.saved_part else ""
    state = {name.removeprefix(part): value for name, value in state.items() if name.startswith(part)}
    tensors = {name: value for name, value in state.items() if isinstance(value, Tensor)}
    write_tensors(path, tensors, without_private_paths(header) | header_for(state))


def _refuse_guard(network: nn.Module, path: str | Path) -> None:
    if isinstance(network, GuardedNetwork):
        raise SupError(f"{path}: a guarded network has two sets of weights; pass network.fallback or network.main")


def _storable(options: Any) -> dict[str, Any]:
    """Return the JSON-serializable options. Others, such as a path or a class, must be passed again when loading."""
    storable = {}
    for name, value in asdict(options).items():
        with suppress(TypeError):
            storable[name] = json.loads(json.dumps(value, default=_python_number))
    return storable


def _python_number(value: Any) -> Any:
    """Convert a NumPy scalar. An array is not stored, because the user's code would receive a list after loading."""
    if not isinstance(value, np.generic):
        raise TypeError(type(value))
    return value.item()


def load_weights(network: nn.Module, path: str | Path, *, key: str | None = None, prefix: str = "") -> list[str]:
    """Load weights into a network from a safetensors file or a PyTorch checkpoint (``.tar``, ``.pth``, ``.bin``).

    The file may be a state dict, a training checkpoint or a pickled module. Other objects in it are ignored, and none
    of its code runs. Dense, finite weights are accepted if ``load_state_dict(strict=True)`` accepts them, and so are
    additional entries that the network declares optional (``optional_weights``).
    A tensor that has several names in the network needs only one of them in the file.
    For a user's own network, the file may contain additional entries or cover only part of the network; a warning lists
    the differences. Such a network receives its weights in the mode that it was built in, and its ``eval()`` is called
    afterwards.

    If the network has load hooks or overrides ``load_state_dict``, it has the state that one call of its own method
    produces, unless that call raises an error, leaves a weight at its random initial value, or ignores a file entry
    that has the name and shape of one of its tensors. Only then are the entries matched by name. If loading fails, the
    network keeps its previous state.

    This function does not change the network's options. If the file was saved with other options, or contains
    pretrained weights that need others, an error lists those that you did not pass to ``build_network``.
    :func:`~supcore.networks.load_pretrained` applies them.

    Args:
        network: the network to load into.
        path: the path of the file.
        key: the entry of a PyTorch file that contains the weights, with dots between nested entries. The default is
            the only entry whose weights fit the network. The key may also be a prefix of the parameter names, such as
            ``ema``.
        prefix: added to every name in the file, such as ``"net."`` for the weights of the submodule ``self.net``. By
            default, wrapper prefixes such as ``_orig_mod.`` or ``model.`` are ignored when names are matched.

    Returns:
        The names of the optional entries in the file that the network does not define.

    Examples:
        >>> from supcore.networks import build_network
        >>> options = {"base_channels": 4, "pooling_sizes": (8, 4, 2, 1), "max_disparity": 16}
        >>> save_weights(build_network("psmnet", **options), "small.safetensors")
        >>> load_weights(build_network("psmnet", **options), "small.safetensors")
        []
    """
    _refuse_guard(network, path)
    return load_as_built(network, path, key, prefix, partial(check_needed_options, network, Path(path)))


def load_as_built(
    network: nn.Module, path: str | Path, key: str | None, prefix: str, check: Callable[[], None] | None = None
) -> list[str]:
    """Like :func:`load_weights`, but with the caller's ``check`` of the options. If it raises, the load is undone."""
    order = getattr(network, "_foreign", ThirdPartyState()).order
    with nullcontext() if order is None else order.as_built(network):
        return _load(network, path, key, prefix, check)


def _load(
    network: nn.Module, path: str | Path, key: str | None, prefix: str, check: Callable[[], None] | None
) -> list[str]:
    expected = network.state_dict()

    # Read the weights, and map their names to the network's names.
    saved = read_saved_state(path, key, expected)
    header = read_tensors(path, only_header=True)[1] if is_safetensors(path) else {}
    if BASE in header:
        content = "packed weights" if "copied" in header else "only a difference from pretrained weights"
        raise SupError(f"{path}: contains {content}; load the weights by name, such as defended or distilled")
    stored = _with_todays_names(path, network, saved.weights, prefix)
    weights = _matched(path, stored, expected, prefix)
    other_names = _under_other_names(weights, expected)
    weights |= other_names
    deform_as_stored(network, weights)
    if isinstance(network, StereoNetwork) and weights.keys() & set(network._folded_entries):
        raise folded_error(network, "load these weights")

    # Load the weights, and verify the result.
    expected = network.state_dict()
    optional = tuple(getattr(network, "optional_weights", ()))
    ignored = [name for name in weights if name not in expected and name.startswith(optional)]
    by_name = partial(_attempt_by_name, path, network, saved, stored, weights, ignored)
    is_complete = partial(_is_complete, network, weights, "architecture" in header)
    before = Initial(network)
    try:
        outcome = load_first(path, before, _attempts(network, by_name, saved, prefix), is_complete)
        _check_values(path, before, outcome)
        _report_gaps(path, before, outcome)
        if Architecture.of(network).is_same_as(header.get("architecture")):
            _doubt_repeated_conversion(path, network, outcome)
        if check:
            check()
    except SupError:
        before.restore()
        raise

    if isinstance(network, ModuleNetwork):
        network._follow_names([_PYTORCH_WRAPPERS.sub("", name) for name in stored | other_names])
    record_origin(network, WeightsOrigin.from_header(header))
    note_learned_range(network, header)
    if outcome.side_entries or _SIDE_ENTRIES in vars(network):
        vars(network)[_SIDE_ENTRIES] = outcome.side_entries
    return ignored


def _attempts(network: nn.Module, by_name: Callable[..., Attempt], saved: SavedState, prefix: str) -> Iterator[Attempt]:
    """Yield the ways to load a file, beginning with the module's own. Each is used only if all earlier ones fail."""
    if not has_load_hooks(network):
        yield by_name()
        return
    # A network that declares how pretrained weights are converted expects the converted entries in its own method.
    converts = getattr(type(network), "convert_released_weights", StereoNetwork.convert_released_weights)
    is_declared = converts is not StereoNetwork.convert_released_weights or getattr(network, "renamed_weights", None)
    if is_declared:
        yield by_name()
    yield from hook_attempts(network, saved, prefix)
    if not is_declared:
        yield by_name()
    # An overridden `load_state_dict` may expect the authors' names, which differ from those that `save_weights` writes.
    if saved.is_current:
        yield by_name(skips_override=True)


def _is_complete(network: nn.Module, weights: Mapping[str, Any], is_final: bool, outcome: Outcome) -> bool:
    """Return whether a load has used every file entry that has the name and shape of one of the network's tensors.

    Args:
        network: the network, after the load.
        weights: the weights in the file, under the network's names.
        is_final: whether :func:`save_weights` has written the file. Its values were already converted when they were
            first loaded, so a load that changes them is incomplete, too.
        outcome: the result of the load.
    """
    state = network.state_dict()
    fitting = {name for name in weights if name in state and _has_shape_of(weights[name], state[name])}
    changed = outcome.converted if is_final else []
    return fitting.isdisjoint([*outcome.unloaded, *changed])


def _attempt_by_name(
    path: str | Path,
    network: nn.Module,
    saved: SavedState,
    stored: Mapping[str, Any],
    weights: Mapping[str, Any],
    ignored: Sequence[str],
    *,
    skips_override: bool = False,
) -> Attempt:
    """Create the attempt that loads each weight under the network's own name. It fails if names or shapes differ.

    Args:
        path: the file, for messages.
        network: the network to load into.
        saved: the state dict in the file.
        stored: all weights in the file, including the weights of a wrapper's other submodules.
        weights: the weights that belong to the network, under the network's names.
        ignored: the names of optional weights that the network does not have.
        skips_override: whether to call PyTorch's ``load_state_dict`` instead of the network's own, as a last resort.
    """
    expected = network.state_dict()

    # A user's network may have fewer or more entries than the file.
    further = []
    if expected and is_own(getattr(network, "architecture", None) or ""):
        further = [name for name in weights if name not in expected and name not in ignored]
        taken = set(map(id, weights.values()))
        # Also count the entries that belong to the other submodules of a wrapper.
        further += [name for name, value in stored.items() if id(value) not in taken]
    left_as_built = []
    # Allow a partial load only if the file has no additional entries: those would indicate mismatched names.
    if getattr(network, "_foreign", ThirdPartyState()).order is not None and weights and not further:
        absent = [name for name in expected if name not in weights and not _is_dispensable(name)]
        left_as_built = [name for name in absent if has_shape(expected[name])]  # a lazy module has no values yet
    needed = {name: value for name, value in expected.items() if name not in left_as_built}
    needed = {name: value for name, value in needed.items() if name in weights or not is_extra_state(name)}
    mismatch = _mismatch(weights, needed, [*ignored, *further])

    loaded = {name: value for name, value in weights.items() if name in expected and not isinstance(value, Unreadable)}
    metadata = _metadata_for(expected, saved, loaded)

    def load(entries: Mapping[str, Any]) -> None:
        for name, value in weights.items():
            if isinstance(value, Unreadable) and name in expected and not is_extra_state(name):
                raise value.error(path, name)
        if mismatch:
            raise _mismatch_error(path, mismatch)

        # Entries that the file lacks keep their values.
        state = network.state_dict()
        if has_load_hooks(network):  # hooks may modify the tensors in place
            entries = deepcopy(entries)
        for name, value in entries.items():
            is_tensor = isinstance(value, Tensor) and isinstance(state[name], Tensor)
            state[name] = cast(value, state[name].dtype) if is_tensor and _has_shape_of(value, state[name]) else value
        load_state_dict = partial(nn.Module.load_state_dict, network) if skips_override else network.load_state_dict
        load_state_dict(with_metadata(state, metadata))

    return Attempt(load, loaded, absent=left_as_built, unused=further)


def _metadata_for(expected: Mapping[str, Any], saved: SavedState, loaded: Mapping[str, Any]) -> dict[str, Any] | None:
    """Return the saved module versions under the network's names. Load hooks use them to convert older entries."""
    metadata = dict(getattr(expected, "_metadata", {}))
    if saved.is_current:
        return metadata
    if saved.metadata is None:
        return None
    names_in_file = {id(value): name for name, value in saved.weights.items() if isinstance(value, Tensor)}
    for name, value in loaded.items():
        # The two names differ only in their prefixes, so walk up both module paths together.
        name_in_file = names_in_file.get(id(value), "")
        while name and name_in_file:
            name = name.rpartition(".")[0]
            name_in_file = name_in_file.rpartition(".")[0]
            metadata[name] = saved.metadata.get(name_in_file, {})
    return metadata


# ---- names -----------------------------------------------------------------------------------------------------------
def _in_short(names: Sequence[str]) -> str:
    """Format entry names for a message, abbreviating a long list to the names of the modules."""
    if len(names) > 5:
        names = list(dict.fromkeys(".".join(name.split(".")[:2]) for name in names))
    return ", ".join(map(sanitized, names[:5])) + (", …" if len(names) > 5 else "")


def _is_dispensable(name: str) -> bool:
    """Whether a file may lack an entry. A pickled module, for example, has no extra states."""
    return name.endswith(BATCH_COUNTER) or is_extra_state(name)


def _with_todays_names(path: str | Path, network: nn.Module, weights: dict[str, Any], prefix: str) -> dict[str, Any]:
    """Map the names in a file to the network's: strip DataParallel's prefix, and apply the network's conversions."""
    # Keep the prefix `module.` if the network really has a submodule of that name.
    expected = network.state_dict()
    needed = {name for name in expected if not _is_dispensable(name)}
    has_such_module = any("module" in name.split(".") for name in needed)
    if not (has_such_module and needed <= _with_prefix(path, weights, expected, prefix).keys()):
        weights = without_data_parallel(path, weights)

    if isinstance(network, StereoNetwork):
        tensors = {name: value for name, value in weights.items() if isinstance(value, Tensor)}
        others = {name: value for name, value in weights.items() if name not in tensors}
        weights = network.convert_released_weights(tensors) | others
    return _renamed(path, weights, getattr(network, "renamed_weights", {}))


def _renamed(path: str | Path, stored: dict[str, Tensor], changes: Mapping[str, str | None]) -> dict[str, Tensor]:
    """Rename the weights according to ``changes``, which has the format of ``StereoNetwork.renamed_weights``."""
    renamed: dict[str, Tensor] = {}
    earlier_names: dict[str, str] = {}
    for name, value in stored.items():
        todays_name = _todays_name(name, changes)
        if todays_name is None:
            continue
        if todays_name in renamed:
            both = f"{sanitized(earlier_names[todays_name])} and {sanitized(name)}"
            raise SupError(f"{path}: contains {both}, which are one entry of the network; keep one of them")
        renamed[todays_name] = value
        earlier_names[todays_name] = name
    return renamed


def _todays_name(name: str, changes: Mapping[str, str | None]) -> str | None:
    """Return the network's name for an entry of a file; None if the network does not need the entry."""
    for old_prefix, new_prefix in changes.items():
        if name.startswith(old_prefix):
            return None if new_prefix is None else new_prefix + name.removeprefix(old_prefix)
    return name


def _matched(
    path: str | Path, stored: dict[str, Tensor], expected: Mapping[str, Tensor], prefix: str
) -> dict[str, Tensor]:
    """Add or remove prefixes so that the stored names match the network's names; see :func:`load_weights`."""
    matched = _with_prefix(path, stored, expected, prefix)
    if prefix or all(name in matched or _is_dispensable(name) for name in expected):
        return matched

    # DataParallel and torch.compile can insert their prefixes at any level, in the file or in the network.
    bare_stored = {_PYTORCH_WRAPPERS.sub("", name): value for name, value in stored.items()}
    full_names = {_PYTORCH_WRAPPERS.sub("", name): name for name in expected}
    if len(bare_stored) < len(stored) or len(full_names) < len(expected):
        return matched
    matched = _with_prefix(path, bare_stored, {bare: expected[name] for bare, name in full_names.items()}, prefix)
    return {full_names.get(name, name): value for name, value in matched.items()}


def _with_prefix(
    path: str | Path, stored: dict[str, Tensor], expected: Mapping[str, Tensor], prefix: str
) -> dict[str, Tensor]:
    """Add ``prefix`` to the stored names. If it is empty, replace the file's wrapper prefix with the network's."""
    if not prefix:
        stored = _without_wrapper(path, stored, expected)
        prefix = _prefix_of_module(stored, expected)
        parts = {name.partition(".")[0] for name in expected}
        if not prefix and len(parts) == 1 and not stored.keys() & expected.keys():
            # The user's wrapper and the file use different names for the inner network, or the file has extra entries.
            prefix = f"{parts.pop()}."
            inner = {name.removeprefix(prefix): value for name, value in expected.items()}
            stored = _without_wrapper(path, stored, inner)
    elif not any(prefix + name in expected for name in stored):
        # The prefix may be a module name without the trailing dot.
        prefix = f"{prefix.removesuffix('.')}."
    return {prefix + name: value for name, value in stored.items()}


def _without_wrapper(path: str | Path, stored: dict[str, Tensor], expected: Mapping[str, Tensor]) -> dict[str, Tensor]:
    """Strip the wrapper's prefix from the weights of a network that was saved inside a wrapper.

    Entries of the wrapper's other submodules are dropped. Weights without a wrapper are returned unchanged.
    """
    needed = [names for names in _names_of_tensors(expected) if not _is_dispensable(names[0])]
    if not needed or stored.keys() & expected.keys():
        return stored

    # A prefix of the first tensor's name is the wrapper's prefix if all other tensors are also stored under it.
    candidates = []
    for first in needed[0]:
        candidates += [name.removesuffix(first) for name in stored if name.endswith(f".{first}")]
    wrappers = []
    for wrapper in dict.fromkeys(candidates):
        inner_names = {name.removeprefix(wrapper) for name in stored if name.startswith(wrapper)}
        if all(inner_names.intersection(names) for names in needed):
            wrappers.append(wrapper)
    if not wrappers:
        return stored
    if len(wrappers) > 1:
        raise SupError(
            f"{path}: contains several networks, {', '.join(map(sanitized, wrappers))}; save the weights of one, "
            "or choose one with key"
        )
    wrapper = wrappers[0]
    return {name.removeprefix(wrapper): value for name, value in stored.items() if name.startswith(wrapper)}


def _prefix_of_module(stored: Mapping[str, Tensor], expected: Mapping[str, Tensor]) -> str:
    """Return the prefix, with its dot, of the submodule that all stored weights belong to; "" for the whole network."""
    if not stored or stored.keys() & expected.keys():
        return ""
    first = next(iter(stored))
    for name in expected:
        if name.endswith(f".{first}"):
            prefix = name.removesuffix(first)
            if all(prefix + other in expected for other in stored):
                return prefix
    return ""


def _names_of_tensors(state: Mapping[str, Any]) -> list[list[str]]:
    """Group the names in a state dict by tensor. A shared tensor has several names."""
    names: dict[object, list[str]] = {}
    for name, value in state.items():
        names.setdefault(memory_of(value) or name, []).append(name)
    return list(names.values())


def _under_other_names(weights: Mapping[str, Tensor], expected: Mapping[str, Tensor]) -> dict[str, Tensor]:
    """Return the missing aliases of shared tensors. Hugging Face's tools save a shared tensor under only one name."""
    others = {}
    for names in _names_of_tensors(expected):
        present = [name for name in names if name in weights]
        for name in names:
            if present and name not in present:
                others[name] = weights[present[0]]
    return others


# ---- checks ----------------------------------------------------------------------------------------------------------
def _mismatch(weights: Mapping[str, Any], expected: Mapping[str, Any], ignored: Sequence[str]) -> str:
    """Describe how a file's names or shapes differ from a network's, apart from ``ignored``; empty if they match."""
    absent = [name for name in expected if name not in weights]
    present = [name for name in expected if name in weights and not is_extra_state(name)]
    allowed = {*expected, *ignored}
    problems = {
        "missing": [name for name in absent if not name.endswith(BATCH_COUNTER)],
        "unexpected": [name for name in weights if name not in allowed],
        "differently shaped": [name for name in present if not _has_shape_of(weights[name], expected[name])],
    }
    for problem, names in problems.items():
        if names:
            return f"{len(names)} {problem} entries, e.g. {sanitized(names[0])}"
    return ""


def _mismatch_error(path: str | Path, mismatch: str) -> SupError:
    return SupError(
        f"{path}: weights of another network or other options: {mismatch}; check the network's name and options"
    )


def _has_shape_of(value: Any, expected: Any) -> bool:
    """Return whether ``load_state_dict`` accepts the shape of a value. A lazy module accepts any shape."""
    if not has_shape(value) or not has_shape(expected):
        return True
    # PyTorch before 0.4 saved scalars with shape (1,).
    is_old_scalar = expected.shape == () and value.shape == (1,)
    return is_old_scalar or value.shape == expected.shape


def _check_values(path: str | Path, before: Initial, outcome: Outcome) -> None:
    """Check the types and the values of the entries that a network has just received."""
    network = before.network
    entries = outcome.attempt.entries
    unloaded = set(outcome.unloaded)
    loaded = {}
    for name, value in network.state_dict().items():
        if has_shape(value) and name not in unloaded and (name in entries or not _is_dispensable(name)):
            loaded[name] = value
    parameters = dict(network.named_parameters(remove_duplicate=False))
    buffers = {name: value for name, value in before.values.items() if name not in parameters}
    check_finite(path, loaded, buffers)
    stored = {name: entries[name] for name in loaded if has_shape(entries.get(name))}
    check_types(path, stored, loaded, parameters)

    # If the file has different values for the names of one shared tensor, only the last value is kept.
    overwritten = []
    for names in _names_of_tensors(loaded):
        differing = [name for name in names if name in stored and not holds(loaded[name], stored[name])]
        if differing and not all(holds(stored[differing[0]], stored[name]) for name in names if name in stored):
            overwritten += differing
    if overwritten:
        text = f"{path}: has different values for entries that share one tensor in the network"
        report_failed_checks(FailedCheck(f"{text}, {_in_short(overwritten)}; if they matter, check its options"))


def _doubt_repeated_conversion(path: str | Path, network: nn.Module, outcome: Outcome) -> None:
    """Report if hooks have changed the values in a file that :func:`save_weights` has written for this network."""
    state = network.state_dict() if outcome.converted else {}
    changed = []
    for name in outcome.converted:
        stored = outcome.attempt.entries.get(name)
        if not (has_shape(stored) and stored.shape == state[name].shape and stored.is_floating_point()):
            continue
        if not stored.float().allclose(state[name].float().cpu(), atol=1e-6):
            changed.append(name)
    if changed:
        text = f"{path}: was saved from this network, but its load hooks change {len(changed)} entries again"
        report_failed_checks(
            FailedCheck(
                f"{text}, {_in_short(changed)}; let the hooks convert only the weights of earlier versions",
                is_strong=True,
            )
        )


def _report_gaps(path: str | Path, before: Initial, outcome: Outcome) -> None:
    """Report the network's entries that were not loaded, and the file's entries that were not used."""
    network = before.network
    entries = outcome.attempt.entries
    state = network.state_dict()
    random = outcome.random
    if random:
        # A partial load is allowed only for a user's network, and only if the file otherwise fits.
        unloaded = {name: state[name] for name in outcome.unloaded}
        reshaped = {name: entries[name] for name in unloaded if not _has_shape_of(entries.get(name), state[name])}
        is_lazy = not all(map(has_shape, unloaded.values()))
        if getattr(network, "_foreign", ThirdPartyState()).order is None or outcome.unused or reshaped or is_lazy:
            raise _mismatch_error(path, _mismatch(reshaped, unloaded, ()))
        text = (
            f"{path}: weights of another network or other options: {len(random)} missing entries stay random, "
            f"{_in_short(random)}; check the network's options, or load them where the network is built"
        )
        report_failed_checks(FailedCheck(text, is_strong=True))
    elif outcome.unloaded:
        text = f"{path}: lacks {len(outcome.unloaded)} entries, which keep their initial values"
        if any(name in entries for name in outcome.unloaded):
            text = f"{path}: the network does not load {len(outcome.unloaded)} entries, which keep their initial values"
        report_failed_checks(FailedCheck(f"{text}: {_in_short(outcome.unloaded)}"))

    if outcome.unused:
        unused = [_PYTORCH_WRAPPERS.sub("", name) for name in outcome.unused]
        text = f"{path}: the network does not use {len(unused)} of its entries, {_in_short(unused)}"
        report_failed_checks(FailedCheck(f"{text}; if they matter, check its options"))

    extra_states = [name for name in state if is_extra_state(name) and name not in entries]
    is_renamed = any(is_extra_state(name) and name not in state for name in entries)
    if extra_states and not is_renamed:
        text = (
            f"{path}: {len(extra_states)} extra states are missing or unreadable and keep their initial values, "
            f"{_in_short(extra_states)}"
        )
        report_failed_checks(
            FailedCheck(f"{text}; if they matter, save a state dict in which they are tensors or plain values")
        )
