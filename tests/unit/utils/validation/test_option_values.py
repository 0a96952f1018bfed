"""Options by name and type, with the annotations that options have."""

from collections.abc import Sequence
from enum import Enum
from typing import Any, Literal

import numpy as np
import pytest

from supcore.errors import SupError
from supcore.utils.validation.options import check_options

Kind = Enum("Kind", ["FAST", "EXACT"])


@pytest.mark.parametrize(
    ("annotation", "right", "wrong", "words"),
    [
        (int, [3, np.int64(3)], [3.0, "3", True, None, object()], "a whole number"),
        (float, [3, 0.5, np.float32(1), float("inf")], ["0.5", False, None], "a number"),
        (bool, [True], [1, "yes"], "true or false"),
        (str, ["a", "", "caf\udce9.txt"], [1, None, ["a"]], "text"),  # codespell:ignore
        (str | None, ["a", None], [1], "text or null"),
        (Literal["a", "b"], ["a"], ["c", None], "one of a, b"),
        (tuple[int, int], [(1, 2), [1, 2]], [[1], [1, 2, 3], [1, "2"], 1, "12"], "a list of 2, each a whole number"),
        (tuple[int, ...], [(), [1, 2, 3]], [["1"], 1], "a list, each item a whole number"),
        (Literal[Kind.FAST], [Kind.FAST], [Kind.EXACT, np.zeros(2)], "one of Kind.FAST"),
        (Sequence[Literal["A"]], [["A"]], ["A", ["B"]], "a list, each item one of A"),
    ],
)
def test_values_have_the_annotated_type(annotation, right, wrong, words):
    for value in right:
        check_options("network n", {"option": annotation}, {"option": value})
    for value in wrong:
        with pytest.raises(SupError) as caught:
            check_options("network n", {"option": annotation}, {"option": value})
        assert str(caught.value) == f"network n: option must be {words}, got {value!r}"


@pytest.mark.parametrize("annotation", [Any, "int", dict[str, int], int | np.ndarray, list[np.ndarray]])
def test_other_annotations_accept_any_value(annotation):
    """Those of a network of one's own may be any; it says itself what it cannot take."""
    check_options("network n", {"option": annotation}, {"option": object()})
