"""Corruption functions. All take and return H×W×3 float images; the caller clips the results to [0, 1]."""

import math
from collections.abc import Sequence
from io import BytesIO

import cv2
import numpy as np
from PIL import Image
from scipy.ndimage import map_coordinates


def to_uint8(image: np.ndarray) -> np.ndarray:
    """Convert a float image in [0, 1] to uint8 by truncation. This is exact for float32 multiples of 1/255."""
    return (image * 255).astype(np.uint8)


def from_uint8(image: np.ndarray) -> np.ndarray:
    """Convert a uint8 image to float32 in [0, 1]."""
    return image.astype(np.float32) / np.float32(255)


# ---- noise -----------------------------------------------------------------------------------------------------------
def gaussian_noise(image: np.ndarray, sigma: float, random: np.random.Generator) -> np.ndarray:
    """Add N(0, sigma²) to every value."""
    return image + random.normal(size=image.shape, scale=sigma)


def shot_noise(image: np.ndarray, photons: float, random: np.random.Generator) -> np.ndarray:
    """Replace every value x by Poisson(photons · x) / photons."""
    return random.poisson(image * photons) / photons


def impulse_noise(image: np.ndarray, amount: float, random: np.random.Generator) -> np.ndarray:
    """Salt and pepper: every value becomes 0 or 1, equally likely, with probability ``amount``.

    Channels are corrupted independently, as in scikit-image's ``random_noise``, which ImageNet-C uses.
    """
    hit = random.random(image.shape) < amount
    salt = random.random(image.shape) < 0.5
    return np.where(hit, salt, image)


# ---- blur by lenses, glass and motion --------------------------------------------------------------------------------
def gaussian_blur(image: np.ndarray, size: int, sigma: float) -> np.ndarray:
    """Gaussian filter with a ``size``×``size`` kernel, mirrored at the border without repeating the edge pixel."""
    return cv2.GaussianBlur(image, (size, size), sigma)


def defocus_blur(image: np.ndarray, radius: float, alias_blur: float) -> np.ndarray:
    """Convolution with an anti-aliased disk."""
    return cv2.filter2D(image, -1, disk(radius, alias_blur))


def disk(radius: float, alias_blur: float) -> np.ndarray:
    """Return the point spread function of a defocused lens, normalized to sum to 1.

    Args:
        radius: disk radius in pixels. The kernel is 17×17 for radii up to 8, and otherwise as wide as the disk.
        alias_blur: standard deviation of the Gaussian that softens the disk's edge.
    """
    reach = 8
    blur_size = 3
    if radius > 8:
        reach = int(radius)
        blur_size = 5
    axis = np.arange(-reach, reach + 1)
    inside = (axis[:, None] ** 2 + axis**2 <= radius**2).astype(np.float32)
    return cv2.GaussianBlur(inside / inside.sum(), (blur_size, blur_size), alias_blur)


def glass_blur(image: np.ndarray, sigma: float, reach: int, rounds: int, random: np.random.Generator) -> np.ndarray:
    """Gaussian blur, local shuffling of the 8-bit pixels, Gaussian blur again."""
    shuffled = to_uint8(_smooth(image, sigma))
    for _ in range(rounds):
        steps = random.integers(-reach, reach, (2, *image.shape[:2]))
        shuffled = shuffle(shuffled, steps, reach)
    return _smooth(from_uint8(shuffled), sigma)


