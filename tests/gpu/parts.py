"""What ``make gpu-check`` tests. check.py runs each part in a process of its own.

    python -m tests.gpu.parts NAME --device cuda --processes 4 --folder EMPTY_FOLDER

A part raises an error if its result is implausible, and otherwise returns one line for the report.
"""

import argparse
import os
import runpy
import shlex
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from xml.etree import ElementTree

import pandas as pd
import torch
from safetensors.torch import load_file

from supcore.cli.main import main as command_line
from supcore.networks.passes.precision import is_tuned
from supcore.ops import extension
from supcore.ops.compilation import compiled_library
from supcore.ops.toolchain import missing_tool
from supcore.utils.files import read_json
from supcore.utils.files.package_files import shipped_file
from supcore.utils.runtime.device import fast_precision
from supcore.utils.runtime.provenance import USED_BACKENDS
from tests.gpu.check import REPOSITORY, SUMMARY

# Errors are D1, in percentage points. The attacks of this file add at least twice as much on a CPU.
LEAST_INCREASE = 10
# Rounding moves a few pixels across the threshold of D1, or across a threshold of the guard.
MOST_DIFFERENCE = 0.5
# Probing a GPU allocates a few bytes, whereas a pass through the smallest network allocates megabytes.
LEAST_BYTES = 2**20

PSMNET = "--network psmnet --weights demo"
PAIRS = "--left resources/streets/left --right resources/streets/right"
HELD_OUT = " ".join(f"--{name} resources/streets/held_out/{name}" for name in ("left", "right", "disparity"))
BUNDLED_SUP = "resources/benchmark_sups/psmnet_tile48_norm002.safetensors"


def require(condition, problem):
    if not condition:
        raise SystemExit(f"Implausible result: {problem}")


def supcore(command, device):
    """Run a command in this process, where its allocations reveal whether it used the GPU."""
    arguments = shlex.split(command)
    if device == "cpu":  # a command must find a GPU by itself
        arguments += ["--device", "cpu"]
    print("$ supcore", *arguments, flush=True)
    allocated_before = allocated_on_gpu()
    try:
        command_line(arguments, prog_name="supcore")
    except SystemExit as end:
        if end.code:
            raise
    if device == "cuda" and torch.cuda.get_allocator_backend() == "native":  # other allocators keep no total
        require(allocated_on_gpu() > allocated_before + LEAST_BYTES, "the command did not use the GPU")


def allocated_on_gpu():
    """Return the bytes that this process has allocated so far, including those that it has freed."""
    return torch.cuda.memory_stats().get("allocated_bytes.all.allocated", 0)


def errors(network, sup, device):
    """Return the mean D1 on the held-out pairs for the sources ``none``, ``noise`` and ``sup``."""
    supcore(f"evaluate {network} {HELD_OUT} --sup {sup} -o errors.csv", device)
    records = pd.read_csv("errors.csv").query("reference == 'ground_truth'")
    return records.groupby("source")["d1"].mean(skipna=False)


def attacked(network, device):
    """Optimize a SUP, and require that it harms other pairs more than noise does."""
    supcore(f"attack {network} {PAIRS} --steps 48 -o sup.safetensors", device)
    d1 = errors(network, "sup.safetensors", device)
    summary = f"D1 {d1['none']:.1f} % clean, {d1['noise']:.1f} % under noise, {d1['sup']:.1f} % under the SUP"
    require(d1["sup"] > max(d1["none"], d1["noise"]) + LEAST_INCREASE, summary)
    return summary


# ---- the parts -------------------------------------------------------------------------------------------------------


def operator(device, processes):
    """Compile the deformable convolution, which the tests and the demo then find in the cache."""
    kinds = ["cpp", "cuda"] if device == "cuda" else ["cpp"]
    uncompiled = [kind for kind in kinds if extension.must_compile(kind)]
    # The library would compile the CUDA kernels only after those for the CPU.
    with ThreadPoolExecutor() as pool:
        builds = [pool.submit(compiled_library, kind) for kind in uncompiled]
    for build in builds:
        if build.exception():
            print_compiler_output(str(build.exception()))
            raise SystemExit(str(build.exception()))

    problem = extension.problem(kinds[-1])
    if problem and missing_tool(kinds[-1]):
        return f"not compiled, so a slower implementation is used: {problem}"
    require(not problem, problem)
    return "compiled and loaded" if uncompiled else "loaded; it was already compiled"


def print_compiler_output(message):
    """Print the file that an error message refers to, since a reader of the report cannot open it."""
    for word in message.split():
        if word.endswith(".log") and Path(word).is_file():
            print(Path(word).read_text(encoding="utf-8"), flush=True)


def tests(device, processes):
    results = Path("tests.xml").absolute()
    command = [sys.executable, "-m", "pytest", "-m", "gpu", "tests/gpu", "-q", "-rfE", "--tb=short"]
    # The project's default, loadfile, would give all tests of a file to one process.
    command += ["-n", str(processes), "--dist", "worksteal", "-p", "no:cacheprovider", f"--junitxml={results}"]
    subprocess.run(command, cwd=REPOSITORY, check=True)

    tree = ElementTree.parse(results)
    reasons = [skip.get("message", "") for skip in tree.iter("skipped")]
    passed = len(list(tree.iter("testcase"))) - len(reasons)
    summary = f"{passed} passed, {len(reasons)} skipped"
    if reasons:
        summary += f" ({'; '.join(sorted(set(reasons)))})"
    if device == "cuda":
        require(passed > 0 and not any("no GPU" in reason for reason in reasons), summary)
    return summary


