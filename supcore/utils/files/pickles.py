"""Read an untrusted pickle, using time and memory proportional to its length.

Python's unpickler can be prevented from importing the names in a file. However, a few bytes can still make it allocate
gigabytes, modify the allowed classes, or hash nested tuples forever. This module therefore parses the instructions with
``pickletools`` and executes them itself.
"""

import pickletools
from collections.abc import Callable, Mapping
from io import BytesIO
from typing import Any

from supcore.utils.files.pickle_placeholder import Placeholder

MOST_INSTRUCTIONS = 10_000_000  # a state dict needs about 30 instructions per tensor
_MOST_PARTS_OF_A_KEY = 64
_LONGEST_NAME = 200  # module and class names are truncated to this many characters
_COPIES_PER_BYTE = 8  # limit on the total number of elements passed to calls, per byte of the pickle

# Instructions that push their argument onto the stack as a literal value.
_LITERALS = {"INT", "BININT", "BININT1", "BININT2", "LONG1", "BINFLOAT", "SHORT_BINBYTES", "BINBYTES"}
_LITERALS |= {"SHORT_BINUNICODE", "BINUNICODE", "BINUNICODE8", "UNICODE", "BINBYTES8", "BYTEARRAY8"}
_LITERALS |= {"LONG", "LONG4", "FLOAT"}
_CONSTANTS = {"NONE": None, "NEWTRUE": True, "NEWFALSE": False, "EMPTY_TUPLE": ()}
_EMPTY = {"EMPTY_LIST": list, "EMPTY_DICT": dict, "EMPTY_SET": set}
# The number of values that these instructions pop. TUPLE, APPENDS and the like pop all values since the last mark.
_TAKEN = {"TUPLE1": 1, "TUPLE2": 2, "TUPLE3": 3, "APPEND": 1, "SETITEM": 2}
_FILLED = {"APPEND": list, "APPENDS": list, "SETITEM": dict, "SETITEMS": dict, "ADDITEMS": set}
# Name prefixes of the PyTorch classes and functions that construct tensors.
_OF_TENSORS = ("torch._utils._rebuild_", "torch._tensor._rebuild_", "torch.nn.parameter.")
# Pickle protocol 2 uses Python 2 names, which are mapped to their Python 3 equivalents.
_PYTHON_2_NAMES = {"builtins.long": "builtins.int", "builtins.unicode": "builtins.str"}
_PYTHON_2_MODULES = {"__builtin__": "builtins", "copy_reg": "copyreg"}


class ForbiddenError(Exception):
    """A pickle refers to an object that could run code. The message is the object's name, or empty."""


def unpickle(
    stream: BytesIO,
    allowed: Mapping[str, Any],
    persistent: Callable[[Any], Any],
    set_state: Callable[[Any, Any], None],
    *,
    placeholders: bool = False,
) -> Any:
    """Read the next pickle from a stream and return its value, leaving the stream positioned after the pickle.

    Args:
        stream: an in-memory stream, because reading from a file would allocate any length that the pickle specifies.
        allowed: maps each name that the pickle may use, such as ``collections.OrderedDict``, to its implementation.
            Only these values are ever called.
        persistent: resolves a persistent ID, which refers to an object stored outside the pickle.
        set_state: applies the pickled state to an object.
        placeholders: whether a :class:`Placeholder` replaces every other name, and every object that the allowed
            values cannot construct.

    Raises:
        ForbiddenError: the pickle uses a name that is not allowed, and ``placeholders`` is false.
        Exception: of almost any type, if the pickle is damaged.
    """
    machine = _Machine(allowed, persistent, set_state, placeholders)
    begin = stream.tell()
    for count, (instruction, argument, _) in enumerate(pickletools.genops(stream)):
        if count == MOST_INSTRUCTIONS:
            raise ValueError(f"it has more than {MOST_INSTRUCTIONS} parts besides its tensors")
        machine.most_copies = _COPIES_PER_BYTE * (stream.tell() - begin)
        machine.follow(instruction.name, argument)
    return machine.stack.pop()


