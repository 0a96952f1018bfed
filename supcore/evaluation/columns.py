"""The columns that name a measurement in records and tables, and the values in them that have a meaning."""

from typing import NamedTuple

CONDITION = ("dataset", "target", "source", "size", "epsilon", "seed")
"""The columns of records and tables that say which images a network saw."""

# Columns that identify an attack.
ATTACK = ["source", "size", "epsilon"]
# Columns that have the same value everywhere in a printed table. The other ones are its rows and columns.
GRID = ["dataset", "reference", "size", "epsilon"]
SOURCE = ["dataset", "reference", "source", "epsilon"]
SETTING = ["dataset", "reference", *ATTACK]

# Values of the column `source` that are no source of SUPs.
CLEAN = "none"  # images without a perturbation
NOISE = "noise"  # random signs with the size and epsilon of a SUP
OWN = "own"  # the SUPs that were made on the attacked network itself
# The stripes that were searched on the attacked network itself, in printed tables. No configured name has a space.
SEARCHED = "searched stripes"

# Value of the column `corruption` for images without one.
NO_CORRUPTION = "none"

# Values of the column `reference`: what predictions are compared with.
REFERENCES = ("ground_truth", "ground_truth_visible", "ground_truth_occluded", "clean")

CLASSES = (
    "road",
    "sidewalk",
    "building",
    "wall",
    "fence",
    "pole",
    "traffic light",
    "traffic sign",
    "vegetation",
    "terrain",
    "sky",
    "person",
    "rider",
    "car",
    "truck",
    "bus",
    "train",
    "motorcycle",
    "bicycle",
)
"""Values of the column ``class``: the classes of Cityscapes by train id."""


class PaperCell(NamedTuple):
    """A measurement, under the names by which the paper may have a number for it.

    Attributes:
        condition: the condition as the comparison with the paper names it, such as ``corruption jpeg``; empty for a
            plain evaluation.
        dataset: evaluated data set.
        target: attacked network.
        source: the source of the SUP; ``none`` for clean images, empty if the paper does not say.
        size: ``tile64`` … or ``full``; empty for clean images and if the paper does not say.
        epsilon: the bound as text; ``0`` for clean images, empty if the paper does not say.
    """

    condition: str
    dataset: str
    target: str
    source: str = CLEAN
    size: str = ""
    epsilon: str = "0"
