"""Estimate the GPU memory of a job, which determines how many jobs share a GPU.

The estimates scale PSMNet's memory by the number of pixels. They are generous, because a job that exceeds its share is
repeated with the whole GPU. None means that a job needs the whole GPU from the start.
"""

from collections.abc import Iterable, Mapping, Sequence
from math import ceil, prod

from supcore.networks.spec.architecture import Architecture
from supcore.plan.plan import Plan
from supcore.workflow.planning.cost import sup_work
from supcore.workflow.planning.priorities import SLOW, TIMES

_PIXELS = 256 * 640
# PSMNet's MB for one pair of this size. The values are doubled, because a CUDA graph has a separate memory pool.
_PREDICTION_MB = 2 * 600
_GRADIENT_MB = 2 * 2000
_USUAL_BATCH = 8  # what the library chooses for PSMNet at this size
_PAIRS_MB = 500  # for the pairs that stay on the GPU
# An optimization keeps a GPU busy by itself if its work exceeds that of PSMNet on this many pairs of `_PIXELS`.
_LONG_WORK = 5000
# Counting the training pairs would slow down planning, so one pass is assumed to be as long as in the paper.
_PAIRS_OF_PASS = 47_890


def evaluation_mb(plan: Plan, dataset: str, networks: Iterable[str], *, has_gradients: bool = False) -> int | None:
    """Return the MB of a job that evaluates networks on a dataset."""
    per_pair = _GRADIENT_MB if has_gradients else _PREDICTION_MB
    batch = plan.config["evaluation"].get("batch", _USUAL_BATCH)
    return _scaled(plan, networks, plan.image_size(dataset), per_pair * batch)


def sup_mb(plan: Plan, wildcards: Mapping[str, str]) -> int | None:
    """Return the MB of a job that optimizes a SUP or searches for stripes. A long optimization needs the whole GPU."""
    source = plan.source(wildcards["source"])
    networks = [attacked["network"] for attacked in plan.attacked(source.name)]
    if source.made_by == "stripes":
        return evaluation_mb(plan, source.training["dataset"], networks)

    size = plan.source_size(source.name)
    batch = source.settings["batch"]
    steps = sup_work(source, float(wildcards["epsilon"]), _PAIRS_OF_PASS).steps
    relative_time = sum(TIMES.get(plan.architecture(network), SLOW) for network in networks)
    if steps * batch * relative_time * prod(size) / _PIXELS > _LONG_WORK:
        return None
    return _scaled(plan, networks, size, _GRADIENT_MB * batch)


def _scaled(plan: Plan, networks: Iterable[str], size: Sequence[int], psmnet_mb: int) -> int | None:
    """Scale PSMNet's memory to the image size and the networks. Return None if a network's memory is unknown."""
    factor = 0.0
    for network in networks:
        architecture = Architecture(plan.architecture(network))
        if architecture.is_onnx:  # computes on the CPU
            continue
        if not architecture.is_built_in:
            return None
        # Slower networks need proportionally more memory, but faster networks do not need proportionally less.
        factor += max(1, TIMES.get(architecture.name, SLOW))
    return _PAIRS_MB + ceil(psmnet_mb * factor * prod(size) / _PIXELS)
