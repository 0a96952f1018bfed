"""Fine-tune a network against a growing pool of attacks on its own weights. No ground truth is required."""

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from typing import Any, ClassVar

import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor

from supcore.attack.options import SEARCHED_PAIRS, Selection, SupOptions
from supcore.attack.screening import SearchContext, scale_by_effort
from supcore.attack.stripe.scene_search import WIDE_SEARCHES, scene_candidates
from supcore.attack.stripe.screening_search import repeating
from supcore.attack.sup.starts import EITHER
from supcore.data.dataset import StereoDataset, StereoPair
from supcore.errors import SupError
from supcore.evaluation.conditions import Views
from supcore.networks import StereoNetwork, StereoOutput
from supcore.networks.passes import Passes, frozen
from supcore.training.attacks import attack_target, tall_sup, window
from supcore.training.defaults import ATTACK_STEPS, FOR_SMALL, STRIPE_EFFORT, attack_count
from supcore.training.distributed import Shard
from supcore.training.finetuning.base import Finetuning
from supcore.training.finetuning.loss import logarithmic_loss, wrong_shares
from supcore.training.finetuning.pool import Choice, Pool, cut_out
from supcore.training.finetuning.running_attack import SIDES, RunningAttack
from supcore.training.finetuning.shifted_crops import moved_crop
from supcore.training.options import TrainingOptions
from supcore.training.pseudo_labels import LabeledPairs, check_crop_width
from supcore.training.time_left import TimeLeft
from supcore.training.validation import validate
from supcore.utils.files.scratch import scratch_folder
from supcore.utils.runtime.seeding import derived_seed, numpy_generator

TILTED_SHARE = 0.5  # the fraction of crops whose right view is shifted by an amount that changes from row to row
MOST_SLOPE = 0.12  # the largest change of that shift, in pixels per row
DIMMED_SHARE = 0.3  # the fraction of crops whose contrast is reduced, so that the network also sees faint texture
LEAST_CONTRAST = 0.5
TILE_WIDTHS = (64, 48, 64, 96, 64, 80, 64)  # px, for successive attacks; the periods in a tile divide its width
ATTACKED_PAIRS = 16  # the number of pairs in one attack, including `SELECTING_PAIRS`
SELECTING_PAIRS = 4  # the number of pairs on which an attack selects its strongest initialization
RUNNING_SHARE = (
    0.8  # with `every_step`, the fraction of perturbed crops that receive running tiles instead of the pool's
)
THUMBNAIL = (8, 20)  # px; the size at which pairs are compared to find similar ones


