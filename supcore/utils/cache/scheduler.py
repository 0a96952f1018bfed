"""The cache as seen from the scheduler: select the jobs to run, and protect their previous results.

:class:`Run` represents one invocation of the scheduler. It collects the jobs and has them checked for staleness. It
archives a result before its job can start. At the end, it restores the results of failed jobs, and deletes the copies
that are no longer needed.
"""

from collections.abc import Callable, Iterable, Mapping
from contextlib import ExitStack, suppress
from pathlib import Path
from uuid import uuid4

from supcore.errors import SupError, UnreadableError
from supcore.utils.cache.graph import Job, JobNode, nodes_to_run
from supcore.utils.cache.messages import Failure, Order, Receipt, answer_of, give_order
from supcore.utils.cache.record import hashes_by_path
from supcore.utils.cache.restore import Copy, CopyError, ResultArchive
from supcore.utils.cache.result import SCRIPT, Result
from supcore.utils.cache.stale_reasons import Change
from supcore.utils.cache.staleness import Mode, StalenessChecker


class Run:
    """The state of one scheduler invocation.

    Args:
        mode: the execution mode of the scheduler.
        warn: the function that prints a warning.
        settings_count: False if the user has asked to compare only files.

    Attributes:
        nodes: the nodes, keyed by the path of each output.
        unfinished: the nodes whose jobs must run.
        held: locks and files that are released when the run ends.
    """

    def __init__(self, mode: Mode, warn: Callable[[str], None], *, settings_count: bool) -> None:
        self.checker = StalenessChecker(mode, warn, settings_count=settings_count)
        self.nodes: dict[str, JobNode] = {}
        self.unfinished: set[JobNode] = set()
        self.held = ExitStack()
        self._name = uuid4().hex
        self._wanted: set[str] = set()
        self._dropped: dict[JobNode, Mapping[str, list[int]]] = {}
        self._copies: dict[JobNode, Copy | None] = {}  # the result that was archived for each job
        self._benchmarks: dict[JobNode, bytes] = {}  # a job that only reuses its result must not replace these

    def add(self, job: Job, result: Result, stored: list[Copy]) -> JobNode:
        """Add a job with the copies of its result in stored runs. The jobs that produce its inputs must come first."""
        result.declare(self.checker.hash_cache)
        node = JobNode(job, result, self.nodes, stored)
        self.nodes |= dict.fromkeys(job.outputs, node)
        return node

    def decide(self, new_nodes: list[JobNode], wanted: Iterable[str]) -> None:
        """Check new nodes in order, and add those that must run to ``unfinished``. ``wanted`` files must exist.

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
        self._wanted.update(wanted)
        self.unfinished |= nodes_to_run(self.nodes, self._wanted).intersection(new_nodes)
        for node in self._dropped:
            if not set(node.users).isdisjoint(new_nodes):  # these may expect certain outputs
                self._give_order(node)

    def start(self, node: JobNode, dropped: Mapping[str, list[int]]) -> None:
        """Archive a result that the scheduler may delete, and send an :class:`Order` to its job.

        Raises:
            SupError: a result that will be replaced cannot be archived.
        """
        if node in self._dropped:
            return
        self._dropped[node] = {name: numbers for name, numbers in dropped.items() if numbers}
        try:
            self._copies[node] = ResultArchive(node.result).put(node.job.log)
        except SupError:
            if node in self.unfinished:  # a current result may be read-only
                raise
        if node.job.benchmark and not node.is_asked_for:
            with suppress(OSError):
                self._benchmarks[node] = Path(node.job.benchmark).read_bytes()
        self._give_order(node)

    def _give_order(self, node: JobNode) -> None:
        hash_cache = self.checker.hash_cache
        inputs = {}
        listings = []
        for path, maker in node.makers.items():
            if path in maker.result.files:
                inputs[path] = None if maker in self.unfinished else hash_cache.of(path)
            if maker.result.kind.is_listing or maker.result.kind.stand_ins:
                listings.append(path)
        expected = {}
        for user in set(node.users) - self.unfinished:
            hashes = hashes_by_path(user.result.inputs, user.recorded.inputs if user.recorded else {})
            for path in filter(hashes.get, node.result.files):
                expected[path] = (str(hashes[path]), user.result.name)
        makers = [maker.result for maker in node.makers.values()]
        order = Order(
            run=self._name,
            inputs=inputs,
            listings=listings,
            absent=[path for path, digest in inputs.items() if digest and node.makers[path].lacks_listed],
            makers={maker.name: (maker.kind.name, maker.outputs) for maker in makers},
            files=node.result.inputs if self._dropped[node] else {},
            dropped=dict(self._dropped[node]),
            expected=expected,
            recipe=node.recipe,
            origins=node.origins(),
            settings_count=self.checker.settings_count,
            is_forced=node.is_asked_for,
            stored=[(str(copy.folder), dict(copy.places)) for copy in node.stored],
            script=node.result.params.get(SCRIPT, ""),
        )
        give_order(node.result.name, order)

    def end(self, *, has_pending_jobs: bool = False) -> list[Failure]:
        """Restore the results of failed jobs, delete needless copies, and return the errors of the jobs."""
        failures: list[Failure] = []
        for node in () if has_pending_jobs else self._dropped:
            result = node.result
            archive = ResultArchive(result)
            receipt = answer_of(result.name, self._name, Receipt)
            is_deleted = not Path(result.name).exists()
            failure = answer_of(result.name, self._name, Failure) if is_deleted else None
            failures += filter(None, [failure])
            with suppress(OSError, SupError):  # the next run will find the archived copy
                if is_deleted:
                    copy = None if receipt else self._copies.get(node)
                    if receipt and (failure or result.kind.noun(result)):  # the job has archived what it has finished
                        copy = next(iter(archive), None)
                    if copy is not None and copy.folder.is_dir():
                        copy.take(result, None)
                elif receipt and receipt.is_reused and node.job.benchmark and node in self._benchmarks:
                    Path(node.job.benchmark).write_bytes(self._benchmarks[node])
                if result.record_file.exists():
                    archive.tidy()
        self.held.close()
        return failures
