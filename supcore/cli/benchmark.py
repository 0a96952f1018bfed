"""``supcore benchmark``: measure the robustness of a network or a defense."""

from __future__ import annotations

import hashlib
import os
import sys
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path
from textwrap import fill
from typing import TYPE_CHECKING, Any

import click

from supcore.benchmark.version import LAST_RELEASES, PROTOCOL, check_protocol
from supcore.cli.common.benchmark_pairs import check_benchmark_pairs, in_one_size
from supcore.cli.common.chosen_pairs import take_pair_options
from supcore.cli.common.doubts import doubts_option
from supcore.cli.common.encoding import terminal_width
from supcore.cli.common.options import (
    FileToRead,
    FiniteRange,
    breadth_option,
    chosen_network,
    continuable,
    dataset_options,
    examples,
    image_size_option,
    networks_with_weights,
    optional_pair_options,
    options_of_each,
    output_option,
    reserve,
    several_networks_options,
    truth_options,
    unfinished_work,
)
from supcore.cli.common.reproduction_commands import add_commands, training_command
from supcore.cli.common.streams import is_streaming, log_line, pluralize, say_written
from supcore.errors import SupError
from supcore.networks.spec.architecture import Architecture
from supcore.utils.files.private_paths import without_private_paths

if TYPE_CHECKING:
    from supcore.benchmark.result import BenchmarkResult


