"""Download the SUP authors' class maps for KITTI 2015, and unpack them into one flat folder."""

import tempfile
from pathlib import Path

from supcore.data.download import load_registry, obtained_file, unpack
from supcore.utils.files import publish
from supcore.workflow.jobs.detours import downloading
from supcore.workflow.jobs.job import job

ARCHIVE = "kitti_segmentation.zip"
# The authors' naming scheme: the left image's path within the archive, with `pred_` before the frame name.
MAPS = "*training/image_2/pred_*_10.npy"

with job(snakemake) as running, downloading({"datasets": dict.fromkeys(snakemake.params.places["datasets"])}):
    downloads = Path(snakemake.config["downloads"])
    folder = Path(snakemake.output[0])
    source = load_registry(snakemake.params.places["registry"]).file(ARCHIVE)
    with (
        obtained_file(source, downloads) as archive,
        tempfile.TemporaryDirectory(dir=downloads, prefix=f".{folder.name}.") as temporary,
    ):
        maps = unpack(archive, Path(temporary) / "content", MAPS)
        publish(maps[0].parent, folder)
    running.log.info("%s: %d class maps", folder, len(maps))
