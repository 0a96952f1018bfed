"""Pass information between the scheduler and its jobs, which run in different processes.

An :class:`Order` goes from the scheduler to a job. A :class:`Receipt` or a :class:`Failure` goes back, and later jobs
of the same run read the receipts, too. All are small JSON files in ``.snakemake/supcore``.
"""

from dataclasses import asdict, dataclass, field
from typing import Any

from supcore.utils.cache.hashing import note, recall
from supcore.utils.cache.record import Files, Origins


@dataclass(frozen=True)
class Order:
    """The information that the scheduler passes to a job. The defaults apply to a job started without a scheduler.

    Attributes:
        run: an identifier of the run.
        inputs: the planned hashes of the inputs that other jobs produce, keyed by path; None if not known yet.
        listings: the inputs that list other files, such as dataset manifests.
        absent: the ``listings`` whose listed files are missing.
        makers: the result type's name and the outputs of each job that produces an input, keyed by its first output.
        files: all inputs of the job, if some are ``dropped``.
        dropped: the positions of the missing inputs that the job does not need, because its result is current.
        expected: for outputs that a kept result was computed from, the hash that they had, and that result.
        recipe: the hash of the settings of this job and of all upstream jobs.
        origins: the entry ``origins`` of the provenance record, as far as it is known before the run.
        settings_count: False if the user has asked to compare only files.
        is_forced: whether the user has forced the job.
        stored: the folder and the file paths of each copy in a stored run that the job may reuse.
        script: the hash of a user's script, which only the scheduler can locate; empty for other jobs.
    """

    run: str = ""
    inputs: dict[str, str | None] = field(default_factory=dict)
    listings: list[str] = field(default_factory=list)
    absent: list[str] = field(default_factory=list)
    makers: dict[str, tuple[str, Files]] = field(default_factory=dict)
    files: Files = field(default_factory=dict)
    dropped: dict[str, list[int]] = field(default_factory=dict)
    expected: dict[str, tuple[str, str]] = field(default_factory=dict)
    recipe: str = ""
    origins: Origins = field(default_factory=dict)
    settings_count: bool = True
    is_forced: bool = False
    stored: list[tuple[str, dict[str, str]]] = field(default_factory=list)
    script: str = ""


@dataclass(frozen=True)
class Receipt:
    """What a job has produced. Unlike its provenance record, runs that share the result cannot overwrite this.

    Attributes:
        outputs: the hashes of the outputs, keyed by path.
        origins: the user's files behind this result and all upstream results.
        is_reused: whether the job has found its result instead of computing it.
        has_new_input: whether this run has computed any upstream result.
    """

    outputs: dict[str, str | None]
    origins: Origins
    is_reused: bool
    has_new_input: bool


@dataclass(frozen=True)
class Failure:
    """Why a job has failed.

    Attributes:
        error: one line with the remedy.
        log: the path of the job's log.
        detour: settings with which the run can go on without this job; empty if there are none.
    """

    error: str
    log: str
    detour: dict[str, Any] = field(default_factory=dict)


def give_order(result: str, order: Order) -> None:
    """Store an :class:`Order` for the job that produces ``result``."""
    note(f"order of {result}", asdict(order))


def order_of(result: str) -> Order | None:
    """Return the latest :class:`Order` for a result, or None if there is none."""
    try:
        return Order(**recall(f"order of {result}"))
    except TypeError:  # the order is missing, or has the format of another release
        return None


def hand_in(result: str, run: str, answer: Receipt | Failure) -> None:
    """Store the answer of a job. It replaces the answer of the same type from an earlier attempt or run."""
    note(f"{type(answer).__name__} of {result}", {run: asdict(answer)})


def answer_of[Answer: (Receipt, Failure)](result: str, run: str, answer_type: type[Answer]) -> Answer | None:
    """Return what the job of a result has handed in during a run, or None."""
    values = (recall(f"{answer_type.__name__} of {result}") or {}).get(run)
    return answer_type(**values) if values else None
