"""The registry of network names. To add a network, create a file in ``architectures/`` and add an entry here."""

import importlib
import re
import sys
from collections.abc import Mapping
from dataclasses import MISSING, dataclass, field, fields, is_dataclass
from importlib.util import find_spec
from typing import Any, get_type_hints

from supcore.errors import SupError, known_names
from supcore.utils.imports import is_import_path, signature
from supcore.utils.imports.source_files import located
from supcore.utils.validation.options import as_annotated, check_options


@dataclass(frozen=True)
class _Traits:
    """Facts about an architecture that are needed without building it.

    Attributes:
        label: the name in tables and figures.
        relative_time: the estimated prediction time as a multiple of PSMNet's, used only to order jobs. A measurement
            in ``resources/cpu_times.csv`` takes precedence. Without either, the network is assumed to be slow.
        has_fixed_range: whether the shapes of its weights depend on ``max_disparity``.
        is_of_paper: whether the code of Berger et al. (CVPR 2022) contains the network.
    """

    label: str | None = None
    relative_time: float | None = None
    has_fixed_range: bool = False
    is_of_paper: bool = False


@dataclass(frozen=True)
class NetworkEntry:
    """The location of a network's class. The module is imported only when the network is built.

    Attributes:
        module: import path.
        network: name of the :class:`~supcore.networks.base.StereoNetwork` subclass in the module. The module also
            provides the options dataclass ``<network>Options``.
        defaults: options of the named variant.
    """

    module: str
    network: str
    defaults: Mapping[str, Any] = field(default_factory=dict)
    _traits: _Traits = field(default=_Traits(), repr=False, compare=False)


@dataclass(frozen=True)
class NoOptions:
    """Placeholder options class for a third-party network without options."""


def _entry(place: str, label: str, defaults: Mapping[str, Any] | None = None, **traits: Any) -> NetworkEntry:
    """Create the entry of a built-in network. ``place`` has the form ``file.Class``, relative to ``architectures/``."""
    file, _, network = place.partition(".")
    return NetworkEntry(f"supcore.networks.architectures.{file}", network, defaults or {}, _Traits(label, **traits))


_PSMNET = "psmnet.PSMNet"
_DEEPPRUNER = "deeppruner.DeepPruner"
_DEFORM_6 = {"deformable_layers": (3, 4)}
_DEFORM_25 = {"deformable_layers": (1, 2, 3, 4)}
_FAST = {"matching_scale": 8, "pooling_sizes": (32, 16, 8)}
_REALTIME = {"shared_backbone": True, "halvings": 3, "gru_levels": 2, "slow_fast": True, "iterations": 7}

NETWORKS: dict[str, NetworkEntry] = {
    "psmnet": _entry(_PSMNET, "PSMNet", is_of_paper=True),
    "psmnet_deform6": _entry(_PSMNET, "PSMNet +6 DC", _DEFORM_6, relative_time=1.1, is_of_paper=True),
    "psmnet_deform25": _entry(_PSMNET, "PSMNet +25 DC", _DEFORM_25, relative_time=1.6, is_of_paper=True),
    "psmnet_deform25_patchmatch": _entry(
        _DEEPPRUNER, "PSMNet +25 DC, PM", _DEFORM_25, relative_time=1.4, is_of_paper=True
    ),
    "deeppruner": _entry(_DEEPPRUNER, "DeepPruner", relative_time=0.8, is_of_paper=True),
    "deeppruner_fast": _entry(_DEEPPRUNER, "DeepPruner fast", _FAST, relative_time=0.4),
    "aanet": _entry("aanet.AANet", "AANet", relative_time=0.6, has_fixed_range=True, is_of_paper=True),
    "aanet_plus": _entry("aanet.AANetPlus", "AANet+", relative_time=0.6, has_fixed_range=True),
    "gwcnet_g": _entry("gwcnet.GwcNet", "GwcNet-g", relative_time=1.1),
    "gwcnet_gc": _entry("gwcnet.GwcNet", "GwcNet-gc", {"concatenated_channels": 12}, relative_time=1.2),
    "raft_stereo": _entry("raft.RAFTStereo", "RAFT-Stereo"),
    "raft_stereo_realtime": _entry("raft.RAFTStereo", "RAFT-Stereo real-time", _REALTIME, relative_time=0.4),
    "raft_stereo_rvc": _entry("raft.RAFTStereo", "iRaftStereo_RVC", {"context_norm": "instance"}),
    "igev_stereo": _entry("igev.IGEVStereo", "IGEV-Stereo"),
    "mccnn": _entry("mccnn.MCCNN", "MC-CNN"),
    "mccnn_sgm": _entry("mccnn.MCCNN", "MC-CNN, SGM", {"semi_global": True}, relative_time=0.9),
    "anynet": _entry("anynet.AnyNet", "AnyNet"),
    "rtstereonet": _entry("rtstereonet.RTStereoNet", "RTStereoNet"),
    "nvtiny": _entry("nvtiny.NVTiny", "NVTiny"),
    "nvresnet2d": _entry("nvresnet2d.NVResNet2D", "ResNet-18 2D"),
    "raft_small": _entry("raft_small.RAFTSmall", "RAFT small"),
    "fallback": _entry("fallback.Fallback", "Fallback"),
}
"""The networks by name."""

