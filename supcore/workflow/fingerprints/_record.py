"""Compare the record beside a result with what its job would be made from today."""

import os
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import asdict, dataclass, field, replace
from itertools import zip_longest
from pathlib import Path
from typing import Any

from supcore.data.manifest import StereoSample
from supcore.earlier.adapters import adapted_by
from supcore.errors import SupError
from supcore.files import read_json, write_json
from supcore.imports.opened_files import opened_files
from supcore.imports.own_sources import source_of
from supcore.networks.registry import is_own
from supcore.running.fingerprint import differences, fingerprint_of
from supcore.workflow.fingerprints._contents import Contents, names_in

# Params that say where a job finds and keeps things. All others decide its result.
PLACES = ("places", "checkpoint", "checkpoint_every", "clean", "kept", "command")
FORMAT = 7
UNLISTED = "cannot be listed"  # in place of the hash of pairs

Files = dict[str, list[str]]  # the inputs or outputs of a job, by their names in its rule
Hashes = dict[str, list[str | None]]  # of such files; None if a file was missing, or if nothing tells


@dataclass
class Record:
    """The entry ``fingerprint`` in the JSON file beside a result.

    Attributes:
        settings: the wildcards and params that decide the result.
        inputs: the contents that it was made from.
        outputs: its own contents.
        opened: the hashes of the files that a user's code has read, by their paths.
        selection: for a list of pairs, how they were chosen. This is compared only while their data set is absent.
        origins: how its inputs were made, in case their own records are lost: for the hash of each job's settings, the
            hashes of the user's files that the job has read.
        touched: whether the user has declared all this by ``--touch``, and no job has made the result so.
        doubt: why the result may not be what the record says. Every run repeats this.
        format: the number of this format.
    """

    settings: dict[str, Any]
    inputs: Hashes
    outputs: Hashes = field(default_factory=dict)
    opened: dict[str, str] = field(default_factory=dict)
    selection: dict[str, Any] = field(default_factory=dict)
    origins: dict[str, dict[str, str]] = field(default_factory=dict)
    touched: bool = False
    doubt: str = ""
    format: int = FORMAT


def files_by_name(files: Any) -> Files:
    """The paths in one of Snakemake's lists. Files without a name come first there, and are called ``files``."""
    named = {}
    for name, value in files.items():
        named[name] = [value] if isinstance(value, str) else list(value)
    unnamed = list(files)[: len(files) - sum(map(len, named.values()))]
    return {"files": unnamed} | named if unnamed else named


def hashes_by_path(files: Files, hashes: Hashes) -> dict[str, str | None]:
    """The hash of each of a job's inputs or outputs."""
    by_path: dict[str, str | None] = {}
    for name, paths in files.items():
        by_path.update(zip(paths, hashes.get(name, []), strict=False))
    return by_path


