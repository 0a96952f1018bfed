"""Load the network of a ``NetworkSpec``: obtain the weights, build the network, and check that they match."""

import atexit
import logging
import os
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager, nullcontext
from dataclasses import replace
from functools import cache, partial
from pathlib import Path
from typing import Any

import torch

from supcore.data.download.obtain import checkpoint_place, find_copy, obtain_checkpoint, obtained_file
from supcore.data.download.registry import WeightsEntry, hub_weights
from supcore.errors import SupError
from supcore.networks.base import StereoNetwork
from supcore.networks.custom.builders import check_conventions
from supcore.networks.custom.environment import building_device, building_on
from supcore.networks.loading.building import build_network
from supcore.networks.loading.checkpoints import load_as_built
from supcore.networks.loading.distilled import obtain_weights
from supcore.networks.loading.finetuning_deltas import add_difference
from supcore.networks.loading.state_dicts import USUAL_ENTRY
from supcore.networks.spec.advice import advice, entered_by
from supcore.networks.spec.known_files import unpacked_name
from supcore.networks.spec.missing_options import check_needed_options, has_tensors, lacking_options
from supcore.networks.spec.origin_and_options import origin_of, record_chosen_options, with_arguments
from supcore.networks.spec.resolution import SAVED_WITH, NetworkSpec, examined
from supcore.networks.spec.stereo_match import check_match
from supcore.networks.spec.weights import WeightsKind
from supcore.utils.files.tensors import existing
from supcore.utils.imports import make_own_code_importable
from supcore.utils.validation.plausibility import report_failed_checks

logger = logging.getLogger(__name__)

Device = str | torch.device | None


def load(spec: NetworkSpec, device: Device = None, downloads: Path = Path()) -> StereoNetwork:
    """Build a network in evaluation mode, load its weights, and report the failed checks in ``spec``.

    Args:
        spec: the description of the network.
        device: where to put the network. By default, it stays where it is built.
        downloads: the folder for weights that have no path yet.

    Raises:
        SupError: the weights cannot be obtained, or do not fit.
    """
    weights = spec.weights
    if weights.source is WeightsKind.HUB and weights.path is None:
        (origin,) = hub_weights(weights.name).origins
        with obtained_file(origin.file, downloads) as path:
            return load(replace(spec, weights=replace(weights, path=path)), device)
    if weights.source is WeightsKind.RELEASE and spec.architecture.is_onnx:
        return _load_released_onnx(spec, device, downloads)

    if weights.path is not None:
        _check_file(weights.path)
    spec = examined(spec, has_tensors)
    report_failed_checks(*spec.doubts)

    # Building comes first, so that a wrong option is reported before a download.
    has_file = weights.source not in (WeightsKind.INCLUDED, WeightsKind.INITIAL)
    network = build(spec, device, awaits_weights=has_file)
    if has_file:
        with _checkpoint(spec, downloads) as path:
            _load_file(network, spec, path)
    elif weights.source is WeightsKind.INCLUDED:
        _check_included(network, spec, device)
    # Skip this message in the workflow, where the configuration key `mode` selects the behavior explicitly.
    if spec.corrections and not spec.is_planned:
        argument = advice(python="as_published=True", command="--as-published", configuration="as_published=True")
        _warn_once(f"{spec.corrections}; for that, pass {argument}")
    return network


def build(spec: NetworkSpec, device: Device, *, awaits_weights: bool = False) -> StereoNetwork:
    """Build a network with its initial weights.

    Args:
        spec: the description of the network.
        device: see :func:`load`.
        awaits_weights: whether weights are loaded next. A user's code receives them before its first ``eval()``.
    """
    if spec.is_planned:  # a workflow job runs in its own process, without the working directory on sys.path
        make_own_code_importable()
    # Messages about supcore calls inside a user's code suggest Python syntax, since no command option affects them.
    entry_point = entered_by("python") if spec.architecture.runs_user_code else nullcontext()
    with building_on(device or building_device(), awaits_weights=awaits_weights), entry_point:
        network: StereoNetwork = build_network(spec.architecture.name, **spec.options)
        if device is not None:
            network.to(device)
    # Options that are implied by these weights are not user choices, so they must not apply to weights loaded later.
    published = spec.needed if spec.as_published else {}
    record_chosen_options(network, {**published, **spec.common, **spec.given})
    if spec.precision is not None:
        network.precision = spec.precision
    return network


def overlooked_options(network: StereoNetwork, spec: NetworkSpec) -> dict[str, Any]:
    """Return the options in the header of the loaded weights that the network was not built with.

    Options that ``spec`` sets are the user's choice, and are excluded.
    """
    origin = origin_of(network)
    if origin.options is None or not spec.architecture.is_same_as(origin.architecture):
        return {}
    return lacking_options(network, origin.options, with_arguments(spec.options))


