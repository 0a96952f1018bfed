"""Continue in a results folder that an earlier release wrote, without repeating finished work or losing its tables.

A record of an earlier format is completed from the description of the planned job, so a folder cannot be converted on
its own. The first run stores the completed record, which upgrades each result once.
"""

import csv
import filecmp
import re
import shutil
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import replace
from functools import cache
from itertools import count
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from supcore import __version__
from supcore.attack.options import DECIDED_ERROR, MOST_FURTHER_STEPS, MULTISTART_STEPS
from supcore.errors import file_errors
from supcore.networks.registry import is_onnx_file, is_own
from supcore.utils.cache.hashing import SCRATCH, HashCache
from supcore.utils.cache.record import Hashes, Record
from supcore.utils.cache.restore import Copy
from supcore.utils.cache.result import Result
from supcore.utils.files import read_json, sha256, write_json
from supcore.utils.files.package_files import resolve_path
from supcore.utils.imports.source_files import own_sources
from supcore.utils.runtime.fingerprint import fingerprint_of
from supcore.utils.runtime.provenance import read_provenance
from supcore.workflow.kinds.job_networks import networks_of
from supcore.workflow.kinds.pair_hashes import read_pairs, selection_of

# The parts of a results folder that every upgrade regenerates. SUPs and weights are archived by the result cache.
_REGENERATED = ("tables", "figures", "leaderboard", "leaderboard.json")
_FORMAT = 3  # or an earlier one
# What releases that did not record these settings have used.
_UNRECORDED: dict[str, Any] = {"difference": None, "threads": 1, "metrics": [], "store_clean": False}
# Signs of code whose `eval()` computes from its weights, or that may write into what a GPU would have copied.
_HABITS = re.compile(r"def (train|eval)\(self|loralib|levit|tiny_?vit|\.cuda\(|\.to\(.cuda", re.IGNORECASE)


# ---- tables and checkpoints ------------------------------------------------------------------------------------------
def keep_earlier_tables(folder: Path, planned: Iterable[Result], *, dry_run: bool) -> str | None:
    """Copy the tables, figures and leaderboard to ``replaced_VERSION`` if a run will replace those of another release.

    Args:
        folder: the results folder.
        planned: the results that the run will compute.
        dry_run: return the message without copying anything.

    Returns:
        A message for the user, or None if nothing needs to be copied.

    Raises:
        SupError: the copy cannot be written.
    """
    releases = {}
    for result in planned:
        files = _regenerated_files(folder, result)
        release = _release_of(result) if files else __version__
        if release != __version__:
            releases.update(dict.fromkeys(files, release))
    if not releases:
        return None

    release = releases[max(releases, key=lambda file: (folder / file).stat().st_mtime)]
    # An existing copy is never changed. It may predate further runs of that release, and a new one is then needed.
    for number in count(1):
        copy = folder / (f"replaced_{release}" if number == 1 else f"replaced_{release}_{number}")
        if not copy.exists():
            break
        same, _, _ = filecmp.cmpfiles(folder, copy, releases, shallow=False)
        if len(same) == len(releases):
            return None
    if not dry_run:
        _copy_regenerated(folder, copy)
    copies = f"Copies {'would be' if dry_run else 'are'} kept in {copy}"
    return f"This run replaces tables or figures that supcore {release} wrote. {copies}"


def _regenerated_files(folder: Path, result: Result) -> list[Path]:
    """Return a result's existing files among the tables, figures and leaderboard, relative to the results folder."""
    files = []
    for paths in result.outputs.values():
        for file in map(Path, paths):
            if file.is_file() and any(file.is_relative_to(folder / part) for part in _REGENERATED):
                files.append(file.relative_to(folder))
    return files


def _release_of(result: Result) -> str:
    """Return the release that wrote a result, in a form that is safe in a file name. Default to the current one."""
    try:
        release = str(read_json(result.record_file)["versions"]["supcore"])
    except OSError, ValueError, KeyError, TypeError:
        return __version__
    return re.sub(r"[^\w.+]", "_", release)


