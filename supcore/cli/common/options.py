"""Options that several commands share."""

from __future__ import annotations

import json
import math
import os
import re
import signal
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import wraps
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click
from click.core import ParameterSource

from supcore.cli.common.streams import STANDARD_OUTPUT, is_streamed, is_streaming, log_line, streamed
from supcore.data.encodings import parsed_range
from supcore.data.pairing import IMAGES, as_glob
from supcore.errors import SupError
from supcore.networks.guard import FALLBACK_TERMS, INCLUDED
from supcore.networks.spec.architecture import Architecture
from supcore.utils.files import check_output
from supcore.utils.files.package_files import expanded, resolve_path
from supcore.utils.imports import make_own_code_importable
from supcore.utils.validation.limits import LONGEST_SIDE, MOST_BREADTH

if TYPE_CHECKING:
    from supcore.data.dataset import StereoDataset
    from supcore.networks import StereoNetwork
    from supcore.networks.base import Precision

Command = Callable[..., Any]
PATH = click.Path(path_type=Path)
# Extensions of non-text formats. A text output with one of these extensions could not be opened by other programs.
_NO_TEXT = (".xlsx", ".xls", ".ods", ".docx", ".odt", ".pdf", ".npy", ".npz", ".safetensors", ".pth", *IMAGES)


class Size(click.ParamType):
    """Parameter type for a size such as ``256x640``. With ``square``, a single number or ``full`` is also accepted."""

    name = "HxW"

    def __init__(self, square: bool = False) -> None:
        self.square = square

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> tuple[int, int] | str:
        """Parse the value into (height, width) in pixels, or return ``"full"``."""
        if self.square and value == "full":
            return "full"
        match = re.fullmatch(r"([1-9]\d*)(?:\s*[xX×]\s*([1-9]\d*))?", str(value).strip())
        if match and max(float(side or 0) for side in match.groups()) > LONGEST_SIDE:
            self.fail(f"{value!r}: exceeds the limit of {LONGEST_SIDE} px a side; choose a smaller size", param, ctx)
        if match and match[2]:
            return int(match[1]), int(match[2])
        if match and self.square:
            return int(match[1]), int(match[1])
        examples = "64, 64x128 or full" if self.square else "256x640"
        self.fail(f"{value!r}: not a size; write {examples}", param, ctx)


class ImageSize(Size):
    """Parameter type for an image size: height and width, or ``stored`` to keep the original size."""

    name = "HxW|stored"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        """Parse the value into (height, width) in pixels. Return None for ``stored``."""
        if value == "stored":
            return None
        try:
            return super().convert(value, param, ctx)
        except click.BadParameter as error:
            self.fail(f"{error.message}, or stored", param, ctx)


class FiniteRange(click.FloatRange):
    """Like ``click.FloatRange``, whose limits would let ``nan`` and ``inf`` pass."""

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        """Parse the value into a finite number within the range."""
        number = super().convert(value, param, ctx)
        if not math.isfinite(number):
            self.fail(f"{value!r}: not a finite number", param, ctx)
        return number


class Epsilon(click.ParamType):
    """Parameter type for the perturbation bound epsilon: a decimal number, or a fraction such as ``8/255``."""

    name = "FLOAT"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> float:
        """Parse the value into a number in (0, 1]."""
        try:
            numerator, _, denominator = str(value).partition("/")
            epsilon = float(numerator) / float(denominator or 1)
        except ValueError, ZeroDivisionError:
            epsilon = 0.0
        if not 0 < epsilon <= 1:
            self.fail(f"{value!r}: not a number above 0 and up to 1; write 0.02 or 8/255", param, ctx)
        return epsilon


class _ValueRange(click.ParamType):
    """Parameter type for the pixel values that represent black and white in image files, such as ``51200:52200``."""

    name = "LOW:HIGH"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> tuple[float, float]:
        """Parse ``LOW:HIGH`` into two numbers in increasing order."""
        value_range = parsed_range(str(value))
        if value_range is None:
            self.fail(f"{value!r}: not two numbers, the lower one first; write 51200:52200", param, ctx)
        return value_range


class FileToRead(click.Path):
    """Parameter type for an input file: either a user's file or a file bundled with the library."""

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Path:
        """Resolve the value to the path of the file."""
        return resolve_path(Path(value))


