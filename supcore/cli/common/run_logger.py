"""Snakemake logger plugin for ``supcore run``: the ``rich`` logger, modified so that it inserts no line breaks."""

from typing import Any, Self

from rich.console import Console
from snakemake_logger_plugin_rich import LogHandler as RichLogHandler  # type: ignore[import-untyped]


class LogHandler(RichLogHandler):
    """The plugin's log handler. Snakemake looks it up by this class name."""

    def __post_init__(self) -> None:
        super().__post_init__()
        self.event_handler.console = WholeLines(self.console)


class WholeLines:
    """Wrapper around a rich console that leaves line wrapping to the terminal.

    A separate console would not work: only the console that owns the progress bars can print above them.
    """

    def __init__(self, console: Console) -> None:
        self.console = console

    def print(self, *objects: Any, **options: Any) -> None:
        """Print like ``Console.print``, but without inserting line breaks."""
        self.console.print(*objects, **{"soft_wrap": True, **options})

    def log(self, *objects: Any, **_: Any) -> None:
        """Print a log message without rich's table layout, which would insert line breaks."""
        self.print(*objects)

    def rule(self, title: Any = "", **_: Any) -> None:
        """Print the title without a horizontal rule, which would truncate a long path."""
        self.print(title)

    def __getattr__(self, name: str) -> Any:
        return getattr(self.console, name)

    def __enter__(self) -> Self:
        self.console.__enter__()
        return self

    def __exit__(self, *error: Any) -> None:
        self.console.__exit__(*error)
