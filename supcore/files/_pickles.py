"""Read a pickle that anybody may have written, in time and memory that are in proportion to its length.

Python's unpickler can be kept from importing what a file names. But a few bytes still make it allocate gigabytes,
change the classes that it was given, or hash nested tuples forever. So ``pickletools`` parses the instructions, and
this module follows them.
"""

import pickletools
from collections.abc import Callable, Mapping
from io import BytesIO
from typing import Any

MOST_INSTRUCTIONS = 10_000_000  # a state dict takes about 30 for each tensor
_MOST_PARTS_OF_A_KEY = 64
_COPIES_PER_BYTE = 8  # elements that calls may receive, for each byte of the pickle

# Instructions whose argument is their value.
_LITERALS = {"INT", "BININT", "BININT1", "BININT2", "LONG1", "BINFLOAT", "SHORT_BINBYTES", "BINBYTES"}
_LITERALS |= {"SHORT_BINUNICODE", "BINUNICODE"}
_CONSTANTS = {"NONE": None, "NEWTRUE": True, "NEWFALSE": False, "EMPTY_TUPLE": ()}
_EMPTY = {"EMPTY_LIST": list, "EMPTY_DICT": dict, "EMPTY_SET": set}
# How many values these instructions take from the stack; their relatives take all since the last mark.
_TAKEN = {"TUPLE1": 1, "TUPLE2": 2, "TUPLE3": 3, "APPEND": 1, "SETITEM": 2}
# Protocol 2 has the names of Python 2.
_PYTHON_2_NAMES = {"builtins.long": "builtins.int", "builtins.unicode": "builtins.str"}
_PYTHON_2_MODULES = {"__builtin__": "builtins", "copy_reg": "copyreg"}


class ForbiddenError(Exception):
    """A pickle asks for something that could run code. The message is its name, or empty."""


def unpickle(
    stream: BytesIO,
    allowed: Mapping[str, Any],
    persistent: Callable[[Any], Any],
    set_state: Callable[[Any, Any], None],
) -> Any:
    """The value of the next pickle in a stream, which is left behind its end.

    Args:
        stream: in memory, since a file would allocate any length that it is asked to read.
        allowed: what stands for each name that the pickle may use, such as ``collections.OrderedDict``. Only these
            values are ever called.
        persistent: returns the object for an identifier that refers to something outside of the pickle.
        set_state: gives an object the state that the pickle has for it.

    Raises:
        ForbiddenError: the pickle has another name.
        Exception: of almost any kind, if it is damaged.
    """
    machine = _Machine(allowed, persistent, set_state)
    begin = stream.tell()
    for count, (instruction, argument, _) in enumerate(pickletools.genops(stream)):
        if count == MOST_INSTRUCTIONS:
            raise ValueError(f"it has more than {MOST_INSTRUCTIONS} parts beside its tensors")
        machine.most_copies = _COPIES_PER_BYTE * (stream.tell() - begin)
        machine.follow(instruction.name, argument)
    return machine.stack.pop()


def checked_key(key: Any) -> Any:
    """A key of a dictionary or a member of a set, if it is quick to hash and shares its hash with few others."""
    waiting = [key]
    for _ in range(_MOST_PARTS_OF_A_KEY):
        part = waiting.pop()
        if isinstance(part, tuple):
            waiting += part[:_MOST_PARTS_OF_A_KEY]
        elif isinstance(part, int) and part.bit_length() > 64:
            break
        if not waiting:
            return key
    raise ValueError("a key is too large")