class Result:
    """The outputs of one job, with all that decides them. The planner and the job itself describe it alike.

    Args:
        rule: the name of its rule.
        wildcards: their values by name.
        params: their values by name.
        inputs: their paths.
        outputs: their paths.

    Attributes:
        name: the path of its first output.
        places: the param of that name.
        clean_errors: the input of that name. It does not count, since it follows from the other inputs and settings.
        record_file: the output ``provenance`` or, if the rule has none, a hidden file beside the first output.
    """

    def __init__(
        self, rule: str, wildcards: Mapping[str, str], params: Mapping[str, Any], inputs: Files, outputs: Files
    ) -> None:
        self.rule = rule
        self.wildcards = dict(wildcards)
        self.params = {name: value for name, value in params.items() if name not in PLACES}
        if isinstance(self.params.get("settings"), dict):
            self.params = self.params.pop("settings") | self.params
        self.inputs = {name: paths for name, paths in inputs.items() if paths and _counts(name, paths)}
        if self.lists_pairs:  # its inputs only bring the pairs that it is judged by
            self.inputs = {}
        self.outputs = {name: paths for name, paths in outputs.items() if paths and name != "provenance"}
        self.places = params.get("places", {})
        self.clean_errors = inputs.get("clean_errors", [])
        self.has_provenance = "provenance" in outputs
        self.name = next(paths[0] for paths in outputs.values() if paths)
        hidden = Path(self.name).with_name(f".{Path(self.name).name}.json")
        self.record_file = Path(outputs["provenance"][0]) if self.has_provenance else hidden

    @property
    def files(self) -> list[str]:
        """The paths of its outputs, without the record."""
        files = []
        for paths in self.outputs.values():
            files += paths
        return files

    @property
    def unfinished_mark(self) -> Path:
        """A file that exists while the job writes outputs which have no record yet."""
        return self.record_file.with_name(f".{self.record_file.name.lstrip('.')}.begun")

    @property
    def lists_pairs(self) -> bool:
        """Whether it is the manifest of a data set on disk."""
        return self.params.keys() >= {"entry", "layout_options"}

    @property
    def hashed_setting(self) -> str:
        """The name of the setting that has the hash of a user's pairs or file, and is None while these are absent."""
        if self.lists_pairs:
            return "pairs"
        return "content" if "file" in self.places else "own_content"

    @property
    def networks(self) -> list[dict[str, Any]]:
        """The descriptions of the networks that its job builds."""
        return list(_networks_in(self.params))

    # ---- today ----

    def present(self, contents: Contents) -> Record:
        """What the job would be made from now, without its outputs."""
        settings = self.params | {"wildcards": self.wildcards}
        selection = {}
        if self.lists_pairs:
            selection = selection_of(settings.pop("entry"), settings.pop("layout_options"), self.wildcards["split"])
            settings["pairs"] = self._listed_pairs(contents)
        hashes = {name: list(map(contents.of, paths)) for name, paths in self.inputs.items()}
        return Record(fingerprint_of(settings), hashes, selection=selection)

    def _listed_pairs(self, contents: Contents) -> str | None:
        try:
            rows = contents.listing(self.name, self.params)
        except SupError:  # the job says why
            return UNLISTED
        return None if rows is None else contents.of_pairs([StereoSample(**row) for row in rows], self.name)

    def output_hashes(self, contents: Contents, copies: Mapping[str, str] | None = None) -> Hashes:
        """The contents of the outputs, or of their ``copies``."""
        hashes: Hashes = {}
        for name, paths in self.outputs.items():
            hashes[name] = []
            for path in paths:
                place = copies[path] if copies else path
                if name == "images" and "manifest" in self.outputs:  # which has their contents
                    hashes[name].append(f"{len(names_in(place))} files" if Path(place).is_dir() else None)
                else:
                    hashes[name].append(contents.of(place, stands_for=path))
        if hashes.get("manifest") == [None] and any(hashes.get("images", ())) and Path(self.name).exists():
            hashes["manifest"] = ["lists other images"]
        return hashes

    def opened_hashes(self) -> dict[str, str]:
        """What the code of its networks has read in this process, by paths that stay right when folders move."""
        hashes = {}
        # An evaluation whose errors were all measured before builds no network.
        if len(self.clean_errors) == len(self.networks) == 1:
            with suppress(OSError, ValueError, KeyError, TypeError):
                hashes = dict(read_json(Path(self.clean_errors[0]).with_suffix(".json"))["fingerprint"]["opened"])
        for network in self.networks:
            for file, digest in opened_files(network["architecture"]).items():
                hashes[self._portable(file)] = digest
        return hashes

    def _portable(self, file: Path) -> str:
        for beginning, folder in [*self._code_folders(), ("", Path.cwd())]:
            if file.is_relative_to(folder):
                return f"{beginning}{file.relative_to(folder)}"
        return str(file)

    def opened_path(self, name: str) -> str:
        """Where a file of :meth:`opened_hashes` is today."""
        for beginning, folder in self._code_folders():
            if name.startswith(beginning):
                return os.path.relpath(folder / name.removeprefix(beginning))
        return name

    def _code_folders(self) -> Iterator[tuple[str, Path]]:
        for number, network in enumerate(self.networks):
            source = source_of(network["architecture"]) if is_own(network["architecture"]) else None
            if source is not None:
                yield f"<network {number}>/", source.absolute().parent

    # ---- the record ----

    @adapted_by("_fingerprints.read_earlier_record")
    def recorded(self, contents: Contents, file: Path | None = None) -> Record | None:
        """Its record, or a copy of that in another ``file``; None if it is missing or damaged."""
        try:
            return Record(**read_json(file or self.record_file)["fingerprint"])
        except (OSError, ValueError, KeyError, TypeError):
            return None

    def write(self, record: Record) -> None:
        """Put a record beside the finished result. The rest of its provenance stays, and so does the file's age."""
        content = {}
        with suppress(OSError, ValueError, TypeError):
            content = dict(read_json(self.record_file))
        existing = next(filter(os.path.exists, [str(self.record_file), *self.files]))
        status = Path(existing).stat()
        write_json(self.record_file, content | {"fingerprint": stored_form(record)})
        os.utime(self.record_file, ns=(status.st_atime_ns, status.st_mtime_ns))

    # ---- the comparison ----

    def changes(self, recorded: Record, present: Record, contents: Contents, *, settings: bool = True) -> list[str]:
        """Each file and, if ``settings`` count, each setting that is not as in the record. Absent is not changed."""
        if not settings:
            recorded = replace(recorded, settings=present.settings, opened={})
        if present.settings.get(self.hashed_setting, "") is None:
            changes = differences(recorded.settings | {self.hashed_setting: None}, present.settings)
            changes += differences(recorded.selection, present.selection)
        else:
            changes = differences(recorded.settings, present.settings)
        changes = [self._in_words(change) for change in changes]

        for name in recorded.inputs | present.inputs:
            before = recorded.inputs.get(name, [])
            now = present.inputs.get(name, [])
            if len(before) != len(now):
                changes.append(f"number of {name} {len(before)} → {len(now)}")
                continue
            for path, old, new in zip(self.inputs[name], before, now, strict=True):
                if None not in (old, new) and old != new:
                    changes.append(path)

        for name, digest in recorded.opened.items():
            path = self.opened_path(name)
            if contents.of(path) not in (None, digest):
                changes.append(path)

        for name, hashes in present.outputs.items():
            for path, old, new in zip_longest(self.outputs[name], recorded.outputs.get(name, []), hashes):
                if None not in (old, new) and old != new and not (self.lists_pairs and changes):
                    changes.append(f"{path} was altered")
        return list(dict.fromkeys(changes))

    def _in_words(self, change: str) -> str:
        """A changed setting; for the hash of a user's file or folder, its path."""
        setting = change.partition(" ")[0]
        if setting == "pairs" and self.lists_pairs:
            return f"the pairs in {self.params['entry']['root']}"
        if setting == "content" and "file" in self.places:
            return str(self.places["file"])
        if setting.endswith(".code"):
            return f"the code of {', '.join(each['architecture'] for each in self.networks if 'code' in each)}"
        return change


