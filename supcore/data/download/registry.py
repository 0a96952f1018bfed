"""Read the registry ``config/weights.yaml``, which lists the downloadable files and their sources."""

import json
import re
import shlex
import sys
from collections.abc import Mapping, Sequence
from dataclasses import field
from pathlib import Path
from typing import Annotated, Any
from urllib.parse import quote, unquote

from pydantic import BeforeValidator, ConfigDict, Field, StringConstraints, ValidationError
from pydantic.dataclasses import dataclass

from supcore.errors import SupError, sanitized
from supcore.utils.files.package_files import expanded, resolve_path
from supcore.utils.files.yaml_files import read_yaml

HUB = "hf://"
_REPOSITORY = r"(?:datasets/)?[\w.-]+/[\w.-]+"
_ADDRESS = re.compile(rf"{HUB}(?:models/)?({_REPOSITORY})(?:@(refs/pr/\d+|refs/convert/[^/]+|[^/]+))?/(.+)")
_STRICT = ConfigDict(extra="forbid")

Text = Annotated[str, Field(pattern=r"^[^\x00-\x1f\x7f]+$")]  # control characters would garble messages
Sha256 = Annotated[str, StringConstraints(pattern="^[0-9a-fA-F]{8,64}$", to_lower=True)]  # a hash prefix is enough
Count = Annotated[int, Field(gt=0)]
Options = dict[str, bool | int | float | str]
Layout = Annotated[str, Field(pattern="^(kitti(2012|2015)|eth3d|middlebury(2005|2006|2014)|middeval3|motorcycle)$")]
Frames = dict[Layout, Annotated[str, Field(pattern=r"^\d{0,9}:\d{0,9}$")]]


@dataclass(frozen=True)
class DriveSource:
    """A public file on Google Drive."""

    id: Text


@dataclass(frozen=True)
class PypiSource:
    """A source distribution on the package index."""

    project: Text
    version: Text


@dataclass(frozen=True)
class UrlSource:
    """An http(s) URL. The URL appears in results, so store any password in ``~/.netrc`` instead."""

    url: Annotated[str, Field(pattern=r"^https?://[^/?#@\s]+([/?#]\S*)?$")]


@dataclass(frozen=True, config=_STRICT)
class HubSource:
    """A file on the Hugging Face Hub; ``hub`` is its repository, ``owner/name`` or ``datasets/owner/name``."""

    hub: Annotated[str, Field(pattern=f"^{_REPOSITORY}$")]
    file: Text
    revision: Text = "main"  # a branch, a tag or a commit hash; only a commit hash guarantees unchanged files

    @classmethod
    def of(cls, entry: Mapping[str, Any]) -> HubSource:
        """Create a source from the keys ``hub``, ``file`` and ``revision`` of a YAML entry."""
        try:
            return cls(**{key: entry[key] for key in ("hub", "file", "revision") if key in entry})
        except ValidationError as error:
            message = _first_error(error)
            if message.startswith("hub:") and "pattern" in message:
                message = f"hub: {sanitized(entry['hub'])} is no repository; write owner/name"
            raise SupError(message) from None

    @classmethod
    def parse(cls, address: str) -> HubSource:
        """Parse a Hugging Face Hub address such as ``hf://me/stereo@v1/model.safetensors``."""
        parts = _ADDRESS.fullmatch(address)
        if parts is None or not unquote(address).isprintable():
            raise SupError(f"{sanitized(address)}: is not a file on the Hugging Face Hub; write hf://owner/name/file")
        repository, revision, file = parts.groups()
        return cls(repository, file, unquote(revision or "main"))

    def __str__(self) -> str:
        return f"{HUB}{self.hub}@{quote(self.revision, safe='')}/{self.file}"


Source = DriveSource | PypiSource | UrlSource | HubSource