def examples(*lines: str) -> str:
    """Format example command lines as the epilog of a help text, without line wrapping."""
    return "\b\nExamples:\n" + "\n".join(f"  {line}" for line in lines)


def network_options(command: Command, *, required: bool = True, several: bool = False) -> Command:
    """Add the options that select and configure the network to a command.

    Commands collect the option values as ``**network_arguments``, and pass them to :func:`chosen_network`.

    Args:
        command: the function to decorate.
        required: whether the command needs a network.
        several: whether ``--network`` and ``--weights`` may be repeated, see :func:`networks_with_weights`.
            All networks share the other options.
    """
    network = (
        "The network: a name listed by `supcore networks`, an ONNX file, or your own code as file.py:build or "
        "module:ClassName."
    )
    if several:
        network += " May be repeated."
    weights = (
        "The network's weights: demo, a name listed by `supcore networks`, a file, or hf://owner/name/file for a file "
        "on the Hugging Face Hub. Not needed if the network has no parameters."
    )
    if several:
        weights += (
            " Pass it once to use the same value for all networks, or once per network in the same order. Pass '' for "
            "a network without weights."
        )
    callback = None if several else _only_value
    options = [
        click.option("--network", required=required, multiple=True, callback=callback, help=network),
        click.option("--weights", multiple=True, callback=callback, help=weights),
        click.option(
            "--option",
            "options",
            multiple=True,
            metavar="NAME=VALUE",
            help="Set a network option, overriding the value stored with the weights. Write lists as JSON. May be "
            "repeated.",
        ),
        click.option(
            "--as-published",
            is_flag=True,
            help="Run pretrained networks as the paper's code does, even where that differs from how they were "
            "trained. With --dataset, also read the ground truth as the paper's code does.",
        ),
        click.option(
            "--guard",
            is_flag=False,
            flag_value=INCLUDED,
            metavar="[FALLBACK]",
            help="Guard the network: realign the views, and use a small robust network, the fallback, in regions where "
            f"the views contradict your network. The included fallback is {FALLBACK_TERMS}. The optional value is "
            "another fallback, which `supcore defend --guard` has written.",
        ),
        click.option("--key", help="Key of the state dict to load, if the weights file contains several."),
        click.option("--cache", type=PATH, help="Folder for downloaded files. [default: ~/.cache/supcore]"),
        click.option(
            "--device",
            default="auto",
            show_default=True,
            help="Device to compute on: cpu, cuda, or a specific GPU such as cuda:1. auto selects a GPU if there is "
            "one.",
        ),
        click.option(
            "--precision",
            type=click.Choice(["float32", "bfloat16", "auto"]),
            default="float32",
            show_default=True,
            help="Floating-point precision of the network's convolutions. auto selects bfloat16 if the device "
            "computes it efficiently, and float32 otherwise.",
        ),
    ]
    for option in reversed(options):  # the last decorator is applied first
        command = option(command)
    return command


def _only_value(context: click.Context, option: click.Parameter, values: tuple[str, ...]) -> str | None:
    """Return the last value of a single-valued option, so that callers can override a script's value; warn if so."""
    if len(set(values)) > 1:
        _warn_of_repetition(option, len(values), values[-1])
    return values[-1] if values else None


def _warn_of_repetition(option: click.Parameter, count: int, last: object) -> None:
    log_line(f"Warning: {option.opts[-1]} is given {count} times; using the last value, {last}")


def warn_of_repeated_options(command: click.Command, words: Sequence[str]) -> None:
    """Warn about every single-valued option that is passed more than once."""
    # Click caches the help option when it first builds a parser, and takes that option's names from the parent context.
    parent = click.get_current_context(silent=True)
    context = click.Context(command, parent, resilient_parsing=True, **command.context_settings)
    values, _, order = command.make_parser(context).parse_args(list(words))
    for option, count in Counter(order).items():
        if count > 1 and isinstance(option, click.Option) and not (option.multiple or option.is_flag):
            _warn_of_repetition(option, count, values.get(str(option.name)))


