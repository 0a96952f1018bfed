"""Distill a network: train it on the disparities that a teacher predicts, in few steps on small crops.

``method`` is the interface to the training loop. ``student_crops`` draws the crops, and ``teacher`` computes their
labels. ``students`` and ``aanet_student`` contain the initialization and loss that make each architecture learn fast.
"""

from supcore.training.distillation.copied_features import copy_features
from supcore.training.distillation.method import Distillation
from supcore.training.distillation.teacher import TaughtPairs

__all__ = ["Distillation", "TaughtPairs", "copy_features"]