class _Machine:
    """The stack and the memo of one pickle. The arguments are those of :func:`unpickle`."""

    def __init__(
        self, allowed: Mapping[str, Any], persistent: Callable[[Any], Any], set_state: Callable[[Any, Any], None]
    ) -> None:
        self.allowed = allowed
        self.persistent = persistent
        self.set_state = set_state
        self.stack: list[Any] = []
        self.most_copies = 0
        self._copies = 0
        self._marks: list[int] = []
        self._memo: dict[int, Any] = {}
        self._callable: set[int] = set()  # the identities of the allowed values that the pickle has named

    def follow(self, name: str, argument: Any) -> None:
        """Follow one instruction, by its name in ``pickletools``."""
        stack = self.stack
        if name in ("BINPUT", "LONG_BINPUT"):
            self._memo[argument] = stack[-1]
        elif name == "MEMOIZE":
            self._memo[len(self._memo)] = stack[-1]
        elif name in ("BINGET", "LONG_BINGET"):
            stack.append(self._memo[argument])
        elif name in _LITERALS:
            stack.append(argument)
        elif name in _CONSTANTS:
            stack.append(_CONSTANTS[name])
        elif name in _EMPTY:
            stack.append(_EMPTY[name]())
        elif name in ("SHORT_BINSTRING", "BINSTRING"):  # Python 2 has one type for text and for bytes
            stack.append(argument.encode("latin-1").decode("utf-8", "surrogateescape"))
        elif name == "MARK":
            self._marks.append(len(stack))
        elif name in ("TUPLE", "TUPLE1", "TUPLE2", "TUPLE3"):
            stack.append(tuple(self._take(_TAKEN.get(name))))
        elif name in ("APPEND", "APPENDS", "SETITEM", "SETITEMS", "ADDITEMS"):
            self._fill(name, self._take(_TAKEN.get(name)))
        elif name == "GLOBAL":
            stack.append(self._find(*argument.split(" ", 1)))
        elif name == "STACK_GLOBAL":
            stack.append(self._find(*self._take(2)))
        elif name in ("REDUCE", "NEWOBJ"):
            function, arguments = self._take(2)
            stack.append(self._call(function, arguments, is_new=name == "NEWOBJ"))
        elif name == "BUILD":
            state = stack.pop()
            self._count(state if isinstance(state, tuple) else (state,))
            self.set_state(stack[-1], state)
        elif name == "BINPERSID":
            stack.append(self.persistent(stack.pop()))
        elif name not in ("PROTO", "FRAME", "STOP"):
            raise ForbiddenError

    def _take(self, count: int | None) -> list[Any]:
        """Remove some values from the top of the stack; without a count, all since the last mark."""
        first = self._marks.pop() if count is None else len(self.stack) - count
        if not 0 <= first <= len(self.stack):
            raise ValueError("an instruction lacks its values")
        values = self.stack[first:]
        del self.stack[first:]
        return values

    def _fill(self, name: str, values: list[Any]) -> None:
        """Put values into the list, dictionary or set at the top of the stack."""
        container = self.stack[-1]
        if name.startswith("APPEND") and isinstance(container, list):
            list.extend(container, values)
        elif name.startswith("SETITEM") and isinstance(container, dict):
            for key, value in zip(values[::2], values[1::2], strict=True):
                container[checked_key(key)] = value
        elif name == "ADDITEMS" and isinstance(container, set):
            set.update(container, map(checked_key, values))
        else:
            raise ForbiddenError

    def _find(self, module: str, name: str) -> Any:
        """What stands for a name. Nothing is imported."""
        if not (isinstance(module, str) and isinstance(name, str)):
            raise ValueError("a name is no text")
        path = f"{_PYTHON_2_MODULES.get(module, module)}.{name}"
        path = _PYTHON_2_NAMES.get(path, path)
        if path not in self.allowed:
            raise ForbiddenError(path)
        self._callable.add(id(self.allowed[path]))
        return self.allowed[path]

    def _call(self, function: Any, arguments: Any, is_new: bool) -> Any:
        """Call an allowed value. With ``is_new``, a class makes an instance without initializing it."""
        if id(function) not in self._callable:
            raise ForbiddenError
        if not isinstance(arguments, tuple):
            raise ValueError("the arguments of a call are no tuple")
        self._count(arguments)
        if is_new and isinstance(function, type):
            return function.__new__(function, *arguments)
        return function(*arguments)

    def _count(self, arguments: tuple[Any, ...]) -> None:
        """Count what a call may copy. Otherwise, a pickle could have one long list copied a million times."""
        values = list(arguments)
        for argument in arguments:
            if isinstance(argument, tuple):
                values += argument[:2]  # a state may be a pair of dictionaries
        self._copies += len(values)
        for value in values:
            if isinstance(value, str | bytes | tuple | list | dict | set):
                self._copies += len(value)
        if self._copies > self.most_copies:
            raise ValueError("it would unpack to far more than its size")
