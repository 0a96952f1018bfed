"""Optimize a SUP with one call."""

from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Literal

from torch.utils.data import Dataset
from tqdm import tqdm

from supcore.attack.attacked_networks import as_networks
from supcore.attack.options import MOST_FURTHER_STEPS, Goal, SupOptions, multistart_batches
from supcore.attack.sup.optimization import optimize_sup
from supcore.attack.sup.optimization_state import Row
from supcore.attack.sup.reference_pairs import validation_indices
from supcore.attack.sup.seen_pairs import MOST
from supcore.data.dataset import StereoDataset
from supcore.data.given_pairs import Read, chosen_pairs, given_pairs
from supcore.networks import StereoNetwork
from supcore.networks.eval_mode import evaluation_mode
from supcore.networks.guard.drifted_pairs import checking_pairs_for
from supcore.perturbation import StereoPerturbation
from supcore.utils.plain_numbers import to_builtin
from supcore.utils.process.default_device import cpu_as_default
from supcore.utils.runtime.device import forked_random_state
from supcore.utils.runtime.seeding import derived_seed, numpy_generator
from supcore.utils.validation.inputs import InputError
from supcore.utils.validation.plausibility import noting_doubts


@cpu_as_default()
def make_sup(
    network: StereoNetwork | Sequence[StereoNetwork],
    pairs: Sequence[Any] | Dataset[Any],
    epsilon: float = 0.02,
    *,
    read: Callable[[Any], Sequence[Any]] | None = None,
    size: tuple[int, int] | Literal["full"] = (64, 64),
    steps: int | None = None,
    continued_steps: int = MOST_FURTHER_STEPS,
    breadth: int | None = None,
    candidates: Mapping[str, StereoPerturbation] | None = None,
    batch: int = 1,
    crop_size: tuple[int, int] | None = None,
    target: Goal | None = None,
    seed: int = 0,
    checkpoint: str | Path | None = None,
    progress: bool = True,
) -> StereoPerturbation:
    """Optimize a SUP with the optimizer ``multistart``, and return it on the CPU.

    Given at least eight pairs, a quarter of them (at most eight) are held out to select among the initializations. With
    fewer pairs, the training pairs are also used for this selection. Ground truth is optional. Evaluate the SUP on
    pairs that you did not pass to this function; its saved file lists the pairs that it has seen. The state of the
    networks and of the random number generators does not change.

    Args:
        network: the network to attack, or several networks to attack together. The SUP is optimized on their device.
            :func:`~supcore.from_module` wraps a module that you have built yourself.
        pairs: a list or a dataset. Each item is a tuple ``(left, right)`` or ``(left, right, disparity)``, or an item
            of :func:`~supcore.data.find_pairs` or of a :class:`~supcore.data.StereoDataset`. A tuple contains paths of
            files, or tensors, NumPy arrays or PIL images. An RGB image is 3×H×W, 1×3×H×W or H×W×3, and either uint8, or
            floating point in [0, 1], which is rounded to 8 bits. A disparity map is H×W or 1×H×W in pixels, with 0
            where the disparity is unknown. Pairs of different sizes are cropped at the right and bottom edges to the
            smallest size.
        epsilon: the largest change of a pixel value, for images in [0, 1].
        read: maps each item to one of these tuples, if the items have another form, such as dictionaries.
        size: (h, w) of the tiles in pixels, or ``"full"`` for the size of the images.
        steps: the total number of gradient steps over all initializations. None takes 144 steps, and then continues the
            attack on up to 1000 pairs, until its error exceeds 50 % or has stopped growing. For a defended
            network, that can take several thousand steps.
        continued_steps: the limit on the steps after the first 144. An error that is still growing causes a warning.
        breadth: the effort of these steps, see :class:`~supcore.attack.SupOptions`. None selects 1 on a CPU, and 2 on a
            GPU.
        candidates: existing SUPs by any names, such as those of other networks. The strongest is continued.
        batch: the number of pairs per step.
        crop_size: (h, w) in pixels of the random crops on which the steps are taken. None uses whole pairs in
            the first 144 steps, and then crops that suit the disparities.
        target: the disparity toward which a targeted SUP moves the predictions. None is untargeted.
        seed: the seed for the order of the pairs and for the crops.
        checkpoint: a file from which an interrupted call resumes. It is deleted at the end, unless the error is still
            growing. A call with a higher ``continued_steps`` then extends the attack.
        progress: whether to show a progress bar.

    Raises:
        SupError: a pair or an argument is invalid, or a network has no gradients.

    Examples:
        >>> import torch
        >>> from supcore.networks import build_network
        >>> network = build_network("psmnet", base_channels=4, pooling_sizes=(8, 4, 2, 1), max_disparity=16)
        >>> left, right = torch.rand(2, 1, 3, 32, 64)
        >>> make_sup(network, [(left, right)], size=(16, 16), steps=2, progress=False).size
        (16, 16)
    """
    networks = as_networks(network)
    options = SupOptions(
        steps=steps,
        continued_steps=continued_steps,
        breadth=breadth,
        batch=batch,
        seed=seed,
        target=target,
        crop_size=crop_size,
    )
    for name, value in (("steps", options.length(0)), ("continued_steps", continued_steps), ("batch", batch)):
        if not isinstance(value, int) or value < 1:
            raise InputError(f"{name} must be a positive integer, got {value!r}")

    # The seed also covers a dataset or a network that draws from the global random number generators.
    with forked_random_state(networks[0].device, derived_seed(seed, "make_sup")), evaluation_mode(*networks):
        with checking_pairs_for(networks):
            training, validation, all_pairs = _read_pairs(pairs, read, options)
        assert training.image_size is not None
        sup = StereoPerturbation(to_builtin(size), training.image_size, epsilon)
        _optimize(networks, sup, training, validation, all_pairs, candidates, options, checkpoint, progress)
    return sup.cpu()


