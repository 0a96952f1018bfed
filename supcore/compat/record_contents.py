"""Translate what Snakemake has recorded about a result of an earlier release.

Snakemake runs a job again if its params or inputs differ from those that it has recorded. Earlier releases had others
for the same results.
"""

import re
from ast import literal_eval
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from supcore.utils.files import read_json
from supcore.utils.imports import code_of
from supcore.utils.runtime.provenance import read_provenance
from supcore.workflow.planning.recipes import in_order

# Params that decide nothing: hashes of the library's code, alone or in a list, and places of unfinished work or caches.
_PART = r"'(?:(?:supcore|workflow_scripts)/[\w./-]+ )?[0-9a-f]{16}'"
_DROPPED = re.compile(rf"{_PART}|\[{_PART}(?:, {_PART})*\]|'[^']*/(?:checkpoints|cells)/[^']*'")
# The hash of a network's code, which follows its architecture, and the hash of a user's own layout or study.
_NETWORK = re.compile(r"('architecture': '([^']*)'(?:(?!'architecture').)*?), 'code': '[^']*'")
_OWN_CODE = re.compile(r"(?<!: )'([\w.]+) [0-9a-f]{16}'")
_OWN_FILE = re.compile(r"\[('[0-9a-f]{64}'), (?:True|False)\]")
# Params that jobs of format 0 do not have.
_LATER = re.compile(r"\[\]|'[0-9a-f]{64}'|'[^']*/checkpoints/\w+/.*")
# Caches and files of the configuration are no inputs any more, nor are clean predictions of training pairs.
_NO_INPUT = re.compile(r"^(?:config|resources)/|/cache/[^/]+/[^/]+$|/clean/[^/]+/[^/]+/[^/]+/[^/]+\.npy$")
_ATTACK = ("batch", "steps", "step_rule", "momentum", "checkpoint_every", "alpha", "selection", "snapshot_steps")
# The versions of the code, as releases since 0.3.0 have recorded them. The key `names` may follow them.
_VERSIONS = re.compile(r"""\['\w+ \d+'(?:, '\w+ \d+')*(?:, ["']names .*)?\]""")
# The entries of today's param `settings`. Up to 0.3.0, each was a param of its own, which Snakemake recorded without
# its name.
_SETTINGS = ("device", "deterministic", "threads", "seed", "image_size", "batch", "metrics")
_CHECKPOINTS = re.compile(r", 'checkpoint_every': \d+|'checkpoint_every': \d+, ")
# Names and places of downloaded files.
_PLACE = re.compile(r"'(?![0-9a-f]{64}')[^']*'")


def todays_record(output: Path, record: Mapping[str, Any], today: Mapping[str, Any]) -> dict[str, Any]:
    """The entries of Snakemake's record about a result that a job of today would have written in another way.

    Args:
        output: path of the result.
        record: a record with the entries ``rule``, ``params`` and ``input``.
        today: the ``versions`` and ``settings`` among the rule's params of today, as far as it has them.
    """
    changes = _changes(output, record["rule"], record["params"], record.get("input") or [], today)
    checksums = changes.pop("input_checksums", {})
    if checksums:
        changes["input_checksums"] = checksums | (record.get("input_checksums") or {})
    if changes.get("params"):
        changes["params"] = sorted(changes["params"])
    differing = {name: value for name, value in changes.items() if value != record.get(name)}
    return differing | {"code": None} if differing else {}


def _changes(output: Path, rule: str, params: list[str], inputs: list[str], today: Mapping[str, Any]) -> dict[str, Any]:
    """Entries of a record as a job of today would have written them."""
    changes: dict[str, Any] = {}
    versions = today.get("versions")
    if versions and not any(_VERSIONS.fullmatch(param) for param in params):
        if "figures" in " ".join(versions):  # figures of these releases are made again
            return {}
        changes = _with_versions(rule, output, params, inputs, versions)
        if changes["params"] is None:
            return changes
        params = changes["params"]
        inputs = changes["input"] or []

    if today.get("settings") and not any(param.startswith("{'device': ") for param in params):
        made = _provenance(rule, output)
        params = _with_settings(params, made, today["settings"])
        changes["input_checksums"] = _checksums(made)
        changes["params"] = params
    if rule == "index_dataset" and len(params) > 2:
        # Where the pairs were and how they were chosen. Today's job asks whether they have changed since.
        changes["params"] = [*filter(_VERSIONS.fullmatch, params), "''"]
    elif rule in ("download_weights", "download_sup"):
        changes["params"] = [param for param in params if not _PLACE.fullmatch(param)]
    elif rule == "train_sup":
        changes["params"] = [_without_checkpoints(param) for param in params]
    elif rule in ("train_stereo", "finetune_stereo", "render_scenes"):
        changes["params"] = [_in_order(_without_checkpoints(param)) for param in params]
    if any(_NO_INPUT.search(path) for path in inputs):
        changes["input"] = [path for path in inputs if not _NO_INPUT.search(path)]
    return changes


