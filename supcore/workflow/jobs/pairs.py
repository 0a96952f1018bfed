"""The stereo pairs of a job: read those of a manifest, or make a new data set with its manifest."""

from collections.abc import Callable
from pathlib import Path
from typing import Any

from supcore._store.kept import keep
from supcore.data.dataset import StereoDataset
from supcore.data.file_hashes import known_contents
from supcore.data.image_cache import open_pairs, write_cache
from supcore.data.manifest import read_manifest, write_manifest
from supcore.files import atomic_folder


def load_pairs(snakemake: Any) -> StereoDataset:
    """The stereo pairs of the reported split at the working size."""
    return read_pairs(snakemake.input.manifest, tuple(snakemake.params.settings["image_size"]), snakemake.config)


def read_pairs(
    manifest: str, image_size: tuple[int, int], config: dict[str, Any], *, often: bool = False
) -> StereoDataset:
    """The pairs of a manifest, from a cache if the configuration asks for one.

    The first job that reads a split makes its cache, and the others wait. It changes no result, so it is no output.

    Args:
        manifest: ``manifests/<data set>/<split>.csv``; the cache is in ``cache/<data set>/<split>``.
        image_size: working size (H, W).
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


def write_images(output: Any, write: Callable[[Path], list[dict[str, str]]]) -> int:
    """Write the folder ``images`` and the ``manifest`` of a job. The folder appears when all images are in it.

    Args:
        output: the output file of the rule.
        write: fills a folder, and returns the rows of a manifest.

    Returns:
        The number of pairs.
    """
    with atomic_folder(output.images) as temporary:
        rows = write(temporary)

    # The folder has its final name now, so its files have other paths.
    final_rows = []
    for row in rows:
        final_row = {}
        for column, file in row.items():
            final_row[column] = str(Path(output.images, Path(file).relative_to(temporary)))
        final_rows.append(final_row)
    write_manifest(output.manifest, final_rows)
    return len(rows)
