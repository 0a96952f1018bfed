"""The pairs of the open leaderboard: two folds of ETH3D."""

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from supcore.benchmark.pairs import BenchmarkPairs
from supcore.data.dataset import load_pair
from supcore.data.download.datasets import OPEN_DATASETS, obtain_dataset
from supcore.data.download.registry import load_registry
from supcore.data.indexing import index_pairs
from supcore.data.manifest import StereoSample
from supcore.networks.loading.pretrained import DEMO, REGISTRY, default_cache
from supcore.utils.files.package_files import shipped_file

# Results with this identifier are ranked together. Change it if the scenes or the image size change.
IDENTITY = "open data 1"
# (H, W) in px. PSMNet requires at least this size, and widths up to 448 do not lower small networks' clean errors.
IMAGE_SIZE = (256, 320)
TESTED = "eth3d"
# The test scenes of config/overlays/released/open_data.yaml.
SCENES = [
    "delivery_area_1s", "delivery_area_2s", "delivery_area_3s", "electro_1s", "electro_2s", "electro_3s", "facade_1s",
    "forest_1s", "forest_2s", "playground_1s", "playground_2s", "terrace_1s", "terrace_2s", "terrains_1s",
    "terrains_2s",
]  # fmt: skip
# The locations in each fold. Scenes that show the same location must not be split between training and testing.
PLACES = (("delivery_area", "forest", "terrace"), ("electro", "facade", "playground", "terrains"))


def open_folds(cache: str | Path | None, root: Path | None = None) -> BenchmarkPairs:
    """Return the pairs of the open leaderboard, downloading them on first use.

    Args:
        cache: folder of downloads, as for :func:`~supcore.networks.load_pretrained`.
        root: a folder with your own copy of the dataset, to use instead of the download.

    Raises:
        SupError: the dataset cannot be downloaded, or a scene is missing from the copy in ``root``.
    """
    root = obtain_dataset(TESTED, downloads=default_cache() if cache is None else Path(cache), root=root)
    rows = index_pairs(TESTED, root, SCENES, occlusions="noc").rows
    return in_folds([StereoSample(**row) for row in rows])


def is_open_data(config: Mapping[str, Any], dataset: str) -> bool:
    """Return whether a workflow configuration evaluates a dataset on exactly the pairs of the open leaderboard."""
    entry = config["datasets"][dataset]
    if "value_range" in entry:
        return False
    scenes = entry["splits"][config["evaluation"]["datasets"][dataset]["split"]]
    reading = (entry["layout"], entry.get("layout_options"), entry.get("fit", "resize"))
    size = tuple(entry.get("image_size", config["image_size"]))
    return reading == (TESTED, {"occlusions": "noc"}, "resize") and size == IMAGE_SIZE and scenes == SCENES


def in_folds(samples: Sequence[StereoSample]) -> BenchmarkPairs:
    """Load the test scenes and assign them to folds. ``samples`` must be in the order of :data:`SCENES`."""
    folds = []
    for places in PLACES:
        folds.append([index for index, scene in enumerate(SCENES) if scene.startswith(places)])
    tested = [load_pair(sample, IMAGE_SIZE) for sample in samples]
    return BenchmarkPairs(TESTED, (), tested, IDENTITY, folds, tested_samples=samples)


def trained_on(network: str, weights: str | None) -> str:
    """Return which of ETH3D and MiddEval3 the weights were trained on: names joined by +, ``neither`` or ``unknown``.

    Examples:
        >>> trained_on("hitnet.onnx", "eth3d"), trained_on("anynet", "kitti15")
        ('ETH3D', 'neither')
        >>> trained_on("anynet", "mine.safetensors")
        'unknown'
    """
    if weights == DEMO:  # the demo weights are trained on rendered scenes
        return "neither"
    registry = load_registry(shipped_file(REGISTRY))
    if weights is None or weights not in registry.weights.get(network, {}):
        return "unknown"
    frames = registry.entry(network, weights).trained_on
    titles = [OPEN_DATASETS[layout].title for layout in (TESTED, "middeval3") if layout in frames]
    return "+".join(titles) or "neither"