@click.command(
    epilog=examples(
        "supcore benchmark --open-data --network model.onnx -o result.json",
        "supcore benchmark --network my_module:MyDefense -o result.json",
        "supcore benchmark --network psmnet --weights demo",
        "supcore benchmark --network psmnet --weights demo --weights robust.safetensors -o both.json",
        "supcore benchmark --network psmnet --weights kitti15 --image-size 256x640 \\",
        "    --left LEFT --right RIGHT --disparity DISPARITY",
    )
)
@several_networks_options
@click.option(
    "--open-data",
    is_flag=True,
    help="Use the pairs of the public leaderboard: ETH3D, split into two folds. The dataset is downloaded "
    "automatically and requires no account.",
)
@click.option(
    "--trained-on",
    "training_data",
    type=click.Choice(["ETH3D", "MiddEval3", "ETH3D+MiddEval3", "neither"]),
    help="Declare which of these datasets your weights were trained on. The leaderboard displays this value. Requires "
    "--open-data. [default: unknown]",
)
@click.option(
    "--recipe",
    metavar="NAME",
    help="Name of the training recipe that produced the weights. The leaderboard merges the results for all weights "
    "with the same recipe name into one row, and ranks that row by the median worst error.",
)
@optional_pair_options
@truth_options
@dataset_options
@output_option(
    "JSON file for the result, or for a list of results if several networks are tested. The worst-case perturbations "
    "are saved in the folder proofs/ next to this file.",
    ".json",
)
@click.option("--seed", type=click.IntRange(0), default=0, show_default=True, help="Random seed for the attacks.")
@click.option(
    "--pool",
    multiple=True,
    type=FileToRead(),
    help="Add a SUP file, or a folder of SUP files, to the pool of known perturbations. May be repeated.",
)
@click.option(
    "--effort",
    type=FiniteRange(0, min_open=True),
    default=1,
    show_default=True,
    help="Factor that scales the computational budget of the universal attacks. Below 1, the run is a quick "
    "trial, which is not ranked.",
)
@breadth_option
@click.option(
    "--protocol",
    type=int,
    default=PROTOCOL,
    show_default=True,
    help="Version of the benchmark protocol that you expect. A release runs only its newest version, and refuses any "
    "other.",
)
@image_size_option
@doubts_option
def benchmark(
    open_data: bool,
    output: Path | None,
    seed: int,
    training_data: str | None = None,
    pool: tuple[Path, ...] = (),
    effort: float = 1.0,
    breadth: int | None = None,
    protocol: int = PROTOCOL,
    recipe: str | None = None,
    **network_arguments: Any,
) -> None:
    """Measure the robustness of a network or a defense.

    The network is attacked with stripe patterns, white-box SUPs, a pool of the strongest known perturbations, and
    per-image Auto-PGD. While the error is below 50 %, the strongest attack is continued until it stops growing, which
    takes much longer. The worst error under any universal perturbation is reported for epsilon 0.005, 0.01 and 0.02.
    Each worst error is a lower bound, because a stronger attack may exist. With -o, the perturbations that caused these
    errors are saved in proofs/, so that `supcore evaluate` can confirm the errors. A warning is printed if the network
    may appear more robust than it is, for example because it masks its gradients or guesses depth instead of matching
    the views.

    By default, the network is tested on the demo's rendered street scenes and compared with the demo's miniature
    networks. With --open-data, it is tested on ETH3D and compared with pretrained networks. In that case, its errors on
    the whole scenes at their original size are also measured.

    Your own pairs, or the pairs of a --dataset, are split in half. Perturbations are optimized on the first half, and
    errors are measured on up to 16 pairs spread over the second half. Without ground truth, errors are measured against
    the network's prediction for the clean pair, and the result is not ranked. For several networks or sets of weights,
    the output then states how much their clean predictions differ.

    If the command is interrupted, rerun it to resume. Use `supcore leaderboard` to merge the results of several seeds
    or training runs.
    """
    from supcore.benchmark import benchmark as verdict_on
    from supcore.benchmark.open_data import open_folds, trained_on
    from supcore.benchmark.pairs import IMAGE_SIZE, divided, image_size_of, street_scenes
    from supcore.benchmark.run_state import retired_run_note
    from supcore.benchmark.runner import weights_hash
    from supcore.benchmark.stored_proofs import PROOFS, proofs_of
    from supcore.evaluation.predictions import judge_matcher
    from supcore.reporting.leaderboards.merging import read_leaderboard
    from supcore.utils.files import check_output, write_json
    from supcore.utils.validation.plausibility import noting_doubts

    check_protocol(protocol)
    named = take_pair_options(network_arguments)
    check_benchmark_pairs(named, open_data)
    if training_data and not open_data:
        raise click.UsageError(
            "--trained-on: applies only to the public leaderboard; add --open-data, or remove --trained-on."
        )
    proofs = None
    replaced = []  # the results in the output file, below which the new results must not fall
    if output and not is_streaming():
        proofs = output.parent / PROOFS
        check_output(proofs / "sup.safetensors")
        if output.is_file():
            with suppress(SupError):
                replaced = read_leaderboard(output)

    # Load and check all networks before testing any. Failed plausibility checks are collected per network.
    tested = networks_with_weights(network_arguments.pop("network"), network_arguments.pop("weights"))
    options = options_of_each(tested, network_arguments.pop("options"))
    models = []
    doubts_of_models = []
    checkpoints = _checkpoints(output, len(tested), protocol)
    for (network, weights), checkpoint in zip(tested, checkpoints, strict=True):
        arguments: dict[str, Any] = network_arguments | {
            "device": _resuming_device(network_arguments["device"], checkpoint)
        }
        with noting_doubts() as doubts:
            models.append(chosen_network(network, weights, options[network], **arguments))
        doubts_of_models.append(doubts)

    # Select the pairs: a dataset or the user's pairs at a common size, or else the demo's street scenes.
    with noting_doubts() as doubts_of_pairs:
        given = in_one_size(named, network_arguments)
        own_pairs = None if given is None else divided(given, named.dataset or "own pairs")
        if open_data:
            own_pairs = open_folds(network_arguments["cache"], named.root)
    height, width = image_size_of(own_pairs.tested) if own_pairs else IMAGE_SIZE
    for (network, _), model in zip(tested, models, strict=True):
        smallest_side = model.smallest_image_side
        if min(height, width) < smallest_side:
            raise SupError(
                f"network {network}: requires a height and width of at least {smallest_side} px, but the pairs are "
                f"{height}x{width}; pass larger images with --left and --right"
            )
    pairs = own_pairs or street_scenes()  # rendering the street scenes takes several seconds
    for model in models[1:]:
        with noting_doubts(warn=lambda text: None):  # each network's benchmark prints these warnings later
            judge_matcher(model, pairs.tested)

    # Benchmark each network.
    if output and not is_streaming():
        reserve(output)
    test = partial(verdict_on, seed=seed, effort=effort, breadth=breadth, proofs=proofs)
    for retired in LAST_RELEASES:
        for checkpoint in filter(os.path.isfile, _checkpoints(output, len(models), retired)):
            log_line(f"{retired_run_note(checkpoint, retired)}. The file is kept, and a new run begins.")
    results = []
    for (network, weights), model, doubts, checkpoint in zip(
        tested, models, doubts_of_models, checkpoints, strict=True
    ):
        has_other_weights = any(other == network and file != weights for other, file in tested)
        name = f"{network} ({weights or 'no weights'})" if has_other_weights else network
        say = partial(_say, name)
        files = list(pool)
        if replaced and proofs:
            files += proofs_of(replaced, proofs, weights_hash(model), pairs.identity)
        with continuable(checkpoints[0]):
            result = test(
                model, pairs, name=name, weights=weights, pool=files, progress=say, checkpoint=checkpoint, log=say
            )
        # Only the written file has placeholders, which must tell the folders of all networks apart.
        result["target"] = name
        result["weights"] = weights
        if doubts or doubts_of_pairs:
            result["doubts"] = [*doubts, *doubts_of_pairs, *result.get("doubts", [])]
        if weights and Architecture(network).is_onnx:  # the path of a downloaded file differs between machines
            result["options"]["path"] = network
        made_by = training_command(model, weights)
        if made_by:
            result["made_by"] = made_by
        if recipe:
            result["recipe"] = recipe
        if open_data:
            result["trained_on"] = training_data or trained_on(network, weights)
        add_commands(result, network, weights, proofs)
        results.append(result)
    if output:
        write_json(output, without_private_paths(results[0] if len(results) == 1 else results))
    for checkpoint in checkpoints:
        with suppress(OSError):  # the checkpoint is missing if it could not be written
            checkpoint.unlink()

    measured = pluralize(len(pairs.tested), "pair")
    attacked = f"up to {len(pairs.trained or pairs.attacked)} others"
    if open_data:
        measured = f"{len(pairs.tested)} scenes of ETH3D"
        attacked = "the other fold"
    if given is not None:
        measured = f"{len(pairs.tested)} of {len(given)} pairs"
    if output:
        say_written(f"Wrote {output}")
    _print(results, f"{measured} of {height}x{width}, with perturbations optimized on {attacked}")


