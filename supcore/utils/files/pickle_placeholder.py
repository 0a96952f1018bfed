"""Define :class:`Placeholder`, which the safe unpickler returns in place of an object that it does not construct."""

from typing import Any


class Placeholder:
    """An inert stand-in for an unknown class, function or instance. It is equal only to itself.

    Code outside this package recognizes a placeholder by the class attribute ``is_placeholder``.

    Attributes:
        description: the name of the class or function, or the reason why a tensor cannot be read.
        is_tensor: whether the placeholder replaces a tensor, such as a sparse or a quantized tensor.
        contents: the containers that the file stores for the object: the arguments of its constructor, its state, and
            its items if it is a dictionary, a list or a set. They are not copied, and may contain the object itself.
    """

    __slots__ = ("_items", "contents", "description", "is_tensor")
    is_placeholder = True

    def __init__(self, description: str, *contents: Any, is_tensor: bool = False) -> None:
        self.description = description
        self.is_tensor = is_tensor
        self.contents = list(contents)
        self._items: Any = None

    def __repr__(self) -> str:
        return f"<{self.description}>"

    def container(self, kind: type) -> Any:
        """Return the dictionary, list or set that collects the replaced object's items, creating it if necessary."""
        if not isinstance(self._items, kind):
            self._items = kind()
            self.contents.append(self._items)
        return self._items
