"""Load a named experiment, which the configuration key ``experiment`` selects.

An experiment is an entry of ``config/experiments.yaml``. It lists the configuration files to merge and the default
targets. The user's own settings override those of the experiment.
"""

import os
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from supcore.errors import SupError
from supcore.utils.files.package_files import normalized_path, resolve_path
from supcore.utils.files.yaml_files import read_yaml

_INDEX = "config/experiments.yaml"


@dataclass(frozen=True)
class Experiment:
    """An entry of ``config/experiments.yaml``. That file documents the attributes."""

    name: str
    files: list[str]
    makes: list[str]
    about: str = ""
    data: str = "unknown"
    time: str = "unknown"

    @classmethod
    def named(cls, name: object) -> Experiment:
        """Look up an experiment by name.

        Raises:
            SupError: the name is unknown; the message lists all experiments.
        """
        index = resolve_path(_INDEX)
        try:
            known = {str(key): cls(str(key), **entry) for key, entry in read_yaml(index).items()}
        except (OSError, ValueError, TypeError, AttributeError) as error:
            raise SupError(f"{index}: {error}; each experiment requires the keys files and makes") from None
        if str(name) not in known:
            lines = [
                f"  {each.name}: {each.about}. Data: {each.data}. Time on one core: {each.time}"
                for each in known.values()
            ]
            raise SupError("\n".join([f"config key experiment: {name!r} is not in {_INDEX}; choose one of", *lines]))
        return known[str(name)]

    @property
    def pathvars(self) -> dict[str, str]:
        """The experiment's output folders, in the format of the configuration key ``pathvars``."""
        return {kind: f"{kind}/experiments/{self.name}" for kind in ("results", "logs", "benchmarks")}

    def _put_below(self, config: dict[str, Any]) -> list[Path]:
        """Merge the experiment's files into ``config`` without overriding user settings, and return their paths."""
        from snakemake.utils import update_config

        files = [resolve_path(Path(os.path.normpath(Path("config", file)))) for file in self.files]
        merged: dict[str, Any] = {}
        for file in files:
            try:
                update_config(merged, read_yaml(file))
            except (OSError, ValueError, AttributeError) as error:
                raise SupError(f"{file}: {error}; correct this file, or {self.name} in {_INDEX}") from None
        merged["pathvars"] = self.pathvars
        update_config(merged, config)
        config.update(merged)
        return files

    def _paths(self) -> set[str]:
        """Return every text in the experiment's own datasets and networks, spelled as a path in a metadata file.

        Its stored run stands for the files at these paths, even if it was computed from copies at other paths.
        """
        config: dict[str, Any] = {}
        self._put_below(config)
        paths = set()
        pending = [config.get("datasets"), config.get("networks")]
        while pending:
            value = pending.pop()
            if isinstance(value, dict):
                pending += value.values()
            elif isinstance(value, str):
                paths.add(normalized_path(value))
        return paths