def _resuming_device(device: str, checkpoint: Path) -> str:
    """Return ``cpu`` instead of ``auto`` if the run was begun on the CPU, because another device would start over."""
    from supcore.utils.runtime.resume import unfinished_job

    with suppress(SupError):  # the benchmark reports a damaged checkpoint
        if device == "auto" and unfinished_job(checkpoint).get("device") == "cpu":
            return "cpu"
    return device


def _checkpoints(output: Path | None, count: int, protocol: int) -> list[Path]:
    """Return each network's checkpoint path: next to the output file, or in the cache if there is no output file."""
    from supcore.networks.loading.pretrained import default_cache

    if output is None or is_streaming():
        # Hashing these options would change the names of existing checkpoints.
        ignored = ("output", "protocol", "effort", "breadth", "pool", "training_data", "recipe")
        parameters = click.get_current_context().params
        arguments = {name: str(value) for name, value in parameters.items() if name not in ignored}
        arguments["device"] = arguments["device"].replace("auto", "cpu")  # the default up to 0.14.0
        command = hashlib.sha256(ascii([Path.cwd(), sorted(arguments.items())]).encode()).hexdigest()
        output = default_cache() / f"benchmark-{command[:16]}"
    # Each protocol has its own files, so that no run replaces the checkpoint of another protocol.
    name = output.name if protocol == 2 else f"{output.name}.v{protocol}"
    return [unfinished_work(output.with_name(f"{name}.{number + 1}")) for number in range(count)]


