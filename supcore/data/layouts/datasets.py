"""The layouts of public datasets, defined as path patterns for :func:`supcore.data.pairing.match_pairs`.

To add a dataset, write a function that lists its pairs, and add an entry to :data:`LAYOUTS` at the end of this file.

Each docstring shows the paths below ``root``. Options have the same meaning in all layouts. ``disparity`` is the folder
of the ground truth. ``visible`` is the folder of masks of the pixels that both cameras see; metrics are then also
reported for visible and occluded pixels. ``segmentation`` specifies the class maps, see :func:`class_map`.
"""

import inspect
import os
import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Literal, get_args

from supcore.data import encodings
from supcore.data.layouts import own, seven_views
from supcore.data.pairing import Paths, match_pairs
from supcore.errors import SupError
from supcore.utils.files.lookup import is_dir, is_file, matching
from supcore.utils.imports import signature


@dataclass(frozen=True)
class DatasetLayout:
    """Describes how the files of a dataset are organized.

    Attributes:
        pairs: function that accepts the root folder and keyword options, and lists the stereo pairs sorted by the left
            image, see :func:`supcore.data.pairing.match_pairs`. The type annotations of the options define the values
            that are allowed in a configuration.
        left: pattern of the folders with left images below the root, with options in braces, or a function of the
            options that returns this pattern. The workflow monitors the file names in these folders to detect new or
            missing pairs. If the pattern matches a file, such as a table of pairs, its content is monitored.
        total: number of pairs in the complete dataset, or a function of the options that returns it; None if unknown.
        numbered: whether slices of the dataset refer to the frame number in the file name instead of the position in
            the sorted list.
        encoding: how ground-truth files store disparity, see :mod:`supcore.data.encodings`, or a function of the
            options that returns it.
        check: function of the options that raises :class:`SupError` if they contradict each other.
        as_published: the option values that mode ``as_published`` applies.
        encoding_of_pair: replaces ``encoding`` if it varies between files: a function of a pair and the options.
        truth_archive: the name of the ground-truth archive, if it is published separately; used in error messages.
        marks: glob patterns that identify the dataset's root when searching through unpacked archives.
    """

    pairs: Callable[..., list[Paths]]
    left: str | Callable[..., str]
    total: int | Callable[..., int | None] | None = None
    numbered: bool = False
    encoding: str | Callable[..., str] = ""
    check: Callable[..., None] | None = None
    as_published: Mapping[str, Any] = field(default_factory=dict)
    encoding_of_pair: Callable[..., str] | None = None
    truth_archive: str = ""
    marks: tuple[str, ...] = ()

    @property
    def options(self) -> dict[str, inspect.Parameter]:
        """The keyword parameters of ``pairs``, keyed by name."""
        _root, *options = signature(self.pairs).parameters.values()
        return {option.name: option for option in options}

    def left_folders(self, options: Mapping[str, Any]) -> str:
        """Return the pattern of the folders with left images, or of the table that lists them, relative to the root."""
        if callable(self.left):
            return self.left(**options)
        values = {name: option.default for name, option in self.options.items()}
        values.update(options)
        return self.left.format(**values)

    def expected(self, options: Mapping[str, Any]) -> int | None:
        """Return the number of pairs in the complete dataset for these options, or None if unknown."""
        return self.total(**options) if callable(self.total) else self.total

    def encoding_of(self, options: Mapping[str, Any]) -> str:
        """Return the disparity encoding of the ground-truth files for these options."""
        return self.encoding(**options) if callable(self.encoding) else self.encoding


# ---- KITTI -----------------------------------------------------------------------------------------------------------


def kitti_raw(root: Path) -> list[Paths]:
    """KITTI raw, synchronized and rectified: ``<date>/<drive>_sync/image_{02,03}/data``; no ground truth."""
    image = "*/*_sync/image_0{}/data/*.png"
    converted = image.format(2).replace(".png", ".jp*g")
    if not any(matching(root, image.format(2))) and any(matching(root, converted)):
        raise SupError(
            f"{root}: this copy of KITTI raw was converted to JPEG, which changes the images; unpack its archives "
            "again, or list the JPEG files with the layout pairs"
        )
    return match_pairs(root, {"left": image.format(2), "right": image.format(3)})