def is_given(name: str) -> bool:
    """Return whether the option with this parameter name was passed on the command line."""
    return click.get_current_context().get_parameter_source(name) == ParameterSource.COMMANDLINE


def networks_with_weights(networks: tuple[str, ...], weights: tuple[str, ...]) -> list[tuple[str, str | None]]:
    """Pair each ``--network`` with its ``--weights``. A single value is paired with all values of the other option.

    Examples:
        >>> networks_with_weights(("psmnet", "aanet"), ("demo",))
        [('psmnet', 'demo'), ('aanet', 'demo')]
        >>> networks_with_weights(("psmnet", "my:Matcher"), ("demo", ""))
        [('psmnet', 'demo'), ('my:Matcher', None)]
    """
    if len(weights) <= 1:
        weights = (weights or ("",)) * len(networks)
    if len(networks) == 1:
        networks = networks * len(weights)
    if len(networks) != len(weights):
        raise click.UsageError(
            f"--weights: given {len(weights)} times for {len(networks)} networks; pass it once, or once per network"
        )
    return [(network, file or None) for network, file in zip(networks, weights, strict=True)]


def optional_network_options(command: Command) -> Command:
    """Add :func:`network_options` to a command that can run without a network."""
    return network_options(command, required=False)


def several_networks_options(command: Command) -> Command:
    """Add :func:`network_options` to a command that accepts several networks."""
    return network_options(command, several=True)


value_range_option = click.option(
    "--value-range",
    type=_ValueRange(),
    help="Pixel values that represent black and white in the image files of both views. Epsilon is a fraction of this "
    "range. [default: the full range of the files' bit depth]",
)


def pair_options(command: Command, *, required: bool = True) -> Command:
    """Add ``--left``, ``--right`` and ``--value-range`` to a command."""
    left = "Left images: a folder, a file, or a glob pattern in quotes."
    right = "Right images. They are paired with the left images by file name, or by the digits in the file names."
    command = value_range_option(command)
    command = click.option("--right", type=PATH, required=required, help=right)(command)
    return click.option("--left", type=PATH, required=required, help=left)(command)


def optional_pair_options(command: Command) -> Command:
    """Add :func:`pair_options` to a command that can run without ``--left`` and ``--right``."""
    return pair_options(command, required=False)


def truth_options(command: Command, *, required: bool = False) -> Command:
    """Add the options for the location and encoding of the left view's ground truth to a command."""
    factor = FiniteRange(0, min_open=True)
    options = [
        click.option(
            "--disparity",
            type=PATH,
            required=required,
            help="Ground truth for the left images, as PNG, PFM, npy, PGM or TIFF files.",
        ),
        click.option(
            "--disparity-scale",
            type=factor,
            help="Value in the ground-truth files that represents 1 px of disparity, or 1 m of depth. [default: 256 "
            "for disparity in 16-bit PNG files, 1 for PFM and npy files]",
        ),
        click.option(
            "--focal-length",
            type=factor,
            help="Focal length in pixels. Required if the ground-truth files contain depth instead of disparity.",
        ),
        click.option(
            "--baseline",
            type=factor,
            help="Distance between the two cameras in meters, used to convert depth to disparity.",
        ),
    ]
    for option in reversed(options):  # the last decorator is applied first
        command = option(command)
    return command


def dataset_options(command: Command) -> Command:
    """Add the options that select a dataset instead of ``--left`` and ``--right``; see :func:`chosen_dataset`."""
    options = [
        click.option(
            "--dataset",
            help="Use a dataset instead of --left and --right: eth3d, kitti2015, or another name listed by `supcore "
            "layouts`.",
        ),
        click.option(
            "--root",
            type=PATH,
            help="Folder or archive that contains the dataset. By default, a dataset that requires no account is "
            "downloaded, and any other dataset is read from the folder set in config/paper.yaml.",
        ),
        click.option(
            "--split",
            help="Frames of the dataset to use: a split name, a slice such as 160:, or a list of frames such as "
            "Aloe,Baby1. [default: the split used in the paper, or all frames if there is none]",
        ),
        click.option(
            "--layout-option",
            "layout_options",
            multiple=True,
            metavar="NAME=VALUE",
            help="Set an option of the dataset's layout, such as disparity=disp_noc_0. May be repeated.",
        ),
    ]
    for option in reversed(options):  # the last decorator is applied first
        command = option(command)
    return command