@dataclass(frozen=True, config=_STRICT)
class RemoteFile:
    """A file to download.

    Attributes:
        name: the file name in the downloads folder.
        without: a configuration overlay that removes the need for this file.
        published_as: the file's original name, if it differs from ``name``.
    """

    name: Annotated[str, Field(pattern="^[A-Za-z0-9][A-Za-z0-9._+-]*$")]
    source: Source
    license: Text
    sha256: Sha256 | None = None
    size: Count | None = None
    without: Text | None = None
    published_as: Text | None = None
    _page: Text | None = field(default=None, repr=False)  # the authors' web page, for messages
    _reported_dead: bool = field(default=False, repr=False)  # if True, the source is tried last, and only once


@dataclass(frozen=True, config=_STRICT)
class Origin:
    """The location of a checkpoint: a file, or a member of an archive.

    Attributes:
        same_bytes: whether this is an identical mirror of the checkpoint. Adding such a mirror invalidates no result.
    """

    file: RemoteFile
    member: Text | None = None
    same_bytes: bool = False


@dataclass(frozen=True, kw_only=True, config=_STRICT)
class Checkpoint:
    """A published file of tensors, such as network weights or a perturbation.

    Attributes:
        label: the checkpoint's name in messages.
        origins: the download locations: the file that the paper used, then mirrors. Dead sources are tried last.
        path: the user's own copy, which is used instead of a download.
        sha256: hash of the file; a prefix is sufficient.
        size: size of the file in bytes.
    """

    label: str
    origins: tuple[Origin, ...]
    path: Annotated[Path, BeforeValidator(lambda path: expanded(str(path)))] | None = None
    sha256: Sha256 | None = None
    size: Count | None = None

    def plain(self) -> dict[str, Any]:
        """Return the checkpoint's sources as plain values. If they change, the checkpoint is obtained again."""
        origins = []
        for origin in self.origins:
            if not origin.same_bytes:
                origins.append((origin.file.name, str(origin.file.source), origin.member))
        return {"origins": origins, "path": None if self.path is None else str(self.path)}

    def _download_order(self) -> list[Origin]:
        """Return the origins with dead sources last. ``origins`` is not reordered, as it is part of fingerprints."""
        return sorted(self.origins, key=lambda origin: origin.file._reported_dead)

    def _failure_text(self, problems: Sequence[SupError], downloads: Path) -> str:
        """Explain why each source failed and, if a download is among them, how to get the file by hand."""
        file = self._download_order()[0].file if self.origins else None
        dead = {origin.file.name for origin in self.origins if origin.file._reported_dead}
        causes = []
        for problem in problems:
            name = getattr(problem, "_file_name", None)  # only download errors have this attribute
            if file is not None and name == file.name:
                causes.append(getattr(problem, "summary", ""))  # includes the URL for a manual download
            elif name not in dead:  # failures of sources that are marked as dead are expected, so they are omitted
                causes.append(getattr(problem, "_cause", str(problem)))
        text = ", and ".join(causes)
        if file is None or not any(hasattr(problem, "summary") for problem in problems):
            return text

        origin = f"from its authors' page, {file._page}," if file._page else "yourself,"
        place = (downloads / file.name).absolute()
        return f"{text}; try again later, or download {file.published_as or 'the file'} {origin} and save it as {place}"


@dataclass(frozen=True, config=_STRICT)
class _Difference:
    """A file with the weight differences from fine-tuning a checkpoint, or with a packed distilled network."""

    path: Text
    sha256: Sha256
    original_share: Annotated[float, Field(ge=0, lt=1)] = 0.0  # weight of the original in the blended parameters


@dataclass(frozen=True, config=_STRICT)
class _Tensors:
    """The hash of a checkpoint's tensors, and another registry entry whose file of ``size`` bytes contains them."""

    sha256: Sha256
    network: Text
    weights: Text
    size: Count
    file: Text | None = None  # the archive that contains the other entry's checkpoint
    member: Text | None = None

    def remedy(self, downloads: Path) -> str:
        """Return the part of an error message that gives a command for downloading these tensors to ``downloads``."""
        arguments = f'"{self.network}", "{self.weights}", cache={json.dumps(str(downloads))}'
        command = shlex.join([sys.executable, "-c", f"import supcore; supcore.load_pretrained({arguments})"])
        return f"or fetch the third party's copy from which our networks were distilled, and try again: {command}"


