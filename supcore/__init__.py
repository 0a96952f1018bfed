"""Stereoscopic universal perturbations: networks, attack, evaluation and reporting."""

import gc
import os
import sys
from typing import TYPE_CHECKING

from supcore.utils.imports import lazy_names

if TYPE_CHECKING:
    from supcore.attack import UniversalAttack, make_sup
    from supcore.data import read_pair
    from supcore.networks import load_pretrained
    from supcore.networks.acceleration import accelerate
    from supcore.networks.custom.builders import from_module
    from supcore.networks.loading.guarding import guard
    from supcore.perturbation import StereoPerturbation
    from supcore.training import defend

__all__ = [
    "StereoPerturbation",
    "UniversalAttack",
    "accelerate",
    "defend",
    "from_module",
    "guard",
    "load_pretrained",
    "make_sup",
    "read_pair",
]

# Let idle OpenMP threads sleep; this must be set before PyTorch is imported. By default they busy-wait, which makes a
# prediction fifty times slower when two processes with two threads each share two cores.
os.environ.setdefault("OMP_WAIT_POLICY", "PASSIVE")

# Collect garbage rarely while a Snakemake job imports large libraries, which create many objects but no garbage. `job`
# lowers the threshold again.
if hasattr(getattr(sys.modules.get("__main__"), "snakemake", None), "rule"):
    gc.set_threshold(200_000)

# Keep this version equal to the one in pyproject.toml. Package metadata is unavailable with `--sdm conda`.
__version__ = "0.14.0.dev0"

__getattr__ = lazy_names(__name__)
