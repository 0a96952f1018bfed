"""Train a stereo network, by default on ground truth and with the network's own loss."""

import inspect
import math
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import closing, contextmanager, suppress
from copy import deepcopy
from functools import partial
from pathlib import Path
from typing import Any

import torch
from torch import Tensor

from supcore.data.dataset import StereoDataset, load
from supcore.errors import SupError
from supcore.networks import StereoNetwork
from supcore.networks.base import StereoOutput
from supcore.networks.guard.network import trained_part, unguarded
from supcore.networks.output_checks import is_of_library, network_name
from supcore.networks.spec.origin_and_options import origin_of, record_origin
from supcore.training.distillation import Distillation
from supcore.training.distributed import Shard, freeze_batch_norm, run_processes, training_statistics
from supcore.training.finetuning import Finetuning, mixed_weights
from supcore.training.options import TrainingOptions
from supcore.training.removed_methods import protect_checkpoint
from supcore.training.soap import Soap
from supcore.training.supervised import Supervised
from supcore.training.trainable import check_precision
from supcore.utils.cache.hashing import digest_of
from supcore.utils.process.torch_settings import restoring_torch_settings
from supcore.utils.runtime.device import forked_random_state, use_full_float32
from supcore.utils.runtime.resume import load_checkpoint, network_identity, save_checkpoint
from supcore.utils.runtime.seeding import derived_seed, torch_generator
from supcore.utils.runtime.stage_versions import versions_of
from supcore.utils.validation.plausibility import FailedCheck, report_failed_checks

Row = dict[str, float]
Progress = Callable[[int, Row], None]
Weights = dict[str, Tensor]


def train_stereo(
    network: StereoNetwork,
    training: StereoDataset,
    options: TrainingOptions,
    *,
    checkpoint: str | Path,
    identity: Mapping[str, Any] | None = None,
    progress: Progress | None = None,
    extension: Finetuning | Distillation | None = None,
    on_start: Callable[[], object] = lambda: None,
) -> list[Row]:
    """Train ``network`` in place and leave it in evaluation mode. Of a guarded network, only the fallback is trained.

    Every random draw depends only on the seed and the step, so a run that resumes from ``checkpoint`` ends with the
    same weights as an uninterrupted run. A run resumes only if the options, the initial and frozen weights, the code,
    all pairs and ``identity`` are unchanged. ``identity`` contains any other plain values that affect the result. The
    caller must delete the checkpoint. With several processes, each process imports the main module, which must
    therefore use an ``if __name__ == "__main__"`` guard. ``on_start`` is called just before the first step.

    Returns:
        The history, one row per checkpoint interval: step, loss (mean since the last row) and learning rate.

    Raises:
        SupError: the network has no trainable weights, a built-in network has no ground truth within its range, the
            last batch of an epoch is too small for the processes, the checkpoint belongs to a removed method, the
            weights are float16, SOAP has only one step, most gradients are not finite, or the training diverges.
    """
    if not hasattr(training, "identity"):
        raise SupError(
            f"training: got a {type(training).__name__}; pass a supcore.data.StereoDataset, or use supcore.defend, "
            "which accepts any list or dataset of pairs"
        )
    labeling = unguarded(network)
    network = trained_part(network)
    if not list(network.parameters()):
        raise SupError(f"{type(network).__name__} has no weights to train; set its weights to 'untrained'")
    if not any(parameter.requires_grad for parameter in network.parameters()):
        raise SupError(f"{type(network).__name__}: all of its weights are frozen; call requires_grad_() on some")
    check_precision(network, (torch.float16,))
    method = _method_of(extension)
    lack = _lack_of_truth(training, options) if method._needs_truth else None
    if lack:
        report_failed_checks(
            FailedCheck(lack, is_strong=is_of_library(network))
        )  # a user's loss may not need ground truth
    if options.optimizer == "soap" and options.length(len(training)) == 1:
        raise SupError("the optimizer soap changes no weight in its first step; raise steps, or use the optimizer adam")
    last_batch = len(training) % options.batch or options.batch  # size of an epoch's last batch
    if options.epochs is not None and last_batch < options.processes:
        raise SupError(
            f"the last batch of an epoch has {last_batch} of {len(training)} pairs, too few for {options.processes} "
            "processes; change batch"
        )

    # Collect everything that affects the result. A checkpoint is resumed only if these values match.
    job = options.identity()
    job["network"] = network_identity(network)
    if labeling is not network:
        job["labeled_by"] = network_identity(labeling)
    job["training"] = training.identity()
    if extension is not None:
        job |= extension.identity()
    job["frozen_weights"] = digest_of([name for name, weight in network.named_parameters() if not weight.requires_grad])
    job["extension_code"] = digest_of(_own_code(extension))
    job["versions"] = versions_of("images", "networks", "training")
    job["rest"] = dict(identity or {})
    protect_checkpoint(checkpoint, job)

    with method._training_pairs(labeling, training) as pairs:
        if options.processes > 1:
            on_start()
            arguments = (pairs, options, checkpoint, job, extension)
            with closing(run_processes(options.processes, _train, network, *arguments)) as rows:
                for step, row in rows:
                    if progress:
                        progress(step, row)
            # The child processes have finished training, so this call only loads the final checkpoint.
            return _train(network, pairs, options, checkpoint, job, extension, None)
        return _train(network, pairs, options, checkpoint, job, extension, progress, on_start)


