"""Read the stereo pairs of a job from a manifest."""

from pathlib import Path
from typing import Any

from supcore.data.dataset import StereoDataset
from supcore.data.file_hashes import known_contents
from supcore.data.image_cache import open_pairs, write_cache
from supcore.data.manifest import read_manifest
from supcore.utils.cache.compute_once import keep

# Each pixel stores two RGB values, a float32 disparity and a class label.
_BYTES_PER_PIXEL = 11
# The memory limit for loaded pairs, in bytes. It is an eighth of an evaluation job's memory request, and fits 595 pairs
# of 256 × 640 px.
_MEMORY_FOR_PAIRS = 2**30


def load_pairs(snakemake: Any) -> StereoDataset:
    """Load the stereo pairs of the reported split, at the configured image size.

    An evaluation reads the pairs once per SUP source, so they are kept in memory if they need at most 1 GiB.
    """
    manifest = snakemake.input.manifest
    height, width = snakemake.params.settings["image_size"]
    fits = len(read_manifest(manifest)) * height * width * _BYTES_PER_PIXEL <= _MEMORY_FOR_PAIRS
    return read_pairs(manifest, (height, width), snakemake.config | {"keep_in_memory": fits}, often=True)


def read_pairs(
    manifest: str, image_size: tuple[int, int], config: dict[str, Any], *, often: bool = False
) -> StereoDataset:
    """Open the pairs of a manifest, using the image cache if the configuration enables it.

    The first job to read a split builds the cache while others wait. It affects no result, so it is not a rule output.

    Args:
        manifest: ``manifests/<dataset>/<split>.csv``; the cache is in ``cache/<dataset>/<split>``.
        image_size: the size (H, W) at which the images are loaded.
        config: the whole configuration.
        often: whether the job reads each pair many times.
    """
    path = Path(manifest)
    dataset = path.parent.name
    cache = path.parents[2] / "cache" / dataset / path.stem
    finished = cache / "cache.json"
    keep_in_memory = often and config["keep_in_memory"]

    if not config["datasets"].get(dataset, {}).get("cache"):
        return open_pairs(manifest, image_size, keep_in_memory=keep_in_memory)

    def make() -> None:
        hashes = known_contents(manifest)
        write_cache(read_manifest(manifest), image_size, cache, workers=config["workers"], known=hashes)

    keep(cache, finished.exists, make, work="caching the same pairs")
    return open_pairs(manifest, image_size, cache, keep_in_memory=keep_in_memory)
