"""Pictures of SUPs and of attacked scenes."""

import math
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import numpy as np
from matplotlib.axes import Axes
from matplotlib.colors import PowerNorm
from matplotlib.figure import Figure
from numpy.typing import ArrayLike, NDArray
from torch import Tensor

from supcore.evaluation.predictions import check_positive
from supcore.evaluation.sup_names import epsilon_text
from supcore.networks import StereoNetwork
from supcore.networks.determinism import doubt_repetition
from supcore.networks.output_checks import OutputCheck, is_of_library, network_name
from supcore.networks.passes import Passes
from supcore.perturbation import StereoPerturbation
from supcore.reporting.plots.style import PAGE_WIDTH, styled
from supcore.reporting.tabular.selection import MEDIAN, WORST, Scene, chosen_scenes  # noqa: F401 (re-exported)

Image = NDArray[np.floating]

# The darkest color of a spectrum, in decibels below its largest amplitude.
_SPECTRUM_FLOOR = -60.0
# Style of text inside a picture, legible on any background.
_INSIDE: dict[str, Any] = {"color": "white", "bbox": {"facecolor": "0.1", "alpha": 0.8, "pad": 1.5, "linewidth": 0}}


def scene_name(files: Sequence[str | Path], image: int) -> str:
    """Return the file name of image number ``image``, or its folder name if the file name is not unique.

    Examples:
        >>> scene_name(["a/7.png", "a/8.png"], 1), scene_name(["forest/im0.png", "facade/im0.png"], 0)
        ('8.png', 'forest')
    """
    paths = list(map(Path, files))
    is_repeated = [path.name for path in paths].count(paths[image].name) > 1
    return paths[image].parent.name if is_repeated else paths[image].name


# ---- pictures --------------------------------------------------------------------------------------------------------
@styled
def sup_preview(
    left_tile: ArrayLike, right_tile: ArrayLike, epsilon: float, *, image_size: tuple[int, int] = (256, 640)
) -> Figure:
    """Draw a SUP: its two tiles centered on gray, the tiled images, and the amplitude spectra of the tiles.

    Args:
        left_tile: 3×h×w perturbation of the left image, values in [-epsilon, epsilon].
        right_tile: 3×h×w perturbation of the right image.
        epsilon: bound of the perturbation; gray levels span [-epsilon, epsilon].
        image_size: height and width of the tiled image.
    """
    tiles = {"left": left_tile, "right": right_tile}
    height, width = image_size

    title = f"ε = {epsilon_text(epsilon)}: gray levels span ±ε; spectra span ±0.5 cycles per pixel"
    figure, grid = _mosaic(2, (1.0, width / height, 1.0), title)
    spectra = []
    for side, (tile_axes, image_axes, spectrum_axes) in zip(tiles, grid, strict=True):
        tile = np.asarray(tiles[side], dtype=float)
        tile_height, tile_width = tile.shape[-2:]

        # Show the whole tile if it is square, and otherwise a square crop.
        edge = min(tile_height, tile_width)
        name = f"{side} tile" if tile_height == tile_width else f"{side}, detail"
        _show(tile_axes, _on_gray(tile[:, :edge, :edge], epsilon), name)

        repeats = (1, math.ceil(height / tile_height), math.ceil(width / tile_width))
        tiled = np.tile(tile, repeats)[:, :height, :width]
        _show(image_axes, _on_gray(tiled, epsilon), f"{side}, tiled")

        spectra.append((spectrum_axes, f"{side} spectrum", _spectrum(tile)))
    _show_maps(spectra, "viridis", (_SPECTRUM_FLOOR, 0), "dB")
    return figure


