"""Run a user's attack, a function that is named like a user's network: ``path/file.py:function``."""

from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from types import ModuleType
from typing import Any

import torch
from torch import Tensor

from supcore.attack.sup.seen_pairs import finish_sup
from supcore.data.dataset import StereoDataset
from supcore.errors import SupError
from supcore.networks import StereoNetwork
from supcore.networks.custom.repositories import Repository
from supcore.perturbation import StereoPerturbation
from supcore.utils.imports import signature
from supcore.utils.imports.opened_files import noting_opened_files
from supcore.utils.imports.source_files import own_sources

_ARGUMENTS = "(network, training, validation, epsilon, size, seed)"


def run_own_attack(
    name: str,
    options: Mapping[str, Any],
    network: StereoNetwork,
    pairs: tuple[StereoDataset, StereoDataset],
    blank: StereoPerturbation,
    seed: int,
) -> StereoPerturbation:
    """Call a user's attack, track the files that it reads, and check its result.

    Args:
        name: the import path of the function.
        options: its keyword arguments.
        network: the network to attack.
        pairs: the training and the validation pairs.
        blank: a perturbation with the tile size, the image size and the epsilon that the result must have.
        seed: passed to the function.

    Returns:
        The perturbation on the CPU. It records that it has seen all of the pairs.

    Raises:
        SupError: the function cannot be called with these options, or its result is not a perturbation within epsilon.
    """
    repository = Repository.of(name)
    with noting_opened_files(name, builds=True):
        function = _imported(name, repository)
    arguments = (network, *pairs, blank.epsilon, blank.size, seed)
    try:
        signature(function).bind(*arguments, **options)
    except TypeError as error:
        raise SupError(f"attack {name}: {error}; it must accept {_ARGUMENTS} and the source's options") from error

    # The manifests already identify the pairs, wherever their files are.
    training, validation = pairs
    pair_files: list[Path] = []
    for sample in [*training.samples, *validation.samples]:
        pair_files += [Path(file) for file in sample.files if file]
    with repository.entered(), noting_opened_files(name, known=pair_files):
        returned = function(*arguments, **options)

    sup = _checked(name, returned, blank)
    finish_sup(sup, {}, network.device, (training, range(len(training))), (validation, range(len(validation))))
    return sup


def _imported(name: str, repository: Repository) -> Callable[..., Any]:
    def function_in(module: ModuleType) -> Any:
        return getattr(module, name.rpartition(":")[2], None)

    try:
        function = repository.load(function_in, own_sources(name))
    except (ImportError, SyntaxError) as error:
        raise SupError(f"attack {name}: cannot be imported ({error}); correct the file, or install it") from error
    if not callable(function):
        raise SupError(f"attack {name}: the file has no function of this name; correct the name")
    return function


def _checked(name: str, returned: Any, blank: StereoPerturbation) -> StereoPerturbation:
    """Convert a perturbation, or its two 3×h×w tiles, to a perturbation like ``blank``."""
    is_sup = isinstance(returned, StereoPerturbation)
    tiles = (returned.left, returned.right) if is_sup else returned
    is_sized = isinstance(tiles, Sequence) or (isinstance(tiles, Tensor) and tiles.dim() > 0)
    shape = (3, *blank.size)
    if not is_sized or [tile.shape if isinstance(tile, Tensor) else None for tile in tiles] != [shape, shape]:
        raise SupError(
            f"attack {name}: returned {_described(returned)}; return a StereoPerturbation of size {blank.size}, or its "
            f"left and right tile, each of shape {shape}"
        )

    left, right = (tile.detach().to("cpu", torch.float32, copy=True).contiguous() for tile in tiles)
    try:
        sup = StereoPerturbation.from_tiles(left, right, blank.image_size, blank.epsilon)
    except SupError as error:
        problem = str(error).partition("; ")[0]
        raise SupError(f"attack {name}: in its result, {problem}; clip the tiles to ±epsilon") from error
    if is_sup:  # it may have clipped its tiles to a smaller epsilon whenever it was applied
        sup.left, sup.right = (tile.clamp(-returned.epsilon, returned.epsilon) for tile in (left, right))
        sup.train_step = returned.train_step
        sup._header = returned._header
    return sup


def _described(value: Any) -> str:
    if isinstance(value, StereoPerturbation):
        value = (value.left, value.right)
    if isinstance(value, tuple | list):
        return " and ".join(map(_described, value[:3])) or "nothing"
    return f"a tensor of shape {tuple(value.shape)}" if isinstance(value, Tensor) else type(value).__name__
