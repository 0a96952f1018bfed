"""The command ``supcore`` and its sub-commands."""

from typing import Any

import click

from supcore.cli.attack import attack
from supcore.cli.benchmark import benchmark
from supcore.cli.common.encoding import print_any_letter
from supcore.cli.common.options import examples, warn_of_repeated_options
from supcore.cli.defend import defend
from supcore.cli.evaluate import evaluate
from supcore.cli.files import apply, cut, export_card, init, leaderboard
from supcore.cli.lists import corruptions, doctor, layouts, networks, studies
from supcore.cli.run import plan, run
from supcore.cli.show import show
from supcore.cli.table import print_tables
from supcore.errors import SupError, lack_of_memory
from supcore.networks.spec.advice import entered_by
from supcore.utils.imports import EXTRA
from supcore.utils.process.terminal_isolation import prepare_process

_OF_REPORTS = ("matplotlib", "seaborn", "jinja2", "tabulate")  # optional packages that only reports need


def _in_one_line(error: click.UsageError) -> click.UsageError:
    """Return the error without its context, for which Click would print the usage first."""
    if isinstance(error, click.exceptions.NoArgsIsHelpError):
        return error
    message = " ".join(error.format_message().split())
    if "unexpected extra argument" in message:
        message += ". Put patterns such as 'left/*.png' in quotes, so that the shell does not expand them"
    elif error.ctx and ";" not in message:  # a semicolon precedes a remedy
        stop = "" if message.endswith((".", "?")) else "."
        message += f"{stop} See `{error.ctx.command_path} --help`."
    return click.UsageError(message)


class Commands(click.Group):
    """Commands that report user errors in one line, with exit code 1, or 2 for an invalid option."""

    def main(self, *arguments: Any, **options: Any) -> Any:
        """Read the command line, and run the command."""
        prepare_process()
        print_any_letter()
        return super().main(*arguments, **options)

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        """Read the options that precede the command."""
        try:
            return super().parse_args(ctx, args)
        except click.UsageError as error:
            raise _in_one_line(error) from error

    def resolve_command(self, ctx: click.Context, args: list[str]) -> Any:
        """Find the command, and warn about repeated options whose earlier values will be ignored."""
        name, command, words = super().resolve_command(ctx, args)
        if command is not None and not ctx.resilient_parsing:
            warn_of_repeated_options(command, words)
        return name, command, words

    def invoke(self, ctx: click.Context) -> Any:
        """Run the command."""
        try:
            with entered_by("command"):
                return super().invoke(ctx)
        except click.UsageError as error:
            raise _in_one_line(error) from error
        except Exception as error:
            memory_error = lack_of_memory(error)
            if memory_error:
                remedy = "use smaller images, a smaller --batch or a larger machine"
                raise click.ClickException(f"out of memory ({memory_error}); {remedy}") from error
            if isinstance(error, ModuleNotFoundError) and str(error.name).partition(".")[0] in _OF_REPORTS:
                raise click.ClickException(f"this command needs {error.name}: pip install '{EXTRA}'") from error
            lacks_packages = isinstance(error, ImportError) and error.name == EXTRA
            if isinstance(error, SupError) or lacks_packages:
                raise click.ClickException(str(error)) from error
            raise

    def list_commands(self, ctx: click.Context) -> list[str]:
        """Return the command names in the order of their use."""
        return list(self.commands)


@click.group(
    cls=Commands,
    context_settings={"help_option_names": ["-h", "--help"], "max_content_width": 100},
    epilog=examples(
        "supcore attack --network psmnet --weights demo --left LEFT --right RIGHT -o sup.safetensors",
        "supcore evaluate --network psmnet --weights demo --sup sup.safetensors --left NEW_LEFT --right NEW_RIGHT",
        "supcore apply sup.safetensors --left LEFT --right RIGHT -o perturbed",
    ),
)
@click.version_option(package_name="supcore")
def main() -> None:
    """Attack stereo networks with stereoscopic universal perturbations (SUPs)."""


for command in (run, plan, init, cut, attack, evaluate, benchmark, defend, apply, show, export_card, leaderboard):
    main.add_command(command)
for command in (print_tables, doctor, networks, corruptions, layouts, studies):
    main.add_command(command)
