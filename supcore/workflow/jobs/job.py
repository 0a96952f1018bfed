"""Run a workflow script with a log, a lock and a provenance record: ``with job(snakemake) as running``."""

import gc
import logging
import os
import sys
import time
from collections.abc import Iterable, Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext, suppress
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Any

from supcore.errors import NoGradientError
from supcore.evaluation.display_names import print_miniatures, print_names
from supcore.networks.spec.advice import entered_by
from supcore.utils.cache.compute_once import lock_job
from supcore.utils.cache.messages import Failure, hand_in, order_of
from supcore.utils.cache.result import counted_params, unhashed_params
from supcore.utils.files import checked_writes, read_json, remove_leftovers
from supcore.utils.runtime.provenance import USED_BACKENDS, write_provenance
from supcore.utils.validation.plausibility import FailedCheck, noting_doubts, report_failed_checks
from supcore.workflow.fingerprints.job import Making
from supcore.workflow.jobs.detours import without_gradients
from supcore.workflow.jobs.gpu_slots import SLOTS, restart_with_whole_gpu, slots_of_job
from supcore.workflow.jobs.job_errors import FULL_GPU, explain_error, lasting_error, note_lasting_error
from supcore.workflow.jobs.job_log import check_newest, name_job_in_terminal, open_log
from supcore.workflow.jobs.job_provenance import known_provenance

# How long a job with a GPU waits for another process that runs the same job.
MINUTES_WITH_GPU = 10


@dataclass
class Job:
    """A running job.

    Attributes:
        log: the log of the rule.
        device: a description of the job's device, for the provenance record.
        settings: additional entries for the provenance record.
        gpu_slots: the number of slots that the job may use on each of its GPUs.
        keeps_checkpoint: whether the checkpoint outlasts the job, so that a later job can extend the result.
    """

    log: logging.Logger
    device: dict[str, Any] | None = None
    settings: dict[str, Any] = field(default_factory=dict)
    gpu_slots: int = SLOTS
    keeps_checkpoint: bool = False
    _making: Making | None = field(default=None, init=False, repr=False)

    def warn(self, warning: str) -> None:
        """Log a warning, and add it to the provenance so that tables derived from this result can repeat it."""
        self.log.warning("warning: %s", warning)
        self.settings.setdefault("warnings", []).append(warning)

    def repeat_warnings(self, provenance: Iterable[str | Path]) -> None:
        """Repeat each distinct warning stored in the given provenance files. Unreadable files are skipped."""
        warnings: list[str] = []
        for path in provenance:
            with suppress(OSError, ValueError, TypeError, KeyError):
                warnings += [str(warning) for warning in read_json(path)["settings"]["warnings"]]
        for warning in dict.fromkeys(warnings):
            self.warn(warning)

    def _used_device(self) -> dict[str, Any] | None:
        """Return ``device`` with the backends of the operators that the job has called so far."""
        return self.device | USED_BACKENDS if self.device else self.device

    def _report_clean_errors(self, snakemake: Any, records: Any, left_images: list[str]) -> None:
        """Log the mean of the per-image ``records`` of ``evaluate_clean``, and stop if it contradicts the paper's."""
        # Imported here so that other jobs start faster.
        from supcore.plan.plan import Plan
        from supcore.workflow.jobs.clean_errors import CleanEvaluation

        names = snakemake.wildcards
        evaluation = CleanEvaluation(Plan(snakemake.config), names.dataset, names.network, names.weights, left_images)
        line, problem = evaluation.report(records)
        self.log.info("result: %s", line)
        if problem:
            report_failed_checks(FailedCheck(f"{names.network} on {names.dataset}: {problem}", is_strong=True))


