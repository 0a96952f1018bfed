"""Write perturbed images, and the predictions of a network for them, into files."""

from collections.abc import Sequence
from contextlib import suppress
from hashlib import sha256
from pathlib import Path

import numpy as np
import torch
from torch import Tensor

from supcore.data.dataset import StereoDataset, png_names
from supcore.data.image_io import decoding, write_image
from supcore.data.manifest import StereoSample
from supcore.data.pairing import visible_files
from supcore.errors import SupError
from supcore.networks import StereoNetwork
from supcore.networks.passes import Passes
from supcore.perturbation import StereoPerturbation
from supcore.utils.files import atomic_files, atomic_path
from supcore.utils.validation.plausibility import FailedCheck, report_failed_checks

SIDES = ("left", "right")


# ---- in the format of the paper's code -------------------------------------------------------------------------------
def write_outputs(
    network: StereoNetwork, pairs: StereoDataset, perturbation: StereoPerturbation, folder: str | Path
) -> None:
    """Predict every pair with and without the perturbation, and write inputs and outputs as the paper's code does.

    Files are called ``00000``, ``00001``, … in the order of the pairs:

    - ``image0``, ``image1``: left and right image, PNG;
    - ``image0_output``, ``image1_output``: the perturbed images, PNG, value × 255 rounded down;
    - ``perturb0``, ``perturb1``: the tiles, npy, h×w×3;
    - ``disparity_origin``, ``disparity_output``, ``ground_truth``: npy, H×W float32, pixels.
    """
    passes = Passes.of(network)
    for index in range(len(pairs)):
        pair = pairs[index]
        left, right = pair.views(network.device)
        perturbed_left, perturbed_right = perturbation(left, right)

        images = {
            "image0": left,
            "image1": right,
            "image0_output": perturbed_left,
            "image1_output": perturbed_right,
        }
        for name, image in images.items():
            # In float32, 255 × (k / 255) equals k for every 8-bit k, so truncation leaves clean images unchanged.
            _write_png(Path(folder, name, f"{index:05d}.png"), (image * 255).to(torch.uint8))

        arrays = {
            "perturb0": perturbation.left.permute(1, 2, 0),
            "perturb1": perturbation.right.permute(1, 2, 0),
            "disparity_origin": passes.predict(left, right)[0, 0],
            "disparity_output": passes.predict(perturbed_left, perturbed_right)[0, 0],
            "ground_truth": pair.disparity[0],
        }
        for name, values in arrays.items():
            with atomic_path(Path(folder, name, f"{index:05d}.npy")) as temporary, temporary.open("wb") as stream:
                np.save(stream, values.detach().cpu().numpy())


# ---- user-provided images --------------------------------------------------------------------------------------------
def write_perturbed(
    perturbation: StereoPerturbation,
    samples: Sequence[StereoSample],
    folder: str | Path,
    image_size: tuple[int, int] | None = None,
) -> None:
    """Write the perturbed images as ``left/<name>.png`` and ``right/<name>.png``, named like the original files.

    If several images have the same name, the new names also include the original folders. All files are moved into
    place at the end, so that the files of an earlier run are replaced together. Other images with the same SUP and
    ``image_size`` are kept.

    Args:
        perturbation: the SUP to add. Its size must be compatible with the pairs.
        samples: the pairs; sizes may differ.
        folder: the folder to write to.
        image_size: (H, W) to resize to; None keeps the stored size.

    Raises:
        SupError: epsilon is below one gray level, so 8-bit files would not change; an output would overwrite an input
            image; the folder contains images with another SUP; or a file cannot be read.
    """
    if perturbation.epsilon < 1 / 255:
        raise SupError(
            f"epsilon {perturbation.epsilon:g} is below one gray level of 8-bit images (0.0039), which would not "
            "change at all; perturb them in Python"
        )
    left_names = [Path("left", name) for name in png_names([sample.left for sample in samples])]
    right_names = [Path("right", name) for name in png_names([sample.right for sample in samples])]
    files = [Path(folder, name) for name in (*left_names, *right_names)]
    _check_originals_stay(samples, files)
    description = _description(perturbation, image_size)
    _doubt_mixture(Path(folder), files, description)

    images = [
        StereoSample(sample.left, sample.right, bits=sample.bits, value_range=sample.value_range) for sample in samples
    ]
    pairs = StereoDataset(images, image_size)
    with atomic_files(folder) as room:
        for index, (left_name, right_name) in enumerate(zip(left_names, right_names, strict=True)):
            left, right = pairs[index].views()
            perturbed_left, perturbed_right = perturbation(left, right)
            _write_png(room / left_name, to_8_bits(left, perturbed_left, perturbation.epsilon), description)
            _write_png(room / right_name, to_8_bits(right, perturbed_right, perturbation.epsilon), description)


def _check_originals_stay(samples: Sequence[StereoSample], files: Sequence[Path]) -> None:
    """Raise a SupError if an output file would overwrite an input image."""
    originals = set()
    for sample in samples:
        for side in SIDES:
            originals.add(Path(getattr(sample, side)).resolve())
    for file in files:
        if file.resolve() in originals:
            raise SupError(f"{file}: is one of the images to perturb; choose another output folder")


def _description(perturbation: StereoPerturbation, image_size: tuple[int, int] | None) -> str:
    """Return the comment of a perturbed image, which identifies its SUP and any resizing."""
    tiles = torch.stack([perturbation.left, perturbation.right]).detach().cpu().numpy()
    size = "{}x{}".format(*image_size) if image_size else "stored"
    return f"SUP {sha256(tiles.tobytes()).hexdigest()[:16]}, image size {size}"


def _doubt_mixture(folder: Path, files: Sequence[Path], description: str) -> None:
    """Report a failed check if other images would remain in the folder, and be evaluated with the new ones."""
    for side in SIDES:
        for file in sorted(set(visible_files(folder / side, "**/*")).difference(files)):
            if file.is_file() and _comment_of(file) != description:
                text = f"{file}: was not written with this SUP and image size; delete it, or choose another folder"
                report_failed_checks(FailedCheck(text, is_strong=True))
                return


def _comment_of(file: Path) -> object:
    with suppress(SupError), decoding(file, "image") as image:
        return image.info.get("Comment")
    return None


def to_8_bits(clean: Tensor, perturbed: Tensor, epsilon: float) -> Tensor:
    """Quantize a perturbed image to 8 bits, limiting the rounded change to epsilon.

    Args:
        clean: N×3×H×W in [0, 1], values k / 255.
        perturbed: the same shape.
        epsilon: bound of the change.

    Examples:
        >>> to_8_bits(torch.tensor([100 / 255]), torch.tensor([100 / 255 + 0.02]), 0.02).tolist()  # 5.1 levels
        [105]
    """
    # The tolerance ensures that an epsilon of 8 / 255 allows 8 gray levels despite floating-point rounding.
    most_levels = int(255 * epsilon + 1e-4)
    change = (255 * (perturbed - clean)).round().clamp(-most_levels, most_levels)
    return (255 * clean + change).round().to(torch.uint8)


def _write_png(file: Path, image: Tensor, comment: str = "") -> None:
    """Write a 1×3×H×W uint8 image."""
    write_image(file, np.ascontiguousarray(image[0].permute(1, 2, 0).cpu().numpy()), comment)
