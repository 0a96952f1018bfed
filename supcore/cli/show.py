"""``supcore show``: show the contents of a SUP file, or the effect of the SUP on a pair."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from supcore.cli.common.chosen_pairs import PairOptions, take_pair_options
from supcore.cli.common.doubts import doubts_option
from supcore.cli.common.options import (
    FileToRead,
    chosen_network,
    dataset_options,
    examples,
    image_size_option,
    optional_network_options,
    optional_pair_options,
    output_option,
)
from supcore.cli.common.streams import log_line, say_written

if TYPE_CHECKING:
    from matplotlib.figure import Figure

    from supcore.perturbation import StereoPerturbation


@click.command(
    epilog=examples(
        "supcore show sup.safetensors -o preview.png",
        "supcore show --network psmnet --weights demo --sup sup.safetensors \\",
        "    --left left.png --right right.png -o picture.png",
    )
)
@click.argument("file", type=FileToRead(), metavar="[SUP]", required=False)
@click.option("--sup", type=FileToRead(), help="The SUP to show, as an alternative to the SUP argument.")
@optional_network_options
@optional_pair_options
@dataset_options
@output_option("Output file for the plot (PNG, PDF or SVG).", ".png", ".pdf", ".svg")
@image_size_option
@doubts_option
def show(file: Path | None, sup: Path | None, output: Path | None, **network_arguments: Any) -> None:
    """Print a SUP's header and norms, and optionally plot it.

    With -o, the command plots the SUP's tiles and their frequency spectra. If you also pass --network and stereo pairs,
    it plots the effect of the SUP instead: the image and the predicted disparity of the first pair, without and with
    the SUP.
    """
    from supcore.evaluation.published.released_sups import load_sup
    from supcore.utils.imports import require_workflow

    # The SUP can be passed as an argument or, as in other commands, with --sup.
    path = file or sup
    if path is None or (file and sup):
        raise click.UsageError("Specify exactly one SUP, for example: supcore show sup.safetensors")

    # Any of these options selects the plot of the SUP's effect, which requires a network, pairs and an output file.
    given = take_pair_options(network_arguments)
    shows_attack = bool(network_arguments["network"] or given.left or given.right or given.dataset)
    if shows_attack:
        pairs = {} if given.dataset else {"--left": given.left, "--right": given.right}
        needed = {"--network": network_arguments["network"], **pairs, "-o": output}
        missing = [option for option, value in needed.items() if not value]
        if missing:
            raise click.UsageError(f"To show what the SUP does to a pair, add {', '.join(missing)}.")
    if output:
        require_workflow("supcore show -o", "matplotlib")

    # Print the header and the norms.
    loaded = load_sup(path)
    for name, text in _facts(path, loaded).items():
        click.echo(f"{name:12} {text}")
    if output is None:
        return

    # Draw and save the plot.
    from supcore.reporting.plots.style import save_figure

    figure = _picture_of_attack(loaded, given, network_arguments) if shows_attack else _picture_of_tiles(loaded)
    save_figure(figure, [output])
    say_written(f"Wrote {output}")


def _facts(file: Path, sup: StereoPerturbation) -> dict[str, str]:
    """Return the header entries of a SUP file and the norms of its tiles, formatted for printing."""
    from supcore.evaluation.pair_hashes import HEADER
    from supcore.utils.files.tensors import is_safetensors, read_tensors

    facts = {
        "tile": f"{sup.size[0]}x{sup.size[1]}",
        "image_size": f"{sup.image_size[0]}x{sup.image_size[1]}",
        "epsilon": f"{sup.epsilon:g} ({255 * sup.epsilon:.1f} of 255 gray levels)",
        "train_step": "unknown" if sup.train_step is None else str(sup.train_step),
    }
    # Only safetensors files have a header. Published SUPs such as released:aanet/tile64_eps0.02 have none.
    if file.is_file() and is_safetensors(file):
        _, header = read_tensors(file)
        header.pop(HEADER, None)  # hashes that only `supcore evaluate` reads
        for name, value in header.items():
            if name not in facts:
                facts[name] = str(value)

    for side, tile in (("left", sup.left), ("right", sup.right)):
        changes = tile.abs()
        # Rounding may leave a value slightly below the bound.
        share_at_bound = (changes >= 0.999 * sup.epsilon).float().mean()
        facts[side] = (
            f"largest {float(changes.max()):.4g}, mean |x| {float(changes.mean()):.4g}, "
            f"L2 {float(tile.norm()):.4g}, {100 * float(share_at_bound):.0f} % at the bound"
        )
    return facts


def _picture_of_tiles(sup: StereoPerturbation) -> Figure:
    """Plot the SUP's tiles and their frequency spectra."""
    from supcore.reporting.plots.pictures import sup_preview

    return sup_preview(sup.left.numpy(), sup.right.numpy(), sup.epsilon, image_size=sup.image_size)


def _picture_of_attack(sup: StereoPerturbation, given: PairOptions, network_arguments: dict[str, Any]) -> Figure:
    """Plot the first pair and its predicted disparity, without and with the SUP."""
    from supcore.reporting.plots.pictures import attack_picture

    pairs = given.pairs(network_arguments)
    if len(pairs) > 1:
        log_line(f"Drawing the first of {len(pairs)} pairs, {pairs.samples[0].left}")
    model = chosen_network(**network_arguments)
    return attack_picture(model, sup.to(model.device), *pairs[0].views(model.device))
