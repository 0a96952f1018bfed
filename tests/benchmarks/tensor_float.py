"""How much TensorFloat-32 convolutions change the errors that the paper's architectures report.

Run ``python -m tests.benchmarks.tensor_float FOLDER --device cuda > tensor_float.csv``. The folder contains the folders
``left``, ``right`` and ``disparity`` with 25 frames, which are resized to 256×640. Each row is the mean D1 in percent
in float32, clean or under a stored SUP of these weights, and its change with TensorFloat-32 in only the 3-D
convolutions (``mixed``) and in ``all`` of them.
A network may predict in either precision if both of its changes in it are below 0.01 points.

A CPU emulates TensorFloat-32 by rounding the inputs and the weights of these convolutions to a 10-bit mantissa.
"""

import argparse
import os
from contextlib import ExitStack, contextmanager
from pathlib import Path

import torch
from torch import Tensor
from torch.overrides import TorchFunctionMode

from supcore import StereoPerturbation, accelerate, load_pretrained
from supcore.metrics import d1_error
from supcore.networks.passes.precision import VolumesInTf32
from supcore.utils.process.torch_settings import restoring_torch_settings
from supcore.utils.runtime.device import use_full_float32
from tests.benchmarks.gpu_precision import pairs_in

REPOSITORY = Path(__file__).parents[2]
STORED = "reference_results/distilled/run/sups/{}/tile64_eps0.01/seed0/sup.safetensors"
# The best available weights of each architecture, and a SUP that was optimized on them. psmnet_deform6 has no weights.
SUBJECTS = {
    "deeppruner": ("distilled", STORED.format("deeppruner_distilled/distilled")),
    "psmnet": ("teacher", STORED.format("psmnet/released")),
    "aanet": ("distilled", STORED.format("aanet_distilled/distilled")),
    "psmnet_deform25": ("demo", "resources/benchmark_sups/psmnet_deform25_tile48_norm002.safetensors"),
    "psmnet_deform25_patchmatch": ("distilled", STORED.format("design_distilled/distilled")),
}
OF_VOLUMES = (torch.conv3d, torch.conv_transpose3d)
OF_IMAGES = (torch.conv2d, torch.conv_transpose2d)
PRECISIONS = ("float32", "mixed", "all")


def main() -> None:
    """Measure, and print the rows of a CSV file as they come."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("folder", type=Path)
    parser.add_argument("--networks", nargs="+", choices=SUBJECTS, default=list(SUBJECTS))
    parser.add_argument("--cache")
    parser.add_argument("--device", default="cuda")
    options = parser.parse_args()
    os.environ["SUPCORE_CONV_BACKEND"] = "torch"  # our CPU kernels would bypass the emulation
    use_full_float32()

    pairs = pairs_in(options.folder)
    print("network,weights,device,frames,epsilon,d1,change_mixed,change_all")
    for name in options.networks:
        weights, file = SUBJECTS[name]
        network = load_pretrained(name, weights, cache=options.cache).to(options.device)
        network = accelerate(network.requires_grad_(False))
        sup = StereoPerturbation.load(REPOSITORY / file).to(options.device)
        for epsilon in (0, sup.epsilon):
            errors = torch.zeros(len(pairs), len(PRECISIONS), dtype=torch.float64)
            for index in range(len(pairs)):
                views = pairs[index].views(network.device)
                if epsilon:
                    views = sup(*views)
                for column, precision in enumerate(PRECISIONS):
                    with computing_in(precision, network.device):
                        disparity = network.predict(*views)
                    errors[index, column] = d1_error(disparity.cpu(), pairs[index].disparity[None]).item()
            exact, *others = errors.mean(dim=0).tolist()
            cells = [f"{value:.4f}" for value in (exact, *(other - exact for other in others))]
            print(name, weights, network.device.type, len(pairs), f"{epsilon:g}", *cells, sep=",", flush=True)


@contextmanager
def computing_in(precision: str, device: torch.device):
    """Compute the block in one of ``PRECISIONS``."""
    with restoring_torch_settings(), ExitStack() as stack:
        if precision != "float32" and device.type == "cpu":
            stack.enter_context(Emulation(OF_VOLUMES if precision == "mixed" else OF_VOLUMES + OF_IMAGES))
        elif precision == "mixed":
            stack.enter_context(VolumesInTf32())
        elif precision == "all":
            torch.backends.cudnn.allow_tf32 = True
        yield


class Emulation(TorchFunctionMode):
    """Rounds the input and the weight of some kinds of convolutions. The sums keep their precision, as on a GPU."""

    def __init__(self, convolutions):
        super().__init__()
        self.convolutions = convolutions

    def __torch_function__(self, func, types, args=(), kwargs=None):
        if func in self.convolutions:
            args = (rounded(args[0]), rounded(args[1]), *args[2:])
        return func(*args, **(kwargs or {}))


def rounded(tensor: Tensor) -> Tensor:
    """Round float32 values to the nearest value with a 10-bit mantissa."""
    return (tensor.view(torch.int32) + 0x1000).bitwise_and_(~0x1FFF).view(torch.float32)


if __name__ == "__main__":
    main()
