"""Save and load snapshots: copies of a SUP after selected steps of one optimization."""

from collections.abc import Mapping
from pathlib import Path

from supcore.errors import SupError
from supcore.perturbation import StereoPerturbation
from supcore.utils.files.tensors import read_tensors, write_tensors


def save_snapshots(path: str | Path, snapshots: Mapping[int, StereoPerturbation]) -> None:
    """Write the perturbations of several steps into one safetensors file."""
    tensors = {}
    properties = {}
    for step, sup in snapshots.items():
        tensors[f"{step}.left"] = sup.left
        tensors[f"{step}.right"] = sup.right
        properties[str(step)] = {"epsilon": sup.epsilon, "image_size": sup.image_size}
    write_tensors(path, tensors, {"snapshots": properties})


def load_snapshots(path: str | Path) -> dict[int, StereoPerturbation]:
    """Read a file written by :func:`save_snapshots`, and return the SUPs by step, in ascending order."""
    tensors, header = read_tensors(path)
    snapshots = {}
    try:
        for step in sorted(int(key) for key in header["snapshots"]):
            properties = header["snapshots"][str(step)]
            sup = StereoPerturbation.from_tiles(
                tensors[f"{step}.left"],
                tensors[f"{step}.right"],
                tuple(properties["image_size"]),
                properties["epsilon"],
            )
            sup.train_step = step
            snapshots[step] = sup
    except (KeyError, TypeError, ValueError) as error:
        raise SupError(f"{path}: not a valid snapshot file; optimize the SUP again") from error
    return snapshots
