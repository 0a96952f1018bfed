"""List the state dicts and the pickled modules in the content of a PyTorch file, however they are nested.

The content is not trusted. It may contain cycles, and a few bytes may refer to one container millions of times.
"""

from collections import deque
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from supcore.errors import SupError
from supcore.networks.loading.entries import is_extra_state, is_placeholder, is_tensor

# Keys under which checkpoints usually store their weights. GwcNet's files use "model".
USUAL_KEYS = ("state_dict", "model")

_MOST_LEVELS = 32  # maximum nesting depth of the containers around a state dict
_MOST_MODULE_LEVELS = 128
_LONGEST_KEY = 256  # longer dictionary keys are truncated to this many characters
# A shared submodule is listed once per path that leads to it, so a small file can yield a huge state dict.
_MOST_CHARACTERS = 2**25  # limit on the total length of the entry names of all pickled modules
_CHARACTERS_PER_ENTRY = 64  # overhead that each entry adds to the character count
_MODULE_PARTS = ("_parameters", "_buffers", "_modules")
# Pickles from torch.compile and torch.fx store the module as the first argument of these callables.
_MODULE_WRAPPERS = (".OptimizedModule", ".reduce_graph_module")


@dataclass(frozen=True, eq=False)
class Candidate:
    """A mapping in a file that may be the weights of a network.

    Attributes:
        place: the keys, indices and attribute names that lead to the mapping.
        entries: the values by name, not yet validated.
        metadata: the ``_metadata`` of a state dict, not yet validated.
        is_module: whether the entries are the parameters and persistent buffers of a pickled module.
        is_mixed: whether other values, such as an epoch, are stored between the tensors.
    """

    place: tuple[str, ...]
    entries: Mapping[str, Any]
    metadata: Any = None
    is_module: bool = False
    is_mixed: bool = False

    @property
    def name(self) -> str:
        """The location in the file as a dotted path, in the format of the argument ``key``."""
        return ".".join(self.place)


def find_candidates(path: str | Path, content: Any, key: str | None) -> list[Candidate]:
    """Return all candidate state dicts in the content of a file, at most one per location.

    Args:
        path: the file, for messages.
        content: the result of ``read_torch``, with placeholders for unknown objects.
        key: the entry that the user has chosen. It is searched even if another entry refers to the same object.

    Raises:
        SupError: pickled modules exceed the limits on size or nesting.
    """
    modules = _Modules(path)
    candidates: dict[tuple[str, ...], Candidate] = {}
    first_visits: dict[tuple[int, str], Candidate | None] = {}
    waiting: deque[tuple[tuple[str, ...], Any, Any]] = deque([((), content, None)])
    while waiting:
        place, value, metadata = waiting.popleft()
        branch = place[0] if place and place[0] in (*USUAL_KEYS, key) else ""
        visit = (id(value), branch)
        if visit not in first_visits:
            first_visits[visit] = _candidate(place, value, metadata, modules)
            found = first_visits[visit]
            if (found is None or found.is_mixed) and len(place) < _MOST_LEVELS:
                waiting += _children(place, value)
        found = first_visits[visit]
        if found is not None and place not in candidates:
            candidates[place] = Candidate(place, found.entries, found.metadata, found.is_module, found.is_mixed)
    return list(candidates.values())


def _candidate(place: tuple[str, ...], value: Any, metadata: Any, modules: _Modules) -> Candidate | None:
    """Return a value as a :class:`Candidate` if it is a state dict or a pickled module; otherwise None."""
    if _module_attributes(value) is not None:
        entries = modules.state_dict(value)
        return Candidate(place, entries, is_module=True) if any(map(is_tensor, entries.values())) else None
    if not isinstance(value, dict) or not all(isinstance(name, str) for name in value):
        return None

    count = sum(is_tensor(entry) or is_extra_state(name) for name, entry in value.items())
    # An unknown object with a name like `conv.weight` is a weight that cannot be read, and must be reported.
    unknown = sum("." in name[:_LONGEST_KEY] and _is_unknown(name, entry) for name, entry in value.items())
    if count == 0 or 2 * (count + unknown) < len(value):
        return None
    return Candidate(place, value, getattr(value, "_metadata", metadata), is_mixed=count + unknown < len(value))


def _is_unknown(name: str, entry: Any) -> bool:
    """Whether an entry is a placeholder for something other than a tensor, a module or an extra state."""
    if not is_placeholder(entry) or entry.is_tensor or is_extra_state(name):
        return False
    return _module_attributes(entry) is None