def _read_pairs(
    pairs: Any, read: Read | None, options: SupOptions
) -> tuple[StereoDataset, StereoDataset, Callable[[], StereoDataset]]:
    """Read the training and validation pairs of ``multistart``, and return a function that reads all training pairs.

    The dataset may be large, and most attacks end without the other pairs.
    """
    # Implausible ground truth causes only a warning here, because no error is reported against it.
    with noting_doubts(despite_doubts=True):
        dataset = given_pairs(pairs, read, seed=options.seed)
        most_training_pairs = options.batch * multistart_batches(options.length(0))
        training_indices, held_out = _split(len(dataset), options.seed)
        validation, training = chosen_pairs(dataset, held_out, training_indices[:most_training_pairs])

    def all_pairs() -> StereoDataset:
        if len(training_indices) <= most_training_pairs:
            return training
        with noting_doubts(despite_doubts=True):
            _, further = chosen_pairs(dataset, [], training_indices)
        further.image_size = training.image_size  # one small pair must not crop all others
        return further

    return training, validation, all_pairs


def _optimize(
    networks: Sequence[StereoNetwork],
    sup: StereoPerturbation,
    training: StereoDataset,
    validation: StereoDataset,
    all_pairs: Callable[[], StereoDataset],
    candidates: Mapping[str, StereoPerturbation] | None,
    options: SupOptions,
    checkpoint: str | Path | None,
    progress: bool,
) -> None:
    """Optimize ``sup`` in place, with a progress bar. The checkpoint remains only if the error is still growing."""
    step_count = options.length(len(training))
    with TemporaryDirectory() as folder, tqdm(total=step_count, desc="SUP", unit="step", disable=not progress) as bar:

        def report(step: int, _: Row) -> None:
            if step > step_count:
                bar.total = None
            bar.set_postfix_str(options.stage(step), refresh=False)
            bar.update(step - bar.n)

        file = Path(checkpoint or Path(folder, "checkpoint.pt"))
        arguments = (networks, sup, training, validation, options)
        result = optimize_sup(*arguments, checkpoint=file, progress=report, all_pairs=all_pairs, candidates=candidates)
        if result.header.get("convergence") != "growing":
            file.unlink(missing_ok=True)


def _split(count: int, seed: int) -> tuple[list[int], list[int]]:
    """Choose the indices of the training pairs and of the validation pairs: at most as many as a SUP's file lists."""
    validation = validation_indices(count)
    if not validation:
        return list(range(count)), list(range(count))
    shuffled = numpy_generator(seed, "training pairs").permutation(count).tolist()
    training = [index for index in shuffled if index not in validation]
    return training[: MOST - len(validation)], validation
