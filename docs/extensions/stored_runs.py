"""The configurations behind the folders of ``reference_results/``. They say what the names in a stored table are."""

from functools import cache
from pathlib import Path
from typing import Any

from snakemake.utils import update_config

from supcore.evaluation.labels import print_miniatures
from supcore.files.yaml_files import read_yaml
from supcore.workflow.config.configuration import checked_plan
from supcore.workflow.config.schema import complete_config
from supcore.workflow.planning.paper import miniatures
from supcore.workflow.planning.plan import Plan

REPOSITORY = Path(__file__).parents[2]
STORED = REPOSITORY / "reference_results"
_KITTI = ("released.yaml", "overlays/released/kitti2015.yaml")
_DESIGN = ("claims.yaml", "overlays/claims/design.yaml")
_FIRST_SEED = ("distilled.yaml", "overlays/distilled/one_seed.yaml")
# The files in config/ of the runs that the manual shows.
RUNS = {
    "demo": ("config.yaml", "overlays/demo/studies.yaml"),
    "stripes": ("config.yaml", "overlays/demo/stripes.yaml"),
    "full_depth": ("robust_design.yaml", "overlays/robust_design/full_depth.yaml"),
    "claims/transfer": ("claims.yaml", "overlays/claims/transfer.yaml"),
    "claims/tiles": ("claims.yaml", "overlays/claims/tiles.yaml"),
    "claims/tiles_eps0.02": ("claims.yaml", "overlays/claims/tiles.yaml", "overlays/claims/tiles_eps0.02.yaml"),
    "claims/finetuning": ("claims.yaml", "overlays/claims/finetuning.yaml"),
    "claims/design_nvresnet2d": (*_DESIGN, "overlays/claims/design_nvresnet2d.yaml"),
    "claims/design_psmnet": (*_DESIGN, "overlays/claims/design_psmnet.yaml"),
    "claims/design_rtstereonet": (*_DESIGN, "overlays/claims/design_rtstereonet.yaml"),
    "claims/step_rule": ("claims.yaml", "overlays/claims/step_rule.yaml"),
    "claims/defense": ("claims.yaml", "overlays/claims/defense.yaml"),
    "paper_psmnet": ("paper.yaml", "overlays/paper/psmnet.yaml"),
    "paper_psmnet_longer": ("paper.yaml", "overlays/paper/psmnet.yaml", "overlays/paper/psmnet_longer.yaml"),
    "distilled": (*_FIRST_SEED, "overlays/distilled/first_table.yaml"),
    "distilled/adam": (*_FIRST_SEED, "overlays/distilled/first_table.yaml", "overlays/distilled/adam.yaml"),
    "distilled/corruptions": (*_FIRST_SEED, "overlays/distilled/corruptions.yaml", "overlays/distilled/adam.yaml"),
    "released": _KITTI,
    "released_eth3d": ("released.yaml", "overlays/released/open_data.yaml"),
    "released_across": (
        "released.yaml",
        "overlays/released/open_data.yaml",
        "overlays/released/kitti2015.yaml",
        "overlays/released/across_datasets.yaml",
    ),
    "released_tiles": (
        "released.yaml",
        "overlays/released/open_data.yaml",
        "overlays/released/kitti2015.yaml",
        "overlays/released/tiles.yaml",
    ),
    "released_finetuning": (*_KITTI, "overlays/released/finetuning.yaml"),
}


@cache
def plan_of(*files: str) -> Plan:
    """The plan of a run with these files in ``config/``."""
    config: dict[str, Any] = {}
    for file in files:
        update_config(config, read_yaml(REPOSITORY / "config" / file))
    complete_config(config, REPOSITORY / "config/config.schema.yaml")
    return checked_plan(config)


def print_networks_of(folder: str) -> None:
    """From now on print the networks as they are in the run behind a folder."""
    files = RUNS.get(folder)
    print_miniatures(miniatures(plan_of(*files)) if files else {})
