"""Load a state dict, and verify from the network's values which of its entries were loaded.

A call of ``load_state_dict`` *fails* if it raises an error, leaves a weight at its random initial value, or ignores a
file entry that has the name and shape of one of the network's tensors. The first call that does not fail determines the
network's state.

An entry that equals the file's entry of the same name was loaded. Any other entry was either converted by a hook or not
loaded. To distinguish these cases, trial loads use modified file values and modified initial values. The network's
complete state is restored after the trials.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import Path
from typing import Any, TypeGuard

import torch
from torch import Tensor, nn

from supcore.errors import SupError, sanitized
from supcore.networks.custom.builders import build_own
from supcore.networks.custom.environment import building_on
from supcore.networks.loading.dtypes import BATCH_COUNTER, cast
from supcore.networks.loading.entries import has_shape, is_extra_state, memory_of
from supcore.networks.snapshot import Snapshot
from supcore.networks.third_party import ThirdPartyState
from supcore.utils.runtime.device import forked_random_state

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
        is_own: whether this is a plain call of the module's own ``load_state_dict``, with the names in the file.
    """

    load: Callable[[Mapping[str, Any]], object]
    entries: Mapping[str, Any]
    prefix: str = ""
    absent: Sequence[str] = ()
    unused: Sequence[str] = ()
    is_own: bool = False


@dataclass
class Outcome:
    """The verified result of an attempt.

    Attributes:
        attempt: the attempt.
        unloaded: the network's entries that did not receive their values from the file.
        random: the unloaded parameters whose values may be random.
        converted: the network's entries that hooks have renamed or computed.
        unused: the file's entries that had no effect.
        side_entries: the file's additional entries, if they affect a part of the network outside its state dict.
    """

    attempt: Attempt
    unloaded: list[str] = field(default_factory=list)
    random: list[str] = field(default_factory=list)
    converted: list[str] = field(default_factory=list)
    unused: list[str] = field(default_factory=list)
    side_entries: dict[str, Any] = field(default_factory=dict)


class Initial:
    """The state of a network before a load.

    Attributes:
        network: the network.
        values: a copy of each dense tensor in its state dict, on the CPU.
    """

    def __init__(self, network: nn.Module) -> None:
        self.network = network
        self._snapshot = Snapshot(network)
        # Reuse the snapshot's copies. Hooks can make the state dict differ from the parameters and buffers.
        copies = {memory_of(tensor): copy for tensor, copy in self._snapshot._tensors if memory_of(tensor)}
        self.values: dict[str, Tensor] = {}
        for name, value in network.state_dict().items():
            if _is_dense(value):
                copy = copies.get(memory_of(value))
                self.values[name] = value.detach().to("cpu", copy=True) if copy is None else copy

    def restore(self) -> None:
        """Return the network to this state."""
        self._snapshot.restore()

    def may_be_random(self, name: str, elements: Tensor | None = None) -> bool:
        """Return whether the initial values of a parameter, or the elements in a boolean mask, may be random."""
        if name not in self.values:  # the parameter of a lazy module
            return True
        values = self.values[name]
        if elements is None or elements.shape != values.shape:
            elements = torch.ones_like(values, dtype=torch.bool)
        if self._rebuilt is None:  # without a builder, only constants are known not to be random
            distinct = values[elements].unique().tolist()
            is_constant = len(distinct) == 1 and (int(elements.sum()) > 1 or distinct[0] in (0, 1))
            return bool(distinct) and not is_constant
        rebuilt = self._rebuilt.get(name)
        if not _is_dense(rebuilt) or rebuilt.shape != values.shape:
            return True
        return not values[elements].allclose(rebuilt.cpu()[elements], atol=1e-6)

    @cached_property
    def _rebuilt(self) -> Mapping[str, Any] | None:
        """The state dict of a user's network that is built a second time; None if its builder is unknown."""
        network: Any = self.network
        order = getattr(network, "_foreign", ThirdPartyState()).order
        if order is None:
            return None
        device = network.device
        with forked_random_state(device, torch.initial_seed() + 1), building_on(device, awaits_weights=True):
            return build_own(network.architecture, order.options).state_dict()


def load_first(
    path: str | Path, before: Initial, attempts: Iterable[Attempt], is_complete: Callable[[Outcome], bool]
) -> Outcome:
    """Load a file with the first attempt that does not fail, or else with the one that leaves the fewest gaps.

    Args:
        path: the file, for messages.
        before: the network in its current state.
        attempts: at least one attempt, in order of preference.
        is_complete: returns whether an outcome, whose state the network has, lacks nothing that the file provides.

    Raises:
        SupError: no attempt loads any entry. The error of the first attempt that matches names is raised.
    """
    failed = []
    errors = []
    for attempt in attempts:
        try:
            outcome = _Verification(path, before, attempt).outcome()
        except SupError as error:
            errors.append((attempt.is_own, error))
        else:
            if not outcome.random and is_complete(outcome):
                return outcome
            failed.append(outcome)
        before.restore()
    if not failed:
        _, first_error = min(errors, key=lambda each: each[0])
        raise first_error
    best = min(failed, key=lambda each: (len(each.unloaded), len(each.unused), each.attempt.is_own))
    with forked_random_state(_device_of(before.network)):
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


def _device_of(network: nn.Module) -> torch.device:
    return next((parameter.device for parameter in network.parameters()), torch.device("cpu"))