def chosen_dataset(
    dataset: str,
    root: Path | None,
    split: str | None,
    layout_options: tuple[str, ...],
    image_size: tuple[int, int] | None,
    as_published: bool,
    *,
    cache: Path | None = None,
    truth_options: Mapping[str, float] | None = None,
    to_attack: bool = False,
    stored_range: tuple[float, float] | None = None,
) -> StereoDataset:
    """Return the pairs selected by :func:`dataset_options`, by default at the paper's image size.

    ``cache`` is the download folder. The last three arguments are passed to
    :func:`~supcore.evaluation.published.paper_datasets.paper_pairs`.
    """
    from supcore.data.download.dataset_root import dataset_root
    from supcore.evaluation.published.paper_datasets import paper_pairs
    from supcore.networks.loading.pretrained import default_cache

    if ":" in dataset:
        make_own_code_importable()
    options = named_values(layout_options, "--layout-option")
    root = dataset_root(dataset, root, options, cache or default_cache())
    return paper_pairs(
        dataset,
        root,
        split,
        image_size=image_size,
        as_published=as_published,
        truth_options=truth_options,
        to_attack=to_attack,
        stored_range=stored_range,
        **options,
    )


image_size_option = click.option(
    "--image-size",
    type=ImageSize(),
    metavar=ImageSize.name,
    help="Resize the pairs to this height and width, or pass stored to keep the size of the image files. [default: "
    "stored; with --dataset, the paper's size of 256x640]",
)

breadth_option = click.option(
    "--breadth",
    type=click.IntRange(1, MOST_BREADTH),
    metavar="N",
    help="Effort of the steps that continue an attack: each initialization from zero runs N times, and a step uses N² "
    "times the crops. [default: 1 on a CPU, 2 on a GPU]",
)


def output_option(
    text: str, *suffixes: str, folder: bool = False, required: bool = False
) -> Callable[[Command], Command]:
    """Return a decorator that adds ``-o``, and rejects unwritable paths and input files before the command runs.

    ``-`` denotes standard output. Devices and pipes are accepted too, and by default receive the first format in
    ``suffixes``.

    Args:
        text: the option's help text.
        suffixes: the allowed file extensions. If empty, the output is text, and any extension is allowed except for
            those of known binary formats.
        folder: whether the output is a folder.
        required: whether the option is required.
    """

    def decorate(command: Command) -> Command:
        @wraps(command)
        def checked(output: Path | None, **given: Any) -> Any:
            if output is None:
                return command(output=None, **given)
            output = Path(expanded(str(output)))
            if any(_is_named(output, path) for path in _paths(given)):
                raise SupError(f"{output}: is an input of this command; choose another output")
            if folder:
                _check_folder(output)
            elif is_streamed(output):
                with streamed(output, suffixes) as file:
                    return command(output=file, **given)
            else:
                _check_file(output, suffixes)
            return command(output=output, **given)

        return click.option("-o", "--output", type=PATH, required=required, help=text)(checked)

    return decorate


def _check_folder(output: Path) -> None:
    """Raise an error if stereo pairs cannot be written to the folder ``output``."""
    if str(output) in STANDARD_OUTPUT:
        raise SupError(f"{output}: this command writes a folder and cannot write to standard output; specify a folder")
    check_output(output / "left" / "0.png")


def _check_file(output: Path, suffixes: tuple[str, ...]) -> None:
    """Raise an error if the output file cannot be written or has the wrong extension.

    Args:
        output: the file.
        suffixes: as in :func:`output_option`.
    """
    check_output(output)
    if suffixes and output.suffix not in suffixes:
        raise SupError(f"{output}: must end with {' or '.join(suffixes)}; rename it")
    if not suffixes and output.suffix.lower() in _NO_TEXT:
        raise SupError(f"{output}: this command writes text, not {output.suffix} files; use a different file extension")


