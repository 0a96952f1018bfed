"""Extract stereo pairs from stereo camera recordings, and from the sample images of scikit-image and stereodemo."""

from collections.abc import Sequence
from pathlib import Path

import numpy as np

from supcore.data.dataset import stored_pair
from supcore.data.image_io import read_image, write_disparity, write_image
from supcore.data.indexing import choose
from supcore.data.manifest import StereoSample
from supcore.data.pairing import Paths, visible_files
from supcore.data.plausibility import check_pairs
from supcore.data.recordings import recorded_pairs
from supcore.data.synthetic.surfaces import photograph_file
from supcore.errors import SupError
from supcore.utils.files import atomic_folder, has_files, read_json
from supcore.utils.files.lookup import exists
from supcore.utils.validation.plausibility import noting_doubts

# The calibration file of the package stereodemo, and the glob pattern of the package's images.
CALIBRATION = "stereodemo_calibration.json"
FILES = "*/datasets/oak-d/*"


def cut_frames(
    source: str | Path,
    folder: str | Path,
    every: int | None = None,
    right: str | Path | None = None,
    *,
    views: str | None = None,
    value_range: Sequence[float] | None = None,
) -> int:
    """Write the two views of each frame to ``left`` and ``right`` in a new folder, as PNG.

    The views may be side by side, one above the other, or the two pictures of an MPO file.

    Args:
        source: a video or an image, or a folder or pattern of such files, which are read in numerical order.
        folder: the folder to write to. It must not exist yet, or be empty.
        every: the frame stride; 3 keeps every third frame. By default, all images or one video frame per second.
        right: the recording of the right view, in the same form as ``source``, if ``source`` has only the left view.
        views: the positions of the left and the right view in a frame: ``left-right``, ``right-left``, ``top-bottom``
            or ``bottom-top``. By default, they are detected from frames sampled throughout the recording.
        value_range: the stored values of black and white, see :func:`~supcore.data.image_io.read_images`.

    Returns:
        The number of pairs.

    Raises:
        SupError: the folder is not empty, or the source cannot be read, has only one view, or needs ``views``.
    """
    folder = Path(folder)
    if exists(folder) and has_files(folder):
        raise SupError(f"{folder}: already contains files; choose a new folder")
    names = []
    with atomic_folder(folder) as unfinished:
        right = None if right is None else Path(right)
        for name, left_view, right_view in recorded_pairs(Path(source), right, every, views, value_range):
            write_image(unfinished / "left" / name, left_view)
            write_image(unfinished / "right" / name, right_view)
            names.append(name)
    # Raw recordings are rectified after they are cut, so only warn here. Commands that measure refuse such pairs.
    with noting_doubts(despite_doubts=True):
        check_pairs([StereoSample(f"{folder}/left/{name}", f"{folder}/right/{name}") for name in names], stored_pair)
    return len(names)


def write_motorcycle(folder: str | Path) -> list[dict[str, str]]:
    """Write scikit-image's pair Motorcycle (500×741 px, disparities of 7.2 to 59.9 px) in the layout of KITTI 2015.

    Pixels without ground truth are infinite in the original file, and are written as 0.

    Returns:
        One manifest row.
    """
    with np.load(photograph_file("motorcycle_disp.npz")) as stored:
        disparity = stored["arr_0"].astype(np.float32)
    folders = {"left": "image_2", "right": "image_3", "disparity": "disp_occ_0"}
    row = {role: f"{folder}/{name}/000000_10.png" for role, name in folders.items()}
    write_image(row["left"], read_image(photograph_file("motorcycle_left.png")))
    write_image(row["right"], read_image(photograph_file("motorcycle_right.png")))
    write_disparity(row["disparity"], np.where(np.isfinite(disparity), disparity, 0))
    return [row]


def write_oak_d(source: Path, folder: str | Path, frames: str | Sequence[str] = ":") -> list[dict[str, str]]:
    """Write stereodemo's pairs of an OAK-D camera (611×460 px, gray, no ground truth) in the layout of KITTI 2015.

    Rectification leaves empty borders, which are cropped according to the calibration.

    Args:
        source: the package's folder of images and calibration.
        folder: the folder to write to.
        frames: a slice of the sorted pairs, or their names.

    Returns:
        The manifest rows.
    """
    left, top, right, bottom = map(float, read_json(source / CALIBRATION)["left_image_rect_normalized"])
    names = sorted(path.name.removesuffix("_left.png") for path in visible_files(source, "*_left.png"))
    pairs: list[Paths] = [{"left": source / name} for name in names]
    manifest_rows = []
    for pair in choose(pairs, frames, source, numbered=False):
        name = pair["left"].name
        row = {"left": f"{folder}/image_2/{name}.png", "right": f"{folder}/image_3/{name}.png"}
        for view, path in row.items():
            image = read_image(source / f"{name}_{view}.png")
            height, width = image.shape[:2]
            rows = slice(round(top * height), round(bottom * height))
            columns = slice(round(left * width), round(right * width))
            write_image(path, image[rows, columns])
        manifest_rows.append(row)
    return manifest_rows
