"""Read and write images, disparity maps and class maps.

Every reader validates the file's content, and includes the file's path in its error messages.
"""

import re
import warnings
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from threading import Lock
from typing import Any, NamedTuple

import cv2
import numpy as np
from PIL import Image, ImageFile, ImageOps
from PIL.PngImagePlugin import PngInfo

from supcore.data.encodings import BITS, KITTI_SCALE, range_text
from supcore.data.gray_levels import Levels, doubts_about_levels, measure_levels, stretched
from supcore.errors import SupError
from supcore.utils.files import atomic_path, require_regular
from supcore.utils.validation.plausibility import FailedCheck, report_failed_checks

MAX_DISPARITY_PNG = 65535 / 256
TRAIN_IDS = 19  # number of Cityscapes classes that are evaluated
IGNORED = 255
# The maximum number of pixels, as in Pillow. Without a limit, a small file could decompress to more than the available
# memory.
LARGEST = 89_478_485
PNG_DENSITY = 8 * 1032  # the maximum number of pixels per byte of a PNG (1-bit pixels at the best compression)
# Other formats are rejected, since Pillow runs external programs for some. The format is detected from the content.
IMAGE_FORMATS = ("PNG", "WEBP", "JPEG", "TIFF", "PPM", "BMP")
LARGEST_VALUE = 65535  # the largest 16-bit value
GRAY16 = ("I;16", "I;16B", "I")  # Pillow's modes for a 16-bit grayscale PNG
# The number of the EXIF tag that stores the image orientation.
ORIENTATION = 0x112
_FILTERS = Lock()  # Python's warning filters are shared by all threads, so only one thread may change them at a time


class _Pixels(NamedTuple):
    """The content of an image file.

    Attributes:
        stored: the pixel values in the file, H×W×3.
        usual: the values converted to uint8, or None if the file does not specify how many bits it uses.
    """

    stored: np.ndarray
    usual: np.ndarray | None = None


def read_image(path: str | Path, *, value_range: Sequence[float] | None = None) -> np.ndarray:
    """Read an image as H×W×3 uint8 RGB, applying its EXIF orientation. Grayscale is repeated in all three channels.

    Images of more than 8 bits are scaled as by :func:`read_images`, which also explains ``value_range``.
    """
    (image,) = read_images(path, value_range=value_range)
    return image


def read_images(
    *paths: str | Path, bits: int | None = None, value_range: Sequence[float] | None = None
) -> list[np.ndarray]:
    """Read the views of one scene like :func:`read_image`.

    Cameras store 10, 12 or 14 bits in 16-bit files. Only the 8 most significant bits are kept. All views are scaled
    equally, since stereo matching compares their brightness. If few gray levels remain, ``value_range`` is required.

    Args:
        *paths: paths of the images.
        bits: the bit depth of the cameras. By default, it is read from the header of a PGM or PPM. For other formats,
            it is inferred from the largest value in all views, which brightens a dark scene.
        value_range: the stored values that become 0 and 255 in all views; an alternative to ``bits``. Other values are
            clipped, and NaN is black. Epsilon is a fraction of this range. Required for floating-point images.
    """
    images, levels = read_views(paths, bits, value_range)
    report_failed_checks(*doubts_about_levels(levels))
    return images


def comparable_pixels(path: str | Path) -> np.ndarray:
    """Return H×W×3 pixel values for detecting duplicate images, independent of the ``value_range`` option.

    The values are those of :func:`read_image`, or the raw values if an 8-bit conversion would lose too much detail.
    """
    pixels = read_pixels(path)
    if pixels.stored.dtype == np.uint8 or not _fits_16_bits(pixels.stored):
        return pixels.stored
    (image,), _ = _by_bits([path], [pixels], None)
    levels = measure_levels(str(path), pixels.stored, image, None, None)
    return pixels.stored if levels and levels.loss else image


