"""The family, year and license of a network, for its row in the leaderboard."""

from typing import Any

from supcore.networks.loading.building import network_class
from supcore.networks.registry import NETWORKS
from supcore.utils.imports import make_own_code_importable

# Copies of the attributes of the built-in classes, whose modules import PyTorch. A test compares them.
_FAMILY_AND_YEAR = {
    "AANet": ("correlation", 2020),
    "AANetPlus": ("correlation", 2020),
    "AnyNet": ("volume", 2019),
    "DeepPruner": ("PatchMatch", 2019),
    "Fallback": ("volume", 2027),
    "GwcNet": ("volume", 2019),
    "IGEVStereo": ("iterative", 2023),
    "MCCNN": ("matching", 2016),
    "NVResNet2D": ("correlation", 2018),
    "NVTiny": ("volume", 2018),
    "PSMNet": ("volume", 2018),
    "RAFTSmall": ("iterative", 2020),
    "RAFTStereo": ("iterative", 2021),
    "RTStereoNet": ("volume", 2020),
}


def network_facts(architecture: str) -> dict[str, Any]:
    """Return the ``family``, ``year`` and ``license`` of an architecture. Only external networks are imported."""
    entry = NETWORKS.get(architecture)
    if entry and entry.network in _FAMILY_AND_YEAR:
        family, year = _FAMILY_AND_YEAR[entry.network]
        return {"family": family, "year": year, "license": None}
    make_own_code_importable()
    network = network_class(architecture)
    return {"family": network.family, "year": network.year, "license": network.license}
