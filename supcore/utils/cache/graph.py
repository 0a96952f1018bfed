"""The dependency graph of results, and the selection of the jobs that must run.

A :class:`JobNode` is one node: a job, its result, and the outcome of the staleness check. Its *makers* are the upstream
nodes that produce its inputs, and its *users* are the downstream nodes. Its *recipe* is a hash of its own settings and
those of all upstream nodes; it is unrelated to training recipes.

:func:`nodes_to_run` selects the stale and forced nodes, the nodes whose missing outputs are needed, and every node
whose inputs may change as a consequence.
"""

import os
from collections.abc import Iterable, Mapping
from functools import cached_property
from itertools import chain
from pathlib import Path
from typing import Protocol

from supcore.utils.cache.hashing import HashCache, digest_of
from supcore.utils.cache.record import Origins, Record
from supcore.utils.cache.restore import Copy
from supcore.utils.cache.result import SETTING, SOURCES, UNLISTED, Result
from supcore.utils.cache.stale_reasons import Change


class Job(Protocol):
    """The interface to one of the scheduler's jobs."""

    is_asked_for: bool  # whether the user has forced the job
    log: str | None
    benchmark: str | None  # the file that stores the job's run time and memory usage

    @property
    def inputs(self) -> list[str]:
        """The paths of the files that the job reads."""

    @property
    def outputs(self) -> list[str]:
        """The paths of the files that the job writes."""


