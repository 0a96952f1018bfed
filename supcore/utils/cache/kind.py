"""Define :class:`Kind`, the type of a result, which a rule declares with the param ``result``.

A kind specifies how the files of a result are hashed, which inputs are excluded from its fingerprint, and how many
replaced versions are archived. All type-specific behavior in this package goes through this class. The workflow's kinds
are listed in ``supcore.workflow.fingerprints.kinds``.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, Any

from supcore.utils.cache.hashing import HashCache, Reader
from supcore.utils.cache.record import Files, Hashes, Record, read_record
from supcore.utils.cache.stale_reasons import Change

if TYPE_CHECKING:
    from supcore.utils.cache.restore import Copy
    from supcore.utils.cache.result import Result


@dataclass(frozen=True, eq=False, repr=False)
class Kind:
    """A type of result. By default, all inputs and outputs are hashed byte by byte, and no old version is retained.

    Inputs and outputs are identified by their names in the rule.

    Attributes:
        name: the name that rules use to declare this type.
        readers: custom hash functions for the inputs and outputs that are not hashed byte by byte.
        stand_ins: maps an output to another output whose hash represents it in downstream fingerprints.
        uncounted: the inputs that are not fingerprinted, because the other inputs and the settings determine them.
        follows: an input from ``uncounted``. If the job that produces this input is forced, this job is forced too.
        is_quick: whether the result only presents other results, like a table. Regenerated if its provenance is lost.
        repeats: whether rerunning the job produces identical bytes, as for a download or a conversion.
        is_listing: whether the first output lists user files and is identified by their hash, which is slow to compute.
        opens_listed: whether the job opens the files that its inputs list.
        quotes_records: whether the result repeats facts from the metadata files of its inputs, such as warnings. It
            is then regenerated even if an input was recomputed with the same contents.
        source: the name of the setting that contains the hash of the user's source files, or None while these files are
            missing. Empty if the result has no source files.
        copies: the number of replaced versions to retain, if they were expensive to compute.
        companions: the file names that other result types write to the same location, which are archived as well.
            ``{stem}`` stands for the stem of the first output.
    """

    name: str = ""
    readers: Mapping[str, Reader] = field(default_factory=dict)
    stand_ins: Mapping[str, str] = field(default_factory=dict)
    uncounted: tuple[str, ...] = ()
    follows: str = ""
    is_quick: bool = False
    repeats: bool = False
    is_listing: bool = False
    opens_listed: bool = True
    quotes_records: bool = False
    source: str = ""
    copies: int = 0
    companions: tuple[str, ...] = ()

    def __repr__(self) -> str:
        return f"kind({self.name!r})"

    # ---- the fingerprint ----

    def declare(self, files: Files, hash_cache: HashCache) -> None:
        """Register the custom hash functions and file substitutions for a job's ``files`` with ``hash_cache``."""
        for name in files.keys() & self.readers.keys():
            hash_cache.readers.update(dict.fromkeys(files[name], self.readers[name]))
        for name, other in self.stand_ins.items():
            hash_cache.stand_ins.update(zip(files.get(name, ()), files.get(other, ()), strict=False))

    def describe(self, result: Result, hash_cache: HashCache) -> tuple[dict[str, Any], dict[str, Any]]:
        """Return the ``settings`` and ``selection`` entries of the current fingerprint, as JSON-serializable values."""
        return result.params | {"wildcards": result.wildcards}, {}

    def listed(self, result: Result, hash_cache: HashCache) -> str | None:
        """Return the hash of the files that a listing selects; None if they are missing."""
        return None

    def source_paths(self, params: Mapping[str, Any]) -> list[str]:
        """Return the paths of the files that the setting ``source`` is the hash of, given all params of a job."""
        return []

    def output_hashes(self, result: Result, places: Files, hash_cache: HashCache) -> Hashes:
        """Return the hashes of the outputs, reading the outputs or their copies from the paths in ``places``."""
        hashes = {}
        for name, paths in result.outputs.items():
            hashes[name] = list(map(hash_cache.of, places[name], paths, strict=True))
        return hashes

    def opened(self, result: Result) -> dict[str, str]:
        """Return the hashes of the files that the job has read in this process but did not declare as inputs."""
        return {}

    def opened_path(self, result: Result, name: str) -> str:
        """Return the current path of a file that :meth:`opened` lists as ``name``."""
        return name

    def read(self, result: Result, hash_cache: HashCache, file: Path | None = None) -> Record | None:
        """Read the result's provenance record, or its copy in ``file``. Return None if it is missing or damaged."""
        return read_record(file or result.record_file)

    # ---- messages ----

    def reworded(self, result: Result, change: Change) -> Change:
        """Return the change with its description rephrased in user-facing terms."""
        return change

    def absence(self, result: Result) -> str:
        """Return the warning for a result, such as a dataset manifest, whose listed files are missing."""
        return f"The files of {result.name} are missing; using their recorded hash"

    def noun(self, result: Result) -> str:
        """Return the noun that messages use for an expensive result, such as ``training``, or "" for a cheap result."""
        return self.name if self.copies else ""

    # ---- archived copies ----

    def archive_location(self, first: Path) -> tuple[Path, Path]:
        """Return the archive folder of this result type, and the path prefix of one result's archived copies."""
        return first.parent, first.with_name(f".kept_{first.name}")

    def took_work(self, record_file: Path) -> bool:
        """Return whether an archived copy was expensive enough to retain. The copy may be of another result type."""
        return True

    def is_made_by_job(self, record_file: Path) -> bool:
        """Return whether a job wrote the provenance record. Copies from users or older releases are never deleted."""
        return read_record(record_file) is not None

    def further_copies(
        self, result: Result, present: Record, copies: list[Copy], hash_cache: HashCache, *, can_run: bool
    ) -> Iterator[Copy]:
        """Yield additional candidates to replace a stale or missing result, if none of its archived copies is current.

        Args:
            result: the result to replace.
            present: the current fingerprint of the result.
            copies: all existing versions: the result itself, its archived copies, and its copies in stored runs.
            hash_cache: the cache of file hashes.
            can_run: whether all inputs of the result's job exist.
        """
        return (copy for copy in copies if copy.is_foreign)

    def rescue(self, result: Result, copy: Copy, record: Record) -> None:
        """Save the parts of an intact archived copy that later jobs can reuse."""

    def settle(self, result: Result, hash_cache: HashCache) -> None:
        """Update the parts of a current result that are excluded from its fingerprint, such as file paths.

        Raises:
            SupError: the result cannot be updated.
        """

    def read_with_it(self, result: Result) -> list[str]:
        """Return the other paths that every job needs in order to read this result. If one is missing, its job runs."""
        return []