@dataclass
class AlternatingFinetuning(Finetuning):
    """Alternate between attacks and training steps, for :func:`~supcore.training.train_stereo`.

    The training pauses at regular intervals to attack the current weights with a tall SUP and with a search for
    stripes. The results join a pool, from which the following crops draw their perturbations. Some crops receive random
    stripes instead. The labels are the network's predictions before training, at the pixels that pass a left-right
    check and in the left border. The right views are shifted and tilted at random, so that the network does not learn
    to guess depth from one view. Pairs that resemble many others, such as the frames of a video, are drawn less often.

    Attributes:
        epsilons: the perturbation bounds, for images in [0, 1]. Each perturbed crop uses one of them at random. The
            attacks use their median.
        probability: the probability that a crop is perturbed. Higher values reduce the worst-case error but increase
            the clean error.
        attacks: the number of pauses. None selects one pause per 50 steps, and at least one.
        ground_truth: whether ground truth, where available, replaces the network's predictions as labels.
        validation: pairs whose clean errors are added to the history, if they have ground truth.
        seed: the random seed for the attacks and the perturbations.
        log: a function that logs the progress of labeling, which precedes the first step.
        original_share: the fraction of the original weights in the result, in [0, 1). Higher values reduce the clean
            error but increase the worst-case error. It does not affect the training steps, so an interrupted run can
            resume with a different value.
        every_step: whether to attack each crop before its training step, instead of pausing. This is how a guard's
            fallback is trained. ``attacks`` then defaults to 0.
    """

    extra_block: ClassVar[bool] = False
    _needs_truth: ClassVar[bool] = False

    epsilons: Sequence[float] = FOR_SMALL.epsilons
    probability: float = 1 - FOR_SMALL.clean_share
    attacks: int | None = None
    ground_truth: bool = True
    validation: StereoDataset | None = None
    seed: int = 0
    log: Callable[[str], object] | None = field(default=None, repr=False, compare=False)
    original_share: float = 0.0
    every_step: bool = False
    selection: Selection = field(default="last", init=False)

    def __post_init__(self) -> None:
        if not self.epsilons or not all(0 < epsilon <= 1 for epsilon in self.epsilons):
            raise SupError(f"SUPs need epsilons above 0 and up to 1, got {list(self.epsilons)}")
        if not 0 <= self.probability <= 1:
            raise SupError(f"probability must be from 0 to 1, got {self.probability}")
        if not 0 <= self.original_share < 1:
            raise SupError(f"original_share must be at least 0 and below 1, got {self.original_share}")
        if self.attacks is not None and self.attacks < 0:
            raise SupError(f"attacks must be at least 0, got {self.attacks}")

    def identity(self) -> dict[str, Any]:
        """Return the settings that affect the training steps, for the checkpoint's fingerprint."""
        settings = {name: getattr(self, name) for name in ("probability", "attacks", "ground_truth", "seed")}
        if self.every_step:  # the checkpoints of earlier releases lack this key
            settings["every_step"] = True
        return {"alternating": {"epsilons": list(self.epsilons), **settings}}

    def assess(self, network: StereoNetwork) -> dict[str, float]:
        """D1 (%) and EPE (px) on the clean validation pairs."""
        if self.validation is None or not any(sample.disparity for sample in self.validation.samples):
            return {}
        errors = validate(network, self.validation)
        return {"d1_clean": errors["d1"], "epe_clean": errors["epe"]}

    # ---- training data and loss --------------------------------------------------------------------------------------

    @contextmanager
    def _training_pairs(self, network: StereoNetwork, pairs: StereoDataset) -> Iterator[StereoDataset]:
        labeling = attack_target(network)
        with scratch_folder() as folder:
            self._pairs = LabeledPairs(labeling, pairs, folder, uses_truth=self.ground_truth, log=self.log)
            self._chances = _chances_of(self._pairs)
            yield self._pairs

    def _batch(self, pairs: StereoDataset, options: TrainingOptions, step: int, shard: Shard) -> Sequence[Tensor]:
        # A flipped crop would not fit the rows of the perturbations.
        upright = replace(options, augmentation=replace(options.augmentation, vertical_flip=0, inverted_flip=False))
        crops = []
        for place in range(options.batch)[shard.part]:
            generator = numpy_generator(options.seed, "tilted crop", step, place)
            pair = pairs[int(generator.choice(len(pairs), p=self._chances))]
            slope = generator.uniform(-MOST_SLOPE, MOST_SLOPE) if generator.random() < TILTED_SHARE else 0.0
            crop = moved_crop(pair, upright, generator, slope)
            if generator.random() < DIMMED_SHARE:
                contrast = generator.uniform(LEAST_CONTRAST, 1)
                black = generator.uniform(0, 1 - contrast)
                crop = crop._replace(left=black + contrast * crop.left, right=black + contrast * crop.right)
            crops.append(crop)
        return [torch.stack(parts) for parts in zip(*crops, strict=True)]

    def _loss_of(self, network: StereoNetwork, output: StereoOutput, target: Tensor) -> Tensor:
        errors = wrong_shares(output, target, self._batch_size).tolist()
        self._pool.record([(errors[place], choice) for place, choice in self._choices.items()])
        return logarithmic_loss(network, output, target)

    # ---- the pool: each process stores all of it ---------------------------------------------------------------------

    def _begin(self, options: TrainingOptions, state: dict[str, Any] | None) -> None:
        if options.augmentation.crop_size is None:
            raise SupError("alternating fine-tuning needs crops; set crop_size")
        self._crop_size = options.augmentation.crop_size
        check_crop_width(self._pairs, self._crop_size[1])
        self._batch_size = options.batch
        self._steps = options.length(len(self._pairs))
        default_count = 0 if self.every_step else attack_count(self._steps)
        count = min(default_count if self.attacks is None else self.attacks, self._steps)
        self._pauses = [self._steps * number // (count + 1) for number in range(1, count + 1)]
        self._time_left = TimeLeft(self._steps, self._pauses)
        self._pool = Pool(None if state is None else state["pool"])
        self._profile: Tensor | None = None if state is None else state["profile"]
        self._running = None
        if self.every_step:
            self._running = RunningAttack(self._pairs[0].left.shape[1], self.seed, state and state["running"])

    def _state(self) -> dict[str, Any]:
        return {
            "pool": self._pool.state(),
            "profile": self._profile,
            "running": self._running and self._running.state(),
        }

    def _before_step(self, network: StereoNetwork, step: int, details: Sequence[Tensor]) -> None:
        self._rows, self._moves = details
        self._time_left.begin_step(step)
        if step in self._pauses:
            with self._time_left.pause():
                self._attack(attack_target(network), self._pauses.index(step))

    def _attack(self, network: StereoNetwork, number: int) -> None:
        """Run the attacks of one pause, and add their results to the pool."""
        seed = derived_seed(self.seed, "pause", number)
        epsilon = float(np.median(self.epsilons))
        # The attacks of a short trial are short, too.
        effort = min(1.0, self._steps / (2 * ATTACK_STEPS))
        pairs = self._attacked_pairs(numpy_generator(seed, "pairs"))

        search = WIDE_SEARCHES[number % len(WIDE_SEARCHES)]
        with frozen(network), torch.no_grad():
            context = SearchContext(network, pairs[:SEARCHED_PAIRS], epsilon)
            profile = context.profile()
            found = scene_candidates(context, profile, seed, [search], effort * STRIPE_EFFORT)
        self._profile = torch.tensor(profile)

        # The strongest SUPs are often refined stripes, which a short optimization from zero does not reach.
        height, crop_width = context.size
        width = min(TILE_WIDTHS[number % len(TILE_WIDTHS)], crop_width)
        ((wave, follows_scene),) = found
        start = repeating(wave, width).tiles((height, width), epsilon, profile if follows_scene else None)
        options = SupOptions(step_rule="multistart", steps=scale_by_effort(ATTACK_STEPS, effort), batch=1, seed=seed)
        selecting = pairs[: scale_by_effort(SELECTING_PAIRS, effort)]
        tiles = tall_sup(network, pairs[SELECTING_PAIRS:], selecting, epsilon, options, start)
        self._pool.add(tiles, found)

    def _attacked_pairs(self, generator: np.random.Generator) -> list[StereoPair]:
        """Draw labeled pairs, and crop them to their common height and to the width of the training crops."""
        indices = generator.choice(len(self._pairs), ATTACKED_PAIRS, p=self._chances)
        pairs = [self._pairs[int(index)] for index in indices]
        height = min(pair.left.shape[1] for pair in pairs)
        width = self._crop_size[1]
        windows = []
        for pair in pairs:
            first_column = int(generator.integers(pair.left.shape[2] - width + 1))
            windows.append(window(pair, (height, width), first_column))
        return windows

    def perturb(self, network: StereoNetwork, step: int, left: Tensor, right: Tensor, truth: Tensor) -> Views:
        """Add the perturbations of this step to N×3×h×w views in [0, 1], whose labels are the N×1×h×w ``truth``."""
        own_places = range(self._batch_size)[Shard.current().part]
        signs = torch.zeros(len(left), 2, *left.shape[1:])
        epsilons = torch.zeros(len(left), 1, 1, 1, 1)
        sides = [EITHER] * len(left)
        self._choices: dict[int, Choice] = {}  # the pool's perturbation of each crop, by its index in the whole batch
        if self._running:
            self._running.begin_step(step)
        for place in range(self._batch_size):
            generator = numpy_generator(self.seed, "perturbed crop", step, place)
            if generator.random() >= self.probability:
                continue
            if not self._running or generator.random() >= RUNNING_SHARE:
                self._choices[place] = self._pool.draw(generator)
            if place not in own_places:
                continue
            index = own_places.index(place)
            rows, moves = self._rows[index], self._moves[index]
            if place in self._choices:
                profile = self._profile_of(index, truth[index, 0].cpu(), generator)
                signs[index] = self._pool.signs(self._choices[place], rows, moves, profile, left.shape[3], generator)
            elif self._running:
                number = (step * self._batch_size + place) % len(SIDES)
                signs[index] = cut_out(self._running.tiles[number], rows, torch.arange(left.shape[3]), moves)
                sides[index] = SIDES[number]
            epsilons[index] = float(generator.choice(self.epsilons))

        views = torch.stack((left, right), dim=1)
        if self._running:
            self._passes = Passes.of(network)  # keeps its CUDA graphs for the next step
            signs = self._running.climb(self._passes, views, signs, epsilons, truth, sides)
        left, right = (views + (epsilons * signs).to(views.device)).clamp(0, 1).unbind(1)
        return left.contiguous(), right.contiguous()

    def _profile_of(self, index: int, label: Tensor, generator: np.random.Generator) -> Tensor:
        """Return the disparity that stripes follow in each row of a crop: its own median, or that of many scenes."""
        if self._profile is not None and generator.random() < 0.5:
            return self._profile[self._rows[index] % len(self._profile)] + self._moves[index]
        return torch.where(label > 0, label, torch.nan).nanmedian(dim=1).values.nan_to_num(0)


def _chances_of(pairs: StereoDataset) -> np.ndarray:
    """Return the probability of drawing each pair, which is inversely proportional to the number of similar pairs."""
    thumbnails = []
    for index in range(len(pairs)):
        thumbnails.append(F.adaptive_avg_pool2d(pairs[index].left.float(), THUMBNAIL).flatten())
    stacked = torch.stack(thumbnails).double()
    distances = torch.cdist(stacked, stacked)
    radius = (distances.median() / 2).clamp(min=1)
    chances = 1 / torch.exp(-((distances / radius) ** 2)).sum(dim=1)
    return (chances / chances.sum()).numpy()
