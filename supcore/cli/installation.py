"""The checks of ``supcore doctor``.

``python -m supcore.cli.installation NAME …`` stores reference statistics of the named networks (default: all) for later
checks. Run this command when you add a network or intentionally change its output.
"""

import json
import os
import platform
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, nullcontext
from dataclasses import dataclass
from importlib.util import find_spec
from pathlib import Path
from typing import Any

import numpy as np
import torch

from supcore.data.dataset import load_pair, to_unit_range
from supcore.data.manifest import StereoSample
from supcore.data.synthetic import render_scene
from supcore.errors import SupError
from supcore.networks import NETWORKS, StereoNetwork, build_network, load_pretrained
from supcore.networks.acceleration import accelerate
from supcore.networks.loading.pretrained import DEMO, REGISTRY, default_cache
from supcore.networks.options import IterativeOptions, RAFTSmallOptions
from supcore.networks.passes import Passes
from supcore.ops import backend, deform_conv2d
from supcore.ops.convolution_kernels import convolution_backend
from supcore.ops.deform_conv import VARIABLE
from supcore.ops.extension import must_compile
from supcore.utils.files import read_json, write_json
from supcore.utils.files.package_files import shipped_file
from supcore.utils.runtime.device import driver_problem, fix_arithmetic
from supcore.utils.runtime.provenance import versions
from supcore.utils.runtime.seeding import numpy_generator, torch_generator

PACKAGES = ("supcore", "torch", "torchvision", "numpy", "opencv-python-headless", "pillow", "safetensors")
WORKFLOW = ("snakemake", "matplotlib", "seaborn", "skimage", "tabulate")
DEMO_SIZE = (96, 192)  # (H, W) of the demo's images
BUNDLED_WIDTH = 256  # image width in px of the pairs in resources/streets
MOST_WRONG = 50  # largest D1 in percent that trained weights may have on a rendered street scene
STORED = Path(__file__).with_name("checksums.json")
SIZES = ((256, 640), (256, 256))  # the paper's image size, and the smallest size that all networks accept
# The relative tolerance for the reference statistics. Rounding differs between CPUs, and some networks amplify it.
TOLERANCE = 5e-3
# Networks with random weights amplify rounding errors in every iteration. Two iterations are enough to run all of the
# code.
ITERATIONS = 2


@dataclass(frozen=True)
class Finding:
    """One line of the report: what was checked, the result, and whether the user must fix something."""

    subject: str
    text: str
    wrong: bool = False


def findings(
    networks: Sequence[str] | None,
    size: tuple[int, int],
    device: str = "cpu",
    weights: str | None = None,
    cache: Path | None = None,
) -> Iterator[Finding]:
    """Run all checks and yield their results. The networks are checked last.

    Args:
        networks: names of built-in networks to compare with stored reference values. None selects all networks.
        size: (H, W) of the pair, one of :data:`SIZES`.
        device: the device that the networks run on.
        weights: the name of pretrained weights to check, instead of checking the networks with random weights.
        cache: the download folder, see :func:`~supcore.networks.load_pretrained`.
    """
    yield from _versions()
    problem = driver_problem(torch.device(device).index or 0)
    gpus = [] if problem else [torch.cuda.get_device_name(number) for number in range(torch.cuda.device_count())]
    yield Finding("GPU (optional)", problem or ", ".join(gpus) or "none found by PyTorch")

    # A quick check skips the compilation of kernels, which is slow.
    is_quick = weights is None and networks is not None and len(networks) == 0
    kernels = ["cpp", "cuda"] if gpus else ["cpp"]
    lacks_kernels = VARIABLE not in os.environ and any(must_compile(kernel) for kernel in kernels)
    if is_quick and lacks_kernels:
        yield Finding(
            "compiled kernels (optional)",
            "compiled on first use, which takes about half a minute (two minutes with a GPU)",
        )
    with _without_kernels() if is_quick and lacks_kernels else nullcontext():
        for kind in ("cpu", "cuda") if gpus else ("cpu",):
            yield _finding(f"deformable convolution, {kind}", _check_operator, kind)
        yield _finding("convolution kernels (optional)", _check_kernels)
        yield from _shipped_weights(device)

    if weights is not None:
        yield from _released_weights(weights, networks, size, cache or default_cache(), device)
        return
    if is_quick:
        yield Finding(
            "networks (optional)", "not compared with stored values; pass network names or --all to compare them"
        )
    for name in NETWORKS if networks is None else networks:
        yield _finding(f"{name}, {size[0]}x{size[1]}", _check_network, name, size, device)


