"""The columns that identify a measurement in result tables, and the reserved values of these columns."""

from typing import NamedTuple

CONDITION = ("dataset", "target", "source", "size", "epsilon", "seed")
"""The columns of result tables that identify the dataset, the network and the perturbation."""

# Columns that identify an attack.
ATTACK = ["source", "size", "epsilon"]
# Columns whose value is constant within one printed table. The remaining columns form its rows and columns.
GRID = ["dataset", "reference", "size", "epsilon"]
SOURCE = ["dataset", "reference", "source", "epsilon"]
SETTING = ["dataset", "reference", *ATTACK]

# Reserved values of the column `source`, which otherwise names the networks that a SUP was optimized on.
CLEAN = "none"  # images without a perturbation
NOISE = "noise"  # random signs with the size and epsilon of a SUP
OWN = "own"  # white-box SUPs, optimized on the attacked network itself
# Stripes searched on the attacked network itself, in printed tables. The space prevents clashes with configured names.
SEARCHED = "searched stripes"

# The value of the column `corruption` for uncorrupted images.
NO_CORRUPTION = "none"

# Values of the column `reference`, which identifies the disparity map that predictions are compared with.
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
"""Values of the column ``class``: the Cityscapes classes, indexed by train id."""


class PaperCell(NamedTuple):
    """The key under which a measurement is looked up among the paper's published results.

    Attributes:
        condition: the name of the condition in the comparison with the paper, such as ``corruption jpeg``; empty for a
            standard evaluation.
        dataset: the evaluated dataset.
        target: attacked network.
        source: the networks that the SUP was optimized on; ``none`` for clean images, empty if not stated in the paper.
        size: ``tile64`` … or ``full``; empty for clean images, or if not stated in the paper.
        epsilon: the bound as text; ``0`` for clean images, empty if not stated in the paper.
    """

    condition: str
    dataset: str
    target: str
    source: str = CLEAN
    size: str = ""
    epsilon: str = "0"