def read_views(
    paths: Sequence[str | Path], bits: int | None, value_range: Sequence[float] | None
) -> tuple[list[np.ndarray], list[Levels]]:
    """Read images as :func:`read_images` does, and also return gray-level statistics for the rescaled images."""
    views = [read_pixels(path) for path in paths]
    inferred = None
    if value_range is None:
        images, used_bits = _by_bits(paths, views, bits)
        if bits is None and any(view.usual is None for view in views):
            inferred = used_bits
    else:
        range_text(value_range)  # raises an error if the range is invalid
        value_range = [float(end) for end in value_range]
        images = [stretched(view.stored, value_range) for view in views]

    levels = []
    for path, view, image in zip(paths, views, images, strict=True):
        if image is not view.stored:
            levels.append(measure_levels(str(path), view.stored, image, bits, value_range))
    return images, [replace(each, inferred_bits=inferred) for each in levels if each]


def _by_bits(paths: Sequence[str | Path], views: Sequence[_Pixels], bits: int | None) -> tuple[list[np.ndarray], int]:
    """Keep the 8 most significant bits of the views, and also return their bit depth, see :func:`read_images`."""
    remedy = "specify the black and white levels with --value-range (value_range in a configuration)"
    largest = 0
    for path, view in zip(paths, views, strict=True):
        if view.usual is not None:
            continue
        if view.stored.dtype.kind == "f":
            raise SupError(f"{path}: has floating-point values{_extent(view.stored)}; {remedy}")
        if not _fits_16_bits(view.stored):
            raise SupError(f"{path}: has values{_extent(view.stored)}; {remedy}")
        largest = max(largest, int(view.stored.max()))
    if bits is None:
        bits = next(bits for bits in BITS if largest < 2**bits)
    elif largest >= 2**bits:
        raise SupError(
            f"{paths[0]}: has values up to {largest}, more than {bits} bits can hold; correct bits, or {remedy}"
        )
    return [_upper_bits(view.stored, bits) if view.usual is None else view.usual for view in views], bits


def _fits_16_bits(stored: np.ndarray) -> bool:
    """Return whether the array has an integer dtype and all values are between 0 and 65535."""
    return bool(stored.dtype.kind != "f" and stored.min() >= 0 and stored.max() <= LARGEST_VALUE)


def _extent(stored: np.ndarray) -> str:
    """Format the range of the finite values for an error message; return an empty string if there are none."""
    finite = stored[np.isfinite(stored)]
    return f" from {finite.min():g} to {finite.max():g}" if finite.size else ""


def _upper_bits(image: np.ndarray, bits: int) -> np.ndarray:
    """Return the 8 most significant bits of ``bits``-bit values as uint8."""
    return (image >> (bits - 8)).astype(np.uint8)


def read_pixels(path: str | Path) -> _Pixels:
    """Decode an image of any bit depth."""
    with decoding(path, "image") as unread:
        has_deep_colors = _has_deep_colors(unread)
        largest_value = max(_largest_values(unread), default=LARGEST_VALUE)
    has_stated_bits = 255 < largest_value < LARGEST_VALUE  # a PGM or PPM header can specify the bit depth
    image = _open(path, "image")
    if has_deep_colors:
        # Pillow would keep only the upper 8 of 16 bits, which leaves 16 levels of a 12-bit image. OpenCV keeps all
        # bits, and also applies the EXIF orientation.
        colors = cv2.imread(str(path), cv2.IMREAD_COLOR | cv2.IMREAD_ANYDEPTH)
        if colors is None:
            raise SupError(f"{path}: has more than 8 bits per color, which cannot be decoded; convert it to 8 bits")
        colors = np.ascontiguousarray(colors[..., ::-1])
        return _Pixels(colors, _upper_bits(colors, largest_value.bit_length()) if has_stated_bits else None)
    image = ImageOps.exif_transpose(image)
    if image.mode in (*GRAY16, "F"):
        gray = np.repeat(np.asarray(image)[..., None], 3, axis=2)
        if image.mode != "F" and _fits_16_bits(gray):
            gray = gray.astype(np.uint16)
        if not has_stated_bits:
            return _Pixels(gray)
        # Undo Pillow's scaling of the values to 16 bits.
        return _Pixels(np.rint(gray * (largest_value / LARGEST_VALUE)).astype(np.uint16), _upper_bits(gray, 16))
    if image.mode not in ("RGB", "L", "1", "P", "RGBA", "LA"):
        raise SupError(f"{path}: expected an RGB or gray image, found Pillow mode {image.mode}; convert it to RGB")
    colors = np.array(image if image.mode == "RGB" else image.convert("RGB"))
    return _Pixels(colors, colors)


