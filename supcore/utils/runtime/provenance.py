"""Provenance: a JSON metadata file next to each result that describes how the result was produced."""

import logging
import platform
import subprocess
from collections.abc import Iterable, Mapping
from contextlib import suppress
from functools import cache
from importlib.metadata import PackageNotFoundError, version
from pathlib import Path
from typing import Any

from supcore import __version__
from supcore.migrations.provenance import current_provenance
from supcore.utils.files import read_json, sha256, write_json
from supcore.utils.files.package_files import SHIPPED, portable_path

logger = logging.getLogger(__name__)

PACKAGES = ("supcore", "torch", "torchvision", "numpy", "opencv-python-headless", "pillow", "snakemake")

USED_BACKENDS: dict[str, str] = {}
"""The backend used by each operator that this process has called, keyed by its name in the metadata file."""


def write_provenance(
    path: str | Path,
    *,
    artifacts: Mapping[str, str],
    inputs: Mapping[str, str],
    settings: Mapping[str, Any],
    device: Mapping[str, Any] | None,
    seconds: float,
    fingerprint: Mapping[str, Any] | None = None,
) -> None:
    """Write the provenance of a job's results.

    Args:
        path: the JSON file.
        artifacts: the path of each result, by name. The files are hashed.
        inputs: the path of each input, by name. Files are hashed; folders are not.
        settings: configuration, wildcards, parameters and seed.
        device: a description of the device that the job used; None for a job that runs no network.
        seconds: duration of the job.
        fingerprint: the fingerprint that the workflow uses to decide whether the results are up to date.
    """
    content = _origin(artifacts, inputs)
    content["settings"] = settings
    if device:
        content["device"] = device
    if fingerprint:
        content["fingerprint"] = fingerprint
    content["git_commit"] = git_commit()
    content["seconds"] = round(seconds, 2)
    write_json(path, content)


def _origin(artifacts: Mapping[str, str], inputs: Mapping[str, str]) -> dict[str, Any]:
    """Return the hashes of the results and inputs, the machine type, and the installed package versions."""
    return {
        "artifacts": _hashes(artifacts),
        "inputs": _hashes(inputs),
        "machine": platform.machine(),
        "versions": {"python": platform.python_version(), **versions(PACKAGES), "supcore": __version__},
    }


def _hashes(files: Mapping[str, str]) -> dict[str, dict[str, str]]:
    """The path and the hash of each file; folders have no hash."""
    hashes = {}
    for name, path in files.items():
        hashes[name] = {"path": portable_path(str(path))}
        if Path(path).is_file():
            hashes[name]["sha256"] = sha256(path)
    return hashes


def operator_backends(artifacts: Iterable[str | Path]) -> dict[str, list[str]]:
    """Group results by the deformable convolution backend that computed them.

    Returns:
        The result paths for each backend. Results whose metadata file is missing or specifies no backend are listed
        under ``unknown``.
    """
    backends: dict[str, list[str]] = {}
    for artifact in artifacts:
        try:
            name = str(read_json(Path(artifact).with_suffix(".json"))["device"]["deform_conv_backend"])
        except OSError, ValueError, TypeError, KeyError:
            name = "unknown"
        if name != "None":  # "None" means that the job used no deformable convolution
            backends.setdefault(name, []).append(str(artifact))
    return backends


def mixed_backends(backends: Mapping[str, list[str]]) -> str | None:
    """Return a one-line warning if :func:`operator_backends` found several backends, and otherwise None."""
    if len(backends) < 2:
        return None
    parts = []
    for name, results in sorted(backends.items()):
        parts.append(f"{name} ({len(results)}, e.g. {results[0]})")
    return (
        f"results were computed with different deformable convolution backends: {', '.join(parts)}; delete the results "
        "of all but one backend"
    )


def sup_precisions(sups: Iterable[str | Path]) -> list[str]:
    """Return the precisions in which the SUPs were optimized, according to their metadata files."""
    precisions = set()
    for sup in sups:
        with suppress(OSError, ValueError, TypeError, KeyError):
            content = read_json(Path(sup).with_name("sup.json"))
            precisions.add(str(content["device"]["precision"]))
    return sorted(precisions)


def code_version() -> dict[str, str]:
    """Return the Git commit of this code, or the package version if the commit is unknown, for display on pages."""
    commit = git_commit()
    return {"commit": commit} if commit else {"version": __version__}


def git_commit() -> str | None:
    """Return the Git commit of this code, with ``+changes`` if tracked files are modified.

    Return None outside supcore's repository, even if the package is installed inside another project's repository.
    """
    try:
        # This command fails if the package is installed inside another project's repository.
        _git("ls-files", "--error-unmatch", Path(__file__).name)
        commit = _git("rev-parse", "HEAD")
        changed_files = _git("status", "--porcelain", "--untracked-files=no")
        return f"{commit}+changes" if changed_files else commit
    except (OSError, subprocess.CalledProcessError) as error:
        if "safe.directory" in str(getattr(error, "stderr", "")) and (SHIPPED / ".git").exists():
            _warn_of_owner()
        return None


def _git(*arguments: str) -> str:
    """Run Git in the repository that contains this file, and return its output."""
    # Git rejects a clone owned by another user (common in containers and shared folders), because a clone's settings
    # can make Git run programs. Python already runs this clone's code, so mark only this clone as safe.
    command = ["git", "-c", f"safe.directory={SHIPPED}", "-C", str(Path(__file__).parent), *arguments]
    return subprocess.run(command, capture_output=True, text=True, check=True).stdout.strip()


@cache
def _warn_of_owner() -> None:
    """Warn once that the commit cannot be recorded. Git before 2.38 ignores the ``safe.directory`` command option."""
    logger.warning(
        f"{SHIPPED}: belongs to another user, so Git does not report its commit, and results will not record it; run "
        f"git config --global --add safe.directory {SHIPPED}"
    )


def versions(packages: Iterable[str]) -> dict[str, str | None]:
    """Return the installed version of each package, or None for a package that is not installed."""
    installed: dict[str, str | None] = {}
    for package in packages:
        try:
            installed[package] = version(package)
        except PackageNotFoundError:
            installed[package] = None
    return installed


# ---- reading ---------------------------------------------------------------------------------------------------------
def read_provenance(path: str | Path) -> dict[str, Any]:
    """Read a metadata (provenance) file of any format.

    Raises:
        OSError: the file cannot be read.
        ValueError: the file is not valid JSON.
        KeyError: the file is not a metadata file. It may also cause a TypeError or an AttributeError.
    """
    return current_provenance(read_json(path))


def settings_of(path: str | Path) -> dict[str, Any]:
    """Return the settings, inputs and versions that produced a SUP or weights file; empty without its metadata."""
    path = Path(path)
    try:
        content = read_provenance(path.with_suffix(".json"))
        hashes = [artifact.get("sha256") for artifact in content["artifacts"].values()]
        if sha256(path) not in hashes:
            return {}  # the metadata file describes a different file
        settings = dict(content["settings"])
    except OSError, ValueError, TypeError, KeyError, AttributeError:
        return {}
    for part in ("inputs", "versions", "device"):
        settings[part] = content.get(part) or {}
    settings["git_commit"] = content.get("git_commit")
    return settings


def network_options(path: str | Path) -> dict[str, Any]:
    """Return the network options from a weights file's metadata file, since the weights header may omit them."""
    network = settings_of(path).get("params", {}).get("network", {})
    if not isinstance(network, dict):
        return {}
    options = network.get("options")
    return options if isinstance(options, dict) else {}
