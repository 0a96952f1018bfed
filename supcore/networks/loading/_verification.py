"""Load a state dict, and verify from the network's values which of its entries were loaded.

A successful call of ``load_state_dict`` is no proof, because hooks and overrides can skip any entry. An entry that
equals the file's entry of the same name was loaded. Any other entry was either converted by a hook or not loaded. To
distinguish these cases, the load is repeated with modified file values and with modified initial values.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import chain
from pathlib import Path
from typing import Any, TypeGuard

import torch
from torch import Tensor, nn

from supcore.errors import SupError, sanitized
from supcore.networks.loading._conversions import BATCH_COUNTER, cast
from supcore.networks.loading._entries import has_shape, is_extra_state, memory_of
from supcore.running.device import forked_random_state

_UNKNOWN_NAME = "entry_that_no_module_has"


@dataclass(frozen=True)
class Attempt:
    """One way to pass the entries of a file to a network.

    Attributes:
        load: passes entries to a ``load_state_dict`` method. It may raise any exception.
        entries: the argument of ``load``. The names include the prefix of the module that receives them.
        prefix: the prefix of the receiving module; empty if the network itself receives the entries.
        absent: the network's entries that the file is known to lack.
        unused: the file's entries that are known to be left out.
        is_last_resort: whether the attempt is made only if all earlier attempts fail.
    """

    load: Callable[[Mapping[str, Any]], object]
    entries: Mapping[str, Any]
    prefix: str = ""
    absent: Sequence[str] = ()
    unused: Sequence[str] = ()
    is_last_resort: bool = False


@dataclass
class Outcome:
    """The verified result of an attempt.

    Attributes:
        attempt: the attempt.
        unloaded: the network's entries that did not receive their values from the file.
        defaults: the unloaded entries that a hook has explicitly set to their initial values.
        converted: the network's entries that hooks have renamed or computed.
        unused: the file's entries that had no effect.
    """

    attempt: Attempt
    unloaded: list[str] = field(default_factory=list)
    defaults: list[str] = field(default_factory=list)
    converted: list[str] = field(default_factory=list)
    unused: list[str] = field(default_factory=list)

    @property
    def gaps(self) -> tuple[int, int]:
        """The numbers of unloaded and of unused entries. The attempt with the smallest tuple is the best."""
        return len(self.unloaded), len(self.unused)


class Snapshot:
    """The state of a network before a load.

    Attributes:
        network: the network.
        values: a copy of each dense tensor in its state dict, on the CPU.
    """

    def __init__(self, network: nn.Module) -> None:
        self.network = network
        copies: dict[object, Tensor] = {}

        def copy_of(tensor: Tensor) -> Tensor:
            memory = memory_of(tensor) or object()
            if memory not in copies:
                copies[memory] = tensor.detach().to("cpu", copy=True)
            return copies[memory]

        # Hooks can make the state dict differ from the parameters and buffers.
        state = network.state_dict()
        tensors = list(chain(network.parameters(), network.buffers()))
        self.values = {name: copy_of(value) for name, value in state.items() if _is_dense(value)}
        self._dense = [(tensor, copy_of(tensor)) for tensor in tensors if _is_dense(tensor)]
        self._lazy = [(tensor, type(tensor), tensor.data) for tensor in tensors if not has_shape(tensor)]
        self._attributes: list[tuple[dict[str, Any], dict[str, Any]]] = []
        for layer in network.modules():
            for attributes in (vars(layer), layer._parameters, layer._buffers, layer._modules):
                if isinstance(attributes, dict):  # TorchScript has containers of its own
                    self._attributes.append((attributes, dict(attributes)))

    @torch.no_grad()
    def restore(self) -> None:
        """Restore the attributes of every layer, and the values of all parameters and buffers."""
        for attributes, initial in self._attributes:
            attributes.clear()
            attributes.update(initial)
        for tensor, kind, data in self._lazy:  # make the tensors of lazy modules uninitialized again
            tensor.data = data
            tensor.__class__ = kind
        for tensor, value in self._dense:
            if tensor.shape != value.shape or tensor.dtype != value.dtype:
                tensor.data = value.to(tensor.device, copy=True)
            elif not _are_equal(tensor, value):
                tensor.copy_(value)


def load_best(path: str | Path, before: Snapshot, attempts: Iterable[Attempt]) -> Outcome:
    """Load a file with the attempt that leaves the fewest entries unloaded or unused. Ties go to the first attempt.

    Args:
        path: the file, for messages.
        before: a snapshot of the network in its current state.
        attempts: at least one attempt, in order of preference.

    Raises:
        SupError: no attempt loads any entry. The first attempt's error is raised.
    """
    best = None
    errors = []
    for attempt in attempts:
        if attempt.is_last_resort and best is not None:
            break
        verification = _Verification(path, before, attempt)
        try:
            outcome = verification.outcome()
        except SupError as error:
            errors.append(error)
            before.restore()
            continue
        if outcome.gaps == (0, 0) and not verification.has_run_trials:
            return outcome
        before.restore()
        if best is None or outcome.gaps < best.gaps:
            best = outcome
        if best.gaps == (0, 0):
            break
    if best is None:
        raise errors[0]
    _run(path, best.attempt, best.attempt.entries)
    return best


def holds(entry: Any, value: Any) -> bool:
    """Whether an entry of a network equals a value from a file, after the conversion to the entry's type."""
    if not (_is_dense(entry) and _is_dense(value)):
        return False
    # PyTorch before 0.4 saved scalars with shape (1,).
    if entry.shape == () and value.shape == (1,):
        value = value[0]
    return _are_equal(entry, cast(value, entry.dtype))