@contextmanager
def _without_kernels() -> Iterator[None]:
    """Use PyTorch's operators, which need no compiler."""
    os.environ[VARIABLE] = "torch"
    try:
        yield
    finally:
        del os.environ[VARIABLE]


def _finding(subject: str, check: Callable[..., tuple[str, bool]], *arguments: Any) -> Finding:
    """Run a check and return its result. A SupError, RuntimeError or MemoryError is reported as a failed check.

    Args:
        subject: what is checked.
        check: returns the text of the finding, and whether something is wrong.
        *arguments: passed to ``check``.
    """
    try:
        text, is_wrong = check(*arguments)
    except (SupError, RuntimeError, MemoryError) as error:
        message = " ".join(str(error).split())
        return Finding(subject, message or type(error).__name__, wrong=True)
    return Finding(subject, text, is_wrong)


def _versions() -> Iterator[Finding]:
    """Report the versions of Python and of the required packages."""
    yield Finding("python", platform.python_version())
    for package, version in versions(PACKAGES).items():
        if version is None:
            yield Finding(package, "not installed; reinstall supcore", wrong=True)
        else:
            yield Finding(package, version)

    missing = [package for package in WORKFLOW if find_spec(package) is None]
    text = f"missing {', '.join(missing)}: pip install 'supcore[workflow]'" if missing else "all packages installed"
    yield Finding("workflow (optional)", text)


def _check_operator(device: str) -> tuple[str, bool]:
    """Check that the deformable convolution shifts an image by one pixel, allowing for the backend's rounding."""
    image = torch.arange(12.0, device=device).view(1, 1, 3, 4)
    offset = torch.zeros(1, 2, 3, 4, device=device)
    offset[:, 1] = 1  # sample one pixel to the right
    moved = deform_conv2d(image, offset, torch.ones(1, 1, 1, 1, device=device))
    expected = torch.cat((image[..., 1:], torch.zeros_like(image[..., :1])), dim=-1)
    if torch.allclose(moved, expected, rtol=0, atol=1e-4):
        return backend(device), False
    return f"{backend(device)}: computes wrong values; see SUPCORE_DEFORM_BACKEND", True


def _check_kernels() -> tuple[str, bool]:
    """Compare a prediction and a gradient from the compiled convolution kernels with PyTorch's results."""
    instructions = convolution_backend()
    if instructions == "torch":
        return "not used, so networks run up to three times slower; the kernels require Linux and a C++ compiler", False
    left, right, _ = _street(DEMO_SIZE, "cpu")
    results = []
    for network in (load_pretrained("psmnet", DEMO), accelerate(load_pretrained("psmnet", DEMO))):
        disparity = network.requires_grad_(False)(left.requires_grad_(), right).disparity
        results.append((disparity, *torch.autograd.grad(disparity.mean(), left)))
    for plain, fast, tolerance in zip(*results, (1e-4, 0.03), strict=True):
        if not (fast - plain).norm() <= tolerance * plain.norm():
            return f"{instructions}: the kernels compute wrong values; set SUPCORE_CONV_BACKEND=torch", True
    return f"{instructions}: forward and backward match PyTorch", False


def _shipped_weights(device: str) -> Iterator[Finding]:
    """Check the bundled demo weights, and report the location of the list of pretrained weights."""
    try:
        for provenance in sorted(shipped_file("resources/demo_weights").glob("*.json")):
            yield _finding(f"demo weights, {provenance.stem}", _check_demo_weights, provenance, device)
        yield Finding("pretrained weights", f"listed in {shipped_file('config/weights.yaml')}")
    except SupError as error:
        yield Finding("weights", str(error), wrong=True)