def stored_form(record: Record) -> dict[str, Any]:
    """A record for JSON, without the entries that have nothing to say."""
    return {name: value for name, value in asdict(record).items() if value or name in ("settings", "inputs")}


def selection_of(entry: Mapping[str, Any], layout_options: Mapping[str, Any], split: str) -> dict[str, Any]:
    """The keys of a data set's entry in the configuration that choose and read the pairs of a split."""
    keys = {"layout": entry["layout"], "layout_options": layout_options, "frames": entry["splits"][split]}
    return fingerprint_of(keys | {"crop": entry.get("fit") == "crop", "exclude": bool(entry.get("exclude"))})


def _counts(name: str, paths: list[str]) -> bool:
    """Whether an input counts by its content. Folders of rendered images count through their manifests."""
    is_rendered = name.endswith("images") and all(path.split("/")[-3:-2] == ["data"] for path in paths)
    return name != "clean_errors" and not is_rendered


def _networks_in(value: Any) -> Iterator[dict[str, Any]]:
    if isinstance(value, dict) and value.keys() >= {"architecture", "options", "precision"}:
        yield value
    elif isinstance(value, dict):
        yield from _networks_in([value[key] for key in sorted(value, key=str)])
    elif isinstance(value, list):
        for item in value:
            yield from _networks_in(item)