def _with_versions(
    rule: str, output: Path, params: list[str], inputs: list[str], versions: Sequence[str]
) -> dict[str, Any]:
    """The record of a release up to 0.2.0, with versions of the code in place of its hashes."""
    kept_inputs: list[str] | None = [path for path in inputs if not _NO_INPUT.search(path)]
    if any("/from-" in path for path in inputs):  # the inputs of the transfer table, which has other inputs today
        kept_inputs = None
    params_of_format_0 = None
    if rule == "train_sup":
        params_of_format_0 = _params_of_format_0(params, output.with_name("sup.json"))
    if params_of_format_0:
        params = params_of_format_0
        kept_inputs = None
    elif not any(map(_LATER.fullmatch, params)):  # format 0, whose params had other forms
        return {"params": None, "input": None}
    kept = {_OWN_FILE.sub(r"\1", param) for param in params if not _DROPPED.fullmatch(param)}
    kept = {_OWN_CODE.sub(lambda match: repr(code_of(match[1])), _NETWORK.sub(_network, param)) for param in kept}
    # Results of these releases are those of the first version of each stage.
    first = [f"{stage.split()[0]} 1" for stage in versions]
    return {"params": sorted({*kept, repr(first)}), "input": kept_inputs}


def _with_settings(params: list[str], made: Mapping[str, Any], today: Mapping[str, Any]) -> list[str]:
    """The params with a single one, ``settings``, in place of one param for each setting.

    Args:
        params: the params as Snakemake has recorded them.
        made: provenance of the result, which has the names.
        today: the param ``settings``, whose names and order count.
    """
    try:
        named = made["settings"]["params"]
    except (KeyError, TypeError):
        return params
    # Releases that did not record these had one thread and no further metrics.
    settings = {name: named.get(name, {"threads": 1, "metrics": []}.get(name)) for name in today}
    single = {repr(value) for value in settings.values()}
    single |= {repr(named[name]) for name in _SETTINGS if name in named}
    others = {repr(value) for name, value in named.items() if name not in _SETTINGS}
    kept = [param for param in params if param not in single or param in others]
    return sorted([*kept, repr(settings)])


def _without_checkpoints(param: str) -> str:
    """Options without ``checkpoint_every``, unless the best of all checkpoints is kept."""
    return param if "'selection': 'best'" in param else _CHECKPOINTS.sub("", param)


def _in_order(param: str) -> str:
    """The options of a training or a rendered split with sorted keys; other params as they are."""
    if not param.startswith("{") or param.startswith(("{'device': ", "{'precision': ")):
        return param
    return repr(in_order(literal_eval(param)))


def _provenance(rule: str, output: Path) -> dict[str, Any]:
    """The provenance beside a result; empty if it cannot be read."""
    name = output.name.split(".")[0].removesuffix("_predictions")
    if rule in ("train_sup", "search_stripes"):
        name = "sup"
    elif rule == "draw_scenes":
        name = "scenes"
    try:
        return read_provenance(output.with_name(f"{name}.json"))
    except (OSError, ValueError, KeyError, TypeError, AttributeError):
        return {}


def _checksums(made: Mapping[str, Any]) -> dict[str, str]:
    """Hashes of the inputs of a result. Snakemake itself has not recorded hashes of large files."""
    checksums = {}
    for file in made.get("inputs", {}).values():
        if "sha256" in file:
            checksums[file["path"]] = f"sha256:{file['sha256']}"
    return checksums


def _network(match: re.Match[str]) -> str:
    """The description of a network, with today's hash of the code if it is a user's own."""
    return f"{match[1]}, 'code': {code_of(match[2])!r}" if ":" in match[2] else match[1]


def _params_of_format_0(params: Sequence[str], provenance: Path) -> list[str] | None:
    """The params of a SUP of format 0, as later releases would have recorded them; None for other formats."""
    try:
        if "attack" in read_json(provenance)["settings"]["params"]:
            return None
        named = read_provenance(provenance)["settings"]["params"]
        attack = {name: named["attack"][name] for name in _ATTACK if name in named["attack"]}
        common = [named[name] for name in ("device", "deterministic", "seed", "image_size")]
    except (OSError, ValueError, KeyError, TypeError, AttributeError):
        return None
    # In format 0, all SUPs had one thread, no stored predictions and no changed images.
    return [*map(repr, (*common, 1, False, [], attack)), *(p for p in params if p.startswith("[{'precision'"))]
