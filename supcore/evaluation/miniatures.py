"""Detect whether a network's options change its layers from the published architecture, as in a miniature."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Literal

from supcore.networks.registry import NETWORKS, own_options
from supcore.networks.spec.architecture import Architecture

# The options that determine a network's layers. Other options, such as the disparity range or the number of iterations,
# only affect how the same weights are run.
_WIDTHS = ("base_channels", "pyramid_channels", "refinement_channels", "hourglass_channels")
_DEPTHS = ("block_counts", "aggregation_modules", "deformable_modules", "gru_levels", "correlation_levels")
_DESIGN = ["deformable_layers", "deformable_features", "shared_backbone", "context_norm", "halvings", "matching_scale"]
_DESIGN += ["groups", "concatenated_channels", "correlation_radius", "propagation", "intervals", "range_samples"]

Kind = Literal["narrow", "mini", "modified"]

_IN_WORDS = {"narrow": "a narrow version", "mini": "a miniature", "modified": "a modification"}


@dataclass(frozen=True)
class Miniature:
    """A description of how a network differs from the published architecture.

    Attributes:
        architecture: the name of the published network.
        kind: ``narrow`` has the same layers with fewer channels, ``mini`` is also smaller in other ways, and
            ``modified`` is any other change of the layers.
        options: the options that differ, each as (actual value, published value).
        deformable: the numbers of deformable convolutions in this network and in the published network; 0 outside the
            PSMNet and DeepPruner families.
    """

    architecture: str
    kind: Kind
    options: Mapping[str, tuple[Any, Any]]
    deformable: tuple[int, int]

    def describe(self, published_name: str) -> str:
        """Describe the differences in words. ``published_name`` is the display name of the published network."""
        differences = []
        count, published_count = self.deformable
        if count != published_count:
            differences.append(f"{count} deformable convolutions instead of {published_count}")
        for name, (value, published) in self.options.items():
            differences.append(f"{name} {value} instead of {published}")
        return f"{_IN_WORDS[self.kind]} of {published_name}, with {', '.join(differences)}"


def find_miniature(architecture: str, options: Mapping[str, Any]) -> Miniature | None:
    """Return how a network with these options differs from the published architecture, or None if the layers match.

    The result is also None for third-party networks, whose published options are unknown.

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
    # The pooling window sizes depend on the image size, so compare only their number, which determines the layers.
    if "pooling_sizes" in published and len(actual["pooling_sizes"]) != len(published["pooling_sizes"]):
        differing["pooling_sizes"] = (actual["pooling_sizes"], published["pooling_sizes"])
    if not differing:
        return None
    deformable = (_deformable_convolutions(actual), _deformable_convolutions(published))
    return Miniature(architecture, _kind(differing), differing, deformable)


def stored_miniature(architecture: str, options: Any) -> Miniature | None:
    """Call :func:`find_miniature` with unvalidated options from a file, and return None if they are malformed."""
    try:
        return find_miniature(architecture, options)
    except AttributeError, IndexError, TypeError:
        return None


def _as_in_files(value: Any) -> Any:
    """Convert a tuple to a list, so that options compare equal to values read from YAML or JSON."""
    return list(value) if isinstance(value, tuple) else value


def _kind(differing: Mapping[str, tuple[Any, Any]]) -> Kind:
    """Classify a network as narrow, mini or modified, given its options that differ as (actual, published) values."""
    sizes = [values for name, values in differing.items() if name in (*_WIDTHS, *_DEPTHS)]
    is_smaller = [_total(value) < _total(published) for value, published in sizes]
    if not sizes or not all(is_smaller):
        return "modified"
    if all(name in _WIDTHS for name in differing):
        return "narrow"
    return "mini"


def _total(size: int | list[int]) -> int:
    """Return the total number of channels or blocks over all layers."""
    return sum(size) if isinstance(size, list) else size


def _deformable_convolutions(options: Mapping[str, Any]) -> int:
    """Count the deformable convolutions: one in each block of a deformable layer."""
    layers = set(options.get("deformable_layers", []))
    return sum(options["block_counts"][layer - 1] for layer in layers)
