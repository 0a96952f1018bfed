"""Extract the features of both views at each stage of a network's encoder."""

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
from supcore.networks.output_checks import is_of_library


class NotExaminable(Exception):  # noqa: N818, this exception reports an expected outcome, not an error
    """Raised if a network has no encoder stage that processes both views. The message states the reason."""


class _Complete(Exception):  # noqa: N818
    """Raised to stop the forward pass early, once all stages have processed both views."""


class Encoder:
    """The encoder stages of a network: submodules that process both views, either left then right or together.

    A stage that processes both views together must return a batch, or two elements of a tuple, list or dictionary.

    Args:
        network: the network.
        stages: the names of the submodules, or suffixes of their dotted names. None selects ``encoder_stages``.

    Attributes:
        layers: the 1-based position of each stage.
        problems: for each stage that could not be measured on some pair, the reason.

    Raises:
        NotExaminable: no stages are specified for the network.
        SupError: a stage name matches no submodule.
    """

    def __init__(self, network: StereoNetwork, stages: Sequence[str] | None = None) -> None:
        names = stages or network.encoder_stages
        if not names:
            raise NotExaminable("it names no stages; if it is a PyTorch module, name them in studies.features.stages")
        self._network = network
        self._stages = {name: _submodule(network, name) for name in names}
        self.layers = {name: layer for layer, name in enumerate(names, start=1)}
        self.problems: dict[str, str] = {}

    def features(self, left: Tensor, right: Tensor) -> dict[str, Tensor]:
        """Return each stage's 2×C×h×w features for both views of one pair, with the channel means subtracted.

        A stage that does not return such features is moved to :attr:`problems`, and is not measured again.

        Raises:
            NotExaminable: no measurable stage remains.
        """
        seen: dict[str, list[Tensor]] = {name: [] for name in self._stages}

        def note(name: str, module: nn.Module, args: Any, kwargs: Any, output: Any) -> None:
            if self._network._foreign._is_trial():
                return
            for view in _views_in(output, inputs=(args, kwargs)):
                seen[name].append(view.to(torch.float32, copy=True))  # copy: later layers may work in place
            # Stop early only in built-in networks: user code may catch the exception or need to run to completion.
            if all(len(views) >= 2 for views in seen.values()) and is_of_library(self._network):
                raise _Complete

        with ExitStack() as hooks, suppress(_Complete):
            for name, module in self._stages.items():
                hooks.enter_context(module.register_forward_hook(partial(note, name), with_kwargs=True))
            self._network.predict(left, right)

        features = {}
        for name, views in seen.items():
            if len(views) < 2 or views[0].shape != views[1].shape:
                self.problems[name] = f"{name} does not return feature maps of one size for both views"
            elif views[0].shape[1:] == (1, 1):
                self.problems[name] = f"{name} returns one vector for a whole view"
            else:
                maps = torch.stack(views[:2])
                features[name] = maps - maps.mean(dim=(2, 3), keepdim=True)
        self._stages = {name: self._stages[name] for name in features}
        if not features:
            raise NotExaminable("; ".join(self.problems.values()))
        return features

    def at_matches(self, maps: Tensor, truth: Tensor) -> tuple[Tensor, Tensor]:
        """Sample left and right features (C×n each) at ground-truth correspondences that lie inside both images.

        Args:
            maps: 2×C×h×w features that cover the padded images.
            truth: 1×1×H×W disparity in pixels.
        """
        height, width = truth.shape[2:]
        rows, columns = valid_pixels(truth)[0, 0].nonzero(as_tuple=True)
        matches = columns - truth[0, 0, rows, columns]
        points = torch.stack([torch.stack((across, rows.to(truth)), dim=1) for across in (columns.to(truth), matches)])
        points = points[:, matches >= 0] + 0.5  # shift to pixel centers

        # Account for the network's padding and for resizing to its fixed input size, if it has one.
        inner_height, inner_width = self._network.fixed_image_size or (height, width)
        left, right, top, bottom = self._network._padding(inner_height, inner_width, extra_block=True)
        points = points * truth.new_tensor([inner_width / width, inner_height / height]) + truth.new_tensor([left, top])
        grid = 2 * points / truth.new_tensor([left + inner_width + right, top + inner_height + bottom]) - 1
        of_left, of_right = F.grid_sample(maps, grid[:, None], padding_mode="border", align_corners=False)[:, :, 0]
        return of_left, of_right


def correlation(first: Tensor, second: Tensor) -> float:
    """Return the cosine similarity, from -1 to 1, of two flattened tensors of the same shape."""
    return float(F.cosine_similarity(first.flatten().double(), second.flatten().double(), dim=0))


def _submodule(network: nn.Module, name: str) -> nn.Module:
    modules = dict(network.named_modules(remove_duplicate=False))
    # torch.compile inserts `_orig_mod` into module names. Accept stage names with or without it.
    ending = f".{name}".replace("._orig_mod", "")
    paths = [path for path in modules if f".{path}".replace("._orig_mod", "").endswith(ending)]
    if not paths:
        known = known_names(name, [path for path in modules if path])
        raise SupError(f"config key studies.features.stages: {name}: no submodule of the network; {known}")
    return modules[min(paths, key=lambda path: path.count("."))]


def _views_in(output: Any, inputs: Any) -> list[Tensor]:
    """Extract the C×h×w features of each view from the output of one module call."""
    outputs = _largest_maps(output)
    if not outputs:
        return []
    # Two outputs for a single input view are not two views, but, for example, a recurrent state and its context.
    has_one_view = sum(len(maps) for maps in _largest_maps(inputs)) == 1
    if len(outputs) == 2 and len(outputs[0]) == 1 and not has_one_view:
        return [maps[0] for maps in outputs]
    return list(outputs[0].unbind())


def _largest_maps(values: Any) -> list[Tensor]:
    """Return the N×C×h×w tensors in a nested structure that have the shape of the first one with the largest h·w."""
    candidates = list(_maps_in(values))
    if not candidates:
        return []
    shape = max((maps.shape for maps in candidates), key=lambda shape: shape[2] * shape[3])
    return [maps for maps in candidates if maps.shape == shape]


def _maps_in(output: Any) -> Iterator[Tensor]:
    """Yield the N×C×h×w tensors in the possibly nested output of a module."""
    if isinstance(output, Tensor) and output.ndim == 4:
        yield output
    elif isinstance(output, Mapping | list | tuple):
        for item in output.values() if isinstance(output, Mapping) else output:
            yield from _maps_in(item)