def kitti2015(
    root: Path, *, disparity: str = "disp_occ_0", segmentation: str | None = None, visible: str | None = None
) -> list[Paths]:
    """KITTI 2015: ``training/{image_2,image_3,disp_occ_0}/NNNNNN_10.png``."""
    return _kitti(root, "image_2", "image_3", disparity, segmentation, visible)


def kitti2012(
    root: Path,
    *,
    disparity: str = "disp_occ",
    segmentation: str | None = None,
    visible: str | None = None,
    gray: bool = False,
) -> list[Paths]:
    """KITTI 2012: color in ``colored_0/1`` (official) or ``image_2/3`` (renamed), gray in ``image_0/1``."""
    has_official_names = any(matching(root, "training/colored_0/*_10.png"))
    if gray:
        left, right = "image_0", "image_1"
    elif has_official_names:
        left, right = "colored_0", "colored_1"
    else:
        left, right = "image_2", "image_3"
    return _kitti(root, left, right, disparity, segmentation, visible)


def _kitti(
    root: Path, left: str, right: str, disparity: str, segmentation: str | None, visible: str | None
) -> list[Paths]:
    """List the KITTI 2012 or 2015 pairs in the given subfolders of ``training``."""
    folders = {"left": left, "right": right}
    if disparity:
        folders["disparity"] = disparity
    if visible:
        folders["visible"] = visible
    # *_11.png are the second frames, for optical flow.
    pairs = match_pairs(root, {role: f"training/{folder}/*_10.png" for role, folder in folders.items()})
    if segmentation:
        place_of = class_map(root, segmentation)
        for pair in pairs:
            pair["segmentation"] = place_of(pair["left"])
    return pairs


def class_map(root: Path, segmentation: str) -> Callable[[Path], Path]:
    """Return the function that maps a left image of KITTI to the path of its class map.

    Args:
        root: folder of the dataset.
        segmentation: a folder below ``training`` with PNG files named like the images, or a path pattern in which
            ``{frame}`` stands for the image's name without suffix. A pattern is relative to ``root``, or to the working
            directory if it begins with ``./``. ``..`` is resolved lexically, so ``../maps`` is next to ``root`` even if
            ``root`` is a symbolic link.
    """
    if "{frame}" in segmentation:
        pattern = os.path.normpath(segmentation if segmentation.startswith("./") else root / segmentation)
        return lambda left: Path(pattern.replace("{frame}", left.stem))
    return lambda left: root / "training" / segmentation / left.name


def frame_number(left: Path) -> int:
    """Return the frame number of a KITTI 2012 or 2015 image: 160 for ``000160_10.png``.

    Raises:
        SupError: the name does not begin with a number.
    """
    number = re.match(r"\d+", left.name)
    if number is None:
        raise SupError(f"{left}: no frame number in the name (NNNNNN_10.png); list the frames of the split by name")
    return int(number[0])


# ---- Scene Flow: images in PNG or WebP, disparities in PFM or converted to 16-bit PNG --------------------------------

Letter = Literal["A", "B", "C"]
Rendering = Literal["cleanpass", "finalpass"]
LETTERS: tuple[Letter, ...] = get_args(Letter)


def flyingthings3d(
    root: Path,
    *,
    rendering: Rendering = "finalpass",
    subset: Literal["TRAIN", "TEST"] = "TEST",
    letters: Sequence[Letter] = LETTERS,
    disparity: str = "disparity",
    saturated: bool = False,
) -> list[Paths]:
    """FlyingThings3D: ``frames_{rendering}/{subset}/{A,B,C}/<sequence>/{left,right}``.

    With ``saturated``, the ground truth is rounded and clipped as by the paper's conversion to 16-bit PNG, see
    :func:`supcore.data.image_io.saturate`.
    """
    del saturated  # affects only the encoding, not the list of files
    scenes = [f"{subset}/{letter}/*" for letter in sorted(set(letters))]
    return _scene_flow(root, _frames(root, rendering, f"{subset}/*/*"), disparity, *scenes)


