"""Inner parts that the reference of releases up to 0.2.0 showed: of data, downloads, networks and trainings.

As in ``functions.py``, the docstring of each is what to write now.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from importlib import import_module
from importlib.util import find_spec
from pathlib import Path
from typing import Any, Self

import torch
from huggingface_hub import hf_hub_url
from requests import Session
from requests.adapters import HTTPAdapter
from torch import Tensor, nn
from torch.nn.modules.batchnorm import _BatchNorm
from urllib3.util import Retry

from supcore.compat.functions import locked
from supcore.data.dataset import load
from supcore.data.download.obtain import _WEB_PAGE, PINS
from supcore.data.layouts import find_layout
from supcore.errors import SupError
from supcore.metrics import d1_error, end_point_error, valid_pixels
from supcore.networks.external import ExternalNetwork
from supcore.networks.fast.convolution_3d import SLOW_UP_TO
from supcore.networks.options import ExternalNetworkOptions
from supcore.training.distributed import _grouped, _synchronized
from supcore.utils.files import read_json, sha256, write_json
from supcore.utils.runtime.provenance import versions
from supcore.utils.validation.inputs import PairCheck, check_maps

# ---- data and evaluations --------------------------------------------------------------------------------------------
DRIVING = find_layout("driving")
DRIVING_STEREO = find_layout("driving_stereo")
ETH3D = find_layout("eth3d")
FLYINGTHINGS3D = find_layout("flyingthings3d")
KITTI_2012 = find_layout("kitti2012")
KITTI_2015 = find_layout("kitti2015")
KITTI_RAW = find_layout("kitti_raw")
MIDDEVAL3 = find_layout("middeval3")
MIDDLEBURY_2014 = find_layout("middlebury2014")
MONKAA = find_layout("monkaa")
PAIRS = find_layout("pairs")
SPRING = find_layout("spring")
VIRTUAL_KITTI_2 = find_layout("virtual_kitti2")


def load_items(items: Any, order: Sequence[int], *, workers: int = 0) -> Iterator[Any]:
    """Now ``supcore.data.dataset.load(items.__getitem__, order)``."""
    return load(items.__getitem__, order, workers=workers)


def kept_steps(wanted: Sequence[int], steps: int) -> set[int]:
    """Now ``{min(step, steps) for step in wanted}``."""
    return {min(step, steps) for step in wanted}


def check_values(name: str, image: Tensor) -> None:
    """Now ``supcore.utils.validation.inputs.PairCheck``."""
    as_pair = image.detach().reshape(1, 1, 1, -1).expand(-1, 3, -1, -1)
    try:
        PairCheck()(as_pair, as_pair)
    except SupError as error:
        raise type(error)(str(error).replace("left", name, 1)) from None


def check_tensor_map(name: str, values: Any) -> None:
    """Now ``supcore.utils.validation.inputs.check_maps``."""
    check_maps(**{name: values.reshape(1, 1, 1, -1) if isinstance(values, Tensor) else values})


def remembered(perturb: Callable[[Any], Any]) -> Callable[[Any], Any]:
    """Now ``supcore.studies.per_image.per_image(attack, …)``."""
    views: dict[tuple[int, ...], Any] = {}

    def once(batch: Any) -> Any:
        images = tuple(batch.images)
        if images not in views:
            views[images] = perturb(batch)
        return views[images]

    return once


def condition_columns(condition: Any) -> dict[str, Any]:
    """Now the attributes of the condition."""
    return {name: getattr(condition, name) for name in ("source", "size", "epsilon", "seed")} | dict(condition.labels)


def measured_images(
    prediction: Any, name: str, reference: Tensor, metrics: Mapping[str, Callable[..., Tensor]] | None = None
) -> Iterator[dict[str, Any]]:
    """Now ``supcore.evaluation.evaluate(target, conditions)``."""
    metrics = {"d1": d1_error, "epe": end_point_error} if metrics is None else metrics
    errors = {column: metric(prediction.disparity, reference).tolist() for column, metric in metrics.items()}
    for place, image in enumerate(prediction.batch.images):
        count = int(valid_pixels(reference[place : place + 1]).sum())
        row = condition_columns(prediction.condition) | {"reference": name, "image": image}
        yield row | {column: errors[column][place] if count else None for column in errors} | {"n_valid": count}


# ---- downloads -------------------------------------------------------------------------------------------------------
def is_web_page(path: Path) -> bool:
    """Now ``supcore.data.download.obtain.find_problem(path, expected)``."""
    with path.open("rb") as stream:
        return _WEB_PAGE.match(stream.read(2048)) is not None


def explain_failure(error: Exception, url: str) -> str:
    """Now ``str(error)``."""
    return f"{type(error).__name__}: {error}".splitlines()[0]


def patient_session(session: Session, retry: Any) -> Session:
    """Now ``requests.adapters.HTTPAdapter(max_retries=retries)``."""
    busy = (408, 425, 429, 500, 502, 503, 504)
    retries = Retry(retry.attempts - 1, backoff_factor=retry.backoff, status_forcelist=busy, raise_on_status=False)
    for scheme in ("http://", "https://"):
        session.mount(scheme, HTTPAdapter(max_retries=retries))
    return session


def hub_address(source: Any) -> str:
    """Now ``huggingface_hub.hf_hub_url(repository, file)``."""
    repository = source.hub.removeprefix("datasets/")
    kind = "model" if repository == source.hub else "dataset"
    return hf_hub_url(repository, source.file, repo_type=kind, revision=source.revision)


def pinned_hash(downloads: Path, name: str) -> str | None:
    """Now ``with supcore.data.download.obtained_file(file, downloads)``, which checks it."""
    return read_json(downloads / PINS).get(name) if (downloads / PINS).exists() else None


def pin_hash(downloads: Path, name: str) -> None:
    """Now ``with supcore.data.download.obtained_file(file, downloads)``, which records it."""
    with locked(downloads / PINS):
        pins = read_json(downloads / PINS) if (downloads / PINS).exists() else {}
        write_json(downloads / PINS, {name: sha256(downloads / name)} | pins)


# ---- networks --------------------------------------------------------------------------------------------------------
def lazy_family(package: str) -> Callable[[str], Any]:
    """Now ``supcore.utils.imports.lazy_names``."""

    def find(name: str) -> Any:
        module = "options" if name.endswith("Options") else "network"
        return getattr(import_module(f"{package}.{module}"), name)

    return find


def channels_last(network: nn.Module) -> nn.Module:
    """Now ``supcore.networks.acceleration.accelerate(network)``."""
    for layer in network.modules():
        if isinstance(layer, nn.Conv2d | nn.Conv3d | nn.ConvTranspose2d | nn.ConvTranspose3d) and layer.weight.is_cpu:
            order = torch.channels_last if layer.weight.dim() == 4 else torch.channels_last_3d
            layer.weight.data = layer.weight.data.contiguous(memory_format=order)
    return network


def crop_map(disparity: Tensor, height: int, width: int, top: int, padded_height: int) -> Tensor:
    """Now ``supcore.networks.StereoNetwork``, which crops the maps of its subclasses."""
    first, rows, columns = (round(pixels * disparity.shape[-2] / padded_height) for pixels in (top, height, width))
    return disparity[..., first : first + rows, :columns]


def turned(volume: Tensor) -> Tensor:
    """Now ``volume.transpose(2, 4)``."""
    return volume.transpose(2, 4)


def is_slow(volume: Tensor) -> bool:
    """Now ``supcore.networks.layers.blocks.Convolution3d``, which chooses its way itself."""
    is_plain = volume.is_cpu and volume.dtype == torch.float32 and len(volume) == 1
    return is_plain and volume.shape[1:4].numel() <= SLOW_UP_TO


def worth_turning(volume: Tensor) -> bool:
    """Now ``supcore.networks.layers.blocks.Convolution3d``, which chooses its way itself."""
    return turned(volume).shape[1:4].numel() > SLOW_UP_TO


class Program:
    """Now ``supcore.networks.ExternalNetwork``."""

    def __init__(self, command: Sequence[str], timeout: float) -> None:
        self._network = ExternalNetwork(ExternalNetworkOptions(tuple(command), timeout))
        self._network._start()

    @property
    def alive(self) -> bool:
        """Whether it still takes pairs."""
        return self._network._finalizer is not None and self._network._finalizer.alive

    def disparity(self, left: Any, right: Any) -> Any:
        """The H×W map of two H×W×3 arrays in [0, 1]."""
        return self._network._disparity(left, right)


def installed_version() -> str:
    """Now ``importlib.metadata.version("stereo-matching")``."""
    return versions(["stereo-matching"])["stereo-matching"] or ""


@contextmanager
def package_errors() -> Iterator[None]:
    """Now ``supcore.networks.build_network(name)``, which says what is missing."""
    try:
        yield
    except (ImportError, AttributeError, KeyError, TypeError) as error:
        raise SupError(f"networks stereo_matching/…: {error}; pip install 'supcore[zoo]'") from error


def package_registry() -> Any:
    """Now ``stereo_matching.MODEL_REGISTRY``."""
    with package_errors():
        return import_module("stereo_matching").MODEL_REGISTRY


def package_variants() -> list[str]:
    """Now ``supcore.networks.registry.ZOO_NETWORKS``."""
    return list(package_registry().list_variants()) if find_spec("stereo_matching") else []


def variant_config(variant: str) -> Any:
    """Now ``supcore.networks.build_network(name).options``."""
    with package_errors():
        return package_registry().get_config_cls(variant).from_variant(variant)


# ---- batch norm ------------------------------------------------------------------------------------------------------
class _Replacement(_BatchNorm):
    """A layer with the entries of the one that it replaces."""

    groups = 1

    @classmethod
    def of(cls, layer: _BatchNorm, groups: int = 1) -> Self:
        """With the settings, the mode, and the very tensors of another layer."""
        replacement = cls(layer.num_features, layer.eps, layer.momentum, layer.affine, layer.track_running_stats)
        replacement._parameters = layer._parameters
        replacement._buffers = layer._buffers
        replacement.groups = groups
        return replacement.train(layer.training)

    def _check_input_dim(self, input: Tensor) -> None:
        """Any shape N×C×… is right."""


class GroupedBatchNorm(_Replacement):
    """Now ``with supcore.training.distributed.training_statistics(network, groups, 1)``."""

    def forward(self, input: Tensor) -> Tensor:
        """N×C×… to the same shape."""
        return _grouped(self, self.groups, input)


class SynchronizedBatchNorm(_Replacement):
    """Now ``with supcore.training.distributed.training_statistics(network, 1, processes)``."""

    def forward(self, input: Tensor) -> Tensor:
        """N×C×… to the same shape."""
        return _synchronized(self, input)


def _batch_norms(network: nn.Module) -> list[tuple[str, _BatchNorm]]:
    """Every layer of batch norm with its name."""
    layers = network.named_modules(remove_duplicate=False)
    return [(name, layer) for name, layer in layers if isinstance(layer, _BatchNorm)]


def _put(network: nn.Module, name: str, layer: nn.Module) -> None:
    parent, _, child = name.rpartition(".")
    setattr(network.get_submodule(parent), child, layer)


def synchronise_batch_norm(network: nn.Module) -> None:
    """Now ``with supcore.training.distributed.training_statistics(network, 1, processes)``."""
    for name, layer in _batch_norms(network):
        _put(network, name, SynchronizedBatchNorm.of(layer))


@contextmanager
def replaced_batch_norm(network: nn.Module, make: Callable[[_BatchNorm], nn.Module]) -> Iterator[None]:
    """Now ``with supcore.training.distributed.training_statistics(network, groups, processes)``."""
    layers = _batch_norms(network)
    for name, layer in layers:
        _put(network, name, make(layer))
    try:
        yield
    finally:
        for name, layer in layers:
            _put(network, name, layer)