def _paths(given: dict[str, Any]) -> Iterator[Path]:
    """Yield every value of a command's options that could be a path.

    In a value such as ``--layout-option NAME=PATH``, the part after ``=`` is treated as a path relative to ``--root``.
    """
    root = given.get("root") or ""
    for value in given.values():
        words = value if isinstance(value, tuple) else (value,)  # a tuple if the option may be repeated
        for word in words:
            if isinstance(word, str | Path):
                _, _, path = str(word).rpartition("=")
                yield Path(word)
                yield Path(root, path)


def _is_named(file: Path, path: Path) -> bool:
    """Return whether ``path`` refers to the existing ``file``: directly, as a glob pattern, or as an image's folder."""
    if not file.is_file():
        return False
    if not os.access(path, os.F_OK):
        return file.absolute().match(as_glob(str(path.absolute())))
    is_image = file.suffix.lower() in IMAGES
    return file.samefile(path) or (is_image and file.parent.samefile(path))


def unfinished_work(output: Path) -> Path:
    """Return the path of the checkpoint from which an interrupted command that writes ``output`` resumes."""
    return output.with_name(f".{output.name}.unfinished")


def reserve(output: Path) -> None:
    """Refuse an output that a running command will write, and keep other commands from it until this one ends."""
    from supcore.utils.cache.compute_once import lock_job

    lock = lock_job(unfinished_work(output), minutes=0, work=f"computing {output}")
    click.get_current_context().with_resource(lock)


@contextmanager
def continuable(checkpoint: Path | None = None) -> Iterator[list[bool]]:
    """Run a resumable block of work. After Ctrl-C, print whether rerunning the command will resume the work.

    Args:
        checkpoint: the file from which the command resumes. It exists only after the first steps. Pass None for a
            workflow run, which resumes from its finished results.

    Yields:
        A list that receives an entry for each interruption, even if the block catches the exception.

    Raises:
        SystemExit: the block was interrupted.
    """
    interruptions: list[bool] = []

    def interrupt(*_: object) -> None:
        interruptions.append(True)
        raise KeyboardInterrupt

    handler_before = signal.getsignal(signal.SIGINT)
    if handler_before is signal.default_int_handler:  # under nohup, interrupts are ignored and must stay ignored
        signal.signal(signal.SIGINT, interrupt)
    try:
        yield interruptions
    except KeyboardInterrupt:
        raise SystemExit(1) from None  # click would add the line "Aborted!"
    finally:
        signal.signal(signal.SIGINT, handler_before)
        if interruptions:
            log_line(f"\nStopped. {_what_continues(checkpoint)}".rstrip())


def _what_continues(checkpoint: Path | None) -> str:
    """Return a sentence that explains what a rerun does after an interruption; empty if the output is streamed."""
    if is_streaming():
        return ""
    if checkpoint is not None and not checkpoint.exists():
        return "Nothing was saved yet, so rerunning the command starts from the beginning."
    return "Rerun the same command to resume."


def chosen_network(
    network: str,
    weights: str | None,
    options: tuple[str, ...],
    key: str | None,
    cache: Path | None,
    device: str,
    precision: Precision = "float32",
    as_published: bool = False,
    guard: str | None = None,
    *,
    trains: bool = False,
    only_predicts: bool = False,
) -> StereoNetwork:
    """Load the network selected by :func:`network_options`, and move it to its device.

    The network is accelerated for predictions and attacks unless ``trains`` is set, because the acceleration would slow
    down training. With ``only_predicts``, the allocator also retains the memory of the largest freed tensors for reuse.
    """
    from supcore.networks import load_pretrained
    from supcore.networks.acceleration import accelerate
    from supcore.networks.custom.environment import building_on
    from supcore.networks.guard import building
    from supcore.utils.runtime.device import seed_everything, use_full_float32
    from supcore.workflow.jobs.malloc_settings import keep_freed_memory

    # Set up the process in the same way as a workflow job.
    architecture = Architecture(network)
    device = chosen_device(device, [network])
    use_full_float32()
    keep_freed_memory(of_any_size=only_predicts)
    context = click.get_current_context(silent=True)
    seed_everything((context.params.get("seed") if context else None) or 0)  # a user's network may draw random numbers

    if architecture.is_imported:
        make_own_code_importable()
    file = resolve_path(weights) if weights else weights
    with building_on(device):
        values = named_values(options)
        loaded = load_pretrained(network, file, cache=cache, as_published=as_published, key=key, **values)
    loaded.precision = precision
    loaded.to(device)
    if architecture.runs_user_code:
        from supcore.networks.custom.builders import check_conventions

        check_conventions(loaded)
    if guard is not None:
        loaded = building.guard(loaded, None if guard == INCLUDED else guard)
    if trains:
        return loaded
    return accelerate(loaded)