def _method_of(extension: Finetuning | Distillation | None) -> Supervised:
    """Return the object that provides the batches and the loss. A user's extension need not subclass ``Supervised``."""
    return extension if isinstance(extension, Supervised) else Supervised()


def _own_code(extension: object) -> list[str]:
    """Return the names of the user's classes that an extension is built from, and the source code of their methods."""
    texts = []
    for kind in type(extension).__mro__:
        if kind.__module__.partition(".")[0] in ("supcore", "abc", "builtins"):
            continue
        texts.append(kind.__qualname__)
        for method in filter(inspect.isfunction, vars(kind).values()):
            with suppress(OSError):  # generated methods have no source code
                texts.append(inspect.getsource(method))
    return texts


def _lack_of_truth(pairs: StereoDataset, options: TrainingOptions) -> str | None:
    """Return an error message if no pair has usable ground truth. Return None at the first pair that has some."""
    limit = options.max_target or math.inf
    has_any_truth = False
    for index in range(len(pairs)):
        truth = pairs[index].disparity
        known = truth if options.zero_is_truth else truth[truth > 0]
        if (known < limit).any():
            return None
        has_any_truth = has_any_truth or bool(known.numel())
    if has_any_truth:
        return (
            f"all ground truth is beyond the network's range of {limit:g} px; resize the images, or raise its option "
            "max_disparity"
        )
    return f"none of the {len(pairs)} training pairs has a valid pixel of ground truth; check these files"


@contextmanager
def _plain_arithmetic() -> Iterator[None]:
    """Within the block, compute in full float32, and do not choose GPU algorithms by their speed.

    A network's file may have changed these settings when the caller's script imported it. The processes of one training
    must not differ in them.
    """
    with restoring_torch_settings():
        use_full_float32()
        torch.backends.cudnn.benchmark = False
        yield


@_plain_arithmetic()
def _train(
    network: StereoNetwork,
    training: StereoDataset,
    options: TrainingOptions,
    checkpoint: str | Path,
    job: dict[str, Any],
    extension: Finetuning | Distillation | None,
    progress: Progress | None,
    on_start: Callable[[], object] = lambda: None,
) -> list[Row]:
    """Run this process's part of the training, from the last checkpoint to the end."""
    shard = Shard.current()
    with training_statistics(network, options.batch_norm_groups, shard.count), _method_of(extension)._adapting(network):
        run = _Run(network, options, len(training), extension, shard)
        finished_steps = run.resume(checkpoint, job)
        steps = range(finished_steps, run.steps)
        shared = shard.distribute(network)
        batches = load(partial(run.method._batch, training, options, shard=shard), steps, workers=options.workers)
        on_start()
        for step, batch in zip(steps, batches, strict=True):
            with forked_random_state(network.device, derived_seed(options.seed, "dropout", step, *shard.name)):
                run.take_step(step, batch, shared)
            finished = step + 1
            if finished % options.checkpoint_every and finished != run.steps:
                continue
            if run.close_interval(finished):
                run.save(checkpoint, job, finished)
                if progress:
                    progress(finished, run.history[-1])
        network.load_state_dict(run.result())
    record_origin(network, origin_of(network), original_share=None, failed_share=None)  # they described earlier weights
    network.eval()
    return run.history


