"""Train a student on the disparities of a teacher, in few steps on small crops.

``_method`` is what the training loop calls. It draws ``_student_crops`` with the labels of a ``_teacher``.
``_students`` and ``_aanet_student`` have what each architecture needs to learn so fast.
"""

from supcore.training.distillation._copied_features import copy_features
from supcore.training.distillation._method import Distillation
from supcore.training.distillation._teacher import TaughtPairs

__all__ = ["Distillation", "TaughtPairs", "copy_features"]
