"""Interpret a network name: the kind of network, and the properties that follow from the name alone."""

from dataclasses import dataclass
from pathlib import PurePath
from typing import Any

from supcore.networks import registry
from supcore.utils.imports import is_import_path
from supcore.utils.imports.source_files import planned_code
from supcore.utils.runtime.provenance import versions
from supcore.utils.runtime.stage_versions import VERSIONS


@dataclass(frozen=True)
class Architecture:
    """A network name as ``--network`` accepts it. For an unknown name, all ``is_*`` properties are False.

    Examples:
        >>> Architecture("aanet").label, Architecture("nets/mine.py:build").runs_user_code
        ('AANet', True)
    """

    name: str

    @classmethod
    def of(cls, network: Any) -> Architecture:
        """Return the architecture of a built network. Its name is empty if the network was not built by name."""
        return cls(getattr(network, "architecture", None) or "")

    @classmethod
    def split(cls, text: str) -> tuple[Architecture, str]:
        """Split a text of the form ``NAME`` or ``NAME (REMARK)``. The path of an ONNX file may contain parentheses."""
        start = text.find(" (", max(text.find(".onnx ("), 0))
        if start < 0 or not text.endswith(")"):
            return cls(text), ""
        return cls(text[:start]), text[start + 2 : -1]

    # ---- the kind ----------------------------------------------------------------------------------------------------
    @property
    def is_known(self) -> bool:
        """Whether the name refers to any kind of network that supcore can build."""
        return registry.is_network(self.name)

    @property
    def is_built_in(self) -> bool:
        """Whether supcore implements the network itself."""
        return self.name in registry.NETWORKS

    @property
    def is_onnx(self) -> bool:
        """Whether the name is an ONNX file, which contains its weights, runs on the CPU and cannot be trained."""
        return registry.is_onnx_file(self.name)

    @property
    def is_imported(self) -> bool:
        """Whether the name is an import path: ``package.module:Name`` or ``path/file.py:Name``."""
        return is_import_path(self.name) and not self.is_onnx

    @property
    def is_in_source_file(self) -> bool:
        """Whether the name is an import path that begins with the path of a Python file."""
        return ".py:" in self.name

    @property
    def runs_user_code(self) -> bool:
        """Whether building the network runs code from outside supcore."""
        return registry.is_own(self.name)

    def is_same_as(self, other: str | None) -> bool:
        """Whether another name refers to this network, apart from the path to a user's file."""
        return registry.is_same_network(str(other), self.name)

    # ---- shorter names -----------------------------------------------------------------------------------------------
    @property
    def builder(self) -> str:
        """The class or function of an import path; the whole name for other kinds."""
        return self.name.rpartition(":")[2]

    @property
    def file_name(self) -> str:
        """The name without the folders of its file."""
        return self.name.rpartition("/")[2]

    @property
    def code_name(self) -> str:
        """The display name of an import path: the class name, or ``folder/file.py:function`` for a function.

        Examples:
            >>> Architecture("my.module:Net").code_name, Architecture("code/GwcNet/mine.py:build").code_name
            ('Net', 'GwcNet/mine.py:build')
        """
        place = self.name.rpartition(":")[0]
        if not (self.builder.islower() and place.endswith(".py")):
            return self.builder
        return f"{PurePath(*PurePath(place).parts[-2:]).as_posix()}:{self.builder}"

    # ---- facts from the registry -------------------------------------------------------------------------------------
    @property
    def _traits(self) -> Any:
        return registry.NETWORKS.get(self.name, registry.NetworkEntry("", ""))._traits

    @property
    def label(self) -> str | None:
        """The name that the authors of a built-in network gave it; None for other networks."""
        label: str | None = self._traits.label
        return label

    @property
    def relative_time(self) -> float | None:
        """The estimated time of a prediction as a multiple of PSMNet's; None if there is no estimate."""
        time: float | None = self._traits.relative_time
        return time

    @property
    def has_fixed_range(self) -> bool:
        """Whether the shapes of the weights depend on ``max_disparity``, so that trained weights fit only one value."""
        return bool(self._traits.has_fixed_range)

    # ---- the code ----------------------------------------------------------------------------------------------------
    @property
    def is_of_paper(self) -> bool:
        """Whether the code of Berger et al. (CVPR 2022) contains the network."""
        return self.is_built_in and bool(self._traits.is_of_paper)

    def runs_as_published(self, mode: str | None) -> bool:
        """Return whether a configuration's ``mode`` selects the options of the paper's code for this network."""
        return mode == "as_published" and self.is_of_paper

    def code_version(self, onnx_content: str | None = None) -> str | None:
        """Return a string that changes whenever the network's code changes; None for a built-in network.

        This string is part of fingerprints, so its format must not change.

        Args:
            onnx_content: the hash of an ONNX file, unless that file is an input of the job.

        Raises:
            ImportError: the source of a user's network cannot be found.
        """
        if self.name in registry.ZOO_NETWORKS:
            return f"stereo-matching {versions(['stereo-matching'])['stereo-matching']}, {VERSIONS['zoo']}"
        if self.is_built_in:
            return None
        content = onnx_content if self.is_onnx else planned_code(self.name)
        parts = [content] if content else []
        version = VERSIONS["onnx" if self.is_onnx else "modules"]
        if version > 1:  # results and checkpoints of version 1 do not record a version
            parts.append(f"version {version}")
        return ", ".join(parts) or None
