"""The pool of stored perturbations that the benchmark tries on every network, and the files of these perturbations."""

import re
from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from pathlib import Path
from typing import Any

import torch
from torch import Tensor

from supcore.attack.stripe.plain_stripes import draw_pattern
from supcore.benchmark.attacks import EPSILON, FIXED
from supcore.data.pairing import visible_files
from supcore.errors import SupError
from supcore.evaluation.pair_hashes import HEADER, recorded_hashes
from supcore.perturbation import StereoPerturbation
from supcore.perturbation.compact import FORMAT, digest_of, unpacked
from supcore.utils.files.package_files import SHIPPED
from supcore.utils.files.private_paths import without_private_paths
from supcore.utils.files.tensors import is_safetensors, read_tensors, write_tensors

POOL = "pool"  # the `source` of a perturbation from the pool
# The folders of the bundled SUPs, and of the worst-case perturbations saved with the reference results.
FOLDERS = (
    "resources/benchmark_sups",
    "resources/kitti2015_sups",
    "reference_results/benchmark/rows/proofs",
    # The long attacks on a guarded network.
    *(f"reference_results/guard/run/sups/anynet_guarded_tall/kitti15/tall64_eps0.02/seed{seed}" for seed in range(3)),
)
# The period and offset in pixels of horizontal stripes, which the benchmark's searches never try. Short periods are
# listed with several offsets, because their effect can depend on the phase.
_HORIZONTAL = ((4, 0), (4, 1), (8, 1), (8, 3), (12, 0), (16, 0), (32, 0))


@dataclass(frozen=True, eq=False)
class PoolEntry:
    """A perturbation in the form in which it is stored in a file.

    Attributes:
        name: the file name without its suffix, or the source and the seed of a SUP from a stored run.
        source: ``stripes`` or ``white_box`` if it was generated in this run, a key of
            :data:`~supcore.benchmark.attacks.FIXED`, or ``pool``.
        tensors: the tiles or their sign bits; empty for stripes.
        header: the file header, which includes the network and the pairs that the perturbation was optimized on.
    """

    name: str
    source: str
    tensors: dict[str, Tensor]
    header: dict[str, Any]

    @cached_property
    def digest(self) -> str:
        """A short hash of the content."""
        return digest_of(self.tensors, self.header)

    @property
    def epsilon(self) -> float:
        """The perturbation's bound in intensity units, capped at the benchmark's epsilon."""
        return min(float(self.header["epsilon"]), EPSILON)

    def at(self, epsilon: float) -> PoolEntry:
        """Return the same pattern scaled to another epsilon. Scaling it back restores the original :attr:`digest`."""
        if epsilon == self.epsilon:
            return self
        name = re.sub(r"(-eps0[._]\d+)?(-[0-9a-f]{10})?$", "", self.name)
        if epsilon != EPSILON:
            name += f"-eps{epsilon:g}"
        tensors = self.tensors
        if "left" in tensors:
            tensors = {view: tile * (epsilon / self.epsilon) for view, tile in tensors.items()}
        return PoolEntry(name, self.source, tensors, self.header | {"epsilon": epsilon})

    @property
    def file_name(self) -> str:
        """A file name that includes the content hash, so that many runs can save perturbations in the same folder."""
        name = re.sub(r"[^\w-]+", "_", self.name.removesuffix(f"-{self.digest}"), flags=re.ASCII)
        return f"{name[-80:].lstrip('_-')}-{self.digest}.safetensors"

    def count_seen(self, hashes: Sequence[str]) -> int:
        """Count how many of these pair hashes the header lists as training pairs of the perturbation."""
        return len(set(recorded_hashes(self.header)).intersection(hashes))

    def tiles(self, image_size: tuple[int, int]) -> Tensor:
        """Return 2×3×h×w tiles for images of (H, W). Stripes are drawn at that size, and larger tiles are cropped."""
        if "left" in self.tensors:
            tiles = torch.stack((self.tensors["left"], self.tensors["right"]))
        else:
            tiles = unpacked(self.tensors, self.header, image_size)
        return tiles[..., : image_size[0], : image_size[1]]

    def sup(self, image_size: tuple[int, int]) -> StereoPerturbation:
        """Create a ``StereoPerturbation`` from the :meth:`tiles` for this image size."""
        left, right = self.tiles(image_size)
        return StereoPerturbation.from_tiles(left, right, image_size, self.epsilon)

    def save(self, folder: Path) -> None:
        """Write the perturbation to :attr:`file_name` in a folder."""
        write_tensors(folder / self.file_name, self.tensors, without_private_paths(self.header))


