"""Find the stereo pairs and the disparity scale of Middlebury 2005 and 2006, whose scenes have seven views.

All three image sizes use the same file names, and store the ground truth in pixels of the full size. The divisor for
the ground truth is therefore inferred from the image height.
"""

import re
from pathlib import Path
from typing import Literal

from supcore.data import encodings
from supcore.data.pairing import Paths, find_files
from supcore.errors import SupError
from supcore.utils.files.lookup import exists, is_file

Size = Literal["third", "half", "full"]
Illumination = Literal[1, 2, 3]
Exposure = Literal[0, 1, 2]

SIZE_OF_HEIGHT: dict[int, Size] = {370: "third", 555: "half", 1110: "full"}
SCALES = {"third": 3, "half": 2, "full": 1}  # the stored value for a disparity of 1 px

_WITHOUT_TRUTH = re.compile("Computer|Drumsticks|Dwarves")  # 2005 scenes whose ground truth is not public
_SCENES_OF_2005 = re.compile(f"Art|Books|Dolls|Laundry|Moebius|Reindeer|{_WITHOUT_TRUTH.pattern}")
_SCENES_OF_2006 = re.compile(r"Aloe|Flowerpots|Monopoly|Plastic|(Baby|Bowling|Cloth|Lampshade|Midd|Rocks|Wood)\d")


def middlebury2005(
    root: Path, *, size: Size | None = None, illumination: Illumination | None = None, exposure: Exposure | None = None
) -> list[Paths]:
    """Middlebury 2005: the six scenes with ground truth. Files and options are as in :func:`middlebury2006`."""
    scenes = []
    for scene in _scenes(root, other_year=_SCENES_OF_2006):
        if not _WITHOUT_TRUTH.fullmatch(scene.name):
            scenes.append(scene)
    return _pairs(root, scenes, size, illumination, exposure)


def middlebury2006(
    root: Path, *, size: Size | None = None, illumination: Illumination | None = None, exposure: Exposure | None = None
) -> list[Paths]:
    """Middlebury 2006: ``<Scene>/{view1,view5,disp1}.png``, also in subfolders.

    ``size`` selects one of several image sizes below the root, and specifies the original size of cropped images. The
    complete archives store the views in ``<Scene>/Illum<illumination>/Exp<exposure>``; the default is ``Illum1/Exp1``.
    """
    return _pairs(root, _scenes(root, other_year=_SCENES_OF_2005), size, illumination, exposure)


def encoding(pair: Paths, *, size: Size | None = None, **_: object) -> str:
    """Return the disparity encoding of a pair's ground truth.

    Raises:
        SupError: ``size`` is not given and cannot be inferred from the image height.
    """
    size = size or _size_of(pair)
    if size is None:
        raise SupError(
            f"{pair['left']}: is not 370, 555 or 1110 px high, so the scale of its ground truth is unknown; set "
            "layout_options.size to third, half or full"
        )
    return encodings.scale(SCALES[size])


def _scenes(root: Path, other_year: re.Pattern[str]) -> list[Path]:
    """Return the sorted scene folders, excluding scenes of the other year, whose archive may share the folder."""
    scenes = set()
    for view in find_files(root, "**/view1.png", "**/view5.png"):
        scene = view.parent
        if re.fullmatch(r"Illum\d/Exp\d", f"{scene.parent.name}/{scene.name}"):
            scene = scene.parent.parent
        if not other_year.fullmatch(scene.name):
            scenes.add(scene)
    return sorted(scenes)


def _pairs(
    root: Path, scenes: list[Path], size: Size | None, illumination: Illumination | None, exposure: Exposure | None
) -> list[Paths]:
    """Return one pair for each scene that has the requested image size."""
    if not scenes:
        raise SupError(f"{root}: has no scene of this year with ground truth; check the data root and the layout")
    pairs = [_pair(scene, illumination, exposure) for scene in scenes]
    sizes = [_size_of(pair) for pair in pairs]
    known_sizes = [name for name in SCALES if name in sizes]
    if size is None and len(known_sizes) > 1:
        raise SupError(f"{root}: has the sizes {' and '.join(known_sizes)}; set layout_options.size to one of them")
    if size is None:
        return pairs

    chosen = [pair for pair, its_size in zip(pairs, sizes, strict=True) if its_size in (size, None)]
    if not chosen:
        raise SupError(
            f"{root}: has no images of {size} size, only of {' and '.join(known_sizes)}; correct layout_options.size"
        )
    return chosen


def _pair(scene: Path, illumination: Illumination | None, exposure: Exposure | None) -> Paths:
    """Return the files of a scene's pair. ``disp5.png`` is not used, because it belongs to the right view."""
    views = scene
    has_own_views = exists(scene / "view1.png") or exists(scene / "view5.png")
    if illumination is not None or exposure is not None or not has_own_views:
        views = scene / f"Illum{illumination or 1}" / f"Exp{1 if exposure is None else exposure}"
    return {"left": views / "view1.png", "right": views / "view5.png", "disparity": scene / "disp1.png"}


def _size_of(pair: Paths) -> Size | None:
    """Infer the size name from the left image's height. Return None for another height or a missing image."""
    from supcore.data.image_io import read_image_size  # imported lazily, so that planning does not load OpenCV

    if not is_file(pair["left"]):
        return None
    height, _ = read_image_size(pair["left"])
    return SIZE_OF_HEIGHT.get(height)
