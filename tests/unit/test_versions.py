"""Versions: of the package, of everything that is installed beside it, and of what an audit knows."""

import json
import re
import runpy
import subprocess
import sys
import tomllib
from importlib.metadata import distributions
from pathlib import Path
from types import SimpleNamespace

import pytest
import yaml
from packaging.requirements import Requirement
from packaging.specifiers import SpecifierSet
from packaging.utils import canonicalize_name
from packaging.version import Version

import supcore

REPOSITORY = Path(__file__).resolve().parents[2]
PROJECT = tomllib.loads((REPOSITORY / "pyproject.toml").read_text())
VERSION = PROJECT["project"]["version"]


def test_the_package_has_the_version_of_its_metadata():
    assert supcore.__version__ == VERSION, "the environment is older than pyproject.toml; install the package again"


def test_the_citation_names_the_latest_release_of_the_changelog():
    citation = yaml.safe_load((REPOSITORY / "CITATION.cff").read_text())
    releases = re.findall(r"^## \[([\d.]+)\] - (\S+)$", (REPOSITORY / "CHANGELOG.md").read_text(), re.MULTILINE)
    assert releases[0] == (citation["version"], citation["date-released"])
    is_later = Version(VERSION).is_devrelease and Version(VERSION) > Version(citation["version"])
    assert citation["version"] == VERSION or is_later


OLDEST = PROJECT["project"]["requires-python"].removeprefix(">=")
EXTRAS = PROJECT["project"]["optional-dependencies"]
GROUPS = PROJECT["dependency-groups"]
COMMON = [ranges for extra, ranges in EXTRAS.items() if extra not in GROUPS]
RANGES = {"requirements": sum(COMMON, PROJECT["project"]["dependencies"]), **GROUPS}
INSTALLERS = [".ci/run", "envs/Dockerfile", "envs/apptainer.def", "envs/environment.yaml"]


def pinned(lock):
    """Versions of a lock file, all of which have hashes."""
    text = (REPOSITORY / f"envs/{lock}.lock").read_text()
    entries = re.findall(
        r"^([\w.-]+)(?:\[[^]]*\])?==(\S+)(.*\n(?:    --hash=sha256:[0-9a-f]{64}.*\n)*)", text, re.MULTILINE
    )
    assert len(entries) == len(re.findall(r"^\w", text, re.MULTILINE))
    assert all("--hash" in hashes for *_, hashes in entries)
    return {canonicalize_name(name): version for name, version, _ in entries}


def test_every_pinned_version_supports_the_oldest_python():
    installed = {canonicalize_name(d.name): d for d in distributions()}
    found = [
        installed[name]
        for name, v in pinned("requirements").items()
        if name in installed and installed[name].version == v
    ]
    assert found
    wanted = {d.name: d.metadata["Requires-Python"] or "" for d in found}
    too_new = {name: python for name, python in wanted.items() if not SpecifierSet(python).contains(OLDEST)}
    assert not too_new, f"take older versions by narrower ranges in pyproject.toml, then make lock: {too_new}"


@pytest.mark.parametrize("lock", RANGES)
def test_a_lock_holds_the_versions_that_are_asked_for(lock):
    versions = pinned(lock)
    for requirement in map(Requirement, RANGES[lock]):
        assert requirement.specifier.contains(versions[canonicalize_name(requirement.name)]), (
            f"make lock: {requirement}"
        )


def test_locks_for_the_same_environment_agree():
    """The installation of a second one moves no version of the first."""
    first = pinned("requirements")
    for lock in ("build", "browser", "zoo", "openvino"):
        assert {name: v for name, v in pinned(lock).items() if first.get(name, v) != v} == {}, "make lock"