def _run(path: str | Path, attempt: Attempt, entries: Mapping[str, Any]) -> None:
    """Load entries, and convert any exception to a ``SupError`` with a one-line message."""
    try:
        attempt.load(entries)
    except SupError:
        raise
    except Exception as error:  # a user's hooks or `set_extra_state` may raise any exception
        reason = sanitized(" ".join(str(error).split()) or type(error).__name__, 300)
        raise SupError(f"{path}: the network's load_state_dict failed ({reason}); check its options") from error


class _Verification:
    """Runs one attempt, and determines its outcome.

    Attributes:
        has_run_trials: whether additional trial loads have overwritten the attempt's result in the network.
    """

    def __init__(self, path: str | Path, before: Snapshot, attempt: Attempt) -> None:
        self._path = path
        self._before = before
        self._network = before.network
        self._attempt = attempt
        self._device = next((each.device for each in self._network.parameters()), torch.device("cpu"))
        self._differing: dict[str, Tensor] = {}  # entries whose value after loading differs from the file's
        self.has_run_trials = False

    def outcome(self) -> Outcome:
        """Run the attempt, and compare the network with the file.

        Raises:
            SupError: the attempt fails, or loads none of the network's entries.
        """
        attempt = self._attempt
        with forked_random_state(self._device):
            _run(self._path, attempt, attempt.entries)
        state = self._network.state_dict()
        outcome = Outcome(attempt, unused=list(attempt.unused))

        # Compare each entry of the network with the file's entry of the same name.
        names = [name for name, value in state.items() if isinstance(value, Tensor) and not _is_unverified(name)]
        unloaded = set(attempt.absent)
        for name in names:
            if not _is_dense(state[name]):  # for example, the weight of a lazy module may still be uninitialized
                unloaded.add(name)
            elif name not in unloaded and not holds(state[name], attempt.entries.get(name)):
                self._differing[name] = state[name].detach().to("cpu", copy=True)

        # Determine whether the differing entries were converted by a hook or were not loaded.
        if self._differing:
            unloaded.update(self._trace_differing(outcome))
        outcome.unloaded = [name for name in names if name in unloaded]
        if names and outcome.unloaded == names:
            raise SupError(
                f"{self._path}: the network's load_state_dict loads none of its entries; check that method, its hooks "
                "and the network's options"
            )

        optional = tuple(getattr(self._network, "optional_weights", ()))
        further = [name for name, value in attempt.entries.items() if has_shape(value) and name not in state]
        further = [name for name in further if not (name.startswith(optional) or _is_unverified(name))]
        if further:
            outcome.unused += self._ignored(further, outcome.converted)
        return outcome

    def _trace_differing(self, outcome: Outcome) -> list[str]:
        """Return the differing entries that were not loaded, and fill in ``converted`` and ``defaults``."""
        # Hooks may branch on integers, such as a version, so these are varied only if the network may have copied them.
        integer_shapes = {value.shape for value in self._differing.values() if not value.is_floating_point()}
        other_file = dict(self._attempt.entries)
        for name, value in other_file.items():
            if has_shape(value) and (value.is_floating_point() or value.shape in integer_shapes):
                other_file[name] = _varied(value)
        initial = self._before.values
        with_other_file = self._trial(other_file) or initial
        with_other_start = self._trial(self._attempt.entries, varies_start=True) or self._differing

        unloaded = []
        for name, value in self._differing.items():
            follows_file = ~_equal_elements(value, with_other_file.get(name))
            follows_start = ~_equal_elements(value, with_other_start.get(name))
            if (follows_start & ~follows_file).any():
                unloaded.append(name)
            elif follows_file.any() or not _are_equal(value, initial.get(name)) or not value.numel():
                outcome.converted.append(name)
            else:
                unloaded.append(name)
                outcome.defaults.append(name)
        return unloaded

    def _ignored(self, further: Sequence[str], converted: Sequence[str]) -> list[str]:
        """Return the entries in ``further``, which only the file contains, that have no effect on the network."""
        entries = self._attempt.entries
        if self._trial({**entries, self._attempt.prefix + _UNKNOWN_NAME: torch.zeros(1)}) is None:
            return []  # the load rejects unknown names, so a hook must have handled the additional entries

        # Renamed entries are recognized by their values. The others have no effect if the result is equal without them.
        results = {name: self._differing[name] for name in converted}
        others = []
        for name in further:
            same_shape = (value for value in results.values() if value.shape == entries[name].shape)
            if not any(holds(value, entries[name]) for value in same_shape):
                others.append(name)
        without = self._trial({name: entries[name] for name in entries if name not in others}, varies_start=True)
        if without is None or not all(_are_equal(value, without.get(name)) for name, value in results.items()):
            return []
        return others

    def _trial(self, entries: Mapping[str, Any], *, varies_start: bool = False) -> dict[str, Tensor] | None:
        """Repeat the load, and return the new values of the differing entries; None if the load fails.

        Args:
            entries: the entries to load instead of the attempt's entries.
            varies_start: whether to change the initial values of the differing entries, and the random seed.
        """
        self.has_run_trials = True
        self._before.restore()
        try:
            with forked_random_state(self._device, torch.initial_seed() + 1 if varies_start else None):
                if varies_start:
                    for value in self._differing_entries().values():
                        value.detach().copy_(_varied(value))
                self._attempt.load(entries)
        except Exception:  # the user's hooks may raise any exception for unexpected values
            return None
        return {name: value.detach().to("cpu", copy=True) for name, value in self._differing_entries().items()}

    def _differing_entries(self) -> dict[str, Tensor]:
        """Return the network's current tensors for the entries that differed from the file after loading."""
        state = self._network.state_dict()
        return {name: state[name] for name in self._differing if _is_dense(state.get(name))}