def demo(device, processes):
    options = ["--cores", str(processes)]
    if device == "cpu":  # a run must find a GPU by itself
        options += ["--config", "device=cpu"]
    subprocess.run([sys.executable, "-m", "supcore", "run", "results/tables/transfer.csv", *options], check=True)

    # Every job that ran a network must have done so on the device.
    metadata = [*Path("results/sups").glob("*/*/*/*/sup.json"), *Path("results/evaluations").glob("*/*/*/*.json")]
    jobs = [read_json(file)["device"] for file in metadata if not file.name.startswith(".")]
    used = {job["type"].partition(":")[0] for job in jobs}
    require(used == {device}, f"the jobs ran on {sorted(used)}")
    backends = {job.get("deform_conv_backend") for job in jobs} - {None}

    # Clean errors do not depend on the device, so they must match the stored ones.
    table = transfer_table("results/tables/transfer.csv")
    clean = clean_errors(table)
    stored = clean_errors(transfer_table(shipped_file("reference_results/demo/transfer.csv")))
    difference = (clean - stored.reindex(clean.index)).abs().max(skipna=False)
    require(difference < MOST_DIFFERENCE, f"a clean D1 differs from the stored one by {difference:.2f} points")

    # SUPs do depend on the device, so only their effect is checked.
    white_box = table.query("source == target and epsilon == epsilon.max()").groupby("target")["d1_mean"].max()
    increase = (white_box - clean.groupby("target").max()).min(skipna=False)
    require(increase > LEAST_INCREASE, f"the SUPs of a network raise its D1 by only {increase:.1f} points")
    return (
        f"{len(jobs)} jobs on {device}; clean D1 within {difference:.2f} points of the stored results; white-box SUPs "
        f"add at least {increase:.1f} points; deformable convolution: {', '.join(sorted(backends))}"
    )


def transfer_table(path):
    return pd.read_csv(path).query("reference == 'ground_truth'")


def clean_errors(table):
    return table.query("source == 'none'").set_index(["dataset", "target"])["d1_mean"]


def attack(device, processes):
    """With its default options, the command must use a GPU's matrix units, if there are any."""
    summary = attacked(PSMNET, device)
    precision = USED_BACKENDS.get("search_precision", "float32")
    if device == "cuda" and is_tuned(torch.device(device)):
        require(precision == fast_precision(torch.device(device)), f"the attack searched in {precision}")
    return f"{summary}; searched in {precision}"


def guard(device, processes):
    guarded = errors(f"{PSMNET} --guard", BUNDLED_SUP, device)
    unguarded = errors(PSMNET, BUNDLED_SUP, device)
    on_cpu = errors(f"{PSMNET} --guard", BUNDLED_SUP, "cpu")
    difference = (guarded - on_cpu).abs().max(skipna=False)
    summary = (
        f"D1 under a SUP {unguarded['sup']:.1f} % unguarded, {guarded['sup']:.1f} % guarded; "
        f"within {difference:.2f} points of the CPU"
    )
    require(guarded["sup"] < unguarded["sup"] and difference < MOST_DIFFERENCE, summary)
    return summary


def benchmark(device, processes):
    supcore(f"benchmark {PSMNET} --effort 0.05 -o result.json", device)
    result = read_json("result.json")
    summary = f"D1 {result['clean']:.1f} % clean, {result['white_box']:.1f} % white-box, {result['worst']:.1f} % worst"
    # The worst error includes stored SUPs, so it would be high even if the gradients were wrong.
    require(result["white_box"] > result["clean"] + LEAST_INCREASE, summary)
    require(not result["warnings"], "; ".join(result["warnings"]))
    return summary


def defend(device, processes):
    """A few steps do not make a network robust. They must change it, and leave it a working stereo network."""
    supcore(f"defend {PSMNET} {PAIRS} --steps 20 --learning-rate 0.0003 -o robust.safetensors", device)
    original = load_file(shipped_file("resources/demo_weights/psmnet.safetensors"))
    trained = load_file("robust.safetensors")
    kernels = [name for name, tensor in original.items() if tensor.dim() > 1]
    require(any(not trained[name].equal(original[name]) for name in kernels), "the weights have not changed")

    before = errors(PSMNET, BUNDLED_SUP, device)
    after = errors("--network psmnet --weights robust.safetensors", BUNDLED_SUP, device)
    summary = (
        f"D1 from {before['none']:.1f} to {after['none']:.1f} % clean, "
        f"from {before['sup']:.1f} to {after['sup']:.1f} % under a SUP"
    )
    require(after["none"] < 2 * before["none"], summary)
    return summary


def module(device, processes):
    """The example is a block matcher, which works even with random filters."""
    file = shutil.copy(shipped_file("examples/foreign_network.py"), "foreign_network.py")
    torch.manual_seed(0)
    torch.save(runpy.run_path(file)["build"]().state_dict(), "checkpoint.pth")
    return attacked(f"--network {file}:build --option values=0..255 --weights checkpoint.pth", device)


PARTS = {part.__name__: part for part in (operator, tests, demo, attack, guard, benchmark, defend, module)}


def main():
    parser = argparse.ArgumentParser(description=__doc__.partition("\n")[0])
    parser.add_argument("name", choices=PARTS)
    parser.add_argument("--device", choices=["cuda", "cpu"], required=True)
    parser.add_argument("--processes", type=int, default=1)
    parser.add_argument("--folder", type=Path, required=True)
    arguments = parser.parse_args()

    os.chdir(arguments.folder)
    torch.set_num_threads(1)  # the other cores run other parts
    try:
        summary = PARTS[arguments.name](arguments.device, arguments.processes)
    except subprocess.CalledProcessError as error:
        # A traceback would push the program's own message out of the report.
        raise SystemExit(error.returncode) from None
    print(summary)
    Path(SUMMARY).write_text(summary, encoding="utf-8")


if __name__ == "__main__":
    main()