def is_deep(image: ImageFile.ImageFile) -> bool:
    """Return whether an opened, not yet decoded image has more than 8 bits per channel."""
    return image.mode in (*GRAY16, "F") or _has_deep_colors(image)


def read_top_rows(path: str | Path, rows: int) -> np.ndarray:
    """Return the first ``rows`` rows of :func:`comparable_pixels`, at most rows×W×3.

    Only these rows of a PNG are decoded, unless it is interlaced. For 8 of KITTI's 375 rows this takes a twentieth of
    the time.
    """
    with decoding(path, "image") as image:
        if not is_deep(image):
            top = (0, 0, image.width, min(rows, image.height))
            is_stored_by_row = image.format == "PNG" and not image.info.get("interlace")
            if is_stored_by_row:
                # A smaller tile makes Pillow decode only these rows.
                image.tile = [tile._replace(extents=top) for tile in image.tile]
            return np.asarray(image.crop(top).convert("RGB"))
    return comparable_pixels(path)[:rows]


def write_image(path: str | Path, image: np.ndarray, comment: str = "") -> None:
    """Write an H×W×3 (RGB) or H×W (gray) uint8 array; the suffix determines the format.

    A PNG file also stores the ``comment``.

    Examples:
        >>> write_image("gray.png", np.full((4, 6), 128, np.uint8))
        >>> read_image("gray.png").shape  # gray is repeated in the three channels
        (4, 6, 3)
    """
    if image.dtype != np.uint8:
        raise TypeError(f"write_image takes uint8, got {image.dtype}")
    text = PngInfo()
    if comment:
        text.add_text("Comment", comment)
    with atomic_path(path) as temporary:
        Image.fromarray(image).save(temporary, pnginfo=text)


