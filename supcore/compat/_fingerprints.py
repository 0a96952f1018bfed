"""Read the fingerprint of a result from a record of 0.7.0, or from the provenance of an earlier release."""

import re
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from dataclasses import replace
from functools import cache
from pathlib import Path
from typing import Any

from supcore.networks.registry import is_onnx_file, is_own
from supcore.utils._cache.hashing import SCRATCH, HashCache
from supcore.utils._cache.kind import Kind
from supcore.utils._cache.record import Hashes, Record
from supcore.utils._cache.restore import Copy
from supcore.utils._cache.result import Result
from supcore.utils.files import read_json, sha256, write_json
from supcore.utils.files.package_files import resolve_path
from supcore.utils.imports.source_files import own_sources
from supcore.utils.runtime.fingerprint import fingerprint_of
from supcore.utils.runtime.provenance import read_provenance
from supcore.workflow._kinds.base import networks_of
from supcore.workflow._kinds.manifests import read_pairs, selection_of

_FORMAT = 3  # or an earlier one
# What releases that did not record these settings have used.
_UNRECORDED: dict[str, Any] = {"difference": None, "threads": 1, "metrics": [], "store_clean": False}
# Signs of code whose `eval()` computes from its weights, or that may write into what a GPU would have copied.
_HABITS = re.compile(r"def (train|eval)\(self|loralib|levit|tiny_?vit|\.cuda\(|\.to\(.cuda", re.IGNORECASE)


def read_earlier_record(
    todays: Callable[..., Record | None], kind: Kind, result: Result, contents: HashCache, file: Path | None = None
) -> Record | None:
    """Adapts ``StereoKind.read``. What an earlier release has not recorded is taken to be as it is today."""
    record = todays(kind, result, contents, file)
    if record is not None:
        return _of_format_5(result, record) if record.format == 5 else record
    if not result.has_provenance:
        return _of_download(result, contents) if file is None and kind.name.startswith("downloaded") else None
    try:
        provenance = read_provenance(file or result.record_file)
        return None if "fingerprint" in provenance else _of_provenance(result, provenance, contents, file)
    except (OSError, ValueError, KeyError, TypeError, AttributeError):
        return None


def offer_earlier_download(
    todays: Callable[..., Iterator[Copy]], kind: Kind, result: Result, present: Record, *others: Any, **options: Any
) -> Iterator[Copy]:
    """Adapts ``StereoKind.further_copies``. Up to 0.7.0, the checkpoint behind fine-tuned weights had their name."""
    yield from todays(kind, result, present, *others, **options)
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


def _of_format_5(result: Result, record: Record) -> Record:
    """Clean predictions were an input then, and the overlap of frames belonged to the stage of tables."""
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


def _of_download(result: Result, contents: HashCache) -> Record | None:
    """Downloads had no record, and their address may be dead by now. One is kept unless its hash is known to differ."""
    if result.unfinished_mark.exists() or not (contents.of(result.name) or "").startswith(_expected_hash(result)):
        return None
    return replace(result.present(contents), format=_FORMAT)


def _of_provenance(result: Result, provenance: Mapping[str, Any], contents: HashCache, copy: Path | None) -> Record:
    params = provenance["settings"]["params"]
    present = result.present(contents)
    record = replace(present, settings=_settings(provenance["settings"], present.settings), format=_FORMAT)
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
        return list(map(_with_todays_code, stored, present))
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