@dataclass(frozen=True, kw_only=True, config=_STRICT)
class WeightsEntry(Checkpoint):
    """Pretrained weights, with the ``build_network`` options that they require."""

    parameters: Count | None = None  # the network's number of parameters
    options: Options = field(default_factory=dict)  # the options that reproduce the published results
    corrected: Options = field(default_factory=dict)  # overrides for options that the paper's code likely gets wrong
    trained_on: Frames = field(default_factory=dict)
    unlike_paper: Text | None = None  # how these weights differ from the weights used in the paper
    difference: _Difference | None = None
    tensors: _Tensors | None = None
    student: _Difference | None = None  # a packed distilled network; `sha256` is the hash of its unpacked tensors

    def plain(self) -> dict[str, Any]:
        """Return the hash of the tensors as a plain value if it is known, and otherwise the checkpoint's sources."""
        known = self.student or self.tensors
        return {"tensors": known.sha256} if known else super().plain()

    def network_options(self, *, as_published: bool = True) -> Options:
        """Return the ``build_network`` options, either as published or with the corrections applied."""
        if as_published:
            return dict(self.options)
        return self.options | self.corrected


@dataclass(frozen=True, config=_STRICT)
class PerturbationsEntry:
    """A collection of published perturbations, one per file. Paths contain ``{network}``, ``{size}`` and ``{norm}``."""

    name: str
    origin: Origin | None
    path: str | None = None
    chosen_on: Frames = field(default_factory=dict)  # the frames on which the authors selected the published snapshot

    def checkpoint(self, network: str, size: str, epsilon: float) -> Checkpoint:
        """Return the checkpoint of one perturbation, which may be missing from the archive.

        The authors' file names encode an epsilon of 0.02 as ``norm002``.
        """
        norm = f"norm{epsilon:g}".replace(".", "")
        names = {"{network}": network.removesuffix(".onnx"), "{size}": size, "{norm}": norm}
        origins: tuple[Origin, ...] = ()
        if self.origin:
            origins = (Origin(self.origin.file, _filled(self.origin.member, names)),)
        path = _filled(self.path, names)
        return Checkpoint(
            label=f"{self.name}/{network}/{size}/{norm}", origins=origins, path=None if path is None else Path(path)
        )


def _filled(template: str | None, names: Mapping[str, str]) -> str | None:
    """Replace the placeholders in a template with their values. Return None if there is no template."""
    if not template:
        return None
    for placeholder, name in names.items():
        template = template.replace(placeholder, name)
    return template


@dataclass(frozen=True, config=_STRICT)
class Registry:
    """The contents of one weights.yaml. Its methods raise a SupError for unknown names."""

    path: Path
    files: dict[str, RemoteFile] = field(default_factory=dict)
    weights: dict[str, dict[str, WeightsEntry]] = field(default_factory=dict)
    perturbations: dict[str, PerturbationsEntry] = field(default_factory=dict)

    def file(self, name: str) -> RemoteFile:
        """Return the downloadable file called ``name``."""
        return self._find("files", self.files, name)

    def entry(self, network: str, weights: str) -> WeightsEntry:
        """Return the entry of ``weights`` for ``network``. A Hugging Face address ``hf://…`` need not be listed."""
        if weights.startswith(HUB):
            return hub_weights(weights)
        entries = self._find("weights", self.weights, network)
        return self._find(f"weights.{network}", entries, weights)

    def collection(self, name: str) -> PerturbationsEntry:
        """Return the collection of published perturbations called ``name``."""
        return self._find("perturbations", self.perturbations, name)

    def _find(self, key: str, entries: Mapping[str, Any], name: str) -> Any:
        if name not in entries:
            raise SupError(f"{self.path}: {key}.{name}: not listed; choose from {', '.join(entries) or 'none'}")
        return entries[name]


