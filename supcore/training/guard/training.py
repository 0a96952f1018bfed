"""The training loop of a guard: in each step, the attacks climb, and the fallback and the arbiter learn from them."""

import logging
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from copy import deepcopy
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

import numpy as np
import torch
from torch import Tensor

from supcore.attack.options import SupOptions
from supcore.data.dataset import StereoDataset
from supcore.errors import SupError
from supcore.networks import StereoNetwork
from supcore.networks.acceleration import accelerate
from supcore.networks.guard.network import GuardedNetwork, with_valid_disparities
from supcore.networks.passes import frozen
from supcore.training.attacks import tall_sup
from supcore.training.cameras import Camera
from supcore.training.defaults import FOR_GUARD, GUARD_ROUNDS
from supcore.training.guard.attackers import Attack, Attackers
from supcore.training.guard.losses import arbiter_loss, fallback_loss, harm, means, relative_errors
from supcore.training.guard.proposals import RealProposals, drawn_agreement, filled, made_proposal
from supcore.training.guard.scenes import Crops, Scenes
from supcore.training.options import TrainingOptions
from supcore.training.pseudo_labels import check_crop_width
from supcore.training.removed_methods import protect_checkpoint
from supcore.training.soap import Soap
from supcore.training.trainer import Progress, Row
from supcore.utils.process.torch_settings import restoring_torch_settings
from supcore.utils.runtime.device import forked_random_state, upload, use_full_float32
from supcore.utils.runtime.resume import load_checkpoint, network_identity, save_checkpoint
from supcore.utils.runtime.seeding import derived_seed, numpy_generator
from supcore.utils.runtime.stage_versions import versions_of
from supcore.utils.validation.plausibility import noting_doubts

logger = logging.getLogger(__name__)

RUNNING_SHARE = 0.8  # of the perturbed crops; the others repeat finished attacks
RAMP = 0.08  # the fraction of the steps in which epsilon grows from 0, so that a new fallback first learns to match
FALLBACK_STEP = 0.2  # the `own_step` of the attacks on the fallback alone
ATTACKED_CROPS = 128  # on which the library's attack is optimized
SELECTING_CROPS = 8
# The mean D1 (%) of clean and of perturbed crops, and their percentage of alarms.
COLUMNS = [f"{name}_{kind}" for kind in ("clean", "perturbed") for name in ("d1", "main", "fallback", "alarm")]


@dataclass(frozen=True)
class GuardOptions:
    """What a guard is trained against.

    Attributes:
        epsilons: the bounds of the perturbations, for images in [0, 1].
        probability: the fraction of the crops that are perturbed, in (0, 1].
        attack_steps: the steps of each attack by ``multistart`` on the frozen guard between the rounds; 0 omits these.
        usual_size: (H, W) at which the guard will mostly see the training pairs; None for their own size.
    """

    epsilons: tuple[float, ...] = FOR_GUARD.epsilons
    probability: float = 1 - FOR_GUARD.clean_share
    attack_steps: int = 0
    usual_size: tuple[int, int] | None = None

    def __post_init__(self) -> None:
        if not self.epsilons or not all(0 < epsilon <= 1 for epsilon in self.epsilons):
            raise SupError(f"SUPs need epsilons above 0 and up to 1, got {list(self.epsilons)}")