def check_download(spec: NetworkSpec, entry: WeightsEntry, path: Path) -> None:
    """Raise an error unless the network matches a bundled stereo pair with the checkpoint at ``path``.

    The registered options are tried first, so that a user's unsuitable options cannot discredit a correct file.
    """
    registered = entry.network_options(as_published=False)
    candidates = [registered] if spec.options == registered else [registered, spec.options]
    misfits, mismatches = [], []
    # Only the first load of a file has a trial, which must not change the random numbers of the caller.
    with torch.random.fork_rng(devices=[]):
        for options in candidates:
            try:
                network = _with_checkpoint(spec, options, path)
            except SupError as error:
                misfits.append(error)
                continue
            try:
                check_match(network, f"{path}: not the weights of {entry.label}")
            except SupError as error:
                mismatches.append(error)
            else:
                return
    raise (mismatches or misfits)[-1]


def _with_checkpoint(spec: NetworkSpec, options: Mapping[str, Any], path: Path) -> StereoNetwork:
    """Build the architecture of ``spec`` on the CPU with other options, and load a checkpoint."""
    plain = NetworkSpec(spec.architecture, spec.weights, given=options, is_planned=spec.is_planned)
    if spec.architecture.is_onnx:
        return build(replace(plain, given={**options, "path": str(path)}), "cpu")
    network = build(plain, "cpu", awaits_weights=True)
    load_as_built(network, path, None, "")
    return network.eval()


def _check_file(path: Path) -> None:
    """Raise an error unless the path is a readable file."""
    if os.path.isdir(path):  # noqa: PTH112, because Path.is_dir raises an error for an inaccessible path
        raise SupError(f"{path}: is a folder; specify a file inside it")
    existing(path)


@contextmanager
def _checkpoint(spec: NetworkSpec, downloads: Path) -> Iterator[Path]:
    """Yield the path of the weights file. Pretrained weights without a path are downloaded and unpacked first."""
    if spec.weights.path is not None:
        yield spec.weights.path
        return
    entry = spec.releases.entry(spec.architecture, spec.weights)
    # For weights that are stored as a difference, the unpacked file contains only the pretrained base weights.
    content = "pretrained" if entry.difference else spec.weights.name
    with checkpoint_place(downloads, unpacked_name(spec.architecture, content)) as path:
        yield obtain_weights(entry, path, downloads, partial(check_download, spec, entry))


def _load_file(network: StereoNetwork, spec: NetworkSpec, path: Path) -> None:
    """Load a checkpoint, and compare the options in its header with those of the network."""
    weights = spec.weights
    if spec.architecture.runs_user_code:
        vars(network)["_taken_from_file"] = sorted(spec.saved.keys() - spec.given.keys())
    is_release = weights.source is WeightsKind.RELEASE
    is_result = weights.source is WeightsKind.RESULT
    check = None if is_result else partial(check_needed_options, network, path, exempt=spec.architecture)
    load_as_built(network, path, USUAL_ENTRY if is_release else weights.key, weights.prefix, check)
    difference = spec.releases.entry(spec.architecture, weights).difference if is_release else None
    if difference:
        add_difference(network, path, difference.path, difference.sha256, difference.original_share)

    # For conversion jobs and pretrained weights, the options were chosen before the file header could be read.
    is_conversion = spec.is_planned and not is_result
    if not (is_conversion or is_release):
        return
    if spec.architecture.runs_user_code:
        check_conventions(network)
    overlooked = overlooked_options(network, spec)
    if overlooked:
        report_failed_checks(spec.doubt_options(path, SAVED_WITH, overlooked))


def _check_included(network: StereoNetwork, spec: NetworkSpec, device: Device) -> None:
    """Raise an error if a network without a weights file has random parameters.

    The network is built a second time: code that loads its own weights yields equal values, and random initialization
    does not.
    """
    state = network.state_dict()
    if not state:
        return
    if spec.architecture.is_imported:
        other_state = build(spec, device).state_dict()
        if all(value.equal(other_state[name]) for name, value in state.items() if isinstance(value, torch.Tensor)):
            return
    key = advice(python="the argument weights", command="--weights", configuration="the argument weights")
    if spec.is_planned:
        key = f"networks.{spec.label}.weights"
    raise SupError(
        f"network {spec.architecture.name}: needs weights; specify a name from `supcore networks`, or a file ({key})"
    )


def _load_released_onnx(spec: NetworkSpec, device: Device, downloads: Path) -> StereoNetwork:
    """Build a network from a pretrained ONNX file, which is downloaded if it has no path yet."""
    entry = spec.releases.entry(spec.architecture, spec.weights)
    with ExitStack() as stack:
        path = spec.weights.path
        if path is None:
            path = stack.enter_context(checkpoint_place(downloads, unpacked_name(spec.architecture, spec.weights.name)))
            obtain_checkpoint(entry, path, downloads=downloads, trial=partial(check_download, spec, entry))
            if not path.is_relative_to(downloads):
                # Checkpoints store this path as an option, so prefer a permanent path to a temporary one.
                path = find_copy(entry, downloads / "checkpoints") or find_copy(entry, downloads) or path
        network = build(replace(spec, saved={"path": str(path)}), device)
        atexit.register(stack.pop_all().close)  # the network reads its file again for gradients
    return network


@cache
def _warn_once(message: str) -> None:
    logger.warning(message)