def read_disparity(path: str | Path, scale: float | None = None) -> np.ndarray:
    """Read a disparity map as H×W float32, in pixels of the stored size; 0 means no ground truth.

    Infinite, NaN and negative values become 0. Disparities larger than the image width also become 0 in two cases: if
    the map contains integers or has a ``scale``, where a stereo method's -1 may have become 65535; and if all such
    disparities have the same value, such as 10000.

    Args:
        path: grayscale PNG, PGM or TIFF, one-channel PFM, or npy with an H×W array.
        scale: the stored value for a disparity of 1 px. The default is 256 for 16-bit PNG, as in KITTI, and 1 for PFM,
            npy and floating-point TIFF; other formats require a scale. For PFM, npy and floating-point TIFF, a scale of
            256 is ignored if most values are below the image width and thus appear to be in pixels.

    Raises:
        SupError: the file is missing or invalid, all of its values are negative, or its scale is unknown.
        DoubtError: the values are implausible for the scale.
    """
    stored, usual_scale = stored_map(path)
    if scale is None and usual_scale is None:
        raise SupError(
            f"{path}: its scale is unknown; specify the stored value for a disparity of 1 px with --disparity-scale, "
            "or as disparity_scale in a configuration"
        )
    if scale == KITTI_SCALE and usual_scale == 1 and _are_pixels(stored):
        scale = None  # the scale of 256 applies only to the dataset's PNG files
    disparity = (stored / np.float32(scale or usual_scale)).astype(np.float32)
    known = np.isfinite(disparity) & (disparity > 0)
    if not known.any() and (disparity < 0).any():
        raise SupError(f"{path}: no disparity is positive; change the sign, so that nearer points have larger values")

    # In scaled or integer maps, a disparity larger than the image width marks a pixel without ground truth.
    width = disparity.shape[1]
    has_integers = stored.dtype.kind in "iu"
    if scale or (usual_scale == 1 and has_integers):
        inside = known & (disparity < width)
        if 2 * inside.sum() < known.sum():
            text = (
                f"{path}: most disparities exceed the width of the image; specify the stored value for a disparity of "
                "1 px with --disparity-scale, or as disparity_scale in a configuration"
            )
            report_failed_checks(FailedCheck(text, is_strong=True, topic="disparities beyond the width"))
        else:
            known = inside
        if scale and usual_scale and scale > usual_scale and 2 * (known & (disparity < 1)).sum() > known.sum():
            text = (
                f"{path}: most disparities are below 1 px with a scale of {scale:g}; leave out --disparity-scale, or "
                f"disparity_scale in a configuration, for the usual {usual_scale:g} of such files"
            )
            report_failed_checks(FailedCheck(text, is_strong=True, topic="disparities below 1 px"))

    # In any format, if all disparities larger than the image width are equal, that value marks missing ground truth.
    # Real disparities of this size, from objects close to the camera, would vary.
    beyond = disparity[known & (disparity >= width)]
    if beyond.size > 1 and beyond.min() == beyond.max():
        known &= disparity < width
    return np.where(known, disparity, np.float32(0))


def _are_pixels(stored: np.ndarray) -> bool:
    """Return whether most positive values of a map are below its width, which suggests that the unit is pixels."""
    known = np.isfinite(stored) & (stored > 0)
    inside = known & (stored < stored.shape[1])
    return bool(2 * inside.sum() >= known.sum())


def stored_map(path: str | Path) -> tuple[np.ndarray, float | None]:
    """Read the raw H×W values of a disparity or depth map, and the format's default value for 1 px (or None)."""
    suffix = Path(path).suffix.lower()
    if suffix == ".pfm":
        return read_pfm(path), 1
    if suffix == ".npy":
        stored = _open_npy(path, "disparity map")
        if stored.ndim > 2:
            stored = stored.squeeze()
        _check_map(path, stored, "disparity map", "numbers", "fiu")
        return np.array(stored), 1
    image = _open(path, "disparity map", ("PNG", "PPM", "TIFF"))
    if image.mode not in (*GRAY16, "L", "F"):
        raise SupError(
            f"{path}: expected a gray disparity map of 8 or 16 bits, found Pillow mode {image.mode}; convert it"
        )
    numbers = np.asarray(image)
    if image.mode == "F":
        return numbers, 1
    if image.format == "PNG" and image.mode in GRAY16:
        return numbers, KITTI_SCALE
    return numbers, None


def saturate(disparity: np.ndarray) -> np.ndarray:
    """Round disparities down to 1/256 px and clip them at 255.996 px, like the paper's conversion to 16-bit PNG.

    Examples:
        >>> saturate(np.array([12.5, 1.999, 300.0], np.float32)).tolist()
        [12.5, 1.99609375, 255.99609375]
    """
    return np.minimum(np.floor(disparity * np.float32(256)) / np.float32(256), np.float32(MAX_DISPARITY_PNG))


def write_disparity(path: str | Path, disparity: np.ndarray) -> None:
    """Write an H×W disparity map as 16-bit PNG, value = disparity × 256; values <= 0 become 0 (no ground truth).

    Raises:
        ValueError: a disparity is not finite, or exceeds 255.996 px, the limit of the format.

    Examples:
        >>> write_disparity("disparity.png", np.array([[12.5, 0.001, -1.0]]))
        >>> read_disparity("disparity.png").tolist()  # in steps of 1/256 px
        [[12.5, 0.0, 0.0]]
    """
    if not np.isfinite(disparity).all() or float(disparity.max(initial=0)) > MAX_DISPARITY_PNG:
        raise ValueError(f"disparity must be finite and at most {MAX_DISPARITY_PNG:.3f} px to fit a 16-bit PNG")
    values = np.rint(np.maximum(disparity, 0) * 256).astype(np.uint16)
    with atomic_path(path) as temporary:
        Image.fromarray(values).save(temporary)