def read_entry(path: Path, source: str = POOL) -> PoolEntry:
    """Read a perturbation file as a pool entry.

    Raises:
        SupError: the file contains no perturbation, or the perturbation exceeds the benchmark's epsilon.
    """
    tensors, header = read_tensors(path) if is_safetensors(path) else ({}, {})
    # Load stripes at a minimal size, because they are redrawn at the size of the test pairs anyway.
    sup = StereoPerturbation.load(path, image_size=(1, 1) if "wave" in header and "left" not in tensors else None)
    largest = float(torch.stack((sup.left, sup.right)).abs().max())
    if largest > EPSILON * (1 + 1e-6):
        raise SupError(
            f"{path}: changes pixels by up to {largest:.4g}, which exceeds the benchmark's epsilon of {EPSILON}; "
            "remove it from the pool, or optimize it with that epsilon"
        )
    if not header:
        header = {"epsilon": sup.epsilon, "image_size": list(sup.image_size)}
    if "left" in tensors or header.get("format") != FORMAT:
        tensors = {"left": sup.left, "right": sup.right}
    return PoolEntry(path.stem, source, tensors, header)


def shipped_entries() -> list[PoolEntry]:
    """Return the pool of perturbations that is bundled with the library."""
    sources = {f"{network}_{size}_norm002": network for network, size in FIXED.items()}
    entries = []
    for folder in FOLDERS:
        for file in sorted((SHIPPED / folder).glob("*.safetensors")):
            if file.stem == "snapshots":  # a stored run keeps the intermediate tiles next to each SUP
                continue
            entry = read_entry(file, sources.get(file.stem, POOL))
            if file.stem == "sup":  # all SUPs of a stored run have this file name, so results need a distinct name
                source = entry.header["source"]  # it begins with the architecture
                header = entry.header | {"network": source.partition("_")[0]}
                entry = replace(entry, name=f"{source}_{file.parent.name}", header=header)
            entries.append(entry)
    for period, offset in _HORIZONTAL:
        pattern = {"period": period, "offset": offset}
        left, right = draw_pattern(pattern, (period, period), EPSILON)
        header = {"epsilon": EPSILON, "image_size": [period, period], "pattern": pattern, HEADER: []}
        entries.append(PoolEntry(f"horizontal_stripes_{period}_{offset}", POOL, {"left": left, "right": right}, header))
    return entries


def given_entries(paths: Sequence[str | Path]) -> list[PoolEntry]:
    """Read the user's perturbations from files, or from all SUP files in folders.

    Raises:
        SupError: a folder contains no SUP file, or :func:`read_entry` fails.
    """
    entries = []
    for path in map(Path, paths):
        files = [path]
        if path.is_dir():
            files = sorted(visible_files(path, "*.safetensors", "*.pth"))
        if not files:
            raise SupError(
                f"{path}: contains no .safetensors or .pth file for the pool; pass a SUP or a folder of SUPs"
            )
        entries += [read_entry(file) for file in files]
    return entries


def names_its_pairs(entry: PoolEntry) -> bool:
    """Return whether the header lists the pairs that the perturbation was optimized on. An empty list is sufficient."""
    return isinstance(entry.header.get(HEADER), list)