@pytest.mark.parametrize("file", INSTALLERS)
def test_nothing_is_installed_without_hashes(file):
    """Everything comes from a lock file, but the package itself, which is built with what is there."""
    text = (REPOSITORY / file).read_text().replace("\\\n", " ")
    commands = [
        part for line in text.splitlines() for part in re.split("&&|;", line) if re.search(r"\bpip install", part)
    ]
    assert commands
    for command in commands:
        locked = re.search(r"--require-hashes .*--requirement \S+\.lock", command)
        assert locked or "--no-deps --no-build-isolation --editable ." in command, command
        assert "--no-build-isolation" in command or re.search(r"(build|browser|zoo|openvino)\.lock", command), command


def test_the_parts_of_the_lock_have_every_line_of_it(tmp_path):
    lock = REPOSITORY / "envs/requirements.lock"
    parts = runpy.run_path(str(REPOSITORY / "envs/install.py"))["divide"](lock, tmp_path)
    lines = "".join(file.read_text() for file in parts.values()).splitlines()
    assert (len(parts), sorted(lines)) == (4, sorted(line for line in lock.read_text().splitlines() if line[0] != "#"))


def test_another_python_is_refused_before_anything_is_created(tmp_path, monkeypatch):
    monkeypatch.setattr("platform.python_version", lambda: "3.15.1")
    with pytest.raises(SystemExit, match=rf"need Python {OLDEST}, not 3\.15\.1"):
        runpy.run_path(str(REPOSITORY / "envs/install.py"))["install"](tmp_path / "venv", "docs")
    assert not any(tmp_path.iterdir())


@pytest.mark.skipif(sys.platform != "linux", reason="only there does PyTorch come with CUDA")
def test_a_full_disk_stops_the_installation_before_it_creates_anything(tmp_path, monkeypatch):
    monkeypatch.delenv("SKIP_CHECKS", raising=False)
    monkeypatch.setattr("shutil.disk_usage", lambda _: SimpleNamespace(free=2e9))
    with pytest.raises(SystemExit, match=r"needs 7 GB of disk, but only 2\.0 GB"):
        runpy.run_path(str(REPOSITORY / "envs/install.py"))["install"](tmp_path / "venv", "requirements")
    assert not any(tmp_path.iterdir())


SCRIPT = REPOSITORY / ".ci/audit.py"
SOUND = {"name": "a", "version": "1", "vulns": []}
WEAK = {"name": "b", "version": "2", "vulns": [{"id": "CVE-1", "fix_versions": ["3"]}]}
SKIPPED = {"name": "c", "skip_reason": "Dependency not found on PyPI and could not be audited: c (1)"}


@pytest.mark.parametrize(
    ("packages", "line"),
    [
        ([SOUND], ""),
        ([SOUND, WEAK], "audit: b 2: CVE-1, mended in 3\n"),
        ([SOUND, SKIPPED], "audit: 1 of 2 packages could not be audited (c); nothing is known of them, "),
        ([], "audit: 0 of 0 packages could not be audited"),
        (None, "audit: nothing could be audited: pip-audit gave no list; "),
    ],
)
def test_only_what_was_audited_is_sound(packages, line):
    given = "" if packages is None else json.dumps({"dependencies": packages})
    done = subprocess.run([sys.executable, SCRIPT], input=given, capture_output=True, text=True, check=False)
    assert done.returncode == bool(line)
    assert done.stderr.startswith(line)
    assert done.stderr.count("\n") == bool(line)


def test_the_lock_asks_for_packages_of_nvidia_on_linux_only():
    lines = (REPOSITORY / "envs/requirements.lock").read_text().splitlines()
    pins = [Requirement(line.rstrip(" \\")) for line in lines if line[:1].isalpha()]

    def installed(**system):
        return {pin.name for pin in pins if pin.marker is None or pin.marker.evaluate(system)}

    on_linux = installed(sys_platform="linux", platform_system="Linux", platform_machine="x86_64")
    on_a_mac = installed(sys_platform="darwin", platform_system="Darwin", platform_machine="arm64")
    for_gpus = {name for name in on_linux if re.match("nvidia-|cuda-|triton$", name)}
    assert for_gpus
    assert "torch" in on_a_mac
    assert not on_a_mac & for_gpus
