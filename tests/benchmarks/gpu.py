"""Time attack steps and predictions on a GPU, beside plain PyTorch with its default settings.

Run ``python -m tests.benchmarks.gpu --output times.csv``. ``--check`` is the short form of ``make gpu-check``: it
compiles only PSMNet's ``clip step``. Keep the GPU otherwise idle.

Plain PyTorch runs the same layers with frozen weights, with the published formulas for the cost volume and the soft
argmin, and with torchvision's deformable convolution. Its default settings allow TensorFloat-32 in convolutions. The
weights are random, and the clean predictions of a step are known. A time is the median of several series of calls,
each of which ends with a wait for the GPU.

``compile_alone_ms`` is the same plain step in bfloat16, under ``torch.compile`` with CUDA graphs (``reduce-overhead``).

| task | supcore computes |
|---|---|
| ``step`` | a step of ``spectral``, as the default attack takes them, in the precision of a search |
| ``clip step`` | a step of the paper's optimizer with ``precision: auto``, as in ``config/paper.yaml`` |
| ``prediction`` | a prediction in the precision of a reported error |
| ``operator``, ``operator in bfloat16`` | the deformable convolution, forward and backward; plain is torchvision's |
"""

import argparse
import copy
import csv
import logging
import os
import statistics
import sys
import time
import traceback
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from functools import partial
from pathlib import Path
from unittest.mock import patch

import torch
import torchvision

from supcore import StereoPerturbation, UniversalAttack, accelerate, guard, read_pair
from supcore.attack.sup.universal import nearness
from supcore.networks import StereoOutput, build_network
from supcore.networks.guard.network import GuardedNetwork
from supcore.networks.passes import Passes
from supcore.networks.passes.replay import PLAIN_PASSES
from supcore.ops import deform_conv2d

STREETS = Path(__file__).parents[2] / "resources/streets"
NETWORKS = ("psmnet", "psmnet_deform25", "deeppruner", "aanet", "anynet", "rtstereonet", "guarded-anynet")
# The other networks of the paper. They are needed only for the estimate of its cost.
OF_PAPER = ("psmnet_deform6", "psmnet_deform25_patchmatch", "deeppruner_fast", "aanet_plus")
OPERATORS = ((32, 2), (64, 4), (128, 4))  # channels and stride of PSMNet's deformable layers
COLUMNS = ("network", "task", "pairs", "height", "width", "plain_ms", "compile_alone_ms", "supcore_ms", "compiled_ms")
TILE, EPSILON, ALPHA = 64, 0.02, 1e-4

Work = Callable[[], object]