def chosen_networks(
    networks: Sequence[tuple[str, str | None]], options: tuple[str, ...], **shared: Any
) -> list[StereoNetwork]:
    """Load several networks, passing each the options that it accepts. An option that no network accepts is an error.

    Args:
        networks: see :func:`networks_with_weights`.
        options: strings of the form ``NAME=VALUE``.
        **shared: the other arguments of :func:`chosen_network`.
    """
    options_by_network = options_of_each(networks, options)
    shared["device"] = chosen_device(shared["device"], list(options_by_network))  # one device for all networks
    return [chosen_network(network, weights, options_by_network[network], **shared) for network, weights in networks]


def options_of_each(networks: Sequence[tuple[str, str | None]], options: tuple[str, ...]) -> dict[str, tuple[str, ...]]:
    """Return the options for each network, omitting the options that only other networks accept."""
    from supcore.networks.loading.building import option_names

    if any(Architecture(network).is_imported for network, _ in networks):
        make_own_code_importable()
    known = {network: set(option_names(network)) for network, _ in networks}
    known_to_any = set().union(*known.values())
    by_network = {}
    for network, names in known.items():
        for_others = known_to_any - names
        by_network[network] = tuple(option for option in options if option.partition("=")[0] not in for_others)
    return by_network


def chosen_device(device: str, networks: Sequence[str] = ()) -> str:
    """Check the value of ``--device``, and resolve ``auto`` for the networks with these names."""
    import torch

    from supcore.utils.runtime.device import driver_problem
    from supcore.workflow.jobs.gpu_slots import AUTO_DEVICE, has_gpu

    if device != "auto":
        _check_device(device)
        return device
    if os.environ.get(AUTO_DEVICE) == "cpu":
        return "cpu"
    if torch.cuda.device_count() == 0:
        return _cpu_because("the installed PyTorch does not find the GPU") if has_gpu() else "cpu"
    if networks and all(Architecture(network).is_onnx for network in networks):
        return _cpu_because("ONNX files cannot use the GPU; pass the network's PyTorch code instead")
    problem = driver_problem()
    return _cpu_because(problem) if problem else "cuda"


def _cpu_because(reason: str) -> str:
    """Explain, once per command, why a GPU stays unused. Return ``cpu``."""
    context = click.get_current_context(silent=True)
    if context is not None and not context.meta.get(reason):
        context.meta[reason] = True
        click.echo(f"This command computes on the CPU, because {reason}", err=True)
    return "cpu"


def _check_device(device: str) -> None:
    """Raise ``SupError`` if the device name is invalid or PyTorch cannot use the device."""
    import torch

    from supcore.utils.runtime.device import driver_problem

    if not re.fullmatch(r"cpu|cuda(:\d+)?", device):
        raise SupError(f"--device {device}: unknown; use auto, cpu, cuda or cuda:1")
    if device == "cpu":
        return
    _, _, number = device.partition(":")
    problem = driver_problem(int(number or 0))
    if problem:
        raise SupError(f"--device {device}: {problem}")
    count = torch.cuda.device_count()
    if count == 0:
        raise SupError(f"--device {device}: PyTorch finds no GPU; use cpu")
    if int(number or 0) >= count:
        raise SupError(f"--device {device}: PyTorch finds {count} GPU(s), numbered from cuda:0; use one of them")


def named_values(options: tuple[str, ...], flag: str = "--option") -> dict[str, Any]:
    """Parse ``NAME=VALUE`` strings into a dict. Values are parsed as JSON if possible, and otherwise kept as text."""
    values: dict[str, Any] = {}
    for option in options:
        name, equals, text = option.partition("=")
        if not equals:
            raise click.BadParameter(f"{option!r} has no value; write NAME=VALUE", param_hint=flag)
        try:
            values[name] = json.loads(text)
        except ValueError:
            values[name] = text
    return values