def train_guard(
    fallback: StereoNetwork,
    mains: Sequence[StereoNetwork],
    pairs: StereoDataset,
    options: TrainingOptions,
    against: GuardOptions,
    *,
    checkpoint: str | Path,
    identity: Mapping[str, Any] | None = None,
    progress: Progress | None = None,
    on_start: Callable[[], object] = lambda: None,
) -> list[Row]:
    """Train a fallback and its arbiter in place. The other arguments and the result are those of ``train_stereo``.

    Args:
        fallback: a fallback with the option ``arbiter``.
        mains: the networks whose disparities the arbiter learns to judge. They are not changed.
        pairs: labeled pairs.
        options: the steps, the batch, the crop size, the optimizer and the seed. Random cameras replace the rest of
            the augmentation.
        against: the perturbations.
        checkpoint: the file from which the training resumes.
        identity: other plain values that affect the result.
        progress: called with each row of the history.
        on_start: called before the first step.

    Raises:
        SupError: the network has no arbiter, an option does not suit a guard, or the training diverges.
    """
    if not getattr(fallback.options, "arbiter", False):
        raise SupError("only a fallback with an arbiter can be trained as a guard; set its option arbiter to true")
    if options.augmentation.crop_size is None or options.processes > 1:
        raise SupError("a guard is trained on crops in one process; set crop_size, and remove processes")

    check_crop_width(pairs, options.augmentation.crop_size[1])

    job = options.identity() | {"guard": asdict(against), "network": network_identity(fallback)}
    job["mains"] = [network_identity(main) for main in mains]
    job["training"] = pairs.identity()
    job["versions"] = versions_of("images", "networks", "training")
    job["rest"] = dict(identity or {})
    protect_checkpoint(checkpoint, job)

    with _fast_convolutions(), frozen(*mains):
        run = _Run(fallback, mains, pairs, options, against)
        state = load_checkpoint(checkpoint, job)
        first = 0 if state is None else run.restore(state)
        on_start()
        for step in range(first, run.steps):
            with forked_random_state(fallback.device, derived_seed(options.seed, "guard", step)):
                run.take_step(step)
            if (step + 1) % options.checkpoint_every and step + 1 != run.steps:
                continue
            run.close_interval(step + 1)
            save_checkpoint(checkpoint, run.state() | {"job": job, "step": step + 1})
            if progress:
                progress(step + 1, run.history[-1])
    fallback.eval()
    return run.history


@contextmanager
def _fast_convolutions() -> Iterator[None]:
    """Let only the convolutions of a GPU use TensorFloat-32, whatever PyTorch's global settings are."""
    with restoring_torch_settings():
        use_full_float32()
        torch.backends.cudnn.allow_tf32 = True
        torch.backends.cudnn.benchmark = False
        yield


