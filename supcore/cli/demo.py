"""``make demo``: print a first result within seconds, and then run the first part of ``config/config.yaml``."""

import csv
import os
import subprocess
import sys
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from threading import Thread
from typing import Any

from supcore.utils.files.package_files import shipped_file
from supcore.utils.files.yaml_files import read_yaml

_CONFIG = "config/config.yaml"
_PART = "config/overlays/demo/first_part.yaml"
_THREE_NETWORKS = "config/overlays/demo/three_networks.yaml"
# The default grid, which the shortened demo reduces. If the user has edited these keys, the full grid is run.
_GRID = {"epsilons": [0.02, 0.01], "seeds": [0, 1], "epsilon_seeds": {0.01: [0]}}
_PAPERS_NETWORKS = {"psmnet", "deeppruner", "aanet"}
_TABLE = Path("results/tables/transfer.csv")


def demo_overlays() -> list[str]:
    """Return the overlays that shorten the demo, except any that would hide the user's edits or drop result rows."""
    try:
        config = read_yaml(_CONFIG)
        if "pathvars" in config or any(config["sups"].get(key) != value for key, value in _GRID.items()):
            return []
        has_shipped_networks = _has_shipped_networks(config)
    except OSError, ValueError, LookupError, TypeError, AttributeError:  # `supcore run` reports the problem
        return []

    part = read_yaml(shipped_file(_PART))["sups"]
    # An interrupted run may have written SUPs but no result rows yet.
    names = {folder.name for folder in Path("results/sups").glob("[!.]*")}
    for row in _earlier_rows():
        names |= {row.get("source", "none"), row.get("target", "none")}
        # Rows without a SUP source describe clean images, and have an epsilon of 0.
        if row.get("source") == "none":
            continue
        with suppress(ValueError, KeyError, TypeError):
            if float(row["epsilon"]) not in part["epsilons"] or float(row["seed"]) not in part["seeds"]:
                return []
    if has_shipped_networks and names <= _PAPERS_NETWORKS | {"none", "noise"}:
        return [_PART, _THREE_NETWORKS]
    return [_PART]


def _has_shipped_networks(config: dict[str, Any]) -> bool:
    """Return whether the networks and sources are the defaults, and no other key uses a network the overlay removes."""
    removed = read_yaml(shipped_file(_THREE_NETWORKS))
    if set(config["networks"]) != _PAPERS_NETWORKS | set(removed["networks"]):
        return False
    if set(config["sups"]["sources"]) != {"each_network", *removed["sups"]["sources"]}:
        return False
    other_keys = str(config | {"networks": None})
    return "studies" not in config and not any(name in other_keys for name in removed["networks"])


def _earlier_rows() -> Iterator[dict[str, str]]:
    """Yield the rows of the transfer table and evaluation files that previous runs wrote to ``results/``."""
    for table in (_TABLE, *Path("results").glob("evaluations/*/*/*/*.csv")):
        with suppress(OSError, ValueError, csv.Error), table.open(encoding="utf-8") as lines:
            yield from csv.DictReader(lines)


def _show_first_errors() -> None:
    """Print the errors of the miniature PSMNet on the bundled street scenes, under a bundled SUP."""
    command = [sys.executable, "-m", "supcore", "evaluate", "--network", "psmnet", "--weights", "demo"]
    for kind in ("left", "right", "disparity"):
        command += [f"--{kind}", f"resources/streets/{kind}"]
    command += ["--sup", "resources/benchmark_sups/psmnet_tile48_norm002.safetensors"]
    without_kernels = os.environ | {"SUPCORE_CONV_BACKEND": "torch"}  # the kernels take half a minute to compile
    errors = subprocess.run(command, env=without_kernels, capture_output=True, text=True, check=False).stdout
    if errors:  # if the evaluation failed, the workflow run reports the problem
        print(f"\nWhile the demo optimizes new SUPs, here is a miniature PSMNet under a bundled SUP:\n{errors}")
        sys.stdout.flush()


def _main() -> None:
    from supcore.cli.main import main

    if not _TABLE.exists():
        Thread(target=_show_first_errors, daemon=True).start()
    overlays = demo_overlays()
    if not overlays:
        main(["run"])
    try:
        main(["run", "--configfile", _CONFIG, *overlays])
    except SystemExit as end:
        if not end.code:
            print("For the whole table (six networks, two seeds, two epsilons), activate the environment and run:")
            print(f"  snakemake --cores all {_TABLE}")
        raise


if __name__ == "__main__":
    _main()