def _children(place: tuple[str, ...], value: Any) -> Iterator[tuple[tuple[str, ...], Any, Any]]:
    """Yield the containers within a value, each with its location and the ``_metadata`` that is stored next to it."""
    if is_placeholder(value):
        # The items and attributes of an object are addressed like those of a dictionary.
        metadata = None
        for part in value.contents:
            if isinstance(part, dict):
                metadata = part.get("_metadata", metadata)
        for part in value.contents:
            yield place, part, metadata
        return

    items: Iterable[tuple[Any, Any]] = ()
    if isinstance(value, dict) and "param_groups" in value:
        items = [(name, child) for name, child in value.items() if not _is_optimizer_part(name, child)]
    elif isinstance(value, dict):
        items = value.items()
    elif isinstance(value, list | tuple):
        items = enumerate(value)
    for name, child in items:
        if isinstance(child, dict | list | tuple) or is_placeholder(child):
            yield (*place, key_as_text(name)), child, None


def _is_optimizer_part(name: Any, value: Any) -> bool:
    """Whether an entry next to ``param_groups`` belongs to an optimizer, whose moments have the shapes of weights."""
    if name == "param_groups":
        return True
    if not isinstance(value, dict) or any(map(is_tensor, value.values())):
        return False
    # Optimizer state is grouped by parameter. Third-party optimizers add other groups, such as `slow_state`.
    return name == "state" or not any(isinstance(key, str) for key in value)


def key_as_text(key: Any) -> str:
    """Convert a dictionary key to a path component. Keys other than strings and integers become ``?``."""
    if isinstance(key, str):
        return key[:_LONGEST_KEY]
    return str(key) if isinstance(key, int) else "?"


# ---- pickled modules -------------------------------------------------------------------------------------------------
def _module_attributes(value: Any) -> dict[str, Any] | None:
    """Return the attributes of a pickled module, or of the module inside a wrapper; None for any other value."""
    if not is_placeholder(value):
        return None
    parts = value.contents[-3:]  # arguments, items and state
    if value.description.endswith(_MODULE_WRAPPERS) and parts and isinstance(parts[0], tuple) and parts[0]:
        inner = parts[0][0]
        parts = inner.contents[-3:] if is_placeholder(inner) else [inner]
    for part in parts:
        # For a class with __slots__, pickle stores the state as (attributes, slot values).
        attributes = part[0] if isinstance(part, tuple) and part else part
        if isinstance(attributes, dict) and all(isinstance(attributes.get(name), dict) for name in _MODULE_PARTS):
            return attributes
    return None


class _Modules:
    """Collects the state dicts of the pickled modules in one file, subject to a shared size limit."""

    def __init__(self, path: str | Path) -> None:
        self._path = path
        self._characters_left = _MOST_CHARACTERS

    def state_dict(self, module: Any) -> dict[str, Any]:
        """Return the parameters and persistent buffers of a module, under the names that ``state_dict()`` would use."""
        entries: dict[str, Any] = {}
        self._collect(module, "", (), entries)
        return entries

    def _collect(self, module: Any, prefix: str, parents: tuple[Any, ...], entries: dict[str, Any]) -> None:
        attributes = _module_attributes(module)
        if attributes is None:  # a layer with custom pickling, such as a quantized layer
            entries[prefix.removesuffix(".")] = module
            return
        if len(parents) > _MOST_MODULE_LEVELS:
            raise self._too_large()

        non_persistent = self._non_persistent_buffers(attributes)
        for part in ("_parameters", "_buffers"):
            for name, value in attributes[part].items():
                full_name = self._full_name(prefix, name)
                if value is not None and name not in non_persistent:
                    entries[full_name] = value
        parents = (*parents, module)
        for name, child in attributes["_modules"].items():
            full_name = self._full_name(prefix, name)
            if is_placeholder(child) and child not in parents:
                self._collect(child, f"{full_name}.", parents, entries)

    def _non_persistent_buffers(self, attributes: dict[str, Any]) -> set[Any]:
        names = attributes.get("_non_persistent_buffers_set", set())  # this attribute is missing before PyTorch 1.6
        if isinstance(names, set):
            return names
        # dill pickles a set as a call to a dill function whose argument is the list of members.
        arguments = names.contents[0] if is_placeholder(names) and names.contents else None
        if not (isinstance(arguments, tuple) and arguments and isinstance(arguments[0], list)):
            return set()
        return {self._full_name("", name) for name in arguments[0]}

    def _full_name(self, prefix: str, name: Any) -> str:
        full_name = prefix + (name if isinstance(name, str) else key_as_text(name))
        self._characters_left -= len(full_name) + _CHARACTERS_PER_ENTRY
        if self._characters_left < 0:
            raise self._too_large()
        return full_name

    def _too_large(self) -> SupError:
        return SupError(
            f"{self._path}: refused, its pickled modules are too large or too deeply nested; save the tensors alone, "
            "as torch.save(network.state_dict(), FILE) does"
        )
