"""The features that the stages of a network's encoder compute for both views."""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, suppress
from functools import partial
from typing import Any

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from supcore.errors import SupError, known_names
from supcore.metrics import valid_pixels
from supcore.networks import StereoNetwork
from supcore.networks.base import stated
from supcore.networks.output_checks import is_of_library


class NotExaminable(Exception):  # noqa: N818, it is an answer, and no fault
    """A network has no stages that both views pass through. The message says why."""


class _Complete(Exception):  # noqa: N818
    """All stages have seen both views, so the rest of the prediction is needless."""


class Encoder:
    """Some submodules of a network that take the left view and then the right one, or a batch of both.

    Args:
        network: the network.
        stages: the names of the submodules, or the last parts of these names. None takes ``encoder_stages``.

    Raises:
        NotExaminable: it has no stages.
        SupError: it has no submodule of a name.
    """

    def __init__(self, network: StereoNetwork, stages: Sequence[str] | None = None) -> None:
        names = stages or network.encoder_stages
        if not names:
            raise NotExaminable("it names no stages; if it is a PyTorch module, name them in studies.features.stages")
        self._network = network
        self._stages = {name: _submodule(network, name) for name in names}

    def features(self, left: Tensor, right: Tensor) -> dict[str, Tensor]:
        """For each stage, the 2×C×h×w features of both views of one pair, without the mean of each channel.

        Raises:
            NotExaminable: a stage gives no such features.
        """
        seen: dict[str, list[Tensor]] = {name: [] for name in self._stages}

        def note(name: str, module: nn.Module, inputs: Any, output: Any) -> None:
            maps = max(_maps_in(output), key=lambda maps: maps[0, 0].numel(), default=None)
            if maps is not None:
                seen[name] += maps.to(torch.float32, copy=True).unbind()  # later layers may work in place
            # A user's code may catch exceptions, or need its end.
            if all(len(views) >= 2 for views in seen.values()) and is_of_library(self._network):
                raise _Complete

        with ExitStack() as hooks, suppress(_Complete):
            for name, module in self._stages.items():
                hooks.enter_context(module.register_forward_hook(partial(note, name)))
            self._network.predict(left, right)

        features = {}
        for name, views in seen.items():
            if len(views) < 2 or views[0].shape != views[1].shape:
                raise NotExaminable(f"{name} does not give features of one size for both views")
            if views[0].shape[1:] == (1, 1):
                raise NotExaminable(f"{name} gives one vector for a whole view; leave it out of the stages")
            maps = torch.stack(views[:2])
            features[name] = maps - maps.mean(dim=(2, 3), keepdim=True)
        return features

    def at_matches(self, maps: Tensor, truth: Tensor) -> tuple[Tensor, Tensor]:
        """The left features at each pixel whose match is in the right image, and the right features there: C×n each.

        Args:
            maps: 2×C×h×w, which cover the padded images.
            truth: 1×1×H×W disparity in pixels.
        """
        height, width = truth.shape[2:]
        rows, columns = valid_pixels(truth)[0, 0].nonzero(as_tuple=True)
        matches = columns - truth[0, 0, rows, columns]
        points = torch.stack([torch.stack((across, rows.to(truth)), dim=1) for across in (columns.to(truth), matches)])
        points = points[:, matches >= 0] + 0.5  # the centers of pixels

        # The network may resize the images to its only size, and pads them.
        inner_height, inner_width = stated(self._network, "fixed_image_size") or (height, width)
        left, right, top, bottom = self._network._padding(inner_height, inner_width, extra_block=True)
        points = points * truth.new_tensor([inner_width / width, inner_height / height]) + truth.new_tensor([left, top])
        grid = 2 * points / truth.new_tensor([left + inner_width + right, top + inner_height + bottom]) - 1
        of_left, of_right = F.grid_sample(maps, grid[:, None], padding_mode="border", align_corners=False)[:, :, 0]
        return of_left, of_right


def correlation(first: Tensor, second: Tensor) -> float:
    """The cosine of two tensors of one shape, from -1 to 1."""
    return float(F.cosine_similarity(first.flatten().double(), second.flatten().double(), dim=0))


def _submodule(network: nn.Module, name: str) -> nn.Module:
    modules = dict(network.named_modules(remove_duplicate=False))
    paths = [path for path in modules if f".{path}".endswith(f".{name}")]
    if not paths:
        known = known_names(name, [path for path in modules if path])
        raise SupError(f"config key studies.features.stages: {name}: no submodule of the network; {known}")
    return modules[min(paths, key=lambda path: path.count("."))]


def _maps_in(output: Any) -> Iterator[Tensor]:
    """The N×C×h×w tensors in the output of a module."""
    if isinstance(output, Tensor) and output.ndim == 4:
        yield output
    elif isinstance(output, Mapping | list | tuple):
        for item in output.values() if isinstance(output, Mapping) else output:
            yield from _maps_in(item)
