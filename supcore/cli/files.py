"""Commands that write files: a configuration, pairs, perturbed pairs, the card of a SUP, and a leaderboard."""

import os
import re
from contextlib import suppress
from pathlib import Path

import click

from supcore import __version__
from supcore.cli.common.doubts import doubts_option
from supcore.cli.common.encoding import terminal_width
from supcore.cli.common.options import (
    PATH,
    FileToRead,
    examples,
    image_size_option,
    output_option,
    pair_options,
    value_range_option,
)
from supcore.cli.common.streams import log_line, pluralize, say_written
from supcore.errors import SupError
from supcore.utils.files import write_text
from supcore.utils.files.package_files import shipped_file

# The files in examples/ for each template. The first file is the configuration; its header contains the run command.
TEMPLATES = {
    "compare": ("compare.yaml",),
    "own-pairs": ("own_pairs.yaml",),
    "own-network": ("own_network.yaml", "foreign_network.py"),
    "paper": ("paper_data.yaml",),
}


@click.command(epilog=examples("supcore init compare", "supcore init", "supcore init own-network"))
@click.argument("template", type=click.Choice(list(TEMPLATES)), default="own-pairs")
def init(template: str) -> None:
    """Create a configuration file from a template.

    The file is written to the working directory. Existing files are never overwritten. The templates are:

    \b
    compare      Compute the paper's transfer table for the authors' pretrained
                 networks and your own. The only dataset needed is KITTI 2015.
    own-pairs    Optimize SUPs on your own stereo pairs (default).
    own-network  Attack your own PyTorch network.
    paper        Run all of the paper's experiments on your copies of KITTI
                 and FlyingThings3D.
    """  # noqa: D301
    names = TEMPLATES[template]
    for name in names:
        if os.path.lexists(name):
            raise SupError(f"{name}: already exists; rename it or use another folder")

    for name in names:
        text = shipped_file(f"examples/{name}").read_text(encoding="utf-8")
        text = re.sub(r"\bexamples[./](?=\w)", "", text)  # the files are written to the working directory
        write_text(name, text)
        click.echo(f"Wrote {name}")
    configuration = Path(names[0]).read_text(encoding="utf-8")
    command = re.findall("supcore run .*", configuration)[0]
    click.echo(f"Edit {'it' if len(names) == 1 else 'them'}, then run: {command}")


@click.command(
    epilog=examples(
        "supcore cut recording.mp4 -o pairs",
        "supcore cut recording.mp4 --every 5 -o pairs",
        "supcore cut frames -o pairs",
        "supcore cut left.mp4 right.mp4 -o pairs",
    )
)
@click.argument("source", type=PATH)
@click.argument("right", type=PATH, required=False)
@output_option(
    "Output folder, in which left/ and right/ are created. It must be new or empty.", folder=True, required=True
)
@click.option(
    "--every",
    type=click.IntRange(1),
    help="Keep only every n-th frame. [default: all images, or one frame per second of a video]",
)
@click.option(
    "--views",
    type=click.Choice(["left-right", "right-left", "top-bottom", "bottom-top"]),
    help="Positions of the two views in a frame, starting with the position of the left view. [default: detected from "
    "frames sampled across the recording]",
)
@value_range_option
@doubts_option
def cut(
    source: Path,
    right: Path | None,
    output: Path,
    every: int | None,
    views: str | None,
    value_range: tuple[float, float] | None = None,
) -> None:
    """Split a stereo camera recording into image pairs.

    SOURCE is a video, an image, a folder of videos or images, or a glob pattern in quotes. The two views can be side by
    side (as in recordings of a ZED camera), one above the other, or stored in MPO files. If SOURCE contains only the
    left view, pass the right view as RIGHT.

    The views must be rectified: each scene point must appear in the same image row in both views.
    """
    from supcore.data.extract_pairs import cut_frames

    pairs = cut_frames(source, output, every, right, views=views, value_range=value_range)
    log_line(f"{output}: {pluralize(pairs, 'pair')} in left/ and right/")