def shuffle(image: np.ndarray, steps: np.ndarray, reach: int) -> np.ndarray:
    """Replace each pixel with a nearby pixel, as in ImageNet-C's glass blur.

    The pixels are visited from the bottom right to the top left. Each pixel copies the current value of the pixel at
    its offset in ``steps``. ImageNet-C intends to swap the two values, but its assignment between overlapping NumPy
    views copies only one. This function reproduces that behavior.

    The source pixel may already have been overwritten, so the offsets form chains that end at an original value. All
    chains are resolved in parallel by pointer jumping.

    Args:
        image: H×W×C.
        steps: 2×H×W vertical and horizontal integer offsets in [-reach, reach).
        reach: width of the border that is left unchanged.
    """
    height, width = image.shape[:2]
    count = height * width
    rows = np.arange(reach + 1, height - reach + 1)
    columns = np.arange(reach + 1, width - reach + 1)
    y, x = np.meshgrid(rows, columns, indexing="ij")
    visited = np.zeros((height, width), bool)
    visited[y, x] = True
    here = (y * width + x).ravel()
    there = ((y + steps[0, y, x]) * width + x + steps[1, y, x]).ravel()

    # Index p stands for the final value of pixel p, and index count + p for its original value, where chains end.
    # ``source`` maps each index to the index from which its value is copied.
    before = np.arange(count, 2 * count)
    source = np.concatenate((before, before))
    was_visited = (there > here) & visited.ravel()[there]
    source[here] = np.where(was_visited, there, there + count)
    while (source[:count] < count).any():
        source = source[source]
    pixels = image.reshape(count, -1)
    return pixels[source[:count] - count].reshape(image.shape)


def motion_blur(image: np.ndarray, radius: int, sigma: float, random: np.random.Generator) -> np.ndarray:
    """Apply motion blur to the 8-bit image, at an angle drawn from U(-45, 45) degrees."""
    angle = random.uniform(-45, 45)
    return from_uint8(blur_along(to_uint8(image), radius, sigma, angle))