ZOO = "stereo_matching/"  # name prefix of all networks from the package stereo-matching
# Skip the dependencies: they are only for visualization, and opencv-python would replace opencv-python-headless.
INSTALL = "pip install --no-deps 'stereo-matching>=0.2,<0.3' 'timm>=1.0.25' einops"
_ZOO = "supcore.networks.zoo.stereo_matching"
_IGEV_PLUSPLUS = NetworkEntry(_ZOO, "IGEVPlusPlus")
_UNIMATCH = NetworkEntry(_ZOO, "UniMatch")

# The package stereo-matching uses a separate network name for each set of weights.
ZOO_NETWORKS: dict[str, NetworkEntry] = {
    "stereo_matching/crestereo": NetworkEntry(_ZOO, "CREStereo"),
    "stereo_matching/foundation-stereo": NetworkEntry(_ZOO, "FoundationStereo"),
    "stereo_matching/foundation-stereo-large": NetworkEntry(_ZOO, "FoundationStereo", {"vit_size": "vitl"}),
    "stereo_matching/igev-plusplus": _IGEV_PLUSPLUS,
    "stereo_matching/igev-plusplus-sceneflow": _IGEV_PLUSPLUS,
    "stereo_matching/igev-plusplus-kitti2012": _IGEV_PLUSPLUS,
    "stereo_matching/igev-plusplus-kitti2015": _IGEV_PLUSPLUS,
    "stereo_matching/igev-plusplus-middlebury": _IGEV_PLUSPLUS,
    "stereo_matching/igev-plusplus-eth3d": _IGEV_PLUSPLUS,
    "stereo_matching/s2m2": NetworkEntry(_ZOO, "S2M2"),
    "stereo_matching/s2m2-m": NetworkEntry(_ZOO, "S2M2", {"feature_channels": 192, "num_transformer": 2}),
    "stereo_matching/s2m2-l": NetworkEntry(_ZOO, "S2M2", {"feature_channels": 256, "num_transformer": 3}),
    "stereo_matching/s2m2-xl": NetworkEntry(_ZOO, "S2M2", {"feature_channels": 384, "num_transformer": 3}),
    "stereo_matching/unimatch": _UNIMATCH,
    "stereo_matching/unimatch-mixdata": _UNIMATCH,
    "stereo_matching/unimatch-sceneflow": _UNIMATCH,
    "stereo_matching/unimatch-kitti15": _UNIMATCH,
    "stereo_matching/unimatch-middlebury": _UNIMATCH,
}


# Unsupported formats of deployed networks, with advice on obtaining an ONNX file instead.
_OTHER_FORMATS = {
    (".tflite", ".pb", ".h5", ".keras"): "convert it with tf2onnx",
    (
        ".pt",
        ".pt2",
        ".pth",
        ".torchscript",
    ): "export the network with torch.onnx.export, or specify its code as the network and this file as its weights",
    (".ort",): "use the ONNX file that it was converted from",
    (
        ".engine",
        ".trt",
        ".plan",
        ".xml",
        ".blob",
        ".hef",
        ".rknn",
        ".mlmodel",
    ): "use the file that it was converted from",
}
_ONNX_PACKAGES = ("onnx", "onnxruntime", "onnx2pytorch", "skimage")


def is_onnx_file(name: str) -> bool:
    """Whether the name of a network is the path of an ONNX file."""
    return name.lower().endswith(".onnx")


def check_onnx_packages(name: str, packages: tuple[str, ...] = _ONNX_PACKAGES) -> None:
    """Raise an error unless the packages that are needed to run the ONNX file ``name`` are installed."""
    if not all(map(find_spec, packages)):
        raise SupError(f"{name}: ONNX files need additional packages: pip install 'supcore[onnx]'")


def is_own(name: str) -> bool:
    """Return whether a network name refers to a user's code."""
    return is_import_path(name) and not is_onnx_file(name) and not name.startswith("supcore.")


def is_same_network(name: str, other: str) -> bool:
    """Whether two names are equal, apart from the path to a user's file."""
    return len({re.sub(r"^.*[./](?=[^./]+:)", "", each.replace(".py:", ":")) for each in (name, other)}) == 1


