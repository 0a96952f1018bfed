"""Stereoscopic universal perturbations: networks, attack, evaluation and reporting."""

import gc
import os
import sys

import lazy_loader

# Let idle OpenMP threads sleep; this must be set before PyTorch is imported. By default they busy-wait, which makes a
# prediction fifty times slower when two processes with two threads each share two cores.
os.environ.setdefault("OMP_WAIT_POLICY", "PASSIVE")

# Collect garbage rarely while a Snakemake job imports large libraries, which create many objects but no garbage. `job`
# lowers the threshold again.
if hasattr(getattr(sys.modules.get("__main__"), "snakemake", None), "rule"):
    gc.set_threshold(200_000)

# Keep this version equal to the one in pyproject.toml. Package metadata is unavailable with `--sdm conda`.
__version__ = "0.16.0.dev0"

# The public names are listed in `__init__.pyi`, and imported on first use, so that planning a run needs no PyTorch.
__getattr__, __dir__, __all__ = lazy_loader.attach_stub(__name__, __file__)