class _Run:
    """The checkpointed state of a training run: network, optimizer, schedule, history and best weights."""

    def __init__(
        self,
        network: StereoNetwork,
        options: TrainingOptions,
        pairs: int,
        extension: Finetuning | Distillation | None,
        shard: Shard,
    ) -> None:
        self.network = network
        self.options = options
        # The fine-tuning extension, if any, which perturbs the batches and runs the validation.
        self.extension = None if isinstance(extension, Distillation) else extension
        self.method = _method_of(extension)
        self.shard = shard
        self.steps = options.length(pairs)
        self.unit = options.unit(pairs)
        self.parameters = list(network.parameters())
        optimizer = Soap if options.optimizer == "soap" else torch.optim.Adam
        self.optimizer = optimizer(self._groups_by_rate(), lr=options.schedule.learning_rate)
        self.schedule = options.schedule.scheduler(self.optimizer, self.steps, self.unit)
        self.history: list[Row] = []
        self.best: tuple[float, Weights] | None = None
        self._original = _copy_weights(network)
        self._losses: list[float] = []
        self._skipped = 0  # the steps since the last checkpoint whose gradient was not finite

    def _groups_by_rate(self) -> list[dict[str, Any]]:
        """Group the parameters by learning rate factor. The first group has the full rate, shown in the history."""
        by_factor: dict[float, list[Tensor]] = {1.0: []}
        for name, weight in self.network.named_parameters():
            by_factor.setdefault(self.method._rate_factor(name, weight), []).append(weight)
        return [{"params": weights, "rate_factor": factor} for factor, weights in by_factor.items()]

    def resume(self, path: str | Path, job: dict[str, Any]) -> int:
        """Load a checkpoint, if there is one; returns the number of finished steps."""
        state = load_checkpoint(path, job)
        self.method._begin(self.options, None if state is None else state.get("method"))
        if state is None:
            return 0
        self.network.train()  # the mode in which it was saved, on which the weights of merging adapters depend
        for name in ("network", "optimizer", "schedule"):
            getattr(self, name).load_state_dict(state[name])
        self.history = state["history"]
        self.best = state["best"]
        return int(state["step"])

    def take_step(self, step: int, batch: Sequence[Tensor], shared: Callable[..., StereoOutput]) -> None:
        """Take one optimizer step; ``shared`` is the network as :meth:`Shard.distribute` returns it."""
        network = self.network
        left, right, target = (tensor.to(network.device) for tensor in batch[:3])
        try:
            self.method._before_step(network, step, batch[3:])
        except SupError as error:  # a method may attack the current weights here
            if step == 0 or "disparities that are not finite" not in str(error):
                raise
            raise _divergence(step) from error
        extra_block = False
        if self.extension is not None:
            left, right = self.extension.perturb(network, step, left, right, target)
            extra_block = self.extension.extra_block

        network.train()
        if self.options.freezes_batch_norm(step, self.unit):
            freeze_batch_norm(network)
        self.method._before_forward(network, target)
        drawn = network.random_options(torch_generator(self.options.seed, "network", step, *self.shard.name))
        try:
            output = shared(left, right, extra_block=extra_block, **drawn)
        except ValueError as error:
            if "more than 1 value per channel" not in str(error):
                raise
            raise SupError(
                f"{network_name(network)}: a single crop of {left.shape[2]}x{left.shape[3]} leaves a batch norm layer "
                "with only one value per channel; raise crop_size or batch, or set freeze_batch_norm_from: 0"
            ) from error
        loss = self.shard.weigh(self._loss(step, output, target), target)

        self.optimizer.zero_grad(set_to_none=True)
        with network._foreign.surrounded(network):
            torch.autograd.backward(loss)
        if not torch.nn.utils.clip_grad_norm_(self.parameters, self.options.gradient_clip or math.inf).isfinite():
            self._skip(step)
        self.optimizer.step()
        torch.clear_autocast_cache()  # a caller's autocast would keep using its copies of the previous weights
        self.schedule.step()
        self._losses.append(float(loss.detach()))

    def _skip(self, step: int) -> None:
        """Discard a gradient that is not finite, unless most gradients are."""
        self.optimizer.zero_grad(set_to_none=True)
        self._skipped += 1
        name = network_name(self.network)
        remedy = "add a small constant inside its square roots, logarithms and divisions"
        if self._skipped > min(self.options.checkpoint_every, self.steps) / 2:
            raise SupError(
                f"{name}: its gradient is not finite in most steps up to step {step + 1}; {remedy}, or lower the "
                "learning rate if the training has diverged"
            )
        report_failed_checks(FailedCheck(f"{name}: skipping the steps whose gradient is not finite; {remedy}"))

    def _loss(self, step: int, output: StereoOutput, target: Tensor) -> Tensor:
        """Compute the loss. A non-finite loss of finite predictions (a mean over no ground truth) becomes zero."""
        loss = self.method._loss_of(self.network, output, target)
        if not loss.requires_grad:
            raise SupError(f"{type(self.network).__name__}: its loss has no gradient; train a differentiable network")
        if loss.isfinite():
            return loss
        maps = (output.disparity, *output.auxiliary)
        if not all(disparity.isfinite().all() for disparity in maps):
            raise _divergence(step)
        return 0 * torch.stack([disparity.mean() for disparity in maps]).sum()

    def close_interval(self, step: int) -> bool:
        """Add a row to the history, in the first process only; returns whether this is the first process."""
        mean_loss = self.shard.mean(sum(self._losses) / len(self._losses), self.network.device)
        self._losses.clear()
        self._skipped = 0
        if self.shard.rank > 0:
            return False
        row = {"step": step, "loss": mean_loss, "learning_rate": float(self.schedule.get_last_lr()[0])}
        if self.extension is not None:
            row |= self._validate(self.extension)
        self.history.append(row)
        return True

    def _validate(self, extension: Finetuning) -> Row:
        """Validate the weights that fine-tuning would return now, and keep them if they are the best so far."""
        with self._mixed_weights():
            errors = extension.assess(self.network)
            lowest = extension.lowest
            if lowest is not None and (self.best is None or errors[lowest] < self.best[0]):
                self.best = (errors[lowest], _copy_weights(self.network))
        return errors

    def result(self) -> Weights:
        """The weights that the training returns."""
        if self.best is not None:
            return self.best[1]
        with self._mixed_weights():
            return _copy_weights(self.network)

    @contextmanager
    def _mixed_weights(self) -> Iterator[None]:
        """Within the block, blend the network's weights with the original weights if ``original_share`` is set."""
        share = self.extension.original_share if self.extension else 0.0
        if share == 0:
            yield
            return
        trained = _copy_weights(self.network)
        self.network.load_state_dict(mixed_weights(trained, self._original, share))
        try:
            yield
        finally:
            self.network.load_state_dict(trained)

    def save(self, path: str | Path, job: dict[str, Any], step: int) -> None:
        """Write a checkpoint after ``step`` steps."""
        self.network.train()
        state: dict[str, Any] = {"job": job, "step": step, "history": self.history, "best": self.best}
        for name in ("network", "optimizer", "schedule"):
            state[name] = getattr(self, name).state_dict()
        method = self.method._state()
        if method is not None:
            state["method"] = method
        save_checkpoint(path, state)


def _divergence(step: int) -> SupError:
    return SupError(f"the training diverged: disparities are not finite at step {step + 1}; lower the learning rate")


def _copy_weights(network: StereoNetwork) -> Weights:
    """Return a copy of the current weights and running statistics."""
    state = network.state_dict()  # extra-state entries may not be tensors
    return {name: value.clone() if isinstance(value, Tensor) else deepcopy(value) for name, value in state.items()}
