"""The cache as seen from the scheduler: select the jobs to run, and protect their previous results.

:class:`Run` represents one invocation of the scheduler. It collects the jobs and has them checked for staleness. It
archives a result before its job starts, and restores the result if the job fails. After a successful job, it deletes
the copies that are no longer needed.
"""

from collections.abc import Callable, Collection, Iterable
from contextlib import suppress
from pathlib import Path
from uuid import uuid4

from supcore.errors import SupError, UnreadableError
from supcore.utils.cache.graph import Job, JobNode, nodes_to_run
from supcore.utils.cache.messages import Order, give_order, receipt_of
from supcore.utils.cache.record import hashes_by_path
from supcore.utils.cache.restore import Copy, CopyError, ResultArchive, StoredRuns, in_stored_runs
from supcore.utils.cache.result import SCRIPT, Result
from supcore.utils.cache.stale_reasons import Change
from supcore.utils.cache.staleness import Mode, StalenessChecker


class Run:
    """The state of one scheduler invocation. The scheduler adds its jobs here, and reports when they start and end.

    Args:
        mode: the execution mode of the scheduler.
        warn: the function that prints a warning.
        settings_count: False if the user has asked to compare only files.
        stored: maps each result folder of this run to the corresponding read-only folders of stored runs.
        covered: the paths of the user's source files that the stored runs stand for, in addition to recorded paths.

    Attributes:
        nodes: the nodes, keyed by the path of each output.
        unfinished: the nodes whose jobs have yet to run.
    """

    def __init__(
        self,
        mode: Mode,
        warn: Callable[[str], None],
        *,
        settings_count: bool,
        stored: StoredRuns,
        covered: Collection[str] = (),
    ) -> None:
        self.checker = StalenessChecker(mode, warn, settings_count=settings_count)
        self.nodes: dict[str, JobNode] = {}
        self.unfinished: set[JobNode] = set()
        self._stored = stored
        self._covered = covered
        self._name = uuid4().hex
        self._copies: dict[JobNode, Copy | None] = {}  # the result that was archived when each job started
        self._benchmarks: dict[JobNode, tuple[bytes, bytes]] = {}  # provenance and benchmark file contents at job start

    # ---- the plan ----

    def add(self, job: Job, result: Result) -> JobNode:
        """Add a job to the dependency graph. The jobs that produce its inputs must be added first."""
        result.declare(self.checker.hash_cache)
        node = JobNode(job, result, self.nodes, in_stored_runs(result, self._stored, self._covered))
        self.nodes |= dict.fromkeys(job.outputs, node)
        return node

    def decide(self, new_nodes: Iterable[JobNode], others: Iterable[Job]) -> None:
        """Check new nodes for staleness, in order, and set ``unfinished`` to the nodes that must run.

        ``others`` are the jobs without a fingerprint that will also run.

        Raises:
            CopyError: a current copy of a result cannot be restored.
            UnreadableError: a result or one of its inputs exists, but cannot be read.
        """
        for node in new_nodes:
            try:
                self.checker.check(node)
            except CopyError, UnreadableError:
                raise
            except Exception as error:
                # The staleness check can fail in a user's code or on a damaged provenance record.
                node.changes = [Change(f"cannot be checked until its job runs ({error})")]
        self.unfinished = nodes_to_run(self.nodes, others)

    def forget(self, node: JobNode) -> None:
        """Prepare for the deletion of a node's outputs, so that later runs do not restore them from the archive."""
        result = node.result
        archive = ResultArchive(result)
        archive.tidy()
        # Archive an expensive result that the user supplied, because no job produced it.
        if result.kind.noun(result) and not result.kind.is_made_by_job(result.record_file):
            archive.put(None)
        archive.retire()
        if not result.has_provenance:
            result.record_file.unlink(missing_ok=True)

    # ---- the jobs ----

    def start(self, node: JobNode) -> None:
        """Archive a result before the scheduler deletes it, and send an :class:`Order` to the result's job."""
        result = node.result
        archive = ResultArchive(result)
        self._copies[node] = archive.put(node.job.log)
        if node.is_asked_for:
            archive.retire()
        elif node.job.benchmark:
            with suppress(OSError):
                self._benchmarks[node] = (result.record_file.read_bytes(), Path(node.job.benchmark).read_bytes())

        inputs = {}
        listings = []
        for path, maker in node.makers.items():
            if maker not in self.unfinished and path in maker.result.files:
                inputs[path] = self.checker.hash_cache.of(path)
            if maker.result.kind.is_listing or maker.result.kind.stand_ins:
                listings.append(path)
        order = Order(
            inputs=inputs,
            listings=listings,
            absent=[path for path in inputs if node.makers[path].lacks_listed],
            makers=[(maker.result.kind.name, maker.result.outputs) for maker in dict.fromkeys(node.makers.values())],
            settings_count=self.checker.settings_count,
            forced_by=self._name if node.is_asked_for else "",
            stored=[(str(copy.folder), dict(copy.places)) for copy in node.stored],
            script=result.params.get(SCRIPT, ""),
        )
        give_order(result.name, order)

    def restore(self, node: JobNode) -> None:
        """Restore the previous result from the archive after its job has failed."""
        copy = self._copies.get(node)
        if copy is not None and copy.folder.is_dir() and not Path(node.result.name).exists():
            with suppress(OSError, SupError):  # the next run will find the archived copy
                copy.take(node.result, None)
                ResultArchive(node.result).tidy()

    def finish(self, node: JobNode) -> None:
        """After a successful job, delete obsolete archived copies of its result, and register the new output hashes.

        Raises:
            SupError: a recomputed output has changed, but the plan retains downstream results of its previous version.
        """
        result = node.result
        contents = self.checker.hash_cache
        with suppress(OSError):
            ResultArchive(result).tidy()
            record, benchmark = self._benchmarks.pop(node, (None, b""))
            if node.job.benchmark and record == result.record_file.read_bytes():  # the job reused the old result
                Path(node.job.benchmark).write_bytes(benchmark)

        for path in node.job.outputs:
            contents.forget(path)
        written = result.recorded(contents)
        node.recorded = receipt_of(result.name) or written
        node.absent = set()
        node.changes = []
        node.is_asked_for = False
        node.is_certain = True
        self.unfinished.discard(node)
        if node.recorded is None:
            return
        if node.recorded == written:
            node.look(contents)
            self.checker.complete(node, written)
        for path, digest in hashes_by_path(result.outputs, node.recorded.outputs).items():
            contents.assume(path, digest or contents.of(path))

        for user in set(node.users) - self.unfinished:
            kept = user.result.recorded(contents)
            for path, digest in hashes_by_path(user.result.inputs, kept.inputs if kept else {}).items():
                if path in result.files and digest not in (None, contents.of(path)):
                    raise SupError(
                        f"{path}: was recomputed, but differs from the file that {user.result.name} was computed "
                        "from; restore the original file and its metadata file, or restart the run to recompute all "
                        "downstream results"
                    )
