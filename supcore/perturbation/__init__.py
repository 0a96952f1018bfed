"""The stereoscopic universal perturbation (SUP), a pair of tiles repeated over any stereo pair, and its file formats.

"The authors" are those of "Stereoscopic Universal Perturbations across Different Architectures and Datasets".
``compact`` stores perturbations that consist only of signs or stripes in much smaller files. ``stripes`` draws waves
that repeat with the tiles, and ``unfinished`` reads the tiles in the checkpoint of an attack.
"""

import io
import re
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Literal

import torch
from torch import Tensor

from supcore.errors import SupError, sanitized
from supcore.perturbation.compact import FORMAT, digest_of, unpacked
from supcore.perturbation.unfinished import tiles_so_far
from supcore.utils.files import atomic_path
from supcore.utils.files.private_paths import without_private_paths
from supcore.utils.files.tensors import is_safetensors, read_tensors, read_torch, write_tensors
from supcore.utils.runtime.device import upload
from supcore.utils.runtime.resume import is_checkpoint, read_checkpoint
from supcore.utils.validation.inputs import PairCheck

__all__ = ["StereoPerturbation"]

Size = tuple[int, int] | Literal["full"]
PUBLISHED_IMAGE_SIZE = (256, 640)


class StereoPerturbation:
    """Two independent tiles, for the left and the right view, bounded by epsilon.

    Args:
        size: (h, w) of a tile, at most ``image_size``. Tiles are cropped at the image border. ``"full"`` selects the
            size of the whole image.
        image_size: (H, W) of the images to optimize on.
        epsilon: bound of every element, in the images' intensity units, in (0, 1].

    Attributes:
        left: 3×h×w tile of the left view, initially zero.
        right: 3×h×w tile of the right view.
        train_step: number of optimization steps; None if unknown.

    Examples:
        >>> sup = StereoPerturbation(size=(16, 16), image_size=(32, 64), epsilon=0.02)
        >>> sup.left = torch.full((3, 16, 16), 0.5)  # beyond epsilon: clipped before it is added
        >>> left, right = torch.zeros(2, 1, 3, 32, 64)
        >>> perturbed_left, perturbed_right = sup(left, right)
        >>> round(float(perturbed_left.max()), 4), float(perturbed_right.max())
        (0.02, 0.0)
    """

    # Set only for a worst-case perturbation saved by the benchmark: the header of its compact file, or an empty mapping
    # if the file is not compact.
    _proof_header: Mapping[str, Any] | None = None
    # The header entries that `save` writes, such as the hashes of the pairs that the SUP was optimized on.
    _header: Mapping[str, Any] = {}

    def __init__(self, size: Size, image_size: tuple[int, int], epsilon: float) -> None:
        self.image_size = _two_sides("image_size", image_size)
        self.size = self.image_size if size == "full" else _two_sides("size", size)
        self.epsilon = float(epsilon)
        height, width = self.size
        if not (1 <= height <= self.image_size[0] and 1 <= width <= self.image_size[1]):
            raise SupError(
                f"tile {height}x{width} does not fit into the image {self.image_size[0]}x{self.image_size[1]}; "
                "choose a tile whose sides are from 1 to the image's"
            )
        if not 0 < self.epsilon <= 1:
            raise SupError(f"epsilon must be in (0, 1] (image intensities are in [0, 1]), got {epsilon}")
        self.left = torch.zeros(3, height, width)
        self.right = torch.zeros(3, height, width)
        self.train_step: int | None = None
        self._check_pair = PairCheck()

    @classmethod
    def random_signs(
        cls, size: Size, image_size: tuple[int, int], epsilon: float, generator: torch.Generator | None
    ) -> StereoPerturbation:
        """Create random noise as a baseline for SUPs: each element is +epsilon or -epsilon.

        If ``generator`` is None, the signs come from PyTorch's global random number generator.

        Examples:
            >>> generator = torch.Generator().manual_seed(0)
            >>> noise = StereoPerturbation.random_signs((8, 8), (32, 64), epsilon=0.5, generator=generator)
            >>> sorted(set(noise.left.flatten().tolist()))
            [-0.5, 0.5]
        """
        noise = cls(size, image_size, epsilon)
        device = None if generator is None else generator.device
        for name in ("left", "right"):
            signs = torch.randint(0, 2, (3, *noise.size), generator=generator, device=device) * 2 - 1
            setattr(noise, name, noise.epsilon * signs.to(noise.left.device, torch.float32))
        return noise

    def __call__(self, left: Tensor, right: Tensor) -> tuple[Tensor, Tensor]:
        """Clip the tiles to ±epsilon, repeat them from the top left corner, add them, and clamp the sum to [0, 1].

        Args:
            left: N×3×H×W in [0, 1], at least as large as a tile. Tiles are cropped at the right and bottom edges. A
                full-size perturbation only fits images of its own size or integer multiples of it. A worst-case
                perturbation saved by the benchmark fits any size: stripes are redrawn, and tiles are repeated or
                cropped.
            right: the same shape.

        Returns:
            The perturbed pair. Gradients pass where the tile is within ±epsilon and the sum in [0, 1], including the
            bounds.
        """
        self._check_pair(left, right)
        fitted = self._fitted((left.shape[-2], left.shape[-1]))
        return fitted._apply(left, fitted.left), fitted._apply(right, fitted.right)

    def _fitted(self, image_size: tuple[int, int]) -> StereoPerturbation:
        """Adapt a saved worst-case perturbation to ``image_size`` (H, W). Return other perturbations unchanged."""
        header = self._proof_header
        if header is None or image_size == self.image_size:
            return self
        tiles = torch.stack((self.left, self.right))
        if "wave" in header:
            # The wave parameters in the header do not describe tiles that were modified or are being optimized.
            if tiles.requires_grad or not torch.equal(tiles.cpu(), unpacked({}, header, self.size)):
                return self
            tiles = unpacked({}, header, image_size).to(tiles.device)
        left, right = tiles[..., : image_size[0], : image_size[1]]
        fitted = StereoPerturbation((left.shape[1], left.shape[2]), image_size, self.epsilon)
        fitted.left = left
        fitted.right = right
        return fitted

    def project(self) -> None:
        """Clip the tiles to ±epsilon."""
        self.left = self.left.clamp(-self.epsilon, self.epsilon)
        self.right = self.right.clamp(-self.epsilon, self.epsilon)

    def to(self, device: torch.device | str) -> StereoPerturbation:
        """Move the tiles to a device, and return ``self``."""
        self.left, self.right = self.left.to(device), self.right.to(device)
        return self

    def cuda(self) -> StereoPerturbation:
        """Move the tiles to the current GPU, and return ``self``."""
        return self.to("cuda")

    def cpu(self) -> StereoPerturbation:
        """Move the tiles to the CPU, and return ``self``."""
        return self.to("cpu")

    def __repr__(self) -> str:
        steps = "" if self.train_step is None else f", train_step={self.train_step}"
        largest = max(float(tile.abs().max()) for tile in (self.left, self.right))
        return (
            f"StereoPerturbation(size={self.size}, image_size={self.image_size}, epsilon={self.epsilon:g}{steps}, "
            f"largest={largest:.3g}, device='{self.left.device}')"
        )

    def state_dict(self) -> dict[str, Any]:
        """Return the tiles, epsilon, image size and step count, for :meth:`load_state_dict`.

        Examples:
            >>> sup = StereoPerturbation(size=(16, 16), image_size=(32, 64), epsilon=0.02)
            >>> list(sup.state_dict())
            ['left', 'right', 'epsilon', 'image_size', 'train_step']
        """
        return {
            "left": self.left,
            "right": self.right,
            "epsilon": self.epsilon,
            "image_size": self.image_size,
            "train_step": self.train_step,
        }

    def load_state_dict(self, state: Mapping[str, Any]) -> None:
        """Load the :meth:`state_dict` of a perturbation with the same tile size. The device does not change."""
        if set(state) != set(self.state_dict()):
            raise SupError(
                f"a perturbation's state has the entries {', '.join(self.state_dict())}, "
                f"got {', '.join(map(str, state)) or 'none'}"
            )
        other = StereoPerturbation.from_tiles(state["left"], state["right"], state["image_size"], state["epsilon"])
        if other.size != self.size:
            raise SupError(
                f"the state contains tiles of {other.size}, this perturbation has {self.size}; create it with that size"
            )
        device = self.left.device
        self.left, self.right = other.left.clone().to(device), other.right.clone().to(device)
        self.image_size, self.epsilon, self.train_step = other.image_size, other.epsilon, state["train_step"]

    def tiled(self, tile: Tensor, height: int, width: int) -> Tensor:
        """Clip ``tile`` to ±epsilon, and repeat it from the top left corner to the size 3×height×width."""
        h, w = tile.shape[-2:]
        fits_evenly = height % h == 0 and width % w == 0
        is_full_size = self.size == self.image_size
        if height < h or width < w or (is_full_size and not fits_evenly):
            what = f"perturbation of whole images of {h}x{w}" if is_full_size else f"tile of {h}x{w}"
            raise SupError(f"a {what} does not fit an image of {height}x{width}; resize the images to fit it")
        repeated = _clamp(tile, -self.epsilon, self.epsilon).repeat(1, -(-height // h), -(-width // w))
        return repeated if fits_evenly else repeated[:, :height, :width]

    def _apply(self, image: Tensor, tile: Tensor) -> Tensor:
        return clamp_unit(image + self.tiled(upload(tile, image.device), *image.shape[-2:]))

    def save(self, path: str | Path, metadata: Mapping[str, Any] | None = None) -> None:
        """Write the perturbation to a file.

        Args:
            path: a ``.safetensors`` file, or a ``.pth`` file in the format of the authors' code.
            metadata: additional entries for the header of a ``.safetensors`` file, which also lists the pairs that the
                SUP was optimized on. A ``.pth`` file has no header.
        """
        is_ours = Path(path).suffix == ".safetensors"
        if not is_ours and Path(path).suffix != ".pth":
            raise SupError(
                f"{path}: a perturbation is saved as .safetensors, or as .pth for the paper's code; rename it"
            )
        tiles = {view: getattr(self, view).detach().cpu() for view in ("left", "right")}
        header = {name: getattr(self, name) for name in ("epsilon", "image_size", "train_step")}
        if is_ours:
            write_tensors(path, tiles, without_private_paths({**header, **self._header, **(metadata or {})}))
            return
        views = {f"perturb{number}_state_dict": {"weights": tile} for number, tile in enumerate(tiles.values())}
        buffer = io.BytesIO()  # if torch.save cannot write to a file, it raises a RuntimeError instead of an OSError
        # The authors' code requires `train_step`, and ignores additional keys.
        torch.save({**header, "train_step": self.train_step or 0, **views}, buffer)
        with atomic_path(path) as temporary:
            temporary.write_bytes(buffer.getvalue())

    @classmethod
    def load(
        cls, path: str | Path, *, image_size: tuple[int, int] | None = None, epsilon: float | None = None
    ) -> StereoPerturbation:
        """Read a perturbation from a safetensors file with any suffix, or from a ``.pth`` file in the authors' format.

        Args:
            path: the file. It may also be the checkpoint of an unfinished attack, whose tiles so far are read.
            image_size: (H, W). Defaults to the size stored in the file, or to 256×640 if the file stores no size, as is
                the case for the published SUPs.
            epsilon: defaults to the value stored in the file. If the file stores none, epsilon is inferred from the
                path (0.02 for ``norm002``), or else from the largest absolute element.

        Examples:
            >>> sup = StereoPerturbation("full", image_size=(32, 64), epsilon=0.02)
            >>> sup.save("sup.safetensors")
            >>> StereoPerturbation.load("sup.safetensors").epsilon
            0.02
            >>> sup.save("sup.pth")  # the format that the authors' code reads
            >>> StereoPerturbation.load("sup.pth").image_size
            (32, 64)
        """
        is_ours = Path(path).suffix == ".safetensors" or is_safetensors(path)
        content = _read_safetensors(path, image_size) if is_ours else _read_authors_file(path)
        left, right, train_step, stated_size, stated_epsilon, proof_header = content
        if proof_header is not None and image_size is not None:
            left, right = (tile[..., : image_size[0], : image_size[1]] for tile in (left, right))
        if epsilon is None:
            epsilon = _guess_epsilon(path, left, right) if stated_epsilon is None else stated_epsilon
        try:
            sup = cls.from_tiles(left, right, image_size or stated_size or PUBLISHED_IMAGE_SIZE, epsilon)
        except SupError as error:
            raise SupError(f"{path}: {error}") from error
        sup.train_step = train_step
        sup._proof_header = proof_header
        stored = read_tensors(path, only_header=True)[1] if is_ours else {}
        if isinstance(stored.get("seen_pairs"), list):  # a copy, or a SUP that starts from this one, has seen them too
            sup._header = {"seen_pairs": stored["seen_pairs"]}
        return sup

    @classmethod
    def from_tiles(cls, left: Tensor, right: Tensor, image_size: tuple[int, int], epsilon: float) -> StereoPerturbation:
        """Create a perturbation from a left and a right tile, 3×h×w each."""
        if not (left.is_floating_point() and right.is_floating_point()):
            raise SupError(f"tiles are of {left.dtype} and {right.dtype}; save them as torch.float32")
        if left.dim() != 3 or left.shape[0] != 3 or left.shape != right.shape or not left.numel():
            raise SupError(
                f"tiles must both be 3×h×w, found {tuple(left.shape)} and {tuple(right.shape)}; choose a SUP file"
            )
        sup = cls((left.shape[1], left.shape[2]), image_size, epsilon)
        sup.left, sup.right = left.to(torch.float32), right.to(torch.float32)
        largest = torch.maximum(sup.left.abs().max(), sup.right.abs().max())
        if not largest <= epsilon * (1 + 1e-6):  # the negated comparison also rejects NaN
            raise SupError(f"elements reach {float(largest):.6g}, beyond its epsilon {epsilon:g}; correct one of them")
        return sup


def clamp_unit(image: Tensor) -> Tensor:
    """Clamp to [0, 1] with gradient 1 at the bounds themselves.

    ``torch.clamp`` had this gradient when the method was published, and has 0 since PyTorch 2.14. In the first step of
    an attack, the tiles are zero, so saturated pixels (sky) are exactly at a bound. With a gradient of 0, they would
    not contribute.

    Examples:
        >>> image = torch.tensor([-0.5, 0.0, 1.0, 1.5], requires_grad=True)
        >>> clamp_unit(image).sum().backward()
        >>> image.grad.tolist()
        [0.0, 1.0, 1.0, 0.0]
    """
    return _clamp(image, 0, 1)


def _clamp(values: Tensor, lowest: float, highest: float) -> Tensor:
    clamped = values.detach().clamp(lowest, highest)
    return torch.where(clamped == values, values, clamped)


def _two_sides(name: str, sides: Any) -> tuple[int, int]:
    try:
        height, width = map(int, sides)
    except (TypeError, ValueError) as error:
        word = ', or "full"' if name == "size" else ""
        raise SupError(f"{name} must be (height, width){word}, got {sides!r}") from error
    return height, width


# ---- files -----------------------------------------------------------------------------------------------------------
# The left and right tiles; the step count, image size (H, W) and epsilon, if the file stores them; and the header, if
# the file is a worst-case perturbation saved by the benchmark.
_Content = tuple[Tensor, Tensor, int | None, tuple[int, int] | None, float | None, Mapping[str, Any] | None]


def _read_safetensors(path: str | Path, image_size: tuple[int, int] | None = None) -> _Content:
    tensors, header = read_tensors(path)
    is_compact = "left" not in tensors and ("signs" in tensors or "wave" in header)
    if is_compact and header.get("format") != FORMAT:
        stated = sanitized(header.get("format"))
        raise SupError(f"{path}: has the format {stated}, and this version reads {FORMAT}; upgrade supcore")
    try:
        proof_header = None
        if is_compact:
            tensors["left"], tensors["right"] = unpacked(tensors, header, _size(image_size or header["image_size"]))
            proof_header = header
        elif Path(path).stem.endswith(digest_of(tensors, header)):
            proof_header = {}  # the hash in its name identifies a saved worst-case perturbation in the regular format
        step = header.get("train_step")
        train_step = None if step is None else int(step)
        facts = (train_step, _size(header["image_size"]), float(header["epsilon"]))
        return tensors["left"], tensors["right"], *facts, proof_header
    except SupError as error:
        raise SupError(f"{path}: {error}") from error
    except (LookupError, TypeError, ValueError, OverflowError) as error:
        if is_compact:
            cause = f"lacks {error}" if isinstance(error, KeyError) else f"has a wrong value ({sanitized(error)})"
            raise SupError(f"{path}: is damaged: its header {cause}; get the file again") from error
        raise SupError(
            f"{path}: not a perturbation file (without tiles, epsilon or image_size); choose a SUP file"
        ) from error


def _read_authors_file(path: str | Path) -> _Content:
    content = read_checkpoint(Path(path)) if is_checkpoint(path) else read_torch(path)
    if isinstance(content, dict) and "job" in content:
        return _of_checkpoint(path, content)
    try:
        left, right = (content[f"perturb{view}_state_dict"]["weights"].detach() for view in (0, 1))
        step, size, epsilon = (content.get(name) for name in ("train_step", "image_size", "epsilon"))
        image_size = None if size is None else _size(size)
        epsilon = None if epsilon is None else float(epsilon)
    except (KeyError, TypeError, AttributeError, IndexError, ValueError, OverflowError) as error:
        raise SupError(
            f"{path}: not a perturbation file (no perturb0_state_dict / perturb1_state_dict); choose a SUP file"
        ) from error
    return left, right, step if isinstance(step, int) else None, image_size, epsilon, None


def _of_checkpoint(path: str | Path, state: dict[str, Any]) -> _Content:
    try:
        (left, right), step = tiles_so_far(state)
        job = state["job"]
        return left.detach(), right.detach(), step, _size(job["image_size"]), float(job["epsilon"]), None
    except SupError as error:
        raise SupError(f"{path}: {error}; choose another file") from error
    except (LookupError, TypeError, ValueError, AttributeError, OverflowError) as error:
        raise SupError(f"{path}: this checkpoint contains no tiles; finish its job, or choose a SUP file") from error


def _size(values: Any) -> tuple[int, int]:
    height, width = values
    return int(height), int(width)


def _guess_epsilon(path: str | Path, left: Tensor, right: Tensor) -> float:
    """Infer epsilon from the path (0.02 for ``norm002``), or else from the largest absolute element of the tiles."""
    if found := re.findall(r"norm0(\d+)", str(path)):
        return float(f"0.{found[-1]}")
    elements = torch.cat((left.flatten(), right.flatten())).float().abs()
    if not elements.isfinite().all():
        raise SupError(f"{path}: elements of the perturbation are not finite; download the file again")
    return max(float(elements.max()) if elements.numel() else 0.0, 1e-8)