@styled
def attack_picture(network: StereoNetwork, sup: StereoPerturbation, left: Tensor, right: Tensor) -> Figure:
    """Draw the clean image and its disparity, the amplified SUP, and the perturbed image and its disparity.

    Args:
        network: the network, in evaluation mode.
        sup: the perturbation, on the network's device.
        left: 1×3×H×W left image in [0, 1].
        right: the right image.
    """
    perturbed_left, perturbed_right = sup(left, right)
    passes = Passes.of(network)
    clean = passes.predict(left, right)
    attacked = passes.predict(perturbed_left, perturbed_right)
    OutputCheck()(network_name(network), left, right, clean, is_foreign=not is_of_library(network))
    doubt_repetition(network, left, right)
    check_positive(network, bool((clean > 0).any()))
    moved = float(passes.measure(attacked, clean))

    aspect = left.shape[-1] / left.shape[-2]
    if aspect > 2:  # use two rows, because four wide pictures in one row would be too small
        figure, grid = _mosaic(2, [aspect, aspect, 1])
        photograph, disparity, left_tile, perturbed_photograph, attacked_disparity, right_tile = grid.ravel().tolist()
        tiles = [(left_tile, "SUP, left", sup.left), (right_tile, "SUP, right", sup.right)]
    else:
        figure, grid = _mosaic(1, [aspect, aspect, 1, aspect, aspect])
        photograph, disparity, left_tile, perturbed_photograph, attacked_disparity = grid.ravel().tolist()
        tiles = [(left_tile, "SUP, amplified", sup.left)]
    _show(photograph, left[0].cpu().numpy(), "clean image")
    _show(perturbed_photograph, perturbed_left[0].cpu().numpy(), f"perturbed by ±{epsilon_text(sup.epsilon)}")
    edge = min(sup.size)
    for axes, title, tile in tiles:
        _show(axes, _on_gray(tile[:, :edge, :edge].cpu().numpy(), sup.epsilon), title)

    # An attack can increase the disparities severalfold. A square-root color scale keeps details visible in both maps.
    clean_map = clean[0, 0].cpu().numpy()
    attacked_map = attacked[0, 0].cpu().numpy()
    maps = [(disparity, "disparity", clean_map), (attacked_disparity, f"{moved:.0f} % moved", attacked_map)]
    ends = np.percentile(np.nan_to_num([clean_map, attacked_map], posinf=0, neginf=0), (2, 98), axis=(1, 2))
    _show_maps(maps, "turbo", (math.floor(ends.min()), math.floor(ends.max()) + 1), "px", power=0.5)
    return figure


@styled
def qualitative_panel(
    photograph: ArrayLike,
    perturbed: ArrayLike,
    perturbation: ArrayLike,
    clean_disparity: ArrayLike,
    attacked_disparity: ArrayLike,
    ground_truth: ArrayLike,
    title: str = "",
) -> Figure:
    """Draw the left view of a pair, its perturbation, the clean and attacked disparities, and their errors.

    Without ground truth, the disparity change is shown instead of the ground truth and the error maps. The disparity
    color scale ends at the largest ground-truth disparity, or else at the largest clean disparity.

    Args:
        photograph: 3×H×W clean left image in [0, 1].
        perturbed: the same image, perturbed.
        perturbation: 3×H×W, shown centered on gray and scaled to its maximum.
        clean_disparity: H×W disparity of the clean pair in px.
        attacked_disparity: H×W disparity of the perturbed pair in px.
        ground_truth: H×W disparity in px; 0 or NaN where unknown, shown gray.
        title: the title above the panel.
    """
    clean = np.squeeze(np.asarray(clean_disparity, dtype=float))
    attacked = np.squeeze(np.asarray(attacked_disparity, dtype=float))
    truth = np.squeeze(np.asarray(ground_truth, dtype=float))
    truth = np.where(truth > 0, truth, np.nan)
    has_truth = bool(np.isfinite(truth).any())

    height, width = clean.shape
    figure, grid = _mosaic(4 if has_truth else 3, (width / height, width / height), title)
    _show(grid[0, 0], np.asarray(photograph), "left image")
    _show(grid[0, 1], np.asarray(perturbed), "left image, perturbed")

    disparities = [(grid[1, 0], "disparity, clean", clean), (grid[1, 1], "disparity, attacked", attacked)]
    errors = [(grid[2, 1], "disparity change", np.abs(attacked - clean))]
    if has_truth:
        disparities.insert(0, (grid[3, 1], "ground truth", truth))
        errors = [
            (grid[2, 0], "error, clean", np.abs(clean - truth)),
            (grid[2, 1], "error, attacked", np.abs(attacked - truth)),
        ]
    limit = float(np.nanmax(truth if has_truth else clean))
    _show_maps(disparities, "viridis", (0, limit), "px")

    # 3 px is D1's threshold: a scale that ends below it would make small errors look large.
    largest_error = 3.0
    known_errors = np.concatenate([error[np.isfinite(error)] for _, _, error in errors])
    if known_errors.size:
        largest_error = max(largest_error, float(np.percentile(known_errors, 99)))
    _show_maps(errors, "magma", (0, largest_error), "px")

    added = np.asarray(perturbation, dtype=float)
    bound = float(np.abs(added).max())
    _show(grid[-1, 0], _on_gray(added, bound or 1.0), f"left perturbation (±{bound:.3g})")
    return figure


