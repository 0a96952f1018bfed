"""The description of a network: its architecture, its weights, its options and its failed checks.

:func:`resolve` collects what is known without opening the weights file, and :func:`examined` adds the file's metadata.
"""

import json
from collections.abc import Mapping
from dataclasses import asdict, dataclass, field, fields, replace
from pathlib import Path
from typing import Any

from supcore.errors import SupError, sanitized
from supcore.migrations.weights import current_network
from supcore.networks.registry import ZOO, find_network, make_options, own_options
from supcore.networks.spec.advice import advice
from supcore.networks.spec.architecture import Architecture
from supcore.networks.spec.header import read_header
from supcore.networks.spec.known_files import HasTensors, KnownFile, recognize, recognize_onnx
from supcore.networks.spec.origin_and_options import with_arguments
from supcore.networks.spec.weights import LazyRegistry, Weights, WeightsKind, configured_weights
from supcore.utils.files.lookup import is_file
from supcore.utils.files.package_files import resolve_path
from supcore.utils.files.private_paths import PLACEHOLDER
from supcore.utils.runtime.provenance import network_options
from supcore.utils.validation.plausibility import FailedCheck

Options = Mapping[str, Any]

# Failed checks have the form "PATH was saved with the options OPTIONS".
SAVED_WITH = "was saved with the options"


@dataclass(frozen=True)
class NetworkSpec:
    """Everything that is needed to load a network.

    Attributes:
        architecture: the network to build.
        weights: the weights to load.
        saved: the options that are stored in the weights file.
        common: the options that a configuration sets for all weights of the network.
        needed: the options that pretrained weights need, or those of the weights that a training run starts from.
        given: the options that the user has given for these weights.
        precision: the precision of the convolutions; None keeps the network's default.
        releases: the registry in which pretrained weights are looked up.
        as_published: whether pretrained weights run as in the paper's code, even where that code is wrong.
        is_planned: whether the options are part of workflow fingerprints. Options that are found in the weights file
            later are then refused, because the fingerprints would not describe the results.
        label: the network's name in a configuration, for messages.
        doubts: the failed checks to report when the network is loaded.
        corrections: a message that lists the options of pretrained weights that differ from the paper's code.
    """

    architecture: Architecture
    weights: Weights
    saved: Options = field(default_factory=dict)
    common: Options = field(default_factory=dict)
    needed: Options = field(default_factory=dict)
    given: Options = field(default_factory=dict)
    precision: Any = None
    releases: LazyRegistry = field(default_factory=LazyRegistry)
    as_published: bool = False
    is_planned: bool = False
    label: str = ""
    doubts: tuple[FailedCheck, ...] = ()
    corrections: str = ""

    @property
    def options(self) -> dict[str, Any]:
        """The arguments for :func:`~supcore.networks.build_network`. Their precedence is defined only here."""
        return {**self.saved, **self.common, **self.needed, **self.given}

    def doubt_options(self, path: Path, finding: str, options: Options) -> FailedCheck:
        """Return the failed check of a file that needs options, in the syntax of the user's interface."""
        texts = {name: json.dumps(value, sort_keys=True) for name, value in options.items()}
        as_yaml = ", ".join(f"{name}: {text}" for name, text in texts.items())
        as_words = ", ".join(f"{name}={text}" for name, text in texts.items())
        configuration = f"{{{as_yaml}}}; add them to networks.{self.label or 'NAME'}.options"
        remedy = advice(
            python=f"{as_keywords(options)}; pass them to load_pretrained",
            command=f"{as_words}; add --option",
            configuration=configuration,
        )
        return FailedCheck(f"{path}: {finding} {configuration if self.is_planned else remedy}", is_strong=True)


def as_keywords(options: Options) -> str:
    """Format options as Python keyword arguments."""
    return ", ".join(f"{sanitized(name)}={value!r}" for name, value in options.items())