@click.command(epilog=examples("supcore apply sup.safetensors --left LEFT --right RIGHT -o perturbed"))
@click.argument("sup", type=FileToRead())
@pair_options
@output_option("Output folder, in which left/ and right/ are created.", folder=True, required=True)
@image_size_option
@doubts_option
def apply(
    sup: Path,
    left: Path,
    right: Path,
    output: Path,
    image_size: tuple[int, int] | None,
    value_range: tuple[float, float] | None = None,
) -> None:
    """Add a SUP to stereo pairs and save them as PNG files.

    The SUP's tiles are repeated from the top left corner and cropped at the right and bottom edges, so the pairs keep
    their size and their disparities. The output images have 8 bits per channel. Each pixel value changes by a whole
    number of gray levels, and never by more than epsilon.
    """
    from supcore.data.dataset import find_pairs
    from supcore.evaluation.outputs import write_perturbed
    from supcore.evaluation.published.released_sups import load_sup

    samples = find_pairs(left, right, value_range=value_range)
    write_perturbed(load_sup(sup), samples, output, image_size)
    log_line(f"{output}: {pluralize(len(samples), 'perturbed pair')} in left/ and right/")


@click.command(
    "export-card",
    epilog=examples(
        "supcore export-card sup.safetensors",
        "supcore export-card results/sups/psmnet/demo/tile48_eps0.02/seed0/sup.safetensors \\",
        "    --transfer results/tables/transfer.csv --license 'CC BY 4.0' -o card.md",
    ),
)
@click.argument("file", type=FileToRead())
@output_option("Markdown file to write. [default: standard output]")
@click.option(
    "--transfer", type=PATH, help="Transfer table of a workflow run. Its errors for FILE are added to the card."
)
@click.option("--license", "terms", help="License to state on the card.")
def export_card(file: Path, output: Path | None, transfer: Path | None, terms: str | None) -> None:
    """Write a model card for a SUP or a weights file.

    FILE is a SUP, or a weights file written by save_weights or by the workflow. The card describes what the file
    contains, how it was produced, and how to use and cite it. This information is read from the file's header and from
    the metadata file next to it. With --transfer, the card also lists the measured errors, with clean images and random
    noise as controls.
    """
    from supcore.evaluation.display_names import print_as_recorded
    from supcore.reporting.sharing import card
    from supcore.utils.runtime.provenance import settings_of

    if transfer is not None:
        with suppress(KeyError):  # the table's metadata file is missing or from an early version
            print_as_recorded(settings_of(transfer))
    text = card(file, transfer, terms)
    if output is None:
        click.echo(text, nl=False)
    else:
        write_text(output, text)
        say_written(f"Wrote the card of {file} to {output}")


@click.command(
    epilog=examples(
        "supcore leaderboard reference_results/benchmark/open_data.json result.json -o leaderboard.html",
        "supcore leaderboard results/tables/transfer.csv",
        "supcore leaderboard reference_results/benchmark/leaderboard.json results/benchmark/leaderboard.json",
    )
)
@click.argument("files", nargs=-1, required=True, type=FileToRead())
@output_option("Output file: an HTML page with charts if the name ends in .html, otherwise a CSV table.")
def leaderboard(files: tuple[Path, ...], output: Path | None) -> None:
    """Rank networks by their error under the strongest SUP.

    Each of the FILES is a result of `supcore benchmark`, a transfer table, or the leaderboard.json of a workflow run
    with config/benchmark.yaml. The files may come from other people's runs. The command fails if the networks were
    evaluated with different SUPs, images or settings.

    In a terminal, columns that do not fit are omitted. Piped output and the CSV file contain all columns.
    """
    from supcore.reporting.leaderboards.merging import merged_leaderboard
    from supcore.reporting.leaderboards.printing import WEAKER_TEST, for_terminal, is_benchmark, to_table, to_text
    from supcore.reporting.statistics.summary import write_csv

    if output and output.suffix == ".html":
        from supcore.reporting.html.rendering import to_html  # only the HTML page needs the plotting libraries

    rows = merged_leaderboard(files)
    width = terminal_width()
    click.echo(to_text(rows) if width is None else for_terminal(rows, width))
    if not is_benchmark(rows):
        log_line(WEAKER_TEST)
    if output is None:
        return
    if output.suffix == ".html":
        write_text(output, to_html(rows, {"supcore": __version__}, stands_alone=True))
    else:
        write_csv(to_table(rows).astype({"epsilon": "float64"}), output)
    say_written(f"Wrote {len(rows)} rows to {output}")
