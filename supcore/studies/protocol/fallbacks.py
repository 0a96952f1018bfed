"""What is known about the second trained network of each guarded network, its fallback."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import TYPE_CHECKING

from supcore.networks.guard import FALLBACK_WEIGHTS
from supcore.networks.spec.header import read_header
from supcore.studies.protocol.frames import share_frames
from supcore.utils.files.package_files import shipped_file
from supcore.utils.files.yaml_files import read_yaml

if TYPE_CHECKING:
    from supcore.plan.plan import Plan

_RECIPE = "config/fallback.yaml"  # it has trained the included fallback


def fallbacks(plan: Plan, networks: Sequence[str]) -> dict[str, bool | str]:
    """Map the guarded ones of these networks to their fallback: a file, or True for the included one."""
    guards = {network: plan.config["networks"][network].get("guard") for network in networks}
    return {network: fallback for network, fallback in guards.items() if fallback}


def fallback_overlaps(plan: Plan, datasets: Sequence[str] | None = None) -> list[tuple[str, str, list[str]]]:
    """List the pairs that have trained the evaluated fallbacks, as (role, reported dataset/split, pair hashes)."""
    overlaps = []
    for dataset in datasets or plan.evaluated:
        split = plan.config["evaluation"]["datasets"][dataset]["split"]
        for network, fallback in fallbacks(plan, plan.targets(dataset)).items():
            file = Path(fallback) if isinstance(fallback, str) else shipped_file(FALLBACK_WEIGHTS)
            hashes = read_header(file).get("seen_pairs")
            if isinstance(hashes, list):
                overlaps.append((f"training a guard's fallback ({network})", f"{dataset}/{split}", hashes))
    return overlaps


def fallback_findings(plan: Plan, dataset: str, network: str) -> Iterator[str]:
    """Yield the categories of ``describe_training`` that apply to a network because of its fallback."""
    fallback = fallbacks(plan, [network]).get(network)
    if fallback is None:
        return
    layout = plan.config["datasets"][dataset]["layout"]
    if fallback is not True or layout == "kitti_raw":  # the positions of KITTI raw's pairs depend on the drives
        yield "unknown"
    elif layout in ("kitti2015", "middlebury2006"):
        frames = read_yaml(shipped_file(_RECIPE))["datasets"][layout]["splits"]["train"]
        split = plan.config["evaluation"]["datasets"][dataset]["split"]
        yield "trained" if share_frames(plan, dataset, split, frames) else "taught"  # PSMNet knows all of KITTI 2015
