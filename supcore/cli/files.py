"""Commands that write files: a configuration, pairs, perturbed pairs, the card of a SUP, and a leaderboard."""

import os
import re
from pathlib import Path

import click

from supcore import __version__
from supcore.cli.common.doubts import doubts_option
from supcore.cli.common.options import (
    PATH,
    FileToRead,
    examples,
    image_size_option,
    output_option,
    pair_options,
    value_range_option,
)
from supcore.cli.common.streams import counted, log_line, say_written
from supcore.cli.common.terminal import terminal_width
from supcore.errors import SupError
from supcore.files import write_text
from supcore.files.package_files import shipped_file

# Files of examples/; the first is the configuration, whose head names the command that runs it.
TEMPLATES = {
    "compare": ("compare.yaml",),
    "own-pairs": ("own_pairs.yaml",),
    "own-network": ("own_network.yaml", "foreign_network.py"),
    "own-row": ("own_row.yaml",),
    "paper": ("paper_data.yaml",),
}


@click.command(epilog=examples("supcore init compare", "supcore init", "supcore init own-network"))
@click.argument("template", type=click.Choice(list(TEMPLATES)), default="own-pairs")
def init(template: str) -> None:
    """Write a short configuration to start from.

    The file is written to the working directory, and never replaces an existing file. compare computes the paper's
    transfer table on the authors' weights and your networks, from KITTI 2015 alone. own-pairs (the default) optimizes
    SUPs on your stereo pairs, own-network attacks your PyTorch network, own-row adds a network to the stored table of
    our distilled networks, and paper runs all of the paper's experiments on your copies of KITTI and FlyingThings3D.
    """
    names = TEMPLATES[template]
    for name in names:
        if os.path.lexists(name):
            raise SupError(f"{name}: already exists; rename it or use another folder")

    for name in names:
        text = shipped_file(f"examples/{name}").read_text(encoding="utf-8")
        text = re.sub(r"\bexamples[./](?=\w)", "", text)  # the files lie beside each other, not in this folder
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
@output_option("New folder for left/ and right/.", folder=True, required=True)
@click.option(
    "--every", type=click.IntRange(1), help="Keep one frame of so many. [all images; one a second of a video]"
)
@click.option(
    "--views",
    type=click.Choice(["left-right", "right-left", "top-bottom", "bottom-top"]),
    help="Where the views are in a frame, the left one first. [found by frames from all over the recording]",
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
    """Cut the recording of a stereo camera into pairs.

    SOURCE is a video or an image, or a folder or a quoted pattern of them. Its views may be side by side, as those of a
    ZED camera, one above the other, or in MPO files. If SOURCE has only the left view, RIGHT has the other. The views
    must be rectified: the same point has the same height in both.
    """
    from supcore.data.conversion import cut_frames

    pairs = cut_frames(source, output, every, right, views=views, value_range=value_range)
    log_line(f"{output}: {counted(pairs, 'pair')} in left/ and right/")


@click.command(epilog=examples("supcore apply sup.safetensors --left LEFT --right RIGHT -o perturbed"))
@click.argument("sup", type=FileToRead())
@pair_options
@output_option("Folder for left/ and right/.", folder=True, required=True)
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
    """Add a SUP to stereo pairs and write them as PNG.

    Tiles are repeated from the top left corner and cropped at the right and bottom edges, so pairs keep their size and
    disparities. In these 8-bit images a pixel changes by whole gray levels, never by more than epsilon.
    """
    from supcore.data.dataset import find_pairs
    from supcore.evaluation.outputs import write_perturbed
    from supcore.evaluation.published.released_sups import load_sup

    samples = find_pairs(left, right, value_range=value_range)
    write_perturbed(load_sup(sup), samples, output, image_size)
    log_line(f"{output}: {counted(len(samples), 'perturbed pair')} in left/ and right/")


@click.command(
    "export-card",
    epilog=examples(
        "supcore export-card sup.safetensors",
        "supcore export-card results/sups/psmnet/demo/tile48_eps0.02/seed0/sup.safetensors \\",
        "    --transfer results/tables/transfer.csv --license 'CC BY 4.0' -o card.md",
    ),
)
@click.argument("file", type=FileToRead())
@output_option("Markdown file to write. [printed]")
@click.option("--transfer", type=PATH, help="Transfer table of a workflow run, to add measured errors.")
@click.option("--license", "terms", help="License of the shared file.")
def export_card(file: Path, output: Path | None, transfer: Path | None, terms: str | None) -> None:
    """Write a card for a SUP or for weights.

    FILE is a SUP, or weights that save_weights or the workflow wrote. The card says what it is, how it was made, and
    how to use and cite it. The facts come from the file's header and the provenance next to it. With --transfer, the
    card also lists errors, with clean images and noise as controls.
    """
    from supcore.sharing import card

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
@output_option("CSV to write, or with the ending .html a page with a picture.")
def leaderboard(files: tuple[Path, ...], output: Path | None) -> None:
    """Rank networks by their error under the worst SUP.

    FILES are leaderboard.json of runs with config/benchmark.yaml, yours or other people's, results that supcore
    benchmark wrote, or transfer tables. Networks that were evaluated under other SUPs, on other images or with other
    settings are refused. A terminal shows as many columns as fit; a pipe and the CSV file get all.
    """
    from supcore.earlier.leaderboards import first_columns
    from supcore.leaderboard.merging import merged_leaderboard
    from supcore.leaderboard.printing import WEAKER_TEST, for_terminal, is_benchmark, to_table, to_text
    from supcore.reporting.statistics.summary import write_csv

    if output and output.suffix == ".html":
        from supcore.pages.rendering import to_html  # only a page needs the plotting libraries

    rows = merged_leaderboard(files)
    text_columns, csv_columns = first_columns(files)
    width = terminal_width()
    click.echo(to_text(rows, text_columns) if width is None else for_terminal(rows, width))
    if not is_benchmark(rows):
        log_line(WEAKER_TEST)
    if output is None:
        return
    if output.suffix == ".html":
        write_text(output, to_html(rows, {"supcore": __version__}, stands_alone=True))
    else:
        write_csv(to_table(rows, csv_columns).astype({"epsilon": "float64"}), output)
    say_written(f"Wrote {len(rows)} rows to {output}")