def checked_key(key: Any) -> Any:
    """Return a dict key or set member unchanged, or raise if it could be slow to hash or cause many collisions."""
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
    """A restricted pickle interpreter, with the stack and memo of one pickle. See :func:`unpickle` for arguments."""

    def __init__(
        self,
        allowed: Mapping[str, Any],
        persistent: Callable[[Any], Any],
        set_state: Callable[[Any, Any], None],
        placeholders: bool,
    ) -> None:
        self.allowed = allowed
        self.persistent = persistent
        self.set_state = set_state
        self.placeholders = placeholders
        self.stack: list[Any] = []
        self.most_copies = 0
        self._copies = 0
        self._marks: list[int] = []
        self._memo: dict[int, Any] = {}
        self._names: dict[int, str] = {}  # maps the id() of each allowed value that the pickle used to its name

    def follow(self, name: str, argument: Any) -> None:
        """Execute one pickle instruction, given its opcode name in ``pickletools``."""
        stack = self.stack
        if name in ("BINPUT", "LONG_BINPUT", "PUT"):
            self._memo[checked_key(argument)] = stack[-1]
        elif name == "MEMOIZE":
            self._memo[len(self._memo)] = stack[-1]
        elif name in ("BINGET", "LONG_BINGET", "GET"):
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
        elif name in ("POP", "POP_MARK"):  # written for a tuple that is part of a reference cycle
            self._take(1 if name == "POP" else None)
        elif name in _FILLED:
            self._fill(_FILLED[name], self._take(_TAKEN.get(name)))
        elif name == "BINPERSID":
            stack.append(self.persistent(stack.pop()))
        elif name == "BUILD":
            self._build(stack.pop())
        elif name not in ("PROTO", "FRAME", "STOP"):
            stack.append(self._object(name, argument))

    def _object(self, name: str, argument: Any) -> Any:
        """Execute an instruction that references or calls a class or a function, and return its value."""
        if name == "GLOBAL":
            return self._find(*argument.split(" ", 1))
        if name == "STACK_GLOBAL":
            return self._find(*self._take(2))
        if name in ("REDUCE", "NEWOBJ"):
            function, arguments = self._take(2)
            return self._call(function, arguments, is_new=name == "NEWOBJ")
        if not self.placeholders:
            raise ForbiddenError

        # No allowed value is pickled with the remaining instructions, so these always produce placeholders.
        if name == "NEWOBJ_EX":
            kind, arguments, keywords = self._take(3)
            return Placeholder(self._name_of(kind), arguments, keywords)
        if name == "OBJ":  # an instance of an old-style class of Python 2
            kind, *arguments = self._take(None)
            return Placeholder(self._name_of(kind), arguments)
        if name == "FROZENSET":
            return Placeholder("builtins.frozenset", self._take(None))
        if name in ("EXT1", "EXT2", "EXT4"):
            return Placeholder(f"extension {argument} of copyreg")
        raise ValueError(f"torch.save does not write the instruction {name}")

    def _take(self, count: int | None) -> list[Any]:
        """Pop ``count`` values from the stack, or all values since the last mark if ``count`` is None."""
        first = self._marks.pop() if count is None else len(self.stack) - count
        if not 0 <= first <= len(self.stack):
            raise ValueError("an instruction lacks its values")
        values = self.stack[first:]
        del self.stack[first:]
        return values

    def _fill(self, kind: type, values: list[Any]) -> None:
        container: Any = self.stack[-1]
        if isinstance(container, Placeholder):
            container = container.container(kind)
        if not isinstance(container, kind):
            raise ForbiddenError
        if isinstance(container, list):
            list.extend(container, values)
        elif isinstance(container, dict):
            for key, value in zip(values[::2], values[1::2], strict=True):
                container[self._key(key)] = value
        elif isinstance(container, set):
            set.update(container, map(self._key, values))

    def _key(self, key: Any) -> Any:
        """Return the key if it is safe to hash; otherwise return a placeholder if allowed, or raise an error."""
        try:
            return checked_key(key)
        except ValueError:
            if not self.placeholders:
                raise
            return Placeholder("a large key")

    def _build(self, state: Any) -> None:
        target = self.stack[-1]
        if isinstance(target, Placeholder):
            target.contents.append(state)
            return
        self._count(state if isinstance(state, tuple) else (state,))
        self.set_state(target, state)

    def _find(self, module: str, name: str) -> Any:
        """Look up a global name in the allowlist, without importing anything."""
        if not (isinstance(module, str) and isinstance(name, str)):
            raise ValueError("a name is not a string")
        module = module[:_LONGEST_NAME]
        path = f"{_PYTHON_2_MODULES.get(module, module)}.{name[:_LONGEST_NAME]}"
        path = _PYTHON_2_NAMES.get(path, path)
        if path in self.allowed:
            self._names[id(self.allowed[path])] = path
            return self.allowed[path]
        if not self.placeholders:
            raise ForbiddenError(path)
        return Placeholder(path)

    def _name_of(self, function: Any) -> str:
        """Return the name by which the pickle referred to a class or a function."""
        if isinstance(function, Placeholder):
            return function.description
        return self._names.get(id(function), "an unknown object")

    def _call(self, function: Any, arguments: Any, is_new: bool) -> Any:
        """Call an allowed function or class. With ``is_new``, create an instance without calling ``__init__``."""
        name = self._name_of(function)
        is_tensor = name.startswith(_OF_TENSORS)
        if id(function) not in self._names:
            if not self.placeholders:
                raise ForbiddenError
            return Placeholder(name, arguments, is_tensor=is_tensor)
        if not isinstance(arguments, tuple):
            raise ValueError("the arguments of a call are not a tuple")

        self._count(arguments)
        try:
            if is_new and isinstance(function, type):
                return function.__new__(function, *arguments)
            return function(*arguments)
        except Exception as error:  # for example, a sparse tensor, or a device that this PyTorch version lacks
            if not self.placeholders or isinstance(error, MemoryError):
                raise
            reason = str(error)[:_LONGEST_NAME] if is_tensor else ""
            return Placeholder(reason or name, is_tensor=is_tensor)

    def _count(self, arguments: tuple[Any, ...]) -> None:
        """Count the elements that a call may copy, and raise an error if the total exceeds the limit.

        Without the limit, a small pickle could cause one long list to be copied a million times.
        """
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