def _copy_regenerated(folder: Path, copy: Path) -> None:
    """Copy the tables, figures and leaderboard into the new folder ``copy``, which appears only when it is complete."""
    with (
        file_errors(f"{copy}: cannot be written", "make the results folder writable"),
        TemporaryDirectory(prefix=".replaced.", dir=folder) as temporary,
    ):
        unfinished = Path(temporary, "copy")
        unfinished.mkdir()
        for part in _REGENERATED:
            if (folder / part).is_dir():
                shutil.copytree(folder / part, unfinished / part)
            elif (folder / part).exists():
                shutil.copy2(folder / part, unfinished)
        unfinished.rename(copy)


def unusable_checkpoints(shared: str) -> list[Path]:
    """Return the checkpoints of format 0. They cannot be resumed, because their steps were rounded differently."""
    return sorted(Path(shared, "checkpoints").glob("*.pt"))


# ---- records ---------------------------------------------------------------------------------------------------------
def record_without_fingerprint(result: Result, contents: HashCache, file: Path | None) -> Record | None:
    """Derive a record from a metadata file of formats 0 to 3. Unrecorded settings are assumed to be the current ones.

    Args:
        result: the result, as the planned job describes it.
        contents: the cache of file hashes.
        file: an archived copy of the metadata file; None for the result's own.

    Returns:
        The record, or None if the metadata file is missing or damaged.
    """
    if not result.has_provenance:
        return _of_download(result, contents) if file is None and result.kind.name.startswith("downloaded") else None
    try:
        provenance = read_provenance(file or result.record_file)
        return None if "fingerprint" in provenance else _of_provenance(result, provenance, contents, file)
    except OSError, ValueError, KeyError, TypeError, AttributeError:
        return None


def earlier_downloads(result: Result, present: Record) -> Iterator[Copy]:
    """Yield the download behind fine-tuned weights, if a release up to 0.7.0 stored it under the name of these."""
    folder = Path(result.name).parent
    earlier = Path(f"{folder}.checkpoint")
    if Path(result.name).name != "pretrained.checkpoint" or not earlier.is_file():
        return
    digest = sha256(earlier)
    if digest.startswith(_expected_hash(result)):
        record = SCRATCH / "earlier" / f"{digest}.json"
        write_json(record, {"fingerprint": replace(present, outputs={"files": [digest]}).stored_form()})
        yield Copy(earlier.parent, {str(result.record_file): str(record), result.name: str(earlier)}, is_foreign=True)


def _expected_hash(download: Result) -> str:
    """How the hash of a download begins, as far as that is known."""
    return str(download.params.get("own_content") or download.places.get("places", {}).get("sha256") or "")


def current_record(result: Result, record: Record) -> Record:
    """Convert a record of format 5 in place, and return it. Records of later formats are unchanged.

    In format 5, clean predictions were an input, and the overlap of frames belonged to the stage of tables.
    """
    if record.format != 5:
        return record
    if "predictions" in record.inputs and "predictions" not in result.inputs:
        for errors, digest in zip(result.followed, record.inputs.pop("predictions"), strict=False):
            with suppress(OSError, ValueError, LookupError):
                clean = read_json(Path(errors).with_suffix(".json"))["fingerprint"]
                if clean["outputs"]["predictions"] != [digest]:
                    record.settings["clean predictions"] = digest
        record.opened = result.kind.opened(result) | record.opened
    if result.rule.endswith("overlap") and record.settings.get("versions", {}).get("tables") == 8:
        record.settings["versions"] = {}
    return record


def sources_of_job(result: Result, file: Path | None) -> list[str]:
    """Return the paths that a result's job read its source files from. Records up to 0.14.0 do not list them."""
    try:
        return result.kind.source_paths(read_provenance(file or result.record_file)["settings"]["params"])
    except OSError, ValueError, KeyError, TypeError, AttributeError:
        return []


def accept_finished_sup(result: Result, record: Record, file: Path) -> None:
    """Update in place the record of a ``multistart`` SUP that is finished, although the planned job has another limit.

    Args:
        result: the result, as the planned job describes it.
        record: the record in the metadata file.
        file: the metadata file, next to the history.
    """
    attack = record.settings.get("attack", {})
    planned = result.params.get("attack", {})
    if attack.get("step_rule") != "multistart" or planned.get("steps") is not None:
        return
    with suppress(OSError, ValueError, LookupError, TypeError, csv.Error):
        settings = read_json(file)["settings"]
        with file.with_name("history.csv").open(encoding="utf-8", newline="") as stream:
            rows = list(csv.DictReader(stream))

        # 144 steps were the default up to 0.13.0, and for targeted SUPs up to 0.14.0. Later releases record the effort.
        is_former_default = attack.get("steps") == MULTISTART_STEPS and "effort" not in settings
        is_decided = max(float(row["d1_ground_truth"] or row["d1_clean"]) for row in rows) > DECIDED_ERROR
        if is_former_default and (is_decided or "target" in attack):
            attack["steps"] = None

        # An attack that has ended by itself is the same under every limit that leaves room for its steps.
        has_ended = settings.get("convergence") in ("decided", "converged")
        if has_ended and int(rows[-1]["step"]) - MULTISTART_STEPS <= planned.get("continued_steps", MOST_FURTHER_STEPS):
            attack.pop("continued_steps", None)
            if "continued_steps" in planned:
                attack["continued_steps"] = planned["continued_steps"]


