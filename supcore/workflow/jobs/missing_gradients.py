"""Handle a network that turns out to have no gradients when its SUP is optimized.

A plan is made without loading any network, so only a job can detect this. The job fails, and leaves a note with the
settings that avoid the failure. ``supcore run`` reads the notes, and restarts the workflow with these settings.
"""

import shutil
from contextlib import suppress
from pathlib import Path
from typing import Any

import yaml

from supcore.errors import NoGradientError, SupError
from supcore.plan.sup_sources import EACH_NETWORK, source_networks, way_of
from supcore.utils.files import read_json, write_json, write_text

# The subfolder of <results> in which jobs report networks without gradients.
_NOTES = ".no_gradients"


def explain_and_note(snakemake: Any, error: NoGradientError) -> str:
    """Return the error message of a failed ``train_sup`` job, and save the settings that avoid the failure."""
    from supcore.plan.plan import Plan  # imported here so that other jobs start faster

    config = snakemake.config
    source = snakemake.wildcards.source
    networks = Plan(config).source(source).networks
    problem = str(error).partition("; ")[0]
    if len(networks) > 1:
        note: dict[str, Any] = {"networks": [], "sources": [source]}
        note["error"] = (
            f"config key sups.sources.{source}: {problem}; remove that network from this source, and set "
            "target_only: true in its entry under networks"
        )
    else:
        (network,) = networks
        note = {"networks": [network], "sources": []}
        for name, own_keys in config["sups"]["sources"].items():
            needs_gradients = way_of(own_keys) == "gradients"
            if name != EACH_NETWORK and needs_gradients and network in source_networks(name, own_keys):
                note["sources"].append(name)
        note["error"] = (
            f"config key networks.{network}: no SUP can be optimized ({problem}); set target_only: true in this entry, "
            "to evaluate the network only under stripes and under the SUPs of other networks"
        )
    with suppress(OSError, SupError):
        write_json(Path(config.get("pathvars", {}).get("results", "results"), _NOTES, f"{source}.json"), note)
    return str(note["error"])


class MissingGradients:
    """Collects the notes about networks without gradients that the jobs of one ``supcore run`` write to ``results``.

    Attributes:
        overlay: the configuration file that :meth:`read_notes` writes.
        errors: the error messages of all notes read so far.
    """

    def __init__(self, results: Path) -> None:
        self.overlay = results.absolute() / "without_gradients.yaml"
        self.errors: list[str] = []
        self._folder = results / _NOTES
        self._settings: dict[str, Any] = {}
        shutil.rmtree(self._folder, ignore_errors=True)  # the configuration may have changed since an earlier run

    def read_notes(self) -> bool:
        """Add new notes to the overlay, and return whether there were any."""
        count = len(self.errors)
        for file in sorted(self._folder.glob("*.json")):
            note = read_json(file)
            for network in note["networks"]:
                self._settings.setdefault("networks", {})[network] = {"target_only": True}
            for source in note["sources"]:
                self._settings.setdefault("sups", {"sources": {}})["sources"][source] = None
            if note["error"] not in self.errors:
                self.errors.append(note["error"])
        if len(self.errors) == count:
            return False
        comment = "# Settings that the run added, because these networks have no gradients."
        write_text(self.overlay, f"{comment}\n{yaml.safe_dump(self._settings)}")
        return True