def hub_weights(address: str) -> WeightsEntry:
    """Create an entry for weights that are specified by a Hugging Face Hub address instead of a registry name."""
    source = HubSource.parse(address)
    name = re.sub(r"[^\w.+-]+", "--", str(source).removeprefix(HUB))
    file = RemoteFile(name, source, license="see the model card")
    return WeightsEntry(label=str(source), origins=(Origin(file),))


def load_registry(path: str | Path) -> Registry:
    """Read and check a registry file."""
    registry = Registry(Path(path))
    place = "cannot be read"  # for error messages; replaced below by the key that is being read
    try:
        content = read_yaml(resolve_path(Path(path)))
        for name, entry in content.pop("files", {}).items():
            place = f"files.{name}"
            source, properties = _source(**entry)
            for key in properties.keys() & {"page", "reported_dead"}:
                properties[f"_{key}"] = properties.pop(key)
            registry.files[name] = RemoteFile(name=name, source=source, **properties)

        for network, entries in content.pop("weights", {}).items():
            registry.weights[network] = {}
            for name, entry in entries.items():
                place = f"weights.{network}.{name}"
                origins, properties = _origins(registry, **entry)
                weights = WeightsEntry(label=f"{network}/{name}", origins=origins, **properties)
                registry.weights[network][name] = weights

        for name, entry in content.pop("perturbations", {}).items():
            place = f"perturbations.{name}"
            origins, properties = _origins(registry, **entry)
            origin = origins[0] if origins else None
            registry.perturbations[name] = PerturbationsEntry(name=name, origin=origin, **properties)

        for key in content:
            place = str(key)
            raise ValueError("unknown key; known: files, weights, perturbations")
    except ValidationError as error:
        raise SupError(f"{path}: {place}.{_first_error(error)}") from None
    except (OSError, ValueError, TypeError, AttributeError) as error:
        # TypeError and AttributeError occur if a registry entry is not a mapping.
        reason = getattr(error, "strerror", None) or error
        raise SupError(f"{path}: {place}: {reason}; correct the path (weights_registry) or the file") from error
    return registry


def _source(**entry: Any) -> tuple[Source, dict[str, Any]]:
    """Parse the download source of a registry entry, and return it with the entry's remaining keys."""
    kinds = [key for key in ("drive", "pypi", "url", "hub") if key in entry]
    if len(kinds) != 1:
        raise ValueError("give exactly one of drive, pypi, url, hub")

    source: Source
    if "drive" in entry:
        source = DriveSource(id=entry.pop("drive"))
    elif "pypi" in entry:
        source = PypiSource(**entry.pop("pypi"))
    elif "url" in entry:
        source = UrlSource(url=entry.pop("url"))
    else:
        source = HubSource(hub=entry.pop("hub"), file=entry.pop("file", None), revision=entry.pop("revision", "main"))
    return source, entry


def _origins(
    registry: Registry, file: Any = None, member: Any = None, mirrors: Any = (), **entry: Any
) -> tuple[tuple[Origin, ...], dict[str, Any]]:
    """Parse the file and the mirrors of a registry entry, and return them with the entry's remaining keys."""
    if not file and "path" not in entry and "student" not in entry:
        raise ValueError("give file (and member, if it is an archive) or path")
    places = list(mirrors)
    if file:
        places.insert(0, {"file": file, "member": member})

    origins = []
    for place in places:
        if "file" not in place:
            raise ValueError("a mirror needs file")
        remote_file = registry.file(place["file"])
        origins.append(Origin(**place | {"file": remote_file}))
    return tuple(origins), entry


def _first_error(error: ValidationError) -> str:
    """Format the first validation error as its key and a description of the problem."""
    first = error.errors()[0]
    key = ".".join(map(str, first["loc"])).removeprefix("_")  # private fields have no underscore in YAML
    return f"{key}: {sanitized(first['msg'], 200)}; correct this key"