def _print(results: Sequence[BenchmarkResult], pairs: str) -> None:
    """Print the result table with its caveats and warnings. ``pairs`` describes the test pairs for the title."""
    from supcore.benchmark.network_names import with_guard
    from supcore.reporting.leaderboards.benchmark_table import for_terminal, printed, stored_rows
    from supcore.reporting.leaderboards.full_resolution import cost_caveat, whole_scene_notes
    from supcore.reporting.leaderboards.rank_notes import rank_notes
    from supcore.reporting.leaderboards.row import NEW_TRAINING, in_words, pool_caveat, reservations, smallest_in_words

    has_truth = results[0]["reference"] == "ground_truth"
    reference = "ground truth" if has_truth else "the clean prediction"
    title = f"D1 (%) against {reference} on {pairs}; 95 % intervals; * tested now"
    others = stored_rows(results[0])
    width = terminal_width()
    worded: Callable[[str], str]
    if width is None:
        table, worded, failure = printed(results, others), str, "DOUBT"
    else:
        table, worded, failure = for_terminal(results, others, width), in_words, "FAILED CHECK"
        title = fill(title, width)
    click.echo(f"{title}\n\n{table.to_string(index=False)}")
    click.echo("\nEvery worst error is a lower bound: a stronger attack may exist.")
    if "found" in results[0]:
        click.echo("The worst error includes the pool of known perturbations. The column 'found' excludes the pool.")
    for note in whole_scene_notes(results):
        click.echo(note)
    for note in rank_notes([*results, *others], lambda row: row["target"]):
        click.echo(note)
    for result in results:
        click.echo(f"\n{with_guard(result['target'], result)}: tested by {worded(result['tested_by'])}.")
        if result.get("worst_on_per_image_pairs") is not None:
            per_image = f"per-image attacks reach a D1 of {result['per_image']:.1f}"
            universal = f"the strongest universal perturbation reaches {result['worst_on_per_image_pairs']:.1f}"
            click.echo(f"On a subset of {pluralize(result['per_image_pairs'], 'pair')}, {per_image}, and {universal}.")
        if not result["warnings"]:
            for reservation in reservations(result):
                click.echo(f"Not ranked: {reservation}")
        for caveat in filter(None, [cost_caveat(result, [*results, *others]), pool_caveat(result)]):
            click.echo(caveat)
        if "made_by" in result:
            click.echo(f"To retrain these weights:\n  {result['made_by']}\n{NEW_TRAINING}")
        _print_proofs(result)
        for doubt in result.get("doubts", []):
            click.echo(f"{failure} {worded(doubt)}")
        for warning in result["warnings"]:
            click.echo(f"WARNING {worded(warning)}")
        if result["warnings"]:
            click.echo(
                "Until these warnings are resolved, the true worst-case error may be far above the reported error: "
                "see docs/how-to/defense.md."
            )
    for result in results:
        if "curve" in result:
            click.echo(f"\n{with_guard(result['target'], result)}: {smallest_in_words(result)}")


def _print_proofs(result: BenchmarkResult) -> None:
    """Print each fold's errors per epsilon, largest epsilon first, with the commands that confirm the errors."""
    for point in reversed(result.get("curve", [])):
        for proof in point["proofs"]:
            place = f"Fold {proof['fold']}"
            if point["epsilon"] != result["epsilon"]:
                place = f"Epsilon {point['epsilon']}, fold {proof['fold']}"
            errors = f"D1 {proof['d1']:.2f} and bad-1 {proof['bad1']:.2f} on {pluralize(proof['n_images'], 'pair')}"
            if "command" in proof:
                click.echo(f"{place}, {proof['attack']}: {errors}. To confirm it:\n  {proof['command']}")
            elif point["epsilon"] == result["epsilon"]:
                click.echo(f"{place}, {proof['attack']}: {errors}. To confirm it:")
                click.echo("  rerun with -o FILE to save the perturbation")


def _say(name: str, line: str) -> None:
    """Print a status line for the network ``name`` above the progress bar."""
    from tqdm import tqdm

    with tqdm.external_write_mode(sys.stderr):
        log_line(f"{name}: {line}")
