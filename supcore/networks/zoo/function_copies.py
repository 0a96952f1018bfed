"""Copy a function of the package ``stereo-matching``, so that it uses supcore's layers instead of the package's."""

from types import FunctionType
from typing import Any


def with_names(function: Any, **names: Any) -> Any:
    """Return a copy of a function in which the global names in ``names`` refer to other objects.

    With ``Layer=OurLayer``, the copy uses ``OurLayer`` wherever the function refers to ``Layer``. A subclass can use
    the copy as a method. The original module is not modified.
    """
    return FunctionType(
        function.__code__,
        {**function.__globals__, **names},
        function.__name__,
        function.__defaults__,
        function.__closure__,
    )