def monkaa(root: Path, *, rendering: Rendering = "finalpass", disparity: str = "disparity") -> list[Paths]:
    """Monkaa: ``frames_{rendering}/<scene>/{left,right}``, or ``monkaa_frames_{rendering}`` as in the paper's code."""
    return _scene_flow(root, *_linked(root, "monkaa", rendering, disparity, "*"), "*")


def driving(root: Path, *, rendering: Rendering = "finalpass", disparity: str = "disparity") -> list[Paths]:
    """Driving: ``frames_{rendering}/<focal length>/<scene>/<fast|slow>/{left,right}``, or the paper's symlinks."""
    frames, truth = _linked(root, "driving", rendering, disparity, "*focallength/*/*")
    # FlyingThings3D unpacks into the same folders, and has its scenes at the same depth.
    pairs = _scene_flow(root, frames, truth, "*/*/*")
    pairs = [pair for pair in pairs if pair["left"].parents[3].name not in ("TRAIN", "TEST")]
    if not pairs:
        raise SupError(f"{root / frames}: has only FlyingThings3D; unpack Driving there, or correct the data root")
    return pairs


def _linked(root: Path, name: str, rendering: str, disparity: str, scenes: str) -> tuple[str, str]:
    """Return the image and ground-truth folders, preferring the symlinks that the paper's code uses for Scene Flow."""
    link = f"{name}_frames_{rendering}"
    if is_dir(root / link):
        return link, f"{name}_{disparity}"
    return _frames(root, rendering, scenes), disparity


def _frames(root: Path, rendering: str, scenes: str) -> str:
    """Return the name of the folder with the images of ``scenes``, which differs between PNG and WebP archives."""
    png = f"frames_{rendering}"
    webp = f"{png}_webp"
    for folder in (png, webp):
        if any(matching(root, f"{folder}/{scenes}/left")):
            return folder
    if is_dir(root / webp) and not is_dir(root / png):
        return webp
    return png


def _scene_flow(root: Path, frames: str, truth: str, *scenes: str) -> list[Paths]:
    """List the pairs of the given Scene Flow scenes.

    Args:
        root: folder of the dataset.
        frames: folder of the images, below the root.
        truth: folder of the ground truth; may be outside the root.
        *scenes: patterns of the scenes, below ``frames``.
    """
    patterns = []
    for scene in scenes:
        for suffix in ("png", "webp"):
            patterns.append(
                {"left": f"{frames}/{scene}/left/*.{suffix}", "right": f"{frames}/{scene}/right/*.{suffix}"}
            )
    pairs = match_pairs(root, *patterns)
    for pair in pairs:
        official = (root / truth / pair["left"].relative_to(root / frames)).with_suffix(".pfm")
        converted = official.with_suffix(".png")
        pair["disparity"] = converted if is_file(converted) and not is_file(official) else official
    return pairs


# ---- Middlebury and ETH3D, which use the same file names -------------------------------------------------------------

Occlusions = Literal["all", "noc", "split"]

# Scenes to skip if other archives with the same file names share the folder: test sets, and Middlebury 2014 for ETH3D.
_BESIDE_ETH3D = re.compile(r"(lakeside|sand_box|storage_room|storage_room_2|tunnel)_\d[ls]|\w+-(im)?perfect")
_BESIDE_MIDDLEBURY2014 = re.compile(
    r"(Australia|Bicycle2|Classroom2|Crusade|Djembe|Hoops|Livingroom|Newkuba|Plants|Staircase)-(im)?perfect"
)