def _check_demo_weights(provenance: Path, device: str) -> tuple[str, bool]:
    """Check the demo weights of one network, which are stored next to the metadata file ``provenance``."""
    file = provenance.with_suffix(".safetensors")
    if not file.is_file():
        return f"{file} is missing; reinstall supcore from a clone or a wheel", True
    network = load_pretrained(provenance.stem, DEMO)
    text, is_wrong = _check_trained(network, None, DEMO_SIZE, device)
    if is_wrong:
        return text, True
    return f"intact; {text}", False


def _released_weights(
    weights: str, networks: Sequence[str] | None, size: tuple[int, int], downloads: Path, device: str
) -> Iterator[Finding]:
    """Check pretrained weights without downloading any. Without ``networks``, check the weights that are on disk."""
    from supcore.data.download import load_registry
    from supcore.data.download.obtain import own_copies

    registry = load_registry(shipped_file(REGISTRY))
    listed = [name for name, entries in registry.weights.items() if weights in entries]
    entries = {name: registry.entry(name, weights) for name in networks or listed}
    if not entries:
        raise SupError(f"weights {weights}: not found; `supcore networks` lists all weights")

    on_disk = []
    for name, entry in entries.items():
        is_downloaded = any((downloads / origin.file.name).exists() for origin in entry.origins)
        if entry.path or not entry.origins or is_downloaded or own_copies(entry, downloads):
            on_disk.append(name)

    for name in networks or on_disk or listed:
        if name in on_disk:
            parameters = entries[name].parameters
            yield _finding(f"{name}, {weights}", _check_released, name, weights, downloads, parameters, size, device)
        else:
            text = f"not in {downloads}; run `supcore evaluate` to download them, or choose another folder with --cache"
            yield Finding(f"{name}, {weights}", text, wrong=True)


def _check_released(
    name: str, weights: str, downloads: Path, parameters: int | None, size: tuple[int, int], device: str
) -> tuple[str, bool]:
    """Load the pretrained weights of one network, and check them with :func:`_check_trained`."""
    network = load_pretrained(name, weights, cache=downloads)
    return _check_trained(network, parameters, size, device)


def _check_trained(
    network: StereoNetwork, parameters: int | None, size: tuple[int, int], device: str
) -> tuple[str, bool]:
    """Check the parameter count of a trained network, and its D1 on a rendered street scene.

    Args:
        network: the network, with its weights loaded.
        parameters: the expected number of parameters, or None if unknown.
        size: (H, W) of the rendered images.
        device: the device to compute on.
    """
    network.to(device)
    count = sum(parameter.numel() for parameter in network.parameters())
    if parameters not in (None, count):
        return f"{count} parameters instead of {parameters}; download the file again", True

    left, right, truth = _street(size, device)
    wrong_pixels = float(Passes.measure(Passes.of(network).predict(left, right).cpu(), truth))
    return f"{count} parameters; {wrong_pixels:.0f} % wrong pixels on a rendered street", wrong_pixels > MOST_WRONG


def _street(size: tuple[int, int], device: str) -> tuple[torch.Tensor, torch.Tensor, torch.Tensor]:
    """Return the two views of a rendered street scene, 1×3×H×W in [0, 1], and its disparities, 1×1×H×W in pixels."""
    if find_spec("skimage") is None:
        # Rendering needs scikit-image's sample images as textures, so load a bundled scene instead. The scene is not
        # enlarged horizontally, so that its disparities stay small.
        files = [str(shipped_file(f"resources/streets/{part}/street_0.png")) for part in ("left", "right", "disparity")]
        pair = load_pair(StereoSample(*files), (size[0], min(size[1], BUNDLED_WIDTH)))
        return *pair.views(torch.device(device)), pair.disparity[None]
    scene = render_scene("driving", image_size=size, seed=0, index=0, max_disparity=30)
    truth = torch.from_numpy(scene.disparity)[None, None]
    return _network_input(scene.left, device), _network_input(scene.right, device), truth