def resolve(architecture: Architecture, weights: Weights, given: Options, **details: Any) -> NetworkSpec:
    """Create the :class:`NetworkSpec` of a network, without opening or downloading weights.

    Args:
        architecture: the network to build.
        weights: the weights to load.
        given: the user's options.
        **details: additional attributes of the :class:`NetworkSpec`.

    Raises:
        SupError: the registry does not list the weights.
    """
    spec = NetworkSpec(architecture, weights, given=given, **details)
    if weights.source is not WeightsKind.RELEASE:
        return spec
    return _as_release(spec, KnownFile(spec.releases.entry(architecture, weights)))


def planned_spec(description: Options, weights: Weights, **details: Any) -> NetworkSpec:
    """Create the :class:`NetworkSpec` for a workflow job.

    Args:
        description: the param ``network`` of a rule, with ``architecture``, ``options`` and ``precision``.
        weights: the weights to load.
        **details: additional attributes of the :class:`NetworkSpec`.
    """
    architecture = Architecture(description["architecture"])
    options = description["options"]
    precision = description["precision"]
    return NetworkSpec(architecture, weights, given=options, precision=precision, is_planned=True, **details)


def configured_spec(description: Options, config: Options, network: str, weights: str) -> NetworkSpec:
    """Create the :class:`NetworkSpec` for weights in a configuration, before the workflow has converted them.

    Args:
        description: see :func:`planned_spec`.
        config: the completed configuration.
        network: the name of the network in the configuration.
        weights: the name of the weights in the configuration.
    """
    return planned_spec(
        description,
        configured_weights(config["networks"][network]["weights"][weights]),
        releases=LazyRegistry(config["weights_registry"]),
        as_published=Architecture(description["architecture"]).runs_as_published(config["mode"]),
        label=network,
    )


def examined(spec: NetworkSpec, has_tensors: HasTensors | None = None) -> NetworkSpec:
    """Inspect a user's weights file, and return ``spec`` with the resulting options and failed checks.

    Args:
        spec: the description of the network. Its weights file, if any, must exist.
        has_tensors: see :func:`~supcore.networks.spec.known_files.recognize`.

    Raises:
        SupError: the file contains the weights of another network.
    """
    architecture, path = spec.architecture, spec.weights.path
    if architecture.is_onnx and spec.weights.source in (WeightsKind.INCLUDED, WeightsKind.INITIAL):
        path = resolve_path(Path(architecture.name))
        return _with_known_file(spec, path, recognize_onnx(path, spec.releases.registry))
    if path is None or spec.weights.source not in (WeightsKind.FILE, WeightsKind.HUB):
        return spec

    spec, saved = _with_saved_options(spec, path)
    if not architecture.is_built_in or (saved and path.suffix == ".safetensors"):
        return spec
    by_name = spec.weights.source is WeightsKind.FILE
    known = recognize(path, architecture, spec.releases.registry, by_name=by_name, has_tensors=has_tensors)
    return _with_known_file(spec, path, known)


def plannable_options(architecture: Architecture, header: Options) -> dict[str, Any]:
    """Return the options in the header of a weights file that the workflow applies when it plans its jobs.

    These are the options of a built-in network that differ from its defaults. Fingerprints contain no others.
    """
    saved = header.get("options")
    if not architecture.is_built_in or header.get("architecture") != architecture.name or not isinstance(saved, dict):
        return {}
    return _differing(saved, default_options(architecture))


def recognized_options(
    architecture: Architecture, path: Path, releases: LazyRegistry, as_published: bool
) -> dict[str, Any]:
    """Return the non-default options of the pretrained weights in a file; {} unless it certainly contains any."""
    if not is_file(path):  # reading a pipe would block
        return {}
    known = None
    if architecture.is_onnx:
        known = recognize_onnx(path, releases.registry)
    elif architecture.is_built_in and "options" not in read_header(path):
        known = recognize(path, architecture, releases.registry)
    if known is None or not known.is_certain:
        return {}
    needed = known.entry.network_options(as_published=as_published)
    return _differing(needed, default_options(architecture)) if architecture.is_built_in else needed


