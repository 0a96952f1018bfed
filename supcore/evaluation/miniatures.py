"""Do its options make a network another one than the published network of that name, such as a miniature of it?"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Literal

from supcore.networks._spec.architecture import Architecture
from supcore.networks.registry import NETWORKS, own_options

# The options that decide which layers a network has. Others, such as the range of disparities or the number of
# iterations, say how the same weights are run.
_WIDTHS = ("base_channels", "pyramid_channels", "refinement_channels", "hourglass_channels")
_DEPTHS = ("block_counts", "aggregation_modules", "deformable_modules", "gru_levels", "correlation_levels")
_DESIGN = ["deformable_layers", "deformable_features", "shared_backbone", "context_norm", "halvings", "matching_scale"]
_DESIGN += ["groups", "concatenated_channels", "correlation_radius", "propagation", "intervals", "range_samples"]

Kind = Literal["narrow", "mini", "modified"]

_IN_WORDS = {"narrow": "a narrow version", "mini": "a miniature", "modified": "a modification"}


@dataclass(frozen=True)
class Miniature:
    """How a network differs from the published one.

    Attributes:
        architecture: the name of the published network.
        kind: ``narrow`` has all of its layers with fewer channels, ``mini`` is smaller in other ways, too, and
            ``modified`` is any other change of the layers.
        options: the options that differ, each with its value and the published one.
        deformable: how many deformable convolutions it has, and how many the published network has; 0 outside the
            families of PSMNet and DeepPruner.
    """

    architecture: str
    kind: Kind
    options: Mapping[str, tuple[Any, Any]]
    deformable: tuple[int, int]

    def describe(self, published_name: str) -> str:
        """The difference in words, for a published network of this printed name."""
        differences = []
        count, published_count = self.deformable
        if count != published_count:
            differences.append(f"{count} deformable convolutions instead of {published_count}")
        for name, (value, published) in self.options.items():
            differences.append(f"{name} {value} instead of {published}")
        return f"{_IN_WORDS[self.kind]} of {published_name}, with {', '.join(differences)}"


def find_miniature(architecture: str, options: Mapping[str, Any]) -> Miniature | None:
    """How a network with these options differs from the published one; None if it has the same layers.

    Only the library knows what was published, so this is also None for networks from outside of it.

    Examples:
        >>> miniature = find_miniature("psmnet_deform25", {"base_channels": 8, "block_counts": [1, 2, 1, 1]})
        >>> miniature.kind, miniature.deformable
        ('mini', (5, 25))
        >>> find_miniature("psmnet", {"max_disparity": 96}) is None
        True
    """
    if not Architecture(architecture).is_built_in:
        return None
    entry = NETWORKS[architecture]
    defaults = vars(own_options(entry)(**entry.defaults))
    published = {name: _as_in_files(value) for name, value in defaults.items()}
    actual = published | {name: _as_in_files(value) for name, value in options.items()}

    differing = {}
    for name in (*_WIDTHS, *_DEPTHS, *_DESIGN):
        if name in published and actual[name] != published[name]:
            differing[name] = (actual[name], published[name])
    # The windows of a pyramid follow the size of the images, but each of them has layers of its own.
    if "pooling_sizes" in published and len(actual["pooling_sizes"]) != len(published["pooling_sizes"]):
        differing["pooling_sizes"] = (actual["pooling_sizes"], published["pooling_sizes"])
    if not differing:
        return None
    deformable = (_deformable_convolutions(actual), _deformable_convolutions(published))
    return Miniature(architecture, _kind(differing), differing, deformable)


def stored_miniature(architecture: str, options: Any) -> Miniature | None:
    """The same as :func:`find_miniature` for what a file says, which may be anything. None if it makes no sense."""
    try:
        return find_miniature(architecture, options)
    except (AttributeError, IndexError, TypeError):
        return None


def _as_in_files(value: Any) -> Any:
    """YAML and JSON have lists where options are tuples."""
    return list(value) if isinstance(value, tuple) else value


def _kind(differing: Mapping[str, tuple[Any, Any]]) -> Kind:
    """The kind of a network whose options have these values in place of the published ones."""
    sizes = [values for name, values in differing.items() if name in (*_WIDTHS, *_DEPTHS)]
    is_smaller = [_total(value) < _total(published) for value, published in sizes]
    if not sizes or not all(is_smaller):
        return "modified"
    if all(name in _WIDTHS for name in differing):
        return "narrow"
    return "mini"


def _total(size: int | list[int]) -> int:
    """The number of channels or blocks over all layers."""
    return sum(size) if isinstance(size, list) else size


def _deformable_convolutions(options: Mapping[str, Any]) -> int:
    """Each block of a deformable layer has one."""
    layers = set(options.get("deformable_layers", []))
    return sum(options["block_counts"][layer - 1] for layer in layers)