class _Verification:
    """Runs one attempt, and determines its outcome."""

    def __init__(self, path: str | Path, before: Initial, attempt: Attempt) -> None:
        self._path = path
        self._before = before
        self._network = before.network
        self._attempt = attempt
        self._device = _device_of(self._network)
        self._differing: dict[str, Tensor] = {}  # entries whose value after loading differs from the file's
        self._defaults: set[str] = set()  # unloaded entries that a hook has explicitly set to their initial values
        self._loaded: Snapshot | None = None  # the result of the attempt, once a trial has overwritten it

    def outcome(self) -> Outcome:
        """Run the attempt, and compare the network with the file. The network keeps the state of this one call.

        Raises:
            SupError: the attempt raises an error, or loads none of the network's entries.
        """
        with forked_random_state(self._device):
            _run(self._path, self._attempt, self._attempt.entries)
        outcome = self._compare()
        if self._loaded is not None:
            self._loaded.restore()
        return outcome

    def _compare(self) -> Outcome:
        attempt = self._attempt
        state = self._network.state_dict()
        parameters = dict(self._network.named_parameters(remove_duplicate=False))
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
            unloaded.update(self._trace_differing(outcome, parameters))
        outcome.unloaded = [name for name in names if name in unloaded]
        if names and outcome.unloaded == names:
            raise SupError(
                f"{self._path}: the network's load_state_dict loads none of its entries; check that method, its hooks "
                "and the network's options"
            )
        outcome.random = [name for name in outcome.unloaded if name in parameters and self._is_random(name)]

        optional = tuple(getattr(self._network, "optional_weights", ()))
        further = [name for name in attempt.entries if name not in state]
        further = [name for name in further if not (name.startswith(optional) or _is_unverified(name))]
        if further:
            self._trace_further(further, outcome)
        return outcome

    def _is_random(self, name: str) -> bool:
        """Return whether an unloaded parameter may have a random value."""
        if name in self._defaults and getattr(self._network, "_foreign", ThirdPartyState()).order is None:
            return False
        initial = self._before.values.get(name)
        is_drawn_again = name in self._differing and not _are_equal(self._differing[name], initial)
        return is_drawn_again or self._before.may_be_random(name)

    def _trace_differing(self, outcome: Outcome, parameters: Mapping[str, Tensor]) -> list[str]:
        """Return the differing entries that were not loaded, and list the others in ``outcome.converted``."""
        # Hooks may branch on integers, such as a version, so these are varied only if the network may have copied them.
        integer_shapes = {value.shape for value in self._differing.values() if not value.is_floating_point()}
        other_file = dict(self._attempt.entries)
        for name, value in other_file.items():
            if has_shape(value) and (value.is_floating_point() or value.shape in integer_shapes):
                other_file[name] = _varied(value)
        initial = self._before.values
        with_other_file = self._differing_values() if self._trial(other_file) else initial
        has_other_start = self._trial(self._attempt.entries, varies_start=True)
        with_other_start = self._differing_values() if has_other_start else self._differing

        unloaded: list[str] = []
        for name, value in self._differing.items():
            follows_file = ~_equal_elements(value, with_other_file.get(name))
            stays = ~_equal_elements(value, with_other_start.get(name)) & ~follows_file
            if stays.any():
                # A hook may fill a part of a tensor, such as three channels of a kernel whose fourth is zero.
                is_filled = follows_file.any() and not (name in parameters and self._before.may_be_random(name, stays))
                (outcome.converted if is_filled else unloaded).append(name)
            elif follows_file.any() or not _are_equal(value, initial.get(name)) or not value.numel():
                outcome.converted.append(name)
            else:
                unloaded.append(name)
                self._defaults.add(name)
        return unloaded

    def _trace_further(self, further: Sequence[str], outcome: Outcome) -> None:
        """Determine the effect of the entries that only the file contains, and record it in ``outcome``."""
        entries = self._attempt.entries
        # Renamed entries are recognized by their values.
        results = [self._differing[name] for name in outcome.converted]
        others = [name for name in further if not any(holds(value, entries[name]) for value in results)]
        if not others:
            return
        is_lenient = self._trial({**entries, self._attempt.prefix + _UNKNOWN_NAME: torch.zeros(1)})

        # Load the file with and without the other entries, from the same initial values.
        snapshots = []
        in_state_dict: set[int] = set()
        for trial_entries in (entries, {name: entries[name] for name in entries if name not in others}):
            if self._trial(trial_entries, varies_start=True):
                snapshots.append(Snapshot(self._network))
                in_state_dict.update(map(id, self._network.state_dict(keep_vars=True).values()))
        if len(snapshots) < 2:  # the load requires these entries
            outcome.side_entries = {name: entries[name] for name in others if not outcome.converted}
        elif not snapshots[0].equals(snapshots[1], frozenset(in_state_dict)):
            outcome.side_entries = {name: entries[name] for name in others}
        elif is_lenient and snapshots[0].equals(snapshots[1]):  # a strict load has dropped the entries on purpose
            outcome.unused += [name for name in others if has_shape(entries[name])]

    def _trial(self, entries: Mapping[str, Any], *, varies_start: bool = False) -> bool:
        """Repeat the load from the initial state, and return whether it raised no error.

        Args:
            entries: the entries to load instead of the attempt's entries.
            varies_start: whether to change the initial values of the differing entries, and the random seed.
        """
        if self._loaded is None:
            self._loaded = Snapshot(self._network)
        self._before.restore()
        try:
            with forked_random_state(self._device, torch.initial_seed() + 1 if varies_start else None):
                if varies_start:
                    for value in self._differing_entries().values():
                        value.detach().copy_(_varied(value))
                self._attempt.load(entries)
        except Exception:  # the user's hooks may raise any exception for unexpected values
            return False
        return True

    def _differing_values(self) -> dict[str, Tensor]:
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