def _of_download(result: Result, contents: HashCache) -> Record | None:
    """Downloads had no record, and their address may be dead by now. One is kept unless its hash is known to differ."""
    if result.unfinished_mark.exists() or not (contents.of(result.name) or "").startswith(_expected_hash(result)):
        return None
    return replace(result.present(contents), format=_FORMAT)


def _of_provenance(result: Result, provenance: Mapping[str, Any], contents: HashCache, copy: Path | None) -> Record:
    params = provenance["settings"]["params"]
    present = result.present(contents)
    record = replace(present, settings=_settings(provenance["settings"], present.settings), sources=[], format=_FORMAT)
    record.inputs = _inputs(result, provenance, present.inputs, contents)
    for name, files in _by_name(provenance["artifacts"]).items():
        if name != "manifest":  # which was written again when its pairs moved
            record.outputs[name] = [file.get("sha256") for file in files]
    if "weights" in record.outputs:
        place = str(copy.with_name(Path(result.name).name)) if copy else result.name
        record.outputs["weights"] = [_todays_hash(record.outputs["weights"][0], place, result.name, contents)]

    # Several rules make weights, SUPs and manifests. In a module, their names may have a prefix.
    shorter, longer = sorted([provenance["settings"]["rule"], result.rule], key=len)
    if shorter not in longer and result.outputs.keys() & {"weights", "sup", "manifest"}:
        record.settings["rule"] = provenance["settings"]["rule"]
    if result.kind.is_listing:
        record.settings["pairs"] = contents.of(result.name)
        if "entry" in params:
            record.selection = selection_of(params["entry"], params["layout_options"], result.wildcards["split"])
    _mark_corrections(result, record, str(provenance["versions"]["supcore"]))
    return record


def _settings(stored: Mapping[str, Any], present: Mapping[str, Any]) -> dict[str, Any]:
    """The stored params under today's names."""
    has_versions = "versions" in stored["params"]
    # Up to 0.2.0, results had hashes of the code, and are those of the first version of each stage.
    params = fingerprint_of(_UNRECORDED | {"versions": []} | stored["params"])
    settings = {name: params.get(name, value) for name, value in present.items()}
    settings["wildcards"] = {name: stored["wildcards"].get(name, value) for name, value in present["wildcards"].items()}
    if has_versions:
        return settings

    for name, value in settings.items():
        settings[name] = _with_todays_code(value, present[name])
    if "training" in settings:  # 0.1.0 lacks these two
        settings["training"] = {"batch_norm_groups": 1, "zero_is_truth": False} | settings["training"]
    if isinstance(settings.get("content"), list):
        settings["content"] = settings["content"][0]
    if "own_code" in settings:
        settings["own_code"] = present["own_code"]
    return settings


def _with_todays_code(stored: Any, present: Any) -> Any:
    """The descriptions of networks without the hashes of their code up to 0.2.0, which cannot be compared."""
    if isinstance(stored, list) and isinstance(present, list) and len(stored) == len(present):
        return list(map(_with_todays_code, stored, present, strict=True))
    if not (isinstance(stored, dict) and isinstance(present, dict) and "architecture" in stored):
        return stored
    network = {name: value for name, value in stored.items() if name != "code"}
    if "code" in present:
        network["code"] = present["code"]
    return network


def _by_name(files: Mapping[str, Any]) -> dict[str, list[Any]]:
    """Files that a provenance calls ``weights[0]`` and ``weights[1]``, as a list under ``weights``."""
    lists: dict[str, list[Any]] = {}
    for key in sorted(files, key=lambda key: (len(key), key)):
        lists.setdefault(key.partition("[")[0], []).append(files[key])
    return lists


