"""Distill a network: train it on the disparities that a teacher predicts, in few steps on small crops.

``_method`` is the interface to the training loop. ``_student_crops`` draws the crops, and ``_teacher`` computes their
labels. ``_students`` and ``_aanet_student`` contain the initialization and loss that make each architecture learn fast.
"""

from supcore.training.distillation._copied_features import copy_features
from supcore.training.distillation._method import Distillation
from supcore.training.distillation._teacher import TaughtPairs

__all__ = ["Distillation", "TaughtPairs", "copy_features"]