def network_of_classes(
    name: str, class_of_network: Any, class_of_options: Any, options: Mapping[str, Any], *, as_built: bool = False
) -> Any:
    """Instantiate a network from its class and its options class, and call ``eval()`` unless ``as_built`` is set."""
    network_options = make_options(name, find_network(name), class_of_options, options)
    has_options = class_of_options is not NoOptions
    network = class_of_network(network_options) if has_options else class_of_network()
    if not as_built:
        network.eval()
    if not is_onnx_file(name):  # an ONNX network has already stored its auto-detected options
        network.options = network_options
    network.architecture = name
    return network


def is_network(name: str) -> bool:
    """Return whether a name has a form that :func:`~supcore.networks.build_network` accepts."""
    return name in NETWORKS or name.startswith(ZOO) or is_import_path(name) or is_onnx_file(name)


def own_options(entry: NetworkEntry) -> Any:
    """Return the options class of a network that supcore provides, without importing PyTorch."""
    all_options = importlib.import_module("supcore.networks.options")
    return getattr(all_options, f"{entry.network}Options")


def make_options(name: str, entry: NetworkEntry, class_of_options: Any, options: Mapping[str, Any]) -> Any:
    """Create a network's options. Given values override those of the named variant, which override the defaults."""
    # Check the names and the types.
    try:
        types = get_type_hints(class_of_options)  # also resolves string annotations
    except NameError:  # an annotation uses a type that is imported only for type checkers
        types = {}
    declared = fields(class_of_options)
    known = {option.name: types.get(option.name, option.type) for option in declared}
    options = as_annotated(known, options)
    check_options(f"network {name}", known, options)

    # YAML has lists where the options are tuples.
    values = dict(entry.defaults)
    for option_name, value in options.items():
        values[option_name] = tuple(value) if isinstance(value, list) else value

    for option in declared:
        has_default = option.default is not MISSING or option.default_factory is not MISSING
        if option.name not in values and not has_default:
            raise SupError(f"network {name}: needs the option {option.name}; set it")
    try:
        return class_of_options(**values)
    except (TypeError, ValueError) as error:
        raise SupError(f"network {name}: {error}") from error


def find_network(name: str) -> NetworkEntry:
    """Return the registry entry of a network, or a new entry for an import path or ONNX file. Raise if unknown."""
    if name in NETWORKS:
        return NETWORKS[name]
    if name in ZOO_NETWORKS:
        return ZOO_NETWORKS[name]
    if is_onnx_file(name):
        return NetworkEntry("supcore.networks.onnx.network", "OnnxNetwork", {"path": name})
    if not is_import_path(name):
        for suffixes, remedy in _OTHER_FORMATS.items():
            if name.lower().endswith(suffixes):
                raise SupError(f"{name}: of all exported networks, only ONNX files are read; {remedy}")
        if name.endswith(".py"):
            raise SupError(f"network {name}: add the function or class that builds it, as in {name}:build")
        known = [*NETWORKS, *ZOO_NETWORKS, "an ONNX file", "or an import path package.module:ClassName"]
        raise SupError(f"unknown network {name!r}; {known_names(name, known)}")
    _, module = located(name)
    return NetworkEntry(module, name.rpartition(":")[2])


def checked_classes(name: str, network: Any) -> tuple[Any, Any]:
    """Validate the interface of a ``StereoNetwork`` subclass, and return the subclass and its options class."""
    entry = find_network(name)
    missing = sorted(network.__abstractmethods__)
    if missing:
        raise SupError(f"network {name}: {entry.network} does not implement {', '.join(missing)}")

    options = _options_beside(network)
    if options is NoOptions and not _takes_nothing(network):
        raise SupError(f"network {name}: {entry.module} has no dataclass {entry.network}Options for its options")

    # Check that both methods take the arguments that the library passes.
    try:
        if options is not NoOptions:
            signature(network).bind(options)
        signature(network.estimate).bind(network, "left", "right", finest_only=True)
    except TypeError as error:
        raise SupError(
            f"network {name}: {error}; define __init__(self, options) and estimate(self, left, right, *, finest_only, "
            "**options)"
        ) from error
    return network, options


def _options_beside(network: type) -> Any:
    """Find the dataclass ``<Class>Options`` in the module of a network's class or of one of its base classes."""
    for ancestor in network.__mro__:
        module = sys.modules[ancestor.__module__]
        options = getattr(module, f"{ancestor.__name__}Options", None)
        if isinstance(options, type) and is_dataclass(options):
            return options
    return NoOptions


def _takes_nothing(network: type) -> bool:
    """Whether the class of a network can be called without arguments."""
    try:
        signature(network).bind()
    except TypeError:
        return False
    return True
