"""``supcore benchmark``: a verdict on a network or a defense."""

from functools import partial
from pathlib import Path
from typing import Any

import click

from supcore.cli.options import (
    chosen_networks,
    examples,
    image_size_option,
    networks_with_weights,
    optional_pair_options,
    output_option,
    several_networks_options,
)
from supcore.cli.streams import log_line, say_written
from supcore.errors import SupError


@click.command(
    epilog=examples(
        "supcore benchmark --network my_module:MyDefense -o verdict.json",
        "supcore benchmark --network psmnet --weights demo",
        "supcore benchmark --network my_module:MyDefense --network my_module:WithoutIt -o both.json",
        "supcore benchmark --network psmnet --weights kitti15 --left LEFT --right RIGHT --image-size 256x640",
    )
)
@several_networks_options
@optional_pair_options
@output_option("JSON to write: the verdict, or a list of them for several networks.", ".json")
@image_size_option
def benchmark(
    left: Path | None,
    right: Path | None,
    output: Path | None,
    image_size: tuple[int, int] | None,
    **network_arguments: Any,
) -> None:
    """Test how robust a network or a defense is.

    The network faces SUPs made on it with three seeds, SUPs made on other networks, plain stripes, and Auto-PGD on
    single pairs. It is tested on the demo's street scenes, and printed beside the demo's networks.
    Warnings say what makes a network look more robust than it is, such as a gradient that is hidden, and what to do.

    With --left and --right, the first half of your pairs is attacked, and errors are measured on the second half,
    against the network's own clean predictions.
    """
    from supcore.benchmark import benchmark as verdict_on
    from supcore.benchmark.pairs import IMAGE_SIZE
    from supcore.benchmark.table import printed, stored_rows
    from supcore.data.dataset import StereoDataset, cropped, find_pairs, whole_tiles
    from supcore.files import write_json

    if (left is None) != (right is None):
        raise click.UsageError("Give both --left and --right, or neither.")
    if image_size and left is None:
        raise click.UsageError("--image-size: needs pairs of yours; give --left and --right.")

    # The pairs: the demo's, or those of the user in one size.
    pairs = None
    if left and right:
        samples = find_pairs(left, right)
        if image_size is None:
            image_size = whole_tiles(samples, (1, 1))
            samples = cropped(samples)
        pairs = StereoDataset(samples, image_size)

    # The networks. All are loaded and checked before the first one is tested.
    tested = networks_with_weights(network_arguments.pop("network"), network_arguments.pop("weights"))
    names = [network for network, _ in tested]
    models = chosen_networks(tested, **network_arguments)
    height, width = image_size or IMAGE_SIZE
    for network, model in zip(names, models, strict=True):
        if min(height, width) < model.smallest_image_side:
            raise SupError(
                f"network {network}: needs sides of at least {model.smallest_image_side} px, but the pairs have "
                f"{height}x{width}; give larger ones by --left and --right"
            )

    # A verdict on each network.
    verdicts = []
    for (network, weights), model in zip(tested, models, strict=True):
        has_other_weights = any(other == network and file != weights for other, file in tested)
        name = f"{network} ({weights or 'no weights'})" if has_other_weights else network
        progress = partial(_say, name)
        verdicts.append(verdict_on(model, pairs, name=name, progress=progress))

    # The table, and what is wrong with its numbers.
    click.echo("D1 (%) with 95 % intervals over images; * tested now\n")
    click.echo(printed(verdicts, stored_rows(verdicts[0])).to_string(index=False))
    for verdict in verdicts:
        click.echo(f"\n{verdict['target']}: tested by {verdict['tested_by']}.")
        for warning in verdict["warnings"]:
            click.echo(f"WARNING {warning}")
        if verdict["warnings"]:
            click.echo("Until then, its errors are at least as large as printed: see docs/how-to/defense.md.")
    if output:
        write_json(output, verdicts[0] if len(verdicts) == 1 else verdicts)
        say_written(f"Wrote {output}")


def _say(name: str, stage: str) -> None:
    """Print which stage of the test of a network begins."""
    log_line(f"{name}: {stage}")