def read_class_map(path: str | Path) -> np.ndarray:
    """Read a class map as H×W uint8, from an 8-bit PNG of Cityscapes train IDs (255 = ignore) or an ``.npy`` file.

    The paper's authors provide ``.npy`` files. Values outside the 8-bit range, such as -1, become 255.

    Raises:
        SupError: the map is invalid, or contains values from 19 to 254. These are probably label IDs, as in KITTI
            2015's folder ``semantic``, which number the classes differently.
    """
    classes: np.ndarray
    if Path(path).suffix.lower() == ".npy":
        classes = _open_npy(path, "class map")
    else:
        classes = np.asarray(_open(path, "class map"))
    _check_map(path, classes, "class map", "integers", "iu")
    label_ids = classes[(classes >= TRAIN_IDS) & (classes < IGNORED)]
    if label_ids.size:
        raise SupError(
            f"{path}: class {label_ids.max()} is not a train ID (0-18, 255 = ignore); convert label IDs, as in "
            "KITTI's folder semantic, to train IDs"
        )
    fits_8_bits = (classes >= 0) & (classes <= IGNORED)
    return np.where(fits_8_bits, classes, IGNORED).astype(np.uint8)


def read_mask(path: str | Path) -> np.ndarray:
    """Read a mask as H×W bool: True where an 8-bit grayscale PNG is 255, or where a 16-bit PNG is above 0.

    In Middlebury and ETH3D masks, 255 means visible to both cameras, 128 occluded, and 0 no ground truth. KITTI instead
    provides 16-bit disparity maps in which occluded pixels are 0.
    """
    image = _open(path, "mask", ("PNG",))
    if image.mode in GRAY16:
        return np.asarray(image) > 0
    if image.mode != "L":
        raise SupError(f"{path}: a mask must be a gray PNG of 8 or 16 bits, found Pillow mode {image.mode}; convert it")
    return np.asarray(image) == 255


def read_image_size(path: str | Path) -> tuple[int, int]:
    """Read the size (H, W) of an image from its header."""
    with decoding(path, "image") as image:
        is_turned_by_a_quarter = image.getexif().get(ORIENTATION, 1) > 4
        return (image.width, image.height) if is_turned_by_a_quarter else (image.height, image.width)


def read_pfm(path: str | Path) -> np.ndarray:
    """Read a one-channel PFM file as H×W float32, top row first.

    Pillow also reads PFM files, but rejects a scale field of more than ten characters.
    """
    try:
        require_regular(path)
        with Path(path).open("rb") as stream:
            begin = stream.read(200)
    except (OSError, ValueError) as error:
        reason = getattr(error, "strerror", None) or error
        raise SupError(f"{path}: cannot be read ({reason}); check the data root and the manifest") from error
    header = re.match(rb"Pf\s+(\d{1,6})\s+(\d{1,6})\s+([-+]?(?:\d+\.?\d*|\.\d+)(?:[eE][-+]?\d+)?)\s", begin)
    if header is None:
        raise SupError(
            f"{path}: not a one-channel PFM file (the header must be 'Pf', width height, scale); replace the file"
        )
    width, height, scale = int(header[1]), int(header[2]), float(header[3])
    if scale == 0 or width * height == 0:
        raise SupError(
            f"{path}: PFM of {width}x{height} with scale {scale:g}; these values must not be 0; replace the file"
        )
    if width * height > LARGEST:
        raise SupError(f"{path}: PFM of {width}x{height}, more than {LARGEST} pixels; replace the file")
    found = Path(path).stat().st_size - header.end()
    expected = 4 * width * height
    if found != expected:
        raise SupError(
            f"{path}: PFM body has {found} bytes, {expected} expected for {width}x{height}; replace the file"
        )
    byte_order = "<" if scale < 0 else ">"
    values = np.fromfile(path, f"{byte_order}f4", offset=header.end()).reshape(height, width)
    return np.ascontiguousarray(values[::-1], np.float32)


