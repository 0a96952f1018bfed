"""Distillation's changes to supervised training: the initialization, crops, loss and learning rates."""

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import asdict, dataclass
from typing import Any

import torch
from torch import Tensor

from supcore.data.augmentation import shrink_and_pad
from supcore.data.dataset import StereoDataset
from supcore.errors import SupError
from supcore.networks import StereoNetwork, StereoOutput
from supcore.networks.architectures.aanet import AANet
from supcore.networks.architectures.deeppruner import DeepPruner
from supcore.networks.architectures.psmnet import PSMNet
from supcore.training.batches import Batch, pass_indices
from supcore.training.distillation.aanet_student import AANetStudent
from supcore.training.distillation.copied_features import features_of
from supcore.training.distillation.student_crops import student_crop
from supcore.training.distillation.students import DeepPrunerStudent, PSMNetStudent, Student
from supcore.training.distributed import Shard, freeze_batch_norm
from supcore.training.options import TrainingOptions
from supcore.training.supervised import Supervised
from supcore.training.trainable import compile_frozen
from supcore.utils.runtime.seeding import numpy_generator

STUDENTS: dict[type, type[Student]] = {PSMNet: PSMNetStudent, DeepPruner: DeepPrunerStudent, AANet: AANetStudent}


@dataclass
class Distillation(Supervised):
    """An extension of :func:`~supcore.training.train_stereo` for short training runs on small crops of few scenes.

    Attributes:
        feature_rate: the learning rate of PSMNet's feature extractor, relative to the other layers; 0 freezes it. Any
            number also freezes its batch-norm statistics. With None, it is trained like all other layers.
        offset_rate: the relative learning rate of the offsets and masks of deformable convolutions. It applies even
            inside a frozen feature extractor.
    """

    feature_rate: float | None = None
    offset_rate: float = 1.0

    @torch.no_grad()
    def initialize(self, network: StereoNetwork) -> None:
        """Modify the random weights of PSMNet, DeepPruner or AANet so that it matches the views from the start."""
        _as_student(network).initialize()

    def identity(self) -> dict[str, Any]:
        """Return the settings that affect the trained weights, for the checkpoint's fingerprint."""
        return {"distillation": asdict(self)}

    @contextmanager
    def _adapting(self, network: StereoNetwork) -> Iterator[None]:
        self._student = _as_student(network)
        with ExitStack() as undo:
            undo.callback(delattr, self, "_student")
            self._student.attach(undo)
            for name, weight in network.named_parameters():
                if weight.requires_grad and self._rate_factor(name, weight) == 0:
                    undo.callback(weight.requires_grad_)
                    weight.requires_grad_(False)
            compile_frozen(network)
            yield

    def _rate_factor(self, name: str, weight: Tensor) -> float:
        factor = self._student.rate_factor(name, weight)
        if ".offset_conv." in name:
            return factor * self.offset_rate
        if self.feature_rate is not None and name.startswith("feature_extraction."):
            return factor * self.feature_rate
        return factor

    def _batch(self, pairs: StereoDataset, options: TrainingOptions, step: int, shard: Shard) -> Batch:
        if options.augmentation.crop_size is None:
            raise SupError("distillation needs crops; set crop_size")
        indices = numpy_generator(options.seed, "batch", step).integers(len(pairs), size=options.batch)
        if options.epochs is not None:
            indices = pass_indices(len(pairs), options, step)
        crops = []
        for place in range(len(indices))[shard.part]:
            generator = numpy_generator(options.seed, "student's crop", step, place)
            crops.append(student_crop(pairs[int(indices[place])], options, generator))
        left, right, label = map(torch.stack, zip(*crops, strict=True))
        generator = numpy_generator(options.seed, "diversity", step)
        return shrink_and_pad(left, right, label, options.augmentation, generator)

    def _before_forward(self, network: StereoNetwork, target: Tensor) -> None:
        self._student.prepare(target)
        if self.feature_rate is not None:
            freeze_batch_norm(features_of(network, key="feature_rate"))

    def _loss_of(self, network: StereoNetwork, output: StereoOutput, target: Tensor) -> Tensor:
        return self._student.loss(output, target)


def _as_student(network: StereoNetwork) -> Student:
    """Wrap a network in its architecture's adapter. Subclasses may have other layers, and use the generic adapter."""
    return STUDENTS.get(type(network), Student)(network)