def main() -> None:
    """Prepare and time one network after the other, and write each row when it is finished."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--device", default="cuda")
    parser.add_argument("--networks", nargs="+", default=[*NETWORKS, *OF_PAPER, "deform_conv2d"])
    parser.add_argument("--shape", nargs=3, type=int, default=[2, 256, 640], metavar=("PAIRS", "HEIGHT", "WIDTH"))
    parser.add_argument("--check", action="store_true")
    parser.add_argument("--wait-for", type=Path, help="time nothing before this file exists")
    parser.add_argument("--output", type=Path, required=True)
    options = parser.parse_args()
    logging.basicConfig(format="%(message)s")
    logging.getLogger("supcore").setLevel(logging.INFO)

    with options.output.open("w", newline="") as file:
        writer = csv.DictWriter(file, COLUMNS, lineterminator="\n")
        writer.writeheader()
        for name in options.networks:
            rows = prepared(name, options)
            print(f"{name}: prepared", flush=True)
            while options.wait_for and not options.wait_for.exists():
                time.sleep(0.2)
            for row in rows:
                writer.writerow(timed(row, options.device))
                file.flush()
            rows.clear()
            torch.cuda.empty_cache()
    sys.stdout.write(options.output.read_text())


def prepared(name: str, options: argparse.Namespace) -> list[dict]:
    """Return the rows of a network, with functions in place of times. They have been compiled and captured."""
    pairs, height, width = options.shape
    if name == "deform_conv2d":
        return operator_rows(pairs, height, width, options.device)
    views = []
    for number in range(pairs):
        files = (STREETS / view / f"street_{number % 4}.png" for view in ("left", "right"))
        views.append(read_pair(*files, (height, width)))
    left, right = (torch.cat(view).to(options.device) for view in zip(*views, strict=True))
    network = untrained(name, left, right)
    clean = network.predict(left, right)
    compiles = options.device != "cpu" and (name == "psmnet" or not options.check)

    rows = []
    for task in ("clip step", "prediction") if name in OF_PAPER else ("step", "clip step", "prediction"):
        row = {"network": name, "task": task, "pairs": pairs, "height": height, "width": width}
        row["plain_ms"] = warmed(plain_work(network, task, left, right, clean), 2)
        row["supcore_ms"] = warmed(our_work(network, task, left, right, clean, is_long=False))
        # Each compilation takes minutes, so the check compiles only the step that the paper's grid repeats.
        if compiles and task == ("clip step" if name == "psmnet" or name in OF_PAPER else "step"):
            row["compiled_ms"] = warmed(our_work(network, task, left, right, clean, is_long=True))
            try:
                row["compile_alone_ms"] = warmed(plain_work(network, task, left, right, clean, compiles=True))
            except Exception:  # a failure of PyTorch's compiler must not cost the other times
                traceback.print_exc()
        rows.append(row)
    return rows


def untrained(name: str, left, right):
    """Random weights, with batch statistics that keep the activations, and so the offsets, in their usual range."""
    torch.manual_seed(0)
    network = build_network(name.removeprefix("guarded-")).to(left.device).train().requires_grad_(False)
    for module in network.modules():
        if isinstance(module, torch.nn.modules.batchnorm._BatchNorm):
            module.momentum = 1.0
    network(torch.cat((left, left.flip(2))), torch.cat((right, right.flip(2))))
    network.eval()
    return guard(network).requires_grad_(False) if name.startswith("guarded-") else network


def our_work(network, task: str, left, right, clean, *, is_long: bool) -> Work:
    """A task as the commands run it. A long job is one for which supcore compiles the network."""
    network = accelerate(copy.deepcopy(network))
    passes = Passes.of(network)
    passes.expect(10**9 if is_long else 0)
    if task == "prediction":
        return in_round(partial(passes.predict, left, right), passes)
    sup = StereoPerturbation((TILE, TILE), left.shape[2:], EPSILON).to(left.device)
    if task == "clip step":
        network.precision = "auto"
    attack = UniversalAttack(network, sup, ALPHA if task == "clip step" else None, torch.Generator().manual_seed(0))
    return in_round(partial(attack.step, left, right, clean=[clean]), passes)


def in_round(work: Work, passes: Passes) -> Work:
    """Freeze the network once for a series of calls, as an optimization and an evaluation do."""
    work.surroundings = lambda: passes
    return work


def plain_work(network, task: str, left, right, clean, *, compiles: bool = False) -> Work:
    """A task as one would write it for the network alone, optionally compiled with CUDA graphs and in bfloat16."""
    height, width = left.shape[2:]
    tiles = torch.zeros(2, 3, TILE, TILE, device=left.device)
    velocity = torch.zeros_like(tiles)
    if compiles:
        network = copy.deepcopy(network)
        network.precision = "bfloat16"  # autocast, which the network suspends where disparities need float32

    def loss_of(left, right, target):
        if task == "clip step":
            return network.loss(network(left, right), target)
        if isinstance(network, GuardedNetwork):
            return nearness(network(left, right), target)
        return nearness(StereoOutput(network._run(left, right, True, finest_only=True)[0]), target)

    if compiles:
        loss_of = torch.compile(loss_of, mode="reduce-overhead", dynamic=False)

    def step():
        if compiles:
            torch.compiler.cudagraph_mark_step_begin()
        leaf = tiles.detach().requires_grad_()
        change = leaf.repeat(1, 1, -(-height // TILE), -(-width // TILE))[..., :height, :width]
        target = clean + torch.randn_like(clean) if task == "clip step" else clean
        loss = loss_of((left + change[0]).clamp(0, 1), (right + change[1]).clamp(0, 1), target)
        (gradient,) = torch.autograd.grad(loss, leaf)
        velocity.mul_(0.95).add_(gradient)
        tiles.add_(velocity.clamp(-ALPHA, ALPHA)).clamp_(-EPSILON, EPSILON)

    work = partial(network.predict, left, right) if task == "prediction" else step
    work.surroundings = published_formulas
    return work


@contextmanager
def published_formulas() -> Iterator[None]:
    """Take the paths that the networks have for exports and for layers with hooks."""
    switches = ("concatenation_convolution.is_altered", "matching_convolution.is_altered", "soft_argmin.is_exporting")
    with ExitStack() as stack:
        for switch in (*switches, "both_views.is_exporting"):
            stack.enter_context(patch(f"supcore.networks.fast.{switch}", always))
        stack.enter_context(patch.dict(os.environ, SUPCORE_DEFORM_BACKEND="torch"))
        yield


def always(*_) -> bool:
    """Turn a switch on."""
    return True


def operator_rows(pairs: int, height: int, width: int, device: str) -> list[dict]:
    """The deformable convolution of an attack, which needs no gradient of the weights."""
    rows = []
    for channels, stride in OPERATORS:
        size = (height // stride, width // stride)
        image, offsets, mask = (torch.randn(pairs, count, *size, device=device) for count in (channels, 36, 18))
        weight = torch.randn(channels, channels, 3, 3, device=device)

        def both(operator, dtype, tensors=(image, offsets, mask), weight=weight):
            inputs = [tensors[0].to(dtype).requires_grad_(), *(each.requires_grad_() for each in tensors[1:])]

            def work():
                output = operator(inputs[0], inputs[1], weight, None, 1, 2, 2, inputs[2])
                torch.autograd.grad(output, inputs, output.detach())

            return warmed(work, 2)

        for task, dtype in (("operator", torch.float32), ("operator in bfloat16", torch.bfloat16)):
            row = {"network": f"deform_conv2d, {channels} channels", "task": task, "pairs": pairs}
            row |= {"height": size[0], "width": size[1]}
            row["plain_ms"] = both(torchvision.ops.deform_conv2d, torch.float32)
            row["supcore_ms"] = both(deform_conv2d, dtype)
            rows.append(row)
    return rows


def warmed(work: Work, calls: int = PLAIN_PASSES + 2) -> Work:
    """Call a function until everything that it does only once has happened."""
    with getattr(work, "surroundings", ExitStack)():
        for _ in range(calls):
            work()
    return work


def timed(row: dict, device: str) -> dict:
    """Replace the functions of a row by their times."""
    return {column: f"{milliseconds(value, device):.2f}" if callable(value) else value for column, value in row.items()}


def milliseconds(work: Work, device: str) -> float:
    """The median time per call, of three series of about 0.1 s each."""

    def series(calls: int) -> float:
        begin = time.perf_counter()
        for _ in range(calls):
            work()
        if device != "cpu":
            torch.cuda.synchronize()
        return (time.perf_counter() - begin) / calls

    with getattr(work, "surroundings", ExitStack)():
        series(1)  # waits for earlier work, too
        calls = max(1, round(0.1 / series(1)))
        return 1000 * statistics.median(series(calls) for _ in range(3))


if __name__ == "__main__":
    main()
