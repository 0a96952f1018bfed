"""The graph of results: what each is made from, and which jobs have to run if some are stale or needed."""

import os
from collections.abc import Iterable, Mapping
from functools import cached_property
from itertools import chain

from supcore.workflow.fingerprints._contents import Contents, _digest
from supcore.workflow.fingerprints._record import UNLISTED, Record, Result, files_by_name, hashes_by_path
from supcore.workflow.snakemake_internals import PlannedJob


class Step:
    """A job whose rule has a stamp, whether or not it will run.

    Args:
        job: as Snakemake has it.
        steps: the earlier steps, by the paths of their outputs.

    Attributes:
        makers: the steps that make the inputs of its fingerprint, by the paths of these.
        users: the steps among whose makers it is.
        absent: its outputs that are not there.
        present: what it would be made from today.
        recorded: what it was made from; None if nothing of it is there.
        changes: why it is stale.
        is_certain: whether no job of this run will change what its outputs contain.
    """

    def __init__(self, job: PlannedJob, steps: Mapping[str, "Step"]) -> None:
        params, inputs, outputs = job.named_lists()
        self.job = job
        self.result = Result(job.rule_name, job.wildcards, dict(params.items()), *map(files_by_name, (inputs, outputs)))
        self.makers = {path: steps[path] for path in chain(*self.result.inputs.values()) if path in steps}
        self.users: list[Step] = []
        self._ancestors = {self}
        for maker in self.makers.values():
            maker.users.append(self)
            self._ancestors |= maker._ancestors
        # Whoever distrusts the clean errors distrusts the errors that are compared with them.
        follows_clean = any(path in steps and steps[path].is_asked_for for path in self.result.clean_errors)
        self.is_asked_for: bool = job.is_asked_for or follows_clean
        self.absent = {path for path in job.outputs if not os.path.exists(path)}  # noqa: PTH110
        self.present = Record({}, {})
        self.recorded: Record | None = None
        self.changes: list[str] = []
        self.is_certain = False
        self._recipe = ""  # a hash of its settings, and of those of all steps before it

    def look(self, contents: Contents) -> None:
        """Find what it would be made from today, and what its outputs contain."""
        self.present = self.result.present(contents)
        self.present.outputs = self.result.output_hashes(contents)
        if self.lacks_pairs:  # the remembered hashes of its images may be those of another copy
            self.present.outputs = {"manifest": [None]}
        settings = self.present.settings | {self.result.hashed_setting: None}
        self._recipe = _digest([settings, self.present.selection, [each._recipe for each in self.makers.values()]])[:16]

    @property
    def exists(self) -> bool:
        """Whether any output but its record is there."""
        return not self.absent.issuperset(self.result.files)

    @cached_property
    def is_new(self) -> bool:
        """Whether nothing of it is there, nor of any result that follows from it."""
        return self.absent.issuperset(self.job.outputs) and all(user.is_new for user in self.users)

    @property
    def was_used(self) -> bool:
        """Whether the record of a later result says that it was finished once."""
        return any(user.recorded and self._recipe in user.recorded.origins for user in self.users)

    @property
    def listed_pairs(self) -> str | None:
        """For a list of pairs whose data set is there, the hash that it will have."""
        pairs = self.present.settings.get("pairs") if self.result.lists_pairs else None
        return None if pairs == UNLISTED else pairs

    @property
    def lacks_source(self) -> bool:
        """Whether the user's pairs or weights that it is made from are absent."""
        name = self.result.hashed_setting
        return name != "own_content" and self.present.settings.get(name) is None

    @property
    def lacks_pairs(self) -> bool:
        """Whether it lists the pairs of an absent data set."""
        return self.result.lists_pairs and self.lacks_source

    @property
    def is_quickly_made(self) -> bool:
        """Whether it only shows other results, as a table does, and has its pairs to do so."""
        stages = {str(version).partition(" ")[0] for version in self.result.params.get("versions", ())}
        only_shows = not self.result.has_provenance or bool(stages & {"tables", "figures"})
        return only_shows and not any(maker.lacks_pairs for maker in self.makers.values())

    @property
    def is_predictable(self) -> bool:
        """Whether the result of its job is known beforehand, as that of a repeated download or conversion is."""
        result = self.result
        if self.listed_pairs:
            return True
        if not all(change.endswith("was altered") for change in self.changes):
            return False
        if self.is_asked_for:
            return "file" in result.places
        is_source = "download_" in result.rule or bool(result.outputs.keys() & {"manifest", "weights", "sup"})
        return is_source and "history" not in result.outputs

    def origins(self) -> dict[str, dict[str, str]]:
        """The entry of that name for its record."""
        known = dict(self.recorded.origins) if self.recorded else {}
        for maker in self.makers.values():
            known |= maker.recorded.origins if maker.recorded else {}
        origins: dict[str, dict[str, str]] = {maker._recipe: {} for maker in self.makers.values()}
        for step in self._ancestors - {self}:
            files = known.get(step._recipe, {}) | step._users_files()
            if files:
                origins[step._recipe] = files
        return origins

    def _users_files(self) -> dict[str, str]:
        """The hashes of the pairs and files that it reads and no step makes, as far as they are known."""
        files: dict[str, str] = {}
        for record in filter(None, (self.recorded, self.present)):
            hashes = hashes_by_path(self.result.inputs, record.inputs) | record.opened
            hashes["<setting>"] = record.settings.get(self.result.hashed_setting)
            files |= {name: digest for name, digest in hashes.items() if digest and name not in self.makers}
        return files

    def is_origin_of(self, record: Record, contents: Contents) -> bool:
        """Whether a later result says that this one was made with today's settings, pairs and files."""
        for step in self._ancestors:
            for name, digest in record.origins.get(step._recipe, {}).items():
                now = (
                    step._users_files().get(name) if name == "<setting>" else contents.of(step.result.opened_path(name))
                )
                if now not in (None, digest):
                    return False
        return self._recipe in record.origins


def steps_to_run(steps: Mapping[str, Step], others: Iterable[PlannedJob]) -> set[Step]:
    """The stale and the requested steps, the makers of their absent inputs, and all whose inputs may change by these.

    Args:
        steps: by the paths of their outputs.
        others: the jobs without a stamp that will run.
    """
    needed: set[str] = set()
    changing: set[str] = set()
    for job in others:
        needed.update(job.inputs)
        changing.update(job.outputs)

    running: set[Step] = set()
    state = None
    while state != (len(running), len(changing)):
        state = (len(running), len(changing))
        for step in dict.fromkeys(steps.values()):
            follows = not changing.isdisjoint(chain(*step.result.inputs.values()))
            is_needed = not step.absent.isdisjoint(needed) or not step.absent.isdisjoint(step.job.targets)
            if step.result.name in needed and any("path" in network["options"] for network in step.result.networks):
                # The weights of a released ONNX network only stand for its download, which their users read.
                is_needed |= not all(map(os.path.exists, step.result.inputs.get("checkpoint", ())))
            if step.changes or step.is_asked_for or follows or is_needed:
                running.add(step)
                needed.update(step.job.inputs)
                changing.add(str(step.result.record_file))
                if follows or not step.is_predictable:
                    changing.update(step.result.files)
    return running