class _Run:
    """The state of a training. A batch begins with one crop for each running attack.

    The crops take turns in who proposes their disparities: each main network, and twice a made proposal. The attacks
    of the second made proposal aim at the fallback alone.
    """

    def __init__(
        self,
        fallback: StereoNetwork,
        mains: Sequence[StereoNetwork],
        pairs: StereoDataset,
        options: TrainingOptions,
        against: GuardOptions,
    ) -> None:
        assert options.augmentation.crop_size is not None
        self.steps = options.length(len(pairs))
        self.history: list[Row] = []
        self._fallback: Any = fallback
        self._mains = mains
        self._options = options
        self._against = against
        self._proposals = RealProposals(mains)
        self._turns = len(mains) + 2
        self._scenes = Scenes(pairs, options.augmentation.crop_size, against.usual_size, fallback.device)
        self._attackers = Attackers(self._scenes.crop_size, tuple(against.epsilons), self.steps, fallback.device)
        self._running = max(1, round(RUNNING_SHARE * against.probability * options.batch))
        self._parameters = list(fallback.parameters())
        optimizer = Soap if options.optimizer == "soap" else torch.optim.Adam
        self._optimizer = optimizer([{"params": self._parameters}], lr=options.schedule.learning_rate)
        self._schedule = options.schedule.scheduler(self._optimizer, self.steps, options.unit(len(pairs)))
        self._measured: list[Tensor] = []

    def state(self) -> dict[str, Any]:
        """Return everything that a checkpoint must contain."""
        parts = {"network": self._fallback, "optimizer": self._optimizer, "schedule": self._schedule}
        state = {name: part.state_dict() for name, part in parts.items()}
        return state | {"attackers": self._attackers.state(), "history": self.history}

    def restore(self, state: dict[str, Any]) -> int:
        """Load a checkpoint, and return the number of its finished steps."""
        self._fallback.load_state_dict(state["network"])
        self._optimizer.load_state_dict(state["optimizer"])
        self._schedule.load_state_dict(state["schedule"])
        self._attackers.load_state(state["attackers"])
        self.history = state["history"]
        return int(state["step"])

    def take_step(self, step: int) -> None:
        """Let each running attack climb on a new crop, and then train on these crops and on others."""
        generator = numpy_generator(self._options.seed, "guard step", step)
        size = self._scenes.crop_size
        this_round = GUARD_ROUNDS * step // self.steps
        self._attackers.renew(self._running, generator)
        if self._against.attack_steps and this_round > GUARD_ROUNDS * max(0, step - 1) // self.steps:
            self._attack_frozen_guard(this_round, generator)

        # Draw the crops and their perturbations.
        others = max(0, self._options.batch - self._running)
        repeated_share = (self._against.probability * self._options.batch - self._running) / max(1, others)
        attacks: list[Attack | None] = list(self._attackers.running)
        for _ in range(others):
            attacks.append(self._attackers.repetition(generator) if generator.random() < repeated_share else None)
        drawn = []
        agreements = []
        for attack in attacks:
            camera = attack.camera if attack else Camera.drawn(generator, size[1], is_attacked=False)
            drawn.append(self._scenes.crop(camera, generator))
            agreements.append(np.inf if attack else drawn_agreement(camera, generator))
        crops = Crops(*map(torch.stack, zip(*drawn, strict=True)))
        signs = torch.zeros_like(crops.views)
        reach = torch.zeros_like(crops.label[:, None])
        for place, attack in enumerate(attacks):
            if attack:
                signs[place], reach[place] = attack.repeated(size[1]), attack.reach(size)
        reach *= min(1.0, (step + 1) / (RAMP * self.steps))

        # A running attack changes its proposer only with the round. With few crops, the others need to take turns.
        turns = [(place + this_round) % self._turns for place in range(self._running)]
        turns += [(place + step) % self._turns for place in range(others)]
        made = filled(crops.label, crops.is_known)
        for place, (attack, turn) in enumerate(zip(attacks, turns, strict=True)):
            if turn >= len(self._mains):
                made[place] = made_proposal(made[place], attack.error if attack else None, generator)

        head = slice(self._running)
        signs[head] = self._climb(Crops(*(part[head] for part in crops)), signs[head], reach[head], made[head], turns)
        views = (crops.views + reach * signs).clamp(0, 1)
        is_attacked = upload(torch.tensor([attack is not None for attack in attacks]), views.device)
        agreement = upload(torch.tensor(agreements), views.device).view(-1, 1, 1, 1)
        self._learn(crops, views, self._proposals.predict(views, made, turns), agreement, is_attacked.view(-1, 1, 1, 1))

    def _climb(self, crops: Crops, signs: Tensor, reach: Tensor, made: Tensor, turns: Sequence[int]) -> Tensor:
        """Take a step with each running attack, and return the N×2×3×h×w signs after the own step of their crops."""
        attacks = self._attackers.running
        turns = turns[: len(attacks)]
        aims_at_guard = [turn < self._turns - 1 for turn in turns]
        views = (crops.views + reach * signs).clamp(0, 1).requires_grad_()
        proposals = self._proposals.predict(views.detach(), made, turns).requires_grad_()

        self._fallback.eval()
        left, right = views.unbind(1)
        own = self._fallback._run(left, right, True, finest_only=True)[0]
        _, main = with_valid_disparities(proposals, own)
        loss = harm(attacks, aims_at_guard, main, own, self._fallback.arbiter(left, right, main, own), crops)
        of_views, of_proposals = torch.autograd.grad(loss, (views, proposals))
        of_views = (of_views + self._proposals.backward(views.detach(), of_proposals, turns)).nan_to_num(
            0, 0, 0
        ) * reach

        own_steps = []
        for attack, gradient, aims in zip(attacks, of_views, aims_at_guard, strict=True):
            attack.climb(gradient)
            own_steps.append(attack.own_step if aims else FALLBACK_STEP)
        lengths = upload(torch.tensor(own_steps), signs.device).view(-1, 1, 1, 1, 1)
        return (signs + lengths * of_views.sign()).clamp(-1, 1)

    def _learn(self, crops: Crops, views: Tensor, proposals: Tensor, agreement: Tensor, is_attacked: Tensor) -> None:
        """Take one optimizer step with both networks. Nothing here makes the host wait for a GPU.

        Each proposal is first moved to within ``agreement``, N×1×1×1 in pixels, of the fallback's disparity.
        """
        self._fallback.train()
        left, right = views.unbind(1)
        output = self._fallback(left, right)
        own = output.disparity.detach()
        _, main = with_valid_disparities(proposals, own)
        main = main.clamp(own - agreement, own + agreement)
        verdict = self._fallback.arbiter(left, right, main, own)
        loss = fallback_loss(output, crops, self._fallback.options.max_disparity)
        loss = loss + arbiter_loss(verdict, main, own, crops, is_attacked)

        self._optimizer.zero_grad(set_to_none=True)
        loss.backward()
        torch.nn.utils.clip_grad_norm_(self._parameters, self._options.gradient_clip or np.inf)
        self._optimizer.step()
        self._schedule.step()

        # The history leaves out the cameras under which nothing can match.
        counts = crops.is_known & crops.can_match
        maps = (torch.where(verdict.kept > 0, main, own), main, own)
        rows = [means(relative_errors(each, crops.label) > 1, counts) for each in maps]
        rows += [(verdict.perturbed > 0).flatten().float(), torch.ones_like(rows[0])]
        kinds = torch.stack((~is_attacked.flatten(), is_attacked.flatten())) & counts.flatten(1).any(dim=1)
        self._measured.append(torch.cat([(kinds.float() @ torch.stack(rows, dim=1)).flatten(), loss.detach()[None]]))

    def close_interval(self, step: int) -> None:
        """Add a row to the history."""
        sums = torch.stack(self._measured).mean(dim=0).cpu()
        self._measured.clear()
        if not sums[-1].isfinite():
            raise SupError(f"the training diverged before step {step}; lower the learning rate")
        by_kind = sums[:-1].view(2, -1)
        percentages = 100 * by_kind[:, :-1] / by_kind[:, -1:].clamp(min=1e-9)
        row = {"step": step, "loss": float(sums[-1]), "learning_rate": float(self._schedule.get_last_lr()[0])}
        self.history.append(row | dict(zip(COLUMNS, percentages.flatten().tolist(), strict=True)))

    def _attack_frozen_guard(self, number: int, generator: np.random.Generator) -> None:
        """Attack a copy of the current guard with ``multistart``, and let a running attack continue the result."""
        which = (number - 1) % len(self._mains)
        if self._mains[which].target_only:
            return
        camera = Camera(top=1.0)
        crops = [self._scenes.usual_pair(camera, generator) for _ in range(ATTACKED_CROPS + SELECTING_CROPS)]
        guarded = GuardedNetwork(self._mains[which], accelerate(deepcopy(self._fallback).eval().requires_grad_(False)))
        epsilon = float(np.median(self._against.epsilons))
        seed = derived_seed(self._options.seed, "frozen guard", number)
        options = SupOptions(step_rule="multistart", continued_steps=self._against.attack_steps, batch=1, seed=seed)
        with noting_doubts(despite_doubts=True, warn=logger.debug):  # this attack need not converge
            tiles = tall_sup(guarded, crops[SELECTING_CROPS:], crops[:SELECTING_CROPS], epsilon, options)
        if tiles is not None:
            place = (which - number) % self._turns % self._running  # its proposer in this round is the same network
            self._attackers.adopt((tiles / epsilon).clamp(-1, 1), camera, place, generator)
