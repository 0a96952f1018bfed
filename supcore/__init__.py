"""Stereoscopic universal perturbations: networks, attack, evaluation and reporting."""

import os
import sys
from typing import TYPE_CHECKING

from supcore.earlier.modules import EarlierModules
from supcore.imports import lazy_names

if TYPE_CHECKING:
    from supcore.attack import UniversalAttack
    from supcore.data import read_pair
    from supcore.networks import load_pretrained
    from supcore.networks.acceleration import accelerate
    from supcore.perturbation import StereoPerturbation

__all__ = ["StereoPerturbation", "UniversalAttack", "accelerate", "load_pretrained", "read_pair"]

# Let idle threads sleep, which must be set before PyTorch is imported. By default they spin for a while and keep their
# core busy: with two processes of two threads on two cores, a prediction takes fifty times longer.
os.environ.setdefault("OMP_WAIT_POLICY", "PASSIVE")

__version__ = "0.7.0"  # as in pyproject.toml; with `--sdm conda` the package is not installed, and has no metadata

__getattr__ = lazy_names(__name__)

sys.meta_path.insert(0, EarlierModules())  # finds names that have moved; nobody else needs it
