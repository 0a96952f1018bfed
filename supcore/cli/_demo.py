"""``make demo``: a first error within seconds, and then the first part of ``config/config.yaml``."""

import csv
import os
import subprocess
import sys
from contextlib import suppress
from pathlib import Path
from threading import Thread

from supcore.files.package_files import shipped_file
from supcore.files.yaml_files import read_yaml

_CONFIG = "config/config.yaml"
_PART = "config/overlays/demo/first_part.yaml"
# The grid that the part is cut from. Whoever edits it wants to see all of theirs.
_GRID = {"epsilons": [0.02, 0.01], "seeds": [0, 1], "epsilon_seeds": {0.01: [0]}}
_TABLE = Path("results/tables/transfer.csv")


def runs_only_a_part() -> bool:
    """Whether the grid of the configuration is unedited, and no earlier run has gone beyond the part."""
    try:
        config = read_yaml(_CONFIG)
        if "pathvars" in config or any(config["sups"].get(key) != value for key, value in _GRID.items()):
            return False
    except (OSError, ValueError, LookupError, TypeError, AttributeError):  # the run names the fault
        return False
    part = read_yaml(shipped_file(_PART))["sups"]
    for table in (_TABLE, *Path("results").glob("evaluations/*/*/*/perturbed.csv")):
        with suppress(OSError, ValueError, KeyError, TypeError), table.open(encoding="utf-8") as lines:
            for row in csv.DictReader(lines):
                if row["source"] == "none":
                    continue
                if float(row["epsilon"]) not in part["epsilons"] or float(row["seed"]) not in part["seeds"]:
                    return False
    return True


def _show_first_errors() -> None:
    """Print the errors of one miniature on the bundled streets, under a bundled SUP."""
    command = [sys.executable, "-m", "supcore", "evaluate", "--network", "psmnet", "--weights", "demo"]
    for kind in ("left", "right", "disparity"):
        command += [f"--{kind}", f"resources/streets/{kind}"]
    command += ["--sup", "resources/benchmark_sups/psmnet_tile48_norm002.safetensors"]
    without_kernels = os.environ | {"SUPCORE_CONV_BACKEND": "torch"}  # which take half a minute to compile
    errors = subprocess.run(command, env=without_kernels, capture_output=True, text=True, check=False).stdout
    if errors:  # otherwise the run names the fault
        print(f"\nWhile the demo makes its own SUPs, here is what a bundled one does to a miniature PSMNet:\n{errors}")
        sys.stdout.flush()


def _main() -> None:
    from supcore.cli.main import main

    if not _TABLE.exists():
        Thread(target=_show_first_errors, daemon=True).start()
    if not runs_only_a_part():
        main(["run"])
    try:
        main(["run", "--configfile", _CONFIG, _PART])
    except SystemExit as end:
        if not end.code:
            print(f"For a second seed and epsilon, activate the environment and run: snakemake --cores all {_TABLE}")
        raise


if __name__ == "__main__":
    _main()
