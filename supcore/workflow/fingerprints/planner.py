"""Make Snakemake run only the jobs whose results are stale, forced, or missing and needed.

Snakemake builds the job graph. For each rule with the input ``stamp``, :class:`Planner` then replaces Snakemake's
timestamp comparison with the fingerprint comparison of ``supcore.utils.cache``. The planner also provides the reasons
that a dry run prints, and has results archived and restored when their jobs start and fail.
"""

from collections import Counter
from collections.abc import Callable, Collection, Mapping, Sequence
from pathlib import Path
from typing import Any

from supcore.errors import SupError
from supcore.utils.cache.graph import JobNode
from supcore.utils.cache.restore import ResultArchive
from supcore.utils.cache.result import Result
from supcore.utils.cache.scheduler import Run
from supcore.utils.files.package_files import SHIPPED
from supcore.utils.imports.source_files import digest, own_sources
from supcore.workflow.fingerprints.kinds import result_of
from supcore.workflow.kinds.unverified_weights import unverified_warning
from supcore.workflow.snakemake_internals import LOGGER, Invocation, PlannedJob, workflow_error

_SCRIPTS = "workflow_scripts"
_MOST_NAMED = 4  # the maximum number of differences that a warning lists per rule


class Planner:
    """Checks existing results for staleness once the job graph is built, and archives or restores them as jobs run.

    Args:
        call: the current Snakemake invocation.
        prepare: a callback that runs once, before the first result is checked.
        stored: maps each output folder of this run to the corresponding folder of a stored run, or to several such
            folders in order of precedence.
        covered: the paths of datasets and weights that the stored runs stand for.
    """

    def __init__(
        self,
        call: Invocation,
        prepare: Callable[[], None],
        stored: Mapping[str, Path | Sequence[Path]] | None = None,
        covered: Collection[str] = (),
    ) -> None:
        self._call = call
        self._prepare = [prepare]
        runs = {own: [folders] if isinstance(folders, Path) else folders for own, folders in (stored or {}).items()}
        settings_count = not call.options.ignores_settings
        self._run = Run(call, LOGGER.warning, settings_count=settings_count, stored=runs, covered=covered)
        call.around_each_job(self._with_node(self._run.start), self._with_node(self._run.restore))
        call.after_each_job(self._with_node(self._finish))

    # ---- while Snakemake plans ----

    def stamp(self) -> Callable[[Any], list[str]]:
        """Return the input function that lets fingerprints decide which jobs of a rule run. It adds no input file."""

        def stamp_of_job(wildcards: Any) -> list[str]:
            if self._call.is_main:
                if self._prepare:
                    self._prepare.pop()()
                self._call.steer(self._decide)
            return []

        return stamp_of_job

    def _decide(self, jobs: Sequence[PlannedJob], others: Sequence[PlannedJob]) -> dict[PlannedJob, bool]:
        """Decide which jobs must run; see :meth:`~supcore.workflow.snakemake_internals.Invocation.steer`."""
        run = self._run
        new_nodes = []
        for job in jobs:
            node = self._node(job)
            if node is None or node.job.inputs != job.inputs:
                result = result_of(job.rule_name, job.wildcards, *job.named_lists())
                result.count_script(_script_hash(job))
                new_nodes.append(run.add(job, result))
        if self._call.options.deletes_outputs:
            while new_nodes:
                run.forget(new_nodes.pop(0))
        try:
            run.decide(new_nodes, others)
        except SupError as error:
            raise workflow_error(error) from None
        self._tell_of_taken(new_nodes)
        for node in new_nodes:
            warning = None if node.changes else unverified_warning(node.result, is_last=self._call.makes_results)
            if warning:
                LOGGER.warning(f"Warning: {warning}")

        decisions = {}
        for job in jobs:
            node = run.nodes[job.outputs[0]]
            # Snakemake detects missing outputs itself, so a job need not be forced for that reason alone.
            is_only_absent = node.absent and not node.changes and not node.is_asked_for
            if node not in run.unfinished or not is_only_absent:
                decisions[job] = node in run.unfinished
        return decisions

    def _tell_of_taken(self, nodes: Sequence[JobNode]) -> None:
        folders = [_stored_folder(node) for node in nodes if node.taken and node.stored]
        for folder, count in Counter(folders).items():
            verb = "Reused" if self._call.makes_results else "A real run would reuse"
            LOGGER.info(f"{verb} {count} stored {'result' if count == 1 else 'results'} from {folder}")

    # ---- once the jobs are known ----

    def reasons(self, jobs: Sequence[PlannedJob]) -> dict[PlannedJob, tuple[str, list[str]]]:
        """Map each planned job to a short reason why it runs, and to the settings and files that have changed."""
        reasons: dict[PlannedJob, tuple[str, list[str]]] = {}
        for job in jobs:
            node = self._node(job)
            if node is None:
                reasons[job] = ("forced" if job.is_asked_for else "scheduled by Snakemake (no fingerprint)", [])
            elif node.is_asked_for:
                reasons[job] = ("forced", [])
            elif node.changes:
                reasons[job] = ("stale", [change.words for change in node.changes])
            elif node.absent:
                reasons[job] = ("a required output is missing" if node.recorded else "not computed yet", [])
            else:
                reasons[job] = ("upstream jobs may change its inputs", [])
        return reasons

    def _unused_stored(self, jobs: Sequence[PlannedJob]) -> list[str]:
        """Return a warning for each stored run whose results these jobs cannot reuse, listing the differences."""
        words: dict[Path, dict[str, list[str]]] = {}
        for job in jobs:
            node = self._node(job)
            if node is None or node.is_asked_for or node.result.kind.is_quick:
                continue
            for folder, changes in self._run.checker.why_not_stored(node).items():
                # A stored table with a different set of perturbations still provides the metrics of the shared ones.
                if any(each.setting == "perturbations" for each in changes):
                    changes = [each for each in changes if each.setting != "perturbations" and "sups" not in each.words]
                if changes:
                    words.setdefault(folder, {}).setdefault(job.rule_name, []).extend(each.words for each in changes)

        warnings = []
        for folder, by_rule in words.items():
            lines = [
                f"Warning: some stored results in {folder}, and all results derived from them, are not used, "
                "because these settings or inputs differ:"
            ]
            for rule, texts in by_rule.items():
                distinct = list(dict.fromkeys(texts))
                more = f", and {len(distinct) - _MOST_NAMED} more" if len(distinct) > _MOST_NAMED else ""
                lines.append(f"  {rule}: {', '.join(distinct[:_MOST_NAMED])}{more}")
            warnings.append("\n".join(lines))
        return warnings

    def results_of(self, jobs: Sequence[PlannedJob]) -> list[Result]:
        """Return the results of the jobs that have a fingerprint."""
        return [node.result for node in filter(None, map(self._node, jobs))]

    def protect(self, jobs: Sequence[PlannedJob]) -> None:
        """Warn about finished SUPs and training runs that will be recomputed. With ``--touch``, mark them as current.

        Raises:
            SupError: a metadata file cannot be written.
        """
        replaced: Counter[tuple[str, Path, bool]] = Counter()
        for node in filter(None, map(self._node, jobs)):
            noun = node.result.kind.noun(node.result)
            if self._call.only_touches:
                if node.recorded and self._call.makes_results:
                    self._run.checker.touch(node)
            elif noun and not node.is_predictable and (node.recorded or node.was_used):
                is_sure = node.is_asked_for or node.changes or node.absent
                replaced[noun, ResultArchive(node.result).folder, not is_sure] += 1

        for (noun, folder, is_open), count in replaced.items():
            subject = f"1 finished {noun}" if count == 1 else f"{count} finished {noun}s"
            condition = " if upstream jobs change the inputs" if is_open else ""
            copies = f"Previous versions {'are' if self._call.makes_results else 'would be'} archived in {folder}"
            LOGGER.warning(f"{subject} will be recomputed{condition}. {copies}")

    # ---- while Snakemake runs ----

    def _node(self, job: PlannedJob) -> JobNode | None:
        return self._run.nodes.get(job.outputs[0]) if job.outputs else None

    def _with_node(self, react: Callable[[JobNode], None]) -> Callable[[PlannedJob], None]:
        def react_to_job(job: PlannedJob) -> None:
            node = self._node(job)
            try:
                if node is not None and self._call.makes_results and not self._call.only_touches:
                    react(node)
            except SupError as error:
                raise workflow_error(error) from None

        return react_to_job

    def _finish(self, node: JobNode) -> None:
        if not self._call.only_submits:
            self._run.finish(node)


def _script_hash(job: PlannedJob) -> str:
    """Hash the script of a user's rule and the user's files that it imports, except for declared inputs.

    The result is empty if no file remains, and for the library's scripts, whose changes have stage versions.
    """
    if job.script is None:
        return ""
    is_of_library = job.script.parent.name == _SCRIPTS and (SHIPPED / _SCRIPTS / job.script.name).is_file()
    if is_of_library or not job.script.is_file():
        return ""
    files = own_sources(f"{job.script}:") if job.script.suffix == ".py" else set()
    undeclared = (files | {job.script.resolve()}) - {Path(path).resolve() for path in job.inputs}
    return digest(undeclared) if undeclared else ""


def _stored_folder(node: JobNode) -> Path:
    """Return the stored run that a result was copied from. An assembled table is attributed to the first stored run."""
    return next((copy for copy in node.stored if copy == node.taken), node.stored[0]).folder
