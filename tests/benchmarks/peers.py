"""The speed of the library beside plain PyTorch, inference engines and an older version, as ratios in one run.

Every variant has a process of its own, and they take turns, so that a busy machine slows all of them. The fastest of
some runs counts. Weights are random, and the precision is float32. The engines only predict, from an exported file or
a recorded graph of the network; one that is not installed, or that fails, is left out with a note.

    python tests/benchmarks/peers.py --networks psmnet nvtiny --engines onnxruntime openvino pytorch --against 088b2c62

A network may also be a user's `file.py:build`, `hitnet.onnx`, `exported-NAME` for the ONNX file of a small released
network, or `defended-NAME` for one behind a rounding, which the engine `alone` runs without it.
"""

import argparse
import csv
import json
import os
import subprocess
import sys
import tempfile
from contextlib import ExitStack
from importlib.util import find_spec
from pathlib import Path

from timing import parser

REPOSITORY = Path(__file__).resolve().parents[2]
ENGINES = {"onnxruntime": "onnxruntime", "openvino": "openvino", "compile": "torch", "pytorch": "torch"}  # and packages
WITH_GRADIENTS = ("library", "pytorch", "alone")
COLUMNS = ("network", "threads", "task", "variant", "seconds", "times_slower", "peak_mb", "input")


class Variant:
    """A process that runs one network in one way, whenever it is told to."""

    def __init__(self, name: str, engine: str, library: Path, options: dict[str, object]) -> None:
        self.name = name
        self.engine = engine
        script = Path(__file__).with_name("one_peer.py")
        command = [sys.executable, str(script), json.dumps({**options, "engine": engine})]
        environment = {**os.environ, "OMP_WAIT_POLICY": "PASSIVE"}
        if engine == "pytorch":
            environment["SUPCORE_CONV_BACKEND"] = "torch"
        environment["PYTHONPATH"] = os.pathsep.join(filter(None, [str(library), os.environ.get("PYTHONPATH")]))
        self.process = subprocess.Popen(
            command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, env=environment
        )

    def answer(self) -> dict[str, float]:
        """The next line of the process; nothing if it has failed."""
        return json.loads(self.process.stdout.readline() or "{}")

    def run(self, task: str) -> dict[str, float]:
        """Seconds of a ``prediction`` or a ``step``, and the peak memory so far."""
        print(task, file=self.process.stdin, flush=True)
        return self.answer()


def main() -> None:
    """Measure, and print the rows of a CSV table as they come."""
    options = arguments()
    table = csv.writer(sys.stdout, lineterminator="\n")
    table.writerow(COLUMNS)
    with tempfile.TemporaryDirectory() as folder:
        if options.against:
            subprocess.run(["git", "clone", "--quiet", "--no-checkout", REPOSITORY, folder], check=True)
            subprocess.run(["git", "checkout", "--quiet", options.against], cwd=folder, check=True)
        for network in options.networks:
            table.writerows(rows(network, options, Path(folder)))
            sys.stdout.flush()


def arguments() -> argparse.Namespace:
    """Those of the command line."""
    made = parser(__doc__, repeats=3)
    made.add_argument("--networks", nargs="+", default=["psmnet", "nvtiny", "nvresnet2d", "rtstereonet"])
    made.add_argument("--engines", nargs="*", choices=[*ENGINES, "alone"], default=list(ENGINES))
    made.add_argument("--tasks", nargs="+", choices=["prediction", "step"], default=["prediction", "step"])
    made.add_argument("--threads", type=int, default=1)
    made.add_argument("--batch", type=int, default=1)
    made.add_argument("--height", type=int, default=256)
    made.add_argument("--width", type=int, default=640)
    made.add_argument("--weights", help="of a user's network; random ones may have no stable gradient")
    made.add_argument("--against", help="a commit")
    return made.parse_args()


def rows(network: str, options: argparse.Namespace, clone: Path) -> list[tuple[object, ...]]:
    """The rows of one network."""
    choices = [("supcore", "library", REPOSITORY)]
    if options.against:
        choices.append((options.against, "library", clone))
    for engine in options.engines:
        if find_spec(ENGINES.get(engine, "torch")):
            choices.append((engine, engine, REPOSITORY))
        else:
            print(f"{network}: {engine} is not installed", file=sys.stderr)

    measured = []
    shape = f"{options.batch}x{options.height}x{options.width}"
    with ExitStack() as processes:
        # One after the other is prepared, so that none disturbs a measurement.
        variants = []
        for name, engine, library in choices:
            variant = Variant(name, engine, library, {**vars(options), "network": network})
            processes.enter_context(variant.process)
            if variant.answer():
                variants.append(variant)
            elif name == "supcore":
                sys.exit(f"{network}: cannot be run")
            else:
                print(f"{network}: {name} cannot run it", file=sys.stderr)

        for task in options.tasks:
            runs = {variant: [] for variant in variants if task == "prediction" or variant.engine in WITH_GRADIENTS}
            for _ in range(options.repeats):
                for variant, results in runs.items():
                    results.append(variant.run(task))
            ours = min(result["seconds"] for result in runs[variants[0]])
            for variant, results in runs.items():
                seconds = min(result["seconds"] for result in results)
                figures = (
                    f"{seconds:.4f}",
                    f"{seconds / ours:.2f}",
                    round(results[-1]["peak"]) if task == "step" else "",
                )
                measured.append((network, options.threads, task, variant.name, *figures, shape))
    return measured


if __name__ == "__main__":
    main()
