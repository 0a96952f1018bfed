"""Load a SUP from a file, or by the name of a SUP that the paper's authors published."""

import re
from pathlib import Path

from supcore.errors import SupError
from supcore.evaluation.sup_names import tile_size
from supcore.networks.loading.pretrained import REGISTRY, default_cache
from supcore.perturbation import PUBLISHED_IMAGE_SIZE, StereoPerturbation
from supcore.utils.files.package_files import shipped_file
from supcore.utils.files.tensors import is_safetensors, read_either, read_tensors

RELEASED = "released:"
COLLECTION = "authors"  # the name under which config/weights.yaml lists the published SUPs


def load_sup(name: str | Path, *, cache: str | Path | None = None) -> StereoPerturbation:
    """Load a SUP.

    Args:
        name: a file, or the name of a published SUP, such as ``released:aanet/tile64_eps0.02``.
        cache: download folder, as for :func:`~supcore.networks.load_pretrained`.

    Raises:
        SupError: the file or the published SUP does not exist, or the download failed.
    """
    if not str(name).startswith(RELEASED):
        return StereoPerturbation.load(name)

    # Import the download code lazily, because only published SUPs need it.
    from supcore.data.download import load_registry, obtain_checkpoint
    from supcore.data.download.obtain import checkpoint_place

    network, size, epsilon = _split_name(str(name))
    height, width = tile_size(size, PUBLISHED_IMAGE_SIZE)
    checkpoint = load_registry(shipped_file(REGISTRY)).collection(COLLECTION).checkpoint(network, size, epsilon)
    downloads = default_cache() if cache is None else Path(cache)
    with checkpoint_place(downloads, f"sup_{network}_{size}_eps{epsilon:g}.pth") as file:
        obtain_checkpoint(checkpoint, file, downloads=downloads, read=read_either)
        sup = StereoPerturbation.load(file, epsilon=epsilon)

    # The tile size in a published file may differ from the size in its name.
    if sup.size != (height, width):
        raise SupError(f"{name}: the released file contains tiles of {sup.size[0]}x{sup.size[1]}; ask for that size")
    return sup


def source_of(name: str | Path) -> str:
    """Return the network that a SUP was optimized on, based on its name or file header; empty if unknown.

    The result is also empty for targeted SUPs, because the paper reports no results to compare them with.
    """
    if str(name).startswith(RELEASED):
        network, _, _ = _split_name(str(name))
        return network
    if is_safetensors(name):
        _, header = read_tensors(name)
        if header.get("target"):
            return ""
        return str(header.get("source") or header.get("network") or "")
    # The paper's authors name their SUP files after the network, the tile size and epsilon.
    match = re.fullmatch(r"sups_(\w+)_(tile\d+|full)_norm\d+", Path(name).stem)
    return match[1] if match else ""


def _split_name(name: str) -> tuple[str, str, float]:
    """Parse the name of a published SUP into network, size and epsilon."""
    match = re.fullmatch(r"released:(\w+)/(\w+)_eps(0\.\d+)", name)
    if match is None:
        raise SupError(f"{name}: not a released SUP; use a name like released:aanet/tile64_eps0.02")
    return match[1], match[2], float(match[3])