def eth3d(root: Path, *, occlusions: Occlusions = "all", disparity: str = "disp0GT.pfm") -> list[Paths]:
    """ETH3D two-view training set, grayscale: ``<scene>/{im0,im1}.png``, ``disp0GT.pfm`` and ``mask0nocc.png``.

    The archives of images and ground truth may be unpacked into one folder, or into ``two_view_training`` and
    ``two_view_training_gt``, as torchvision expects. ``occlusions`` selects the evaluated pixels: ``all`` pixels with
    ground truth, or only non-occluded pixels (``noc``). ``split`` evaluates all pixels, and also reports visible and
    occluded pixels separately. ``disparity`` is the name of each scene's ground-truth file; empty for none.
    """
    images = "two_view_training/*" if is_dir(root / "two_view_training") else "*"
    truths = "two_view_training_gt/*" if is_dir(root / "two_view_training_gt") else images
    return _without_other_archives(_middlebury(root, images, truths, disparity, occlusions), _BESIDE_ETH3D)


def middlebury2014(root: Path, *, rectification: Literal["perfect", "imperfect"] = "perfect") -> list[Paths]:
    """Middlebury 2014: ``<Scene>-{perfect,imperfect}/{im0,im1}.png`` and ``disp0.pfm``, also in subfolders.

    Images have 5-6 megapixels and disparities up to 800 px. ``imperfect`` rectification also leaves vertical offsets.
    """
    scene = f"{{part/}}{{scene}}-{rectification}"
    return _without_other_archives(_middlebury(root, scene, scene, "disp0.pfm", "all"), _BESIDE_MIDDLEBURY2014)


def _without_other_archives(pairs: list[Paths], scenes: re.Pattern[str]) -> list[Paths]:
    """Drop the pairs whose scene matches ``scenes``, unless no pair would remain or ground truth is not requested."""
    kept = [pair for pair in pairs if "disparity" not in pair or not scenes.fullmatch(pair["left"].parent.name)]
    return kept or pairs


def middeval3(
    root: Path,
    *,
    resolution: Literal["F", "H", "Q"] = "Q",
    occlusions: Occlusions = "all",
    disparity: str = "disp0GT.pfm",
    subset: Literal["training", "test"] = "training",
) -> list[Paths]:
    """Middlebury Evaluation v3: ``training{F,H,Q}/<scene>/{im0,im1}.png``, ``disp0GT.pfm`` and ``mask0nocc.png``.

    Disparities are in pixels at the selected resolution: full, half or quarter. ``occlusions`` and ``disparity`` are as
    in :func:`eth3d`. The subset ``test``, in ``test{F,H,Q}``, has no ground truth.
    """
    scenes = f"{subset}{resolution}/*"
    return _middlebury(root, scenes, scenes, disparity if subset == "training" else "", occlusions)


def _middlebury(root: Path, images: str, truths: str, disparity: str, occlusions: Occlusions) -> list[Paths]:
    """List Middlebury-style pairs, given one scene folder pattern for the images and one for the ground truth."""
    files = {"left": f"{images}/im0.png", "right": f"{images}/im1.png"}
    if not disparity:
        return match_pairs(root, files)
    files["disparity"] = f"{truths}/{disparity}"
    if occlusions == "noc":
        files["mask"] = f"{truths}/mask0nocc.png"
    elif occlusions == "split":
        files["visible"] = f"{truths}/mask0nocc.png"
    return match_pairs(root, files)


# ---- driving scenes --------------------------------------------------------------------------------------------------

Weather = Literal["train", "test", "sunny", "cloudy", "rainy", "foggy"]
Size = Literal["half", "full"]


def driving_stereo(root: Path, *, subset: Weather = "sunny", size: Size = "half") -> list[Paths]:
    """DrivingStereo: ``<weather>/{left,right}-image-half-size``, or sequences in ``{train,test}-{left,right}-image``.

    Disparity maps are 16-bit PNG with the names of the images. Half size is 881×400 px on average.
    """
    left = driving_stereo_folders(subset=subset, size=size)
    right = left.replace("left-image", "right-image")
    disparity = left.replace("left-image", "disparity-map")
    patterns = []
    for suffix in ("jpg", "png"):
        patterns.append({"left": f"{left}*.{suffix}", "right": f"{right}*.{suffix}", "disparity": f"{disparity}*.png"})
    return match_pairs(root, *patterns)


