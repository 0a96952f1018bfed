"""Commands that list networks, corruptions, layouts and studies, and that check the installation."""

import inspect
import json
from pathlib import Path

import click

from supcore.cli.common.options import PATH, chosen_device, examples
from supcore.cli.common.streams import pluralize
from supcore.errors import SupError, known_names

SIZES = ["256x640", "256x256"]  # the image sizes for which reference values are stored


@click.command(epilog=examples("supcore networks"))
def networks() -> None:
    """List the available networks and their weights."""
    from supcore.data.download import load_registry
    from supcore.networks.loading.pretrained import REGISTRY, weights_by_network
    from supcore.networks.registry import INSTALL, ZOO, ZOO_NETWORKS
    from supcore.utils.files.package_files import shipped_file

    lines = {}
    for name, weights in weights_by_network().items():
        lines[name] = f"weights: {', '.join(weights) or 'none'}"
    released = load_registry(shipped_file(REGISTRY))
    for name in ZOO_NETWORKS:
        if name in released.weights:
            origin = released.entry(name, "released").origins[0]
            lines[name] += f"; {origin.file.license}"
        else:
            lines[name] = "weights: none"
    lines[f"{ZOO}…"] = f"need {INSTALL}"
    _print(lines)


@click.command(epilog=examples("supcore corruptions"))
def corruptions() -> None:
    """List the image corruptions."""
    from supcore.corruptions.registry import CORRUPTIONS, strength_text

    lines = {}
    for name, corruption in CORRUPTIONS.items():
        count = len(corruption.severities)
        severities = "severity 1" if count == 1 else f"severities 1-{count}"
        lines[name] = f"{corruption.description}; {severities}{strength_text(name)}"
        if corruption.random:
            lines[name] += ", random"
    _print(lines)


@click.command(epilog=examples("supcore layouts"))
def layouts() -> None:
    """List the dataset layouts that the workflow can read."""
    from supcore.data.layouts import LAYOUTS

    _print({name: _summary(layout.pairs) for name, layout in LAYOUTS.items()})


@click.command(epilog=examples("supcore studies", "supcore studies corruptions"))
@click.argument("name", required=False, type=str.lower)
def studies(name: str | None) -> None:
    """List the studies, or describe the table and keys of one."""
    from supcore.studies import STUDIES, find_study

    if name is None:
        _print({each: _summary(find_study(each, {})) for each in STUDIES})
        return

    if name not in STUDIES:
        raise SupError(f"{name}: unknown study; {known_names(name, list(STUDIES))}")
    study = find_study(name, {})
    click.echo((inspect.getdoc(study) or "").replace("``", "`"))
    for key, rule in study.keys.items():
        click.echo(f"\nstudies.{name}.{key}", nl=False)
        if key in study.required:
            click.echo(" (required)", nl=False)
        elif "default" in rule:
            click.echo(f" (default: {json.dumps(rule['default'])})", nl=False)
        click.echo("\n" + click.wrap_text(f"{rule['description']}.", 120, "    ", "    "))


def _summary(documented: object) -> str:
    """Return the first paragraph of an object's docstring as one line, without markup."""
    paragraph, _, _ = (inspect.getdoc(documented) or "").partition("\n\n")
    return " ".join(paragraph.replace("``", "").split())


def _print(lines: dict[str, str]) -> None:
    """Print names and their descriptions in two columns."""
    width = max(map(len, lines))
    for name, text in lines.items():
        click.echo(f"{name:{width}}  {text}")


@click.command(
    epilog=examples(
        "supcore doctor", "supcore doctor --all", "supcore doctor psmnet aanet", "supcore doctor --weights kitti15"
    )
)
@click.argument("networks", nargs=-1)
@click.option(
    "--all",
    "everything",
    is_flag=True,
    help="Check all networks against stored reference values. This takes several minutes and up to 10 GB of memory.",
)
@click.option(
    "--size",
    type=click.Choice(SIZES),
    default=SIZES[0],
    show_default=True,
    help="Image size at which the networks are checked.",
)
@click.option(
    "--weights",
    help="Check the downloaded pretrained weights with this name, instead of comparing the networks with reference "
    "values.",
)
@click.option("--cache", type=PATH, help="Folder for downloaded files. [default: ~/.cache/supcore]")
@click.option("--device", default="auto", show_default=True, help="Device to compute on: auto, cpu or cuda.")
def doctor(
    networks: tuple[str, ...], everything: bool, size: str, weights: str | None, cache: Path | None, device: str
) -> None:
    """Check the installation.

    The default check takes a few seconds. It covers the package versions, the GPU, the custom operators and the bundled
    weights, which are tested on a rendered street scene. The exit status is 1 if a problem is found.

    If you list NETWORKS or pass --all, each full-size network also runs a forward and a backward pass on a random pair,
    and the results are compared with stored reference values. With --weights, the networks instead load these
    pretrained weights and are tested on a rendered street scene.
    """
    import torch

    from supcore.cli.installation import findings
    from supcore.networks import NETWORKS
    from supcore.utils.runtime.device import fix_arithmetic

    unknown = sorted(set(networks) - set(NETWORKS))
    if unknown:
        raise click.BadParameter(f"unknown network {', '.join(unknown)}; known: {', '.join(NETWORKS)}")
    device = chosen_device(device)
    fix_arithmetic(torch.get_num_threads())

    # The networks to check at full size. None selects all networks.
    names: tuple[str, ...] | None = networks
    if not networks and (everything or weights):
        names = None

    height, width = map(int, size.split("x"))
    problems = 0
    for finding in findings(names, (height, width), device, weights, cache):
        click.echo(f"{'WRONG' if finding.wrong else 'ok':6} {finding.subject}: {finding.text}")
        if finding.wrong:
            problems += 1
    if problems:
        click.echo(pluralize(problems, "problem"))
        raise SystemExit(1)
    click.echo("everything works")