def _network_input(view: np.ndarray, device: str) -> torch.Tensor:
    """Convert an 8-bit H×W×3 image to a network input: 1×3×H×W in [0, 1]."""
    image = torch.from_numpy(view.transpose(2, 0, 1).copy())[None]
    return to_unit_range(image).to(device)


# ---- reference statistics of the networks ----------------------------------------------------------------------------
def _check_network(name: str, size: tuple[int, int], device: str) -> tuple[str, bool]:
    """Compare the statistics of a network's forward and backward pass with the stored reference values."""
    expected = read_json(STORED).get(name, {}).get(f"{size[0]}x{size[1]}")
    if expected is None:
        return "no stored values; create them with python -m supcore.cli.installation", True
    computed = statistics(name, size, device)
    for key, value in expected.items():
        # A NaN value fails this comparison, and is reported as a mismatch.
        is_close = abs(computed[key] - value) <= TOLERANCE * abs(value)
        if not is_close:
            return f"{key} is {computed[key]:.6g} instead of {value:.6g}", True
    return "forward and backward match the stored values", False


def statistics(name: str, size: tuple[int, int], device: str = "cpu") -> dict[str, float]:
    """Run a full-size network with random weights forward and backward on one random pair, and return statistics.

    Weights and images are generated with NumPy, so that they do not depend on the CPU or on PyTorch's version.

    Args:
        name: the name of the network. Iterative networks run :data:`ITERATIONS` iterations.
        size: (H, W) of the pair.
        device: the device to compute on.

    Returns:
        Mean and standard deviation of the disparity in pixels, the loss, and the L2 norm of its gradient with respect
        to each view.
    """
    network: StereoNetwork = build_network(name)
    if isinstance(network.options, IterativeOptions | RAFTSmallOptions):
        network = build_network(name, iterations=ITERATIONS)
    random = numpy_generator(0, "checksum", name)
    _fill_parameters(network, random)
    network.to(device)

    noise = random.random((1, 3, *size), np.float32)
    shifted_noise = np.roll(noise, -7, axis=3)
    left = torch.from_numpy(noise).to(device).requires_grad_()
    right = torch.from_numpy(shifted_noise).to(device).requires_grad_()
    output = network(left, right, **network.random_options(torch_generator(0, "checksum", name)))
    loss = network.loss(output, torch.full_like(output.disparity.detach(), 20.0))
    left_gradient, right_gradient = torch.autograd.grad(loss, (left, right))
    disparity = output.disparity.detach().double()
    return {
        "mean": float(disparity.mean()),
        "deviation": float(disparity.std()),
        "loss": float(loss.detach()),
        "left gradient": float(left_gradient.double().norm()),
        "right gradient": float(right_gradient.double().norm()),
    }


def _fill_parameters(network: StereoNetwork, random: np.random.Generator) -> None:
    """Initialize a network with random weights small enough that rounding errors do not grow from layer to layer."""
    for name, parameter in network.named_parameters():
        if parameter.dim() > 1:
            scale = 0.5 / float(np.sqrt(parameter[0].numel()))
        elif name.endswith("bias"):
            scale = 0.1
        else:
            continue  # the scale parameters of normalization layers stay 1
        values = scale * random.standard_normal(tuple(parameter.shape), np.float32)
        parameter.data.copy_(torch.from_numpy(values.astype(np.float32)))


def store(names: Sequence[str]) -> None:
    """Store the reference statistics of the named networks, and remove the entries of networks that no longer exist."""
    for name in names:
        entry = {}
        for height, width in SIZES:
            values = statistics(name, (height, width))
            entry[f"{height}x{width}"] = {key: float(f"{value:.7g}") for key, value in values.items()}
        stored = {**read_json(STORED), name: entry}
        write_json(STORED, {key: stored[key] for key in stored if key in NETWORKS})
        print(name, json.dumps(entry), flush=True)


if __name__ == "__main__":
    fix_arithmetic(1)
    store(sys.argv[1:] or list(NETWORKS))