def blur_along(image: np.ndarray, radius: int, sigma: float, angle: float) -> np.ndarray:
    """Apply motion blur to an 8-bit image, reproducing ImageMagick's MotionBlurImage.

    Tap i of 2·radius + 1 has the weight exp(-i²/2sigma²), normalized, and reads the pixel at i steps along the angle,
    rounded to whole pixels; the kernel is one-sided. The image is padded by replicating its border.

    Args:
        image: H×W or H×W×3 uint8.
        radius: kernel radius in pixels, at least 1.
        sigma: the kernel's standard deviation in pixels.
        angle: degrees, clockwise from the positive x axis.

    Returns:
        uint8 of the same shape. Sums are rounded to 16 bits and truncated to 8, as in 16-bit builds of ImageMagick 6.
        Floating-point builds round instead, so their results are up to one gray level higher.
    """
    height, width = image.shape[:2]
    steps = np.arange(2 * radius + 1)
    weights = np.exp(-(steps**2) / (2 * sigma**2))
    weights /= weights.sum()
    # Keep ImageMagick's order of operations, which determines how half pixels are rounded, e.g. at 30 degrees.
    right = len(steps) * math.cos(math.radians(angle))
    down = len(steps) * math.sin(math.radians(angle))
    length = math.hypot(right, down)
    x = np.ceil(steps * right / length - 0.5).astype(int)
    y = np.ceil(steps * down / length - 0.5).astype(int)

    border = 2 * radius + 1
    padding = [(border, border), (border, border), (0, 0)][: image.ndim]
    padded = np.pad(image, padding, mode="edge").astype(np.float32)
    total = np.full(image.shape, 0.5, np.float32)  # 0.5 rounds the sum, which uses a 16-bit scale (8-bit × 257)
    for weight, dy, dx in zip((257 * weights).astype(np.float32), y + border, x + border, strict=True):
        total += weight * padded[dy : dy + height, dx : dx + width]
    return (total.astype(np.uint16) // 257).astype(np.uint8)


def zoom_blur(image: np.ndarray, factors: Sequence[float]) -> np.ndarray:
    """Average the image with copies that are zoomed into its center by each of the ``factors``."""
    total = image.copy()
    for factor in factors:
        total += clipped_zoom(image, factor)
    return total / (len(factors) + 1)


def _smooth(image: np.ndarray, sigma: float) -> np.ndarray:
    """Apply a Gaussian filter that is truncated at four standard deviations, with replicate padding."""
    size = 2 * int(4 * sigma + 0.5) + 1
    return cv2.GaussianBlur(image, (size, size), sigma, borderType=cv2.BORDER_REPLICATE)


# ---- weather ---------------------------------------------------------------------------------------------------------
ICE = np.array([0.85, 0.93, 1.0])  # color of thick frost, RGB
NEEDLE_LENGTH = 24  # length of the ice needles in the frost texture, in pixels


def snow(
    image: np.ndarray,
    density: float,
    spread: float,
    zoom: float,
    threshold: float,
    radius: int,
    sigma: float,
    keep: float,
    random: np.random.Generator,
) -> np.ndarray:
    """Whiten the image and add snowflakes that fall in one direction.

    Args:
        image: H×W×3.
        density: mean of the Gaussian noise from which the flakes are generated.
        spread: standard deviation of that noise.
        zoom: magnification of the flakes.
        threshold: noise values below this threshold produce no flakes.
        radius: radius of the flakes' motion blur in pixels. The angle is drawn from U(-135, -45) degrees.
        sigma: standard deviation of the motion blur.
        keep: weight of the original image when it is blended with its whitened copy.
        random: generator for the flakes and then the angle.
    """
    noise = random.normal(density, spread, image.shape[:2])[..., None]
    flakes = clipped_zoom(noise, zoom)[..., 0]
    flakes = np.where(flakes < threshold, 0, flakes).clip(0, 1)
    angle = random.uniform(-135, -45)
    falling = from_uint8(blur_along(to_uint8(flakes), radius, sigma, angle))[..., None]
    gray = cv2.cvtColor(image, cv2.COLOR_RGB2GRAY)[..., None]
    whitened = keep * image + (1 - keep) * np.maximum(image, 1.5 * gray + 0.5)
    return whitened + falling + np.rot90(falling, k=2)


def fog(image: np.ndarray, thickness: float, decay: float, random: np.random.Generator) -> np.ndarray:
    """Add a plasma fractal scaled by ``thickness``, then rescale so that no value exceeds the original maximum."""
    largest = float(image.max())
    mist = thickness * plasma(image.shape[0], image.shape[1], decay, random)[..., None]
    return (image + mist) * largest / (largest + thickness)


def frost(image: np.ndarray, keep: float, amount: float, random: np.random.Generator) -> np.ndarray:
    """Simulate ice on the lens: ``keep`` · image + ``amount`` · :func:`frost_texture`.

    ImageNet-C uses crops from real images of frosted windows instead, which we cannot distribute.
    """
    return keep * image + amount * frost_texture(image.shape[0], image.shape[1], random)


def frost_texture(height: int, width: int, random: np.random.Generator) -> np.ndarray:
    """Generate a frost texture: ice needles in eight directions, in a layer of varying thickness.

    Args:
        height: texture height in pixels.
        width: texture width in pixels.
        random: generator for the needles, direction by direction, and then the thickness.

    Returns:
        height×width×3 in [0, 1].
    """
    margin = 2 * NEEDLE_LENGTH  # leaves room for needles that start outside the image and reach into it
    needles = np.zeros((height + 2 * margin, width + 2 * margin), np.uint8)
    for _ in range(8):
        ends = to_uint8((random.random(needles.shape) < 0.01) * random.random(needles.shape))
        grown = blur_along(ends, NEEDLE_LENGTH, NEEDLE_LENGTH / 2.4, random.uniform(-180, 180))
        needles = np.maximum(needles, grown)
    ice = cv2.GaussianBlur(from_uint8(needles[margin:-margin, margin:-margin]), (3, 3), 0)
    ice = 0.25 + 1.5 * ice / max(float(ice.max()), 1 / 255)
    thickness = 0.3 + 0.7 * plasma(height, width, 1.8, random)
    return np.minimum(ice * thickness, 1)[..., None] * ICE


def plasma(height: int, width: int, decay: float, random: np.random.Generator) -> np.ndarray:
    """Generate a diamond-square heightmap (Fournier et al., 1982) that wraps around its borders.

    The map is generated on a square whose size is the longer side rounded up to a power of two. It is then scaled to
    [0, 1] and cropped to its top left corner.

    Args:
        height: output height in pixels.
        width: output width in pixels.
        decay: factor by which the roughness falls from one scale to the next; larger is smoother.
        random: generator for the midpoint displacements U(-r², r²), with roughness r = 100 at the coarsest scale.

    Returns:
        height×width float64 in [0, 1].
    """
    size = max(2, 1 << (max(height, width) - 1).bit_length())
    heights = np.zeros((size, size))
    step = size
    roughness = 100.0
    while step >= 2:
        half = step // 2
        bound = roughness**2
        corners = heights[::step, ::step]
        pairs = corners + np.roll(corners, -1, axis=0)
        centers = _displaced_mean(pairs + np.roll(pairs, -1, axis=1), bound, random)
        beside = corners + np.roll(corners, -1, axis=1) + centers + np.roll(centers, 1, axis=0)
        below = pairs + centers + np.roll(centers, 1, axis=1)
        heights[half::step, half::step] = centers
        heights[::step, half::step] = _displaced_mean(beside, bound, random)
        heights[half::step, ::step] = _displaced_mean(below, bound, random)
        step = half
        roughness = roughness / decay
    heights -= heights.min()
    return heights[:height, :width] / heights.max()


def _displaced_mean(sum_of_four: np.ndarray, bound: float, random: np.random.Generator) -> np.ndarray:
    return sum_of_four / 4 + random.uniform(-bound, bound, sum_of_four.shape)


# ---- brightness, contrast, resolution and compression ----------------------------------------------------------------
def jpeg(image: np.ndarray, quality: int) -> np.ndarray:
    """Compress the 8-bit image with OpenCV's JPEG codec, quality in [0, 100]."""
    bgr = np.ascontiguousarray(to_uint8(image)[..., ::-1])
    _, encoded = cv2.imencode(".jpeg", bgr, [cv2.IMWRITE_JPEG_QUALITY, quality])
    return from_uint8(np.asarray(cv2.imdecode(encoded, cv2.IMREAD_COLOR))[..., ::-1])


def jpeg_pillow(image: np.ndarray, quality: int) -> np.ndarray:
    """Compress the 8-bit image with Pillow's JPEG codec, quality in [0, 95]."""
    encoded = BytesIO()
    Image.fromarray(to_uint8(image)).save(encoded, "JPEG", quality=quality)
    return from_uint8(np.asarray(Image.open(encoded)))


def quantization(image: np.ndarray) -> np.ndarray:
    """Truncate the image to 8 bits. This leaves a camera image unchanged, but alters a perturbed image."""
    return from_uint8(to_uint8(image))


def pixelate(image: np.ndarray, factor: float) -> np.ndarray:
    """Shrink the 8-bit image by ``factor`` in each direction and enlarge it again, with box filters.

    The sides of the small image are truncated to whole pixels.
    """
    height, width = image.shape[:2]
    small_size = (max(1, int(width * factor)), max(1, int(height * factor)))
    shrunk = Image.fromarray(to_uint8(image)).resize(small_size, Image.Resampling.BOX)
    return from_uint8(np.asarray(shrunk.resize((width, height), Image.Resampling.BOX)))


def scale_brightness(image: np.ndarray, low: float, high: float, random: np.random.Generator) -> np.ndarray:
    """Multiply the 8-bit image by a factor from U[low, high), and truncate the result to 8 bits."""
    return _scale_around(0, to_uint8(image), random.uniform(low, high))


def scale_contrast(image: np.ndarray, low: float, high: float, random: np.random.Generator) -> np.ndarray:
    """Scale the 8-bit image's distance to its mean gray level by U[low, high), and truncate the result to 8 bits."""
    pixels = to_uint8(image)
    gray = np.asarray(Image.fromarray(pixels).convert("L"))
    return _scale_around(int(gray.mean() + 0.5), pixels, random.uniform(low, high))


def add_brightness(image: np.ndarray, amount: float) -> np.ndarray:
    """Add ``amount`` to the HSV value channel, clipping at 1.

    Hue and saturation are preserved, so RGB is scaled by the ratio of the new to the old value. Black becomes gray.
    """
    value = image.max(axis=2, keepdims=True)
    raised = np.minimum(value + amount, 1)
    return np.where(value > 0, image / np.where(value > 0, value, 1), 1) * raised


def reduce_contrast(image: np.ndarray, factor: float) -> np.ndarray:
    """Scale the distance of each channel to its mean over the image by ``factor``."""
    mean = image.mean(axis=(0, 1), keepdims=True, dtype=np.float64)
    return (image - mean) * factor + mean


def _scale_around(level: int, pixels: np.ndarray, factor: float) -> np.ndarray:
    """Scale the distance of uint8 ``pixels`` to a gray level in [0, 255], and return a float32 image in [0, 1]."""
    # The authors' code uses Pillow's ImageEnhance, which truncates up to Pillow 13.0 and rounds from 13.1.
    # Truncating here gives the same images with every version.
    scaled = level + np.float32(factor) * (pixels.astype(np.float32) - level)
    return from_uint8(scaled.clip(0, 255).astype(np.uint8))


# ---- geometry --------------------------------------------------------------------------------------------------------
def clipped_zoom(image: np.ndarray, factor: float) -> np.ndarray:
    """Zoom into the image center by ``factor`` >= 1, keeping the size (bilinear, with aligned corners).

    ImageNet-C crops a square; this function crops height and width in proportion.
    """
    for axis, side in enumerate(image.shape[:2]):
        cropped = math.ceil(side / factor)
        enlarged = round(cropped * factor)
        trimmed = (enlarged - side) // 2
        places = (np.arange(side) + trimmed) * (cropped - 1) / max(enlarged - 1, 1)  # coordinates in the crop
        image = _interpolate(image, places + (side - cropped) // 2, axis)
    return image


def _interpolate(image: np.ndarray, places: np.ndarray, axis: int) -> np.ndarray:
    """Linearly interpolate the image at the fractional coordinates ``places`` along one axis."""
    below = places.astype(int)
    above = np.minimum(below + 1, image.shape[axis] - 1)
    weight = (places - below).astype(image.dtype).reshape(-1, *(1,) * (image.ndim - 1 - axis))
    low = image.take(below, axis)
    result = image.take(above, axis)
    # Compute low + weight * (high - low) in place.
    result -= low
    result *= weight
    result += low
    return result


def elastic_transform(
    image: np.ndarray, strength: float, smoothness: float, jitter: float, random: np.random.Generator
) -> np.ndarray:
    """Apply a random affine transform, then a smooth random displacement of every pixel (Simard et al., 2003).

    ImageNet-C specifies the lengths in pixels for 224×224 images; here they scale with the shorter side.

    Args:
        image: H×W×3 float32 in [0, 1].
        strength: magnitude of the displacement, in pixels of a 224×224 image.
        smoothness: standard deviation of the Gaussian that smooths the displacement, in the same unit.
        jitter: maximum shift of the affine map's three anchor points, in the same unit.
        random: generator for the anchor shifts, then the horizontal and the vertical displacement.
    """
    height, width = image.shape[:2]
    scale = min(height, width) / 224
    image = _random_affine(image, jitter * scale, random)
    dx = _smooth_field((height, width), smoothness * scale, random) * strength * scale
    dy = _smooth_field((height, width), smoothness * scale, random) * strength * scale
    y, x = np.mgrid[:height, :width]
    channels = []
    for channel in np.moveaxis(image, 2, 0):
        channels.append(map_coordinates(channel, (y + dy, x + dx), order=1, mode="reflect"))
    return np.stack(channels, axis=-1)


def _random_affine(image: np.ndarray, jitter: float, random: np.random.Generator) -> np.ndarray:
    """Apply the affine transform defined by randomly shifting three corners of a central square."""
    height, width = image.shape[:2]
    reach = min(height, width) // 3
    corners = np.array([[1, 1], [1, -1], [-1, -1]])
    anchors = (np.array([width // 2, height // 2]) + reach * corners).astype(np.float32)
    moved = anchors + random.uniform(-jitter, jitter, anchors.shape).astype(np.float32)
    matrix = cv2.getAffineTransform(anchors, moved)
    return cv2.warpAffine(image, matrix, (width, height), borderMode=cv2.BORDER_REFLECT_101)


def _smooth_field(shape: tuple[int, int], sigma: float, random: np.random.Generator) -> np.ndarray:
    """Return an H×W field of U(-1, 1) noise, smoothed by a Gaussian truncated at three standard deviations."""
    size = 2 * int(3 * sigma + 0.5) + 1
    field = random.uniform(-1, 1, shape)
    return cv2.GaussianBlur(field, (size, size), sigma, borderType=cv2.BORDER_REFLECT)