@contextmanager
def job(snakemake: Any) -> Iterator[Job]:
    """Run the body of a job with its log, then write its provenance and delete its checkpoint.

    If a result with the same fingerprint exists, it is reused and the body is skipped. An error that the user can fix
    is logged as one line, with exit status 1. Other errors are logged with their traceback. Failed plausibility checks
    are stored as warnings in the provenance, or stop the job unless ``despite_doubts`` is set. Partial files left by a
    killed process are deleted first. A job with a checkpoint waits while another process runs the same job, and exits
    if that process has finished the job.
    """
    gc.freeze()  # stops the garbage collector from scanning the imported libraries, which is slow at exit
    # Restore frequent garbage collection, which supcore/__init__.py reduces during imports.
    gc.set_threshold(min(gc.get_threshold()[0], 10_000))
    _hide_script(snakemake)
    log_file = Path(snakemake.log[0])
    resources = getattr(snakemake, "resources", {})
    error_before = lasting_error(log_file, resources.get("attempt", 1))
    try:
        log = open_log(log_file)
        opened = log_file.stat()
    except OSError as error:
        sys.exit(f"error: {explain_error(error) or error}")
    if error_before:
        log.error("error: %s", error_before)
        _tell_of_failure(snakemake, error_before, {})
        sys.exit(1)

    name_job_in_terminal(" ".join([snakemake.rule, *map(str, dict(snakemake.wildcards.items()).values())]))
    print_names(snakemake.config.get("names", {}))
    print_miniatures(snakemake.params.get("miniatures", {}))

    # Training sends this check to its worker processes. A `partial` can be pickled, but a nested function cannot.
    check = partial(check_newest, log_file, opened)
    running = Job(log, gpu_slots=slots_of_job(resources.get("gpu_mem_mb")))
    environment = dict(os.environ)
    started = time.perf_counter()
    provenance = known_provenance(snakemake)
    # Inputs that only delay the job are omitted from its provenance.
    provenance["inputs"] = {
        name: path for name, path in provenance["inputs"].items() if not name.startswith("awaited[")
    }
    checkpoint = unhashed_params(dict(snakemake.params.items())).get("checkpoint")
    lock: AbstractContextManager[None] = nullcontext()
    if checkpoint:
        # A waiting job blocks its GPU, so the waiting time is limited.
        minutes = MINUTES_WITH_GPU if resources.get("gpu") else None
        lock = lock_job(checkpoint, minutes=minutes)
    try:
        with lock, entered_by("configuration"):
            making = running._making = Making(snakemake) if snakemake.output else None
            # Snakemake deletes a job's outputs before starting it, so any existing outputs come from another process.
            if checkpoint and making and making.is_in_place():
                log.info("another run has finished this job in the meantime")
                sys.exit(0)

            for path in snakemake.output:
                remove_leftovers(path)
            if checkpoint:
                remove_leftovers(checkpoint)
            if making and making.take_kept():
                sys.exit(0)

            doubts = noting_doubts(snakemake.config.get("despite_doubts", False), running.warn)
            with checked_writes(check), doubts, making.unfinished() if making else nullcontext():
                yield running
                if making and provenance["path"]:
                    provenance["settings"] |= running.settings
                    seconds = time.perf_counter() - started
                    fingerprint = making.fingerprint()
                    device = running._used_device()
                    write_provenance(**provenance, device=device, seconds=seconds, fingerprint=fingerprint)

            # Delete the checkpoint last, so that a job that is killed earlier can still resume.
            if checkpoint and not running.keeps_checkpoint:
                check()
                Path(checkpoint).unlink(missing_ok=True)
    except KeyboardInterrupt:
        # Exit with the usual status for Ctrl-C, without printing a traceback.
        sys.exit(130)
    except Exception as error:
        if isinstance(error, NoGradientError) and snakemake.rule.endswith("train_sup"):
            error = without_gradients(snakemake.config, snakemake.wildcards.source, error)
        explanation = explain_error(error, snakemake.rule)
        if explanation is None:
            log.exception("unexpected failure in rule %s", snakemake.rule)
        elif explanation.startswith(FULL_GPU) and running.gpu_slots < SLOTS:
            log.warning("warning: the job needs more than its share of the GPU's memory, and restarts with all of it")
            restart_with_whole_gpu(environment)
        else:
            log.error("error: %s", explanation)
            note_lasting_error(log_file, explanation)
        _tell_of_failure(snakemake, explanation or "unexpected failure", getattr(error, "detour", {}))
        sys.exit(1)


def _tell_of_failure(snakemake: Any, error: str, detour: dict[str, Any]) -> None:
    """Hand in the error, which the run prints last."""
    result = str(next(iter(snakemake.output), ""))
    order = order_of(result)
    if order is not None:
        hand_in(result, order.run, Failure(error, str(snakemake.log[0]), detour))


def _hide_script(snakemake: Any) -> None:
    """Let a user's code start worker processes, even if the job's script has no ``__main__`` guard.

    A new worker runs the main module's file again, if that module has one. A script without the guard would then repeat
    its job. Without a file, the worker starts as it does from a notebook.
    """
    script = vars(sys.modules["__main__"])
    file = script.get("__file__") if script.get("snakemake") is snakemake else None
    if file and b"__main__" not in Path(file).read_bytes():
        del script["__file__"]


def job_identity(snakemake: Any) -> dict[str, Any]:
    """Return the wildcards and params that, together with the input files, determine a job's result.

    This identity is stored in checkpoints. A job resumes only from a checkpoint with the same identity.
    """
    return {"wildcards": dict(snakemake.wildcards.items()), "params": counted_params(dict(snakemake.params.items()))}