class JobNode:
    """A node of the dependency graph: a job whose result is checked by fingerprint, whether or not the job will run.

    Args:
        job: the scheduler's job.
        result: the result that the job produces.
        nodes: the previously added nodes, keyed by output path.
        stored: the result's copies in stored runs, in order of precedence.

    Attributes:
        makers: the upstream nodes that produce the fingerprinted inputs, keyed by input path.
        users: the downstream nodes that read this node's outputs.
        absent: the paths of the missing outputs.
        present: the current fingerprint.
        recorded: the recorded fingerprint, or None if neither the outputs nor their provenance record exist.
        changes: the reasons why the result is stale.
        contradictions: the reason for rejecting each stored copy that conflicts with the user's provenance records.
            Rejected copies are removed from ``stored``.
        taken: the copy from a stored run that replaced the result, or that would replace it in a real run.
        is_certain: whether the contents of the outputs are guaranteed not to change during this run.
        recipe: a hash of the settings of this node and of all upstream nodes.
    """

    def __init__(self, job: Job, result: Result, nodes: Mapping[str, JobNode], stored: list[Copy]) -> None:
        self.job = job
        self.result = result
        self.stored = stored
        self.makers = {path: nodes[path] for path in chain(*result.inputs.values()) if path in nodes}
        self.users: list[JobNode] = []
        self._ancestors = {self}
        for maker in self.makers.values():
            maker.users.append(self)
            self._ancestors |= maker._ancestors
        follows_forced = any(path in nodes and nodes[path].is_asked_for for path in result.followed)
        self.is_asked_for: bool = job.is_asked_for or follows_forced
        self.absent = {path for path in job.outputs if not os.path.exists(path)}  # noqa: PTH110
        self.present = Record({}, {})
        self.recorded: Record | None = None
        self.changes: list[Change] = []
        self.contradictions: dict[Path, Change] = {}
        self.taken: Copy | None = None
        self.is_certain = False
        self.recipe = ""

    def look(self, hash_cache: HashCache) -> None:
        """Compute the node's current fingerprint, its output hashes and its settings hash, ``recipe``."""
        # Nothing is compared with a new listing, and its job hashes the listed files, which is slow.
        self.present = self.result.present(hash_cache, hashes_listed=not self.is_new)
        self.present.outputs = self.result.output_hashes(hash_cache)
        settings = self.present.settings | {self.result.hashed_setting: None}
        self.recipe = digest_of([settings, self.present.selection, [each.recipe for each in self.makers.values()]])[:16]

    @property
    def exists(self) -> bool:
        """Whether any output other than the provenance record exists."""
        return not self.absent.issuperset(self.result.files)

    @cached_property
    def is_new(self) -> bool:
        """Whether neither this result nor any downstream result exists, either locally or in a stored run."""
        is_nowhere = self.absent.issuperset(self.job.outputs) and not self.stored
        return is_nowhere and all(user.is_new for user in self.users)

    @property
    def was_used(self) -> bool:
        """Whether the provenance record of a downstream result shows that this result has been computed before."""
        return any(user.recorded and self.recipe in user.recorded.origins for user in self.users)

    @property
    def listed(self) -> str | None:
        """The hash that a file listing, such as a manifest, will have. None for other results or missing files."""
        digest = self.present.settings.get(self.result.kind.source) if self.result.kind.is_listing else None
        return None if digest == UNLISTED else digest

    @property
    def lacks_source(self) -> bool:
        """Whether the user files that the result is computed from are missing."""
        source = self.result.kind.source
        return bool(source) and self.present.settings.get(source) is None

    @property
    def lacks_listed(self) -> bool:
        """Whether the result is a file listing, such as a manifest, whose listed files are missing."""
        return self.result.kind.is_listing and self.lacks_source

    @property
    def is_quickly_made(self) -> bool:
        """Whether the result only presents other results, like a table, and its source files are available."""
        only_shows = self.result.kind.is_quick or not self.result.has_provenance
        return only_shows and not any(maker.lacks_listed for maker in self.makers.values())

    @property
    def is_predictable(self) -> bool:
        """Whether the job's output is known in advance, as when a download or a conversion is repeated."""
        kind = self.result.kind
        if self.listed:
            return True
        if not all(change.is_damage for change in self.changes):
            return False
        if self.is_asked_for:  # a forced job is predictable only if its source files are hashed
            return kind.repeats and bool(kind.source) and not kind.is_listing
        return kind.repeats

    def origins(self) -> Origins:
        """Return the ``origins`` entry of the provenance record, which describes how the inputs were produced."""
        known = dict(self.recorded.origins) if self.recorded else {}
        for maker in self.makers.values():
            known |= maker.recorded.origins if maker.recorded else {}
        origins: Origins = {maker.recipe: {} for maker in self.makers.values()}
        for node in self._ancestors - {self}:
            files = known.get(node.recipe, {}) | node._users_files()
            if files:
                origins[node.recipe] = files
        return origins

    def _users_files(self) -> dict[str, str]:
        return self.result.users_files(filter(None, (self.recorded, self.present)), self.makers)

    def is_origin_of(self, record: Record, hash_cache: HashCache) -> bool:
        """Return whether a downstream provenance ``record`` matches this node's current settings and user files."""
        for node in self._ancestors:
            for name, digest in record.origins.get(node.recipe, {}).items():
                if name == SETTING:
                    now = node._users_files().get(name)
                elif name == SOURCES:
                    now = digest_of(node.result.sources) if node.lacks_source else None
                else:
                    now = hash_cache.of(node.result.kind.opened_path(node.result, name))
                if now not in (None, digest):
                    return False
        return self.recipe in record.origins


def nodes_to_run(nodes: Mapping[str, JobNode], wanted: Iterable[str]) -> set[JobNode]:
    """Select the nodes that must run.

    These are the stale and forced nodes, the nodes whose missing outputs are needed, and all nodes whose inputs may
    change as a consequence.

    Args:
        nodes: all nodes, keyed by output path.
        wanted: the files that must exist after the run.
    """
    needed = set(wanted)
    opened: set[str] = set()
    changing: set[str] = set()
    running: set[JobNode] = set()
    state = None
    while state != (len(running), len(changing)):
        state = (len(running), len(changing))
        for node in dict.fromkeys(nodes.values()):
            follows = not changing.isdisjoint(chain(*node.result.inputs.values()))
            is_needed = not node.absent.isdisjoint(needed)
            if node.result.name in opened:
                is_needed |= not all(map(os.path.exists, node.result.kind.read_with_it(node.result)))
            if node.changes or node.is_asked_for or follows or is_needed:
                running.add(node)
                needed.update(node.job.inputs)
                opened.update(node.job.inputs if node.result.kind.opens_listed else ())
                changing.add(str(node.result.record_file))
                if follows or not node.is_predictable:
                    changing.update(node.result.files)
    return running
