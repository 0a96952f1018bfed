"""Pass information between the scheduler and a job, which run in different processes.

An :class:`Order` goes from the scheduler to the job. It contains the input hashes that the run was planned with,
whether the job was forced, and the stored copies that the job may reuse. A *receipt* goes back, and contains the
provenance record of the finished result. Both are small JSON files in ``.snakemake/supcore``.
"""

from dataclasses import asdict, dataclass, field

from supcore.utils.cache.hashing import note, recall
from supcore.utils.cache.record import Files, Record


@dataclass(frozen=True)
class Order:
    """The information that the scheduler passes to a job. The defaults apply to a job started without a scheduler.

    Attributes:
        inputs: the hashes of the inputs that other jobs produce, keyed by path.
        listings: the inputs that list other files, such as dataset manifests.
        absent: the ``listings`` whose listed files are missing.
        makers: the result type's name and the outputs of each job that produces an input.
        settings_count: False if the user has asked to compare only files.
        forced_by: an identifier of the run if the user has forced the job; otherwise empty.
        stored: the folder and the file paths of each copy in a stored run that the job may reuse.
        script: the hash of a user's script, which only the scheduler can locate; empty for other jobs.
    """

    inputs: dict[str, str | None] = field(default_factory=dict)
    listings: list[str] = field(default_factory=list)
    absent: list[str] = field(default_factory=list)
    makers: list[tuple[str, Files]] = field(default_factory=list)
    settings_count: bool = True
    forced_by: str = ""
    stored: list[tuple[str, dict[str, str]]] = field(default_factory=list)
    script: str = ""


def give_order(result: str, order: Order) -> None:
    """Store an :class:`Order` for the job that produces ``result``, and clear that job's previous report."""
    note(f"order of {result}", asdict(order))
    hand_in(result, None)


def order_of(result: str) -> Order | None:
    """Return the latest :class:`Order` for a result, or None if there is none."""
    try:
        return Order(**recall(f"order of {result}"))
    except TypeError:  # the order is missing, or has the format of another release
        return None


def hand_in(result: str, record: Record | None) -> None:
    """Send a job's provenance record to the scheduler, in a file that runs sharing the result cannot overwrite."""
    note(f"receipt of {result}", record.stored_form() if record else None)


def receipt_of(result: str) -> Record | None:
    """Return the provenance record that a job sent with :func:`hand_in`, or None if there is none."""
    receipt = recall(f"receipt of {result}")
    return Record(**receipt) if receipt else None