def driving_stereo_folders(*, subset: Weather = "sunny", size: Size = "half") -> str:
    """Return the pattern of the folders with left images. ``train`` and ``test`` have one folder per sequence."""
    if subset == "train":
        return "train-left-image/*/"
    if subset == "test":
        return f"test-left-image/left-image-{size}-size/*/"
    return f"{subset}/left-image-{size}-size/"


def check_driving_stereo(*, subset: Weather = "sunny", size: Size = "half") -> None:
    """Raise an error if full-size training sequences are requested, because they do not exist."""
    if (subset, size) == ("train", "full"):
        raise SupError("layout driving_stereo: the training sequences exist in half size only; leave out size")


Scene = Literal["Scene01", "Scene02", "Scene06", "Scene18", "Scene20"]
Turned = Literal["15-deg-left", "15-deg-right", "30-deg-left", "30-deg-right"]
Variation = Literal[Turned, "clone", "fog", "morning", "overcast", "rain", "sunset"]
SCENES: tuple[Scene, ...] = get_args(Scene)
VARIATIONS: tuple[Variation, ...] = get_args(Variation)
FRAMES = dict(zip(SCENES, (447, 233, 270, 339, 837), strict=True))
FOCAL_LENGTH = 725.0087  # the focal length of Virtual KITTI 2, in pixels
BASELINE = 53.2725  # the stereo baseline of Virtual KITTI 2, in cm like its depth maps


def virtual_kitti2(
    root: Path, *, scenes: Sequence[Scene] = SCENES, variations: Sequence[Variation] = VARIATIONS
) -> list[Paths]:
    """Virtual KITTI 2: ``<Scene>/<variation>/frames/rgb/Camera_0|1/rgb_NNNNN.jpg``.

    The ground truth is 16-bit depth in cm. The largest value, 655.35 m, marks the sky and is treated as unknown.
    """
    patterns = []
    for scene in sorted(set(scenes)):
        for variation in sorted(set(variations)):
            frames = f"{scene}/{variation}/frames"
            patterns.append(
                {
                    "left": f"{frames}/rgb/Camera_0/rgb_*.jpg",
                    "right": f"{frames}/rgb/Camera_1/rgb_*.jpg",
                    "disparity": f"{frames}/depth/Camera_0/depth_*.png",
                }
            )
    return match_pairs(root, *patterns)


def spring(
    root: Path, *, subset: Literal["train", "test"] = "train", disparity: Literal["npy", "pfm"] | None = None
) -> list[Paths]:
    """Spring: ``{train,test}/<scene>/frame_{left,right}/frame_{left,right}_NNNN.png``, 1920×1080 px.

    The training ground truth, ``disp1_left/disp1_left_NNNN.dsp5``, is HDF5 at twice the image height and width, with
    values in image pixels. Convert it first, as the manual shows. That conversion keeps every other row and column, and
    assigns the sky a positive disparity so that its pixels are evaluated. ``disparity`` is the suffix of the converted
    files, which are next to the original files.
    """
    files = {"left": "frame_left/frame_left_*.png", "right": "frame_right/frame_right_*.png"}
    if disparity:
        files["disparity"] = f"disp1_left/disp1_left_*.{disparity}"
    return match_pairs(root, {role: f"{subset}/*/{file}" for role, file in files.items()})


# ---- all layouts -----------------------------------------------------------------------------------------------------


def _flyingthings3d_total(*, subset: str = "TEST", letters: Sequence[str] = LETTERS, **_: object) -> int | None:
    """Return the number of pairs in a FlyingThings3D subset, or None if only some of A, B and C are selected."""
    if set(letters) != set(LETTERS):
        return None
    return {"TRAIN": 22390, "TEST": 4370}[subset]


