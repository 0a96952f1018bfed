"""Stereoscopic universal perturbations: networks, attack, evaluation and reporting."""

import gc
import os
import sys
from typing import TYPE_CHECKING

from supcore.earlier.modules import EarlierModules
from supcore.imports import lazy_names

if TYPE_CHECKING:
    from supcore.attack import UniversalAttack, make_sup
    from supcore.data import read_pair
    from supcore.networks import load_pretrained
    from supcore.networks.acceleration import accelerate
    from supcore.perturbation import StereoPerturbation

__all__ = ["StereoPerturbation", "UniversalAttack", "accelerate", "load_pretrained", "make_sup", "read_pair"]

# Let idle threads sleep, which must be set before PyTorch is imported. By default they spin for a while and keep their
# core busy: with two processes of two threads on two cores, a prediction takes fifty times longer.
os.environ.setdefault("OMP_WAIT_POLICY", "PASSIVE")

# A job of the workflow is about to import large libraries, which make many objects and no garbage. `job` lowers this.
if hasattr(getattr(sys.modules.get("__main__"), "snakemake", None), "rule"):
    gc.set_threshold(200_000)

__version__ = "0.11.0.dev0"  # as in pyproject.toml; with `--sdm conda`, no installed package has metadata

__getattr__ = lazy_names(__name__)

sys.meta_path.insert(0, EarlierModules())  # finds names that have moved; nobody else needs it