def _inputs(result: Result, provenance: Mapping[str, Any], present: Hashes, contents: HashCache) -> Hashes:
    """The stored hashes of the inputs that the job has today."""
    stored = _by_name(provenance["inputs"])
    params = provenance["settings"]["params"]
    changed_pairs = params.get("images", params.get("changes"))  # a hash for each split that is not as first listed
    inputs: Hashes = {}
    pairs: list[str] = []
    for name, hashes in present.items():
        if name not in stored:
            # Up to 0.2.0, inputs had other names. Later, a job lacked an input only if it was made without it.
            inputs[name] = [] if "versions" in params or name == "start" else [None] * len(hashes)
            continue
        inputs[name] = [file.get("sha256") for file in stored[name]]
        for number, (file, path) in enumerate(zip(stored[name], result.inputs[name], strict=False)):
            if contents.readers.get(path) is read_pairs:
                inputs[name][number] = _pairs(file, path, changed_pairs, contents)
                pairs.append(inputs[name][number] or "")
            elif path.endswith(".safetensors"):
                inputs[name][number] = _todays_hash(file.get("sha256"), path, path, contents)
    if "start" in stored and "start" not in present:
        inputs["start"] = [None]
    for change in changed_pairs or ():
        if not any(digest.startswith(change) for digest in pairs):
            inputs["earlier pairs"] = [change]
    return inputs


def _todays_hash(stored: str | None, path: str, original: str, contents: HashCache) -> str | None:
    """Today's hash of weights that have a stored SHA-256. It leaves out the path of a user's network."""
    now = contents.of(path, stands_for=original)
    return now if now not in (None, stored) and Path(path).is_file() and sha256(path) == stored else stored


def _pairs(file: Mapping[str, str], path: str, changed_pairs: list[str] | None, contents: HashCache) -> str | None:
    """The hash of the pairs behind a manifest when a job read it. ``path`` is the manifest that it would read today."""
    now = contents.of(path) or ""
    if any(map(now.startswith, changed_pairs or ())):
        return now
    manifest = Path(path).parents[1].joinpath(*Path(file["path"]).parts[-2:])  # the data set may have been renamed
    with suppress(OSError, ValueError, KeyError):
        first = read_json(manifest.with_suffix(".contents"))
        if changed_pairs is not None:
            return str(first["digest"] + first.get("ways", now[64:]))
    # Nothing tells of the images but their names.
    if not now or not Path(path).is_file():
        return None if not now else file["sha256"]
    return now if sha256(path) == file["sha256"] else file["sha256"]


def _mark_corrections(result: Result, record: Record, release: str) -> None:
    """Note which users' networks the release may have run wrongly, since it had no version for that.

    Their errors are measured again. SUPs and weights take hours and were right for most networks, so they get a doubt.
    """
    names = [network["architecture"] for network in networks_of(result)]
    corrected = [name for name in names if _was_corrected(name, release)]
    if corrected and result.outputs.keys() & {"weights", "sup"}:
        record.doubt = f"was made by version {release}, which ran some networks like {corrected[0]} wrongly"
    elif corrected:
        stage = "onnx" if is_onnx_file(corrected[0]) else "modules"
        record.settings["versions"] = record.settings["versions"] | {stage: 0}
    if result.rule.endswith("untrained_weights") and re.search(r"\bload\w*\(", _source(names[0])):
        record.inputs["files that its code has read unseen"] = [None]


def _was_corrected(name: str, release: str) -> bool:
    if is_onnx_file(name):
        file = Path(resolve_path(name))
        return release != "0.6.0" or (file.is_file() and _has_instance_norm(file))
    source = _source(name)
    if _HABITS.search(source):
        return True
    if release == "0.6.0" or not source:
        return False
    if release != "0.6.0.dev0":  # the first release that took plain modules
        return "image_mean" in source
    is_subclass = re.search(rf"class {re.escape(name.rpartition(':')[2])}\((?![\w.]*Module\))", source)
    return not is_subclass or "supcore" not in source


@cache
def _has_instance_norm(file: Path) -> bool:
    return b"InstanceNormalization" in file.read_bytes()


def _source(name: str) -> str:
    files = own_sources(name) if is_own(name) else ()
    return "\n".join(file.read_text(encoding="utf-8", errors="replace") for file in files)