def _is_unverified(name: str) -> bool:
    """Return whether verification skips an entry: a batch counter (unused in prediction) or an opaque extra state."""
    return name.endswith(BATCH_COUNTER) or is_extra_state(name)


def _is_dense(value: Any) -> TypeGuard[Tensor]:
    """Whether a value is a tensor whose elements can be read and compared."""
    return has_shape(value) and value.layout == torch.strided and not (value.is_quantized or value.is_meta)


def _varied(value: Tensor) -> Tensor:
    """Return a tensor of the same dtype and shape in which every finite element has a different value."""
    if not value.is_floating_point():
        return (value == 0).to(value.dtype)
    return (2 * value.float().abs() + 1).to(value.dtype)


def _equal_elements(first: Tensor, second: Tensor | None) -> Tensor:
    """Compare two tensors elementwise on the CPU. NaN equals NaN; tensors of different shape or dtype are unequal."""
    if second is None or first.shape != second.shape or first.dtype != second.dtype:
        return torch.tensor(False, device="cpu")
    first = first.cpu()
    second = second.cpu()
    return (first == second) | (first.isnan() & second.isnan())


def _are_equal(first: Tensor, second: Tensor | None) -> bool:
    """Return whether two tensors are equal as in :func:`_equal_elements`, with ``torch.equal`` as a fast path."""
    if second is not None and first.dtype == second.dtype and first.cpu().equal(second.cpu()):
        return True
    return bool(_equal_elements(first, second).all())