def _flyingthings3d_encoding(*, saturated: bool = False, **_: object) -> str:
    return encodings.SATURATED if saturated else ""


def _driving_stereo_total(*, subset: str = "sunny", **_: object) -> int:
    """Return the number of pairs in a DrivingStereo subset; each weather condition has 500."""
    return {"train": 174437, "test": 7751}.get(subset, 500)


def _driving_stereo_encoding(*, size: str = "half", **_: object) -> str:
    return encodings.scale(128 if size == "full" else None)


def _virtual_kitti2_total(*, scenes: Sequence[Scene] = SCENES, variations: Sequence[Variation] = VARIATIONS) -> int:
    frames = sum(FRAMES[scene] for scene in set(scenes))
    return frames * len(set(variations))


def _spring_total(*, subset: str = "train", **_: object) -> int:
    return {"train": 5000, "test": 1000}[subset]


LAYOUTS = {
    "kitti_raw": DatasetLayout(kitti_raw, "*/*_sync/image_02/data/", total=47890, marks=("*/*_sync/image_02/data",)),
    "kitti2012": DatasetLayout(
        kitti2012, "training/*/", total=194, numbered=True, marks=("training/disp_noc", "training/disp_occ")
    ),
    "kitti2015": DatasetLayout(
        kitti2015, "training/*/", total=200, numbered=True, marks=("training/disp_noc_0", "training/disp_occ_0")
    ),
    "flyingthings3d": DatasetLayout(
        flyingthings3d,
        "frames_{rendering}*/{subset}/*/*/left/",
        total=_flyingthings3d_total,
        encoding=_flyingthings3d_encoding,
        as_published={"saturated": True},
        marks=("frames_*pass*/TEST", "frames_*pass*/TRAIN"),
    ),
    "monkaa": DatasetLayout(monkaa, "*frames_{rendering}*/*/left/", total=8664, marks=("*frames_*pass*/*/left",)),
    "driving": DatasetLayout(
        driving, "*frames_{rendering}*/*/*/*/left/", total=4400, marks=("*frames_*pass*/*focallength",)
    ),
    "eth3d": DatasetLayout(
        eth3d,
        "**/",
        total=27,
        truth_archive="two_view_training_gt.7z",
        marks=("*_[0-9][ls]/im0.png", "two_view_training/*/im0.png"),
    ),
    "middlebury2005": DatasetLayout(
        seven_views.middlebury2005, "**/", total=6, encoding_of_pair=seven_views.encoding, marks=("Art/disp1.png",)
    ),
    "middlebury2006": DatasetLayout(
        seven_views.middlebury2006, "**/", total=21, encoding_of_pair=seven_views.encoding, marks=("Aloe/disp1.png",)
    ),
    "middlebury2014": DatasetLayout(middlebury2014, "**/*-{rectification}/", total=23),
    "middeval3": DatasetLayout(
        middeval3,
        "{subset}{resolution}/*/",
        total=15,
        truth_archive="MiddEval3-GT0-Q.zip (or -H, -F)",
        marks=("training[FHQ]/*/im0.png",),
    ),
    "driving_stereo": DatasetLayout(
        driving_stereo,
        driving_stereo_folders,
        total=_driving_stereo_total,
        encoding=_driving_stereo_encoding,
        check=check_driving_stereo,
        marks=("train-left-image", "*/left-image-*-size"),
    ),
    "virtual_kitti2": DatasetLayout(
        virtual_kitti2,
        "Scene*/*/frames/rgb/Camera_0/",
        total=_virtual_kitti2_total,
        encoding=encodings.depth(FOCAL_LENGTH * BASELINE),
        marks=("Scene*/*/frames/rgb",),
    ),
    "spring": DatasetLayout(spring, "{subset}/*/frame_left/", total=_spring_total, marks=("*/*/frame_left",)),
    "pairs": DatasetLayout(
        own.listed_pairs,
        own.listed_pairs_places,
        encoding=own.listed_pairs_encoding,
        check=own.check_listed_pairs,
    ),
}