def _check_map(path: str | Path, array: np.ndarray, what: str, numbers: str, kinds: str) -> None:
    """Raise an error if an array is not H×W, is too large, or has a dtype that is not allowed.

    Args:
        path: the file that the array was read from.
        array: the file's content.
        what: the kind of map, for the message.
        numbers: a description of the allowed dtypes, for the message.
        kinds: the allowed values of NumPy's ``dtype.kind``.
    """
    if array.ndim != 2 or array.dtype.kind not in kinds or array.size > LARGEST:
        raise SupError(
            f"{path}: a {what} must be a 2-D array of at most {LARGEST} {numbers}, found {array.dtype} {array.shape}; "
            "convert it"
        )


def _open_npy(path: str | Path, what: str) -> np.ndarray:
    """Open an npy file as a memory map, so that a damaged header cannot cause a huge allocation."""
    try:
        require_regular(path)
        return np.lib.format.open_memmap(path, mode="r")
    except Exception as error:  # a damaged header surfaces as almost any exception
        raise SupError(f"{path}: not a readable .npy {what} ({error}); replace the file") from error


def _open(path: str | Path, what: str, formats: tuple[str, ...] = IMAGE_FORMATS) -> Image.Image:
    """Open an image or a map and decode it completely, so that a truncated file raises an error immediately."""
    with decoding(path, what, formats) as image:
        is_map = what != "image"
        if is_map and _has_deep_colors(image):
            raise SupError(f"{path}: {what} has 16 bits per color; convert it to 8 bits")
        if is_map and _largest_values(image) - {255, 65535}:
            raise SupError(f"{path}: {what} has values of neither 8 nor 16 bits; save it as PNG")
        if image.format == "PNG" and image.width * image.height > PNG_DENSITY * Path(path).stat().st_size:
            raise ValueError(f"too short for {image.width}x{image.height} pixels")
        image.load()
    return image


def _has_deep_colors(image: ImageFile.ImageFile) -> bool:
    """Return whether an opened, not yet decoded image is RGB or RGBA with more than 8 bits per channel."""
    if not image.mode.startswith("RGB"):
        return False
    return max(_largest_values(image), default=0) > 255 or ";16" in str(image.tile)


def _largest_values(image: ImageFile.ImageFile) -> set[Any]:
    """Return a set with the maximum value from the header of a PPM or PGM, or an empty set for other formats.

    Pillow rescales the pixel values of these files by this maximum.
    """
    return {list(tile.args or ())[-1] for tile in image.tile if tile.codec_name.startswith("ppm")}


@contextmanager
def decoding(path: str | Path, what: str, formats: tuple[str, ...] = IMAGE_FORMATS) -> Iterator[ImageFile.ImageFile]:
    """Open an image. Raise a :class:`SupError` if it cannot be decoded or has more than :data:`LARGEST` pixels."""
    try:
        require_regular(path)
        with _FILTERS, warnings.catch_warnings():
            warnings.simplefilter("error", Image.DecompressionBombWarning)
            image = Image.open(path, formats=formats)
        with image:
            yield image
    except FileNotFoundError as error:
        raise SupError(f"{path}: {what} not found; check the data root and the manifest") from error
    except (OSError, SyntaxError, ValueError, Image.DecompressionBombWarning, Image.DecompressionBombError) as error:
        raise SupError(f"{path}: {what} cannot be decoded ({error}); replace the file") from error