def _mosaic(rows: int, widths: Sequence[float], title: str = "") -> tuple[Figure, NDArray[np.object_]]:
    """Create a figure and a grid of axes for pictures. The figure is legible on both black and white backgrounds.

    Args:
        rows: number of rows.
        widths: the widths of the pictures in a row, in units of their height.
        title: the title above all rows.
    """
    row_height = PAGE_WIDTH / sum(widths)
    title_height = 0.2 if title else 0.0
    figure = Figure(figsize=(PAGE_WIDTH, rows * row_height + title_height), facecolor="none")
    figure.suptitle(title, fontsize=8, color="0.5")
    figure.set_layout_engine("constrained", w_pad=0.02, h_pad=0.02, wspace=0, hspace=0)
    return figure, figure.subplots(rows, len(widths), width_ratios=widths)


def _on_gray(perturbation: Image, bound: float) -> Image:
    """Map values in [-bound, bound] to gray levels in [0, 1]."""
    return 0.5 + perturbation / (2 * bound)


def _spectrum(tile: Image) -> Image:
    """Compute a tile's amplitude spectrum, averaged over color channels, in decibels relative to its maximum."""
    amplitude = np.abs(np.fft.fftshift(np.fft.fft2(tile), axes=(-2, -1))).mean(axis=0)
    relative = amplitude / (amplitude.max() or 1.0)
    return 20 * np.log10(np.maximum(relative, 10 ** (_SPECTRUM_FLOOR / 20)))


def _show(axes: Axes, image: Image, title: str) -> None:
    """Show a 3×H×W image in [0, 1]."""
    axes.imshow(np.clip(np.moveaxis(image, 0, -1), 0, 1), interpolation="none")
    _frame(axes, title)


def _show_maps(
    maps: Sequence[tuple[Axes, str, Image]], colors: str, limits: tuple[float, float], unit: str, power: float = 1.0
) -> None:
    """Show H×W maps with a common color scale, which is drawn in the last one; NaN is gray.

    A ``power`` below 1 assigns a larger part of the color scale to low values.
    """
    low, high = limits
    norm = PowerNorm(power, low, high, clip=True)
    for axes, title, values in maps:
        axes.set_facecolor("0.75")
        shown = axes.imshow(np.ma.masked_invalid(values), norm=norm, cmap=colors, interpolation="none")
        _frame(axes, title)

    scale = axes.inset_axes((0.6, 0.06, 0.37, 0.05))
    axes.figure.colorbar(shown, cax=scale, orientation="horizontal").set_ticks([])
    above: dict[str, Any] = {"transform": scale.transAxes, "va": "bottom", "fontsize": 7, **_INSIDE}
    scale.text(0, 1.4, f"{low:.3g}", ha="left", **above)
    scale.text(1, 1.4, f"{high:.3g} {unit}", ha="right", **above)


def _frame(axes: Axes, title: str) -> None:
    """Write the title into the upper left corner of a picture, and remove its axes."""
    axes.set_title(title, x=0.01, y=1, pad=-4, ha="left", va="top", **_INSIDE)
    axes.set(xticks=[], yticks=[])
    axes.spines[:].set_visible(False)