def stated_network(name: str, path: Path) -> tuple[str, Any]:
    """Return the network name and the options that are stored for a weights file. The name defaults to ``name``."""
    header = read_header(path)
    # Files in an older format store their options only in the metadata file next to them.
    options = header["options"] if "options" in header else network_options(path)
    name = str(header.get("architecture", name))
    if not name.startswith(ZOO) or not isinstance(options, dict):
        return name, options

    # The file may contain all options of the package stereo-matching, including those that the network does not read.
    name, options = current_network(name, options)
    known = [option.name for option in fields(own_options(find_network(name)))]
    return name, {option: value for option, value in options.items() if option in known}


def _with_saved_options(spec: NetworkSpec, path: Path) -> tuple[NetworkSpec, Options]:
    """Apply the options stored in a file, or check them in a workflow job. Return the new spec and the options."""
    architecture = spec.architecture
    name, saved = stated_network(architecture.name, path)
    if not architecture.is_same_as(name):
        other = Architecture(name)
        if architecture.is_imported and (other.is_built_in or other.runs_user_code):
            return spec, {}  # the weights belong to a network inside this one, which has options of its own
        saved = None
    if not isinstance(saved, dict):
        raise SupError(
            f"{path}: contains weights of {sanitized(name)}, not of {architecture.name}; check the network's name"
        )

    for option, value in with_arguments(saved).items():
        if PLACEHOLDER.search(json.dumps(value)) and option not in with_arguments(spec.options):
            raise SupError(f"{path}: omits the private folder in its option {sanitized(option)}; specify this option")
    if "factor" in spec.options:  # the stored reference_width is only valid with the stored factor
        saved = {option: value for option, value in saved.items() if option != "reference_width"}
    if not spec.is_planned:
        return replace(spec, saved=saved), saved
    if "options" not in read_header(path):  # header options are checked later, against the built network
        spec = _doubting(spec, path, SAVED_WITH, saved)
    return spec, saved


def _with_known_file(spec: NetworkSpec, path: Path, known: KnownFile | None) -> NetworkSpec:
    """Apply the registered options of pretrained weights that are recognized with certainty; else require them."""
    if known is None:
        return spec
    if known.is_certain and not spec.is_planned:
        return _as_release(spec, known)
    return _doubting(spec, path, known.finding, _as_release(spec, known).needed)


def _as_release(spec: NetworkSpec, known: KnownFile) -> NetworkSpec:
    """Apply the registered options of pretrained weights."""
    entry = known.entry
    corrected = [f"{option}={value}" for option, value in entry.corrected.items() if option not in spec.given]
    corrections = ""
    if corrected and not spec.as_published:
        code = "the paper's code" if spec.architecture.is_of_paper else "its authors' code"
        corrections = f"{entry.label}: runs with {', '.join(corrected)}, unlike {code}"
    return replace(spec, needed=entry.network_options(as_published=spec.as_published), corrections=corrections)


def _doubting(spec: NetworkSpec, path: Path, finding: str, needed: Options) -> NetworkSpec:
    """Add a failed check if the network lacks some options, unless the user has chosen other values for them."""
    unset = {name: value for name, value in needed.items() if name not in spec.given and name not in spec.common}
    defaults = default_options(spec.architecture) if spec.architecture.is_built_in else dict.fromkeys(unset)
    lacking = _differing(unset, defaults | spec.options)
    if not lacking:
        return spec
    return replace(spec, doubts=(*spec.doubts, spec.doubt_options(path, finding, lacking)))


def default_options(architecture: Architecture) -> dict[str, Any]:
    """The default options of a built-in network."""
    entry = find_network(architecture.name)
    return asdict(make_options(architecture.name, entry, own_options(entry), {}))


def _differing(options: Options, others: Options) -> dict[str, Any]:
    """Return the options whose value differs in ``others``. Lists and tuples compare equal, as they do in JSON."""
    as_saved = json.loads(json.dumps(dict(others), default=str))
    return {name: value for name, value in options.items() if value != as_saved.get(name, value)}
