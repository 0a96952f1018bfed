"""Results of earlier releases: take over what they have measured and predicted, and make the files that they had.

Up to 0.2.0, each source of SUPs had a file of errors of its own.
"""

import re
from collections.abc import Callable, Mapping, Sequence
from copy import copy
from itertools import product, zip_longest
from pathlib import Path
from typing import Any

from supcore.compat.first_pairs import changed_contents
from supcore.data.file_hashes import known_contents
from supcore.data.manifest import read_manifest
from supcore.errors import SupError
from supcore.utils.files import read_json, sha256, write_text
from supcore.utils.runtime.provenance import versions

# The names of errors that 0.4.0 has kept also depend on this hash of its source.
_SOURCE_OF_0_4_0 = "cebe7dbdc8e54bf87bb338bd2be289f007edda50dc09b678c7e75162d393e6dc"


def unfinished_work(shared: str) -> list[Path]:
    """Checkpoints of format 0, whose steps differ from today's in the last bits, so that they cannot continue.

    Args:
        shared: folder of unfinished work.
    """
    return sorted(Path(shared, "checkpoints").glob("*.pt"))


def corrected_since(results: str, networks: Sequence[str]) -> list[str]:
    """The networks that have clean errors of a release before 0.6.0 in a folder of results."""
    found = set()
    for record in Path(results).glob("evaluations/*/*/*/clean.json"):
        network = record.parent.parent.name
        if network in networks and re.search(r'"supcore": "0\.[0-5]\.', record.read_text(encoding="utf-8")):
            found.add(network)
    return sorted(found)


def write_one_source(source: str, perturbed: Sequence[str], files: Sequence[str]) -> None:
    """Write the errors under the perturbations of one source, as releases up to 0.2.0 had them.

    Args:
        source: name of the source; ``noise`` for the control.
        perturbed: the table, the text and the provenance of all sources.
        files: where to write the same three for this one.

    Raises:
        SupError: the network is not evaluated under this source.
    """
    table, text, provenance = [Path(file).read_text(encoding="utf-8") for file in perturbed]

    # The third column is the source.
    header, *rows = table.splitlines(keepends=True)
    own_rows = [row for row in rows if row.split(",")[2] == source]
    if not own_rows:
        raise SupError(f"{perturbed[0]}: contains no metrics for SUPs of {source}; request another source")

    # Each block begins with the name of its source, which the earlier text did not repeat.
    beginning = f"{source}, "
    blocks = text.strip("\n").split("\n\n")
    own_blocks = [block.removeprefix(beginning) for block in blocks if block.startswith(beginning)]

    contents = ("".join([header, *own_rows]), "\n\n".join(own_blocks) + "\n", provenance)
    for file, content in zip(files, contents, strict=True):
        write_text(file, content)


def keep_earlier_errors(todays: Callable[..., None], kept: Any, snakemake: Any, running: Any) -> None:
    """Adapts the ``__init__`` of :class:`supcore.workflow.jobs.metric_cache.KeptRecords`.

    Errors that an earlier release has measured are kept like those of today.
    """
    todays(kept, snakemake, running)
    folder = Path(snakemake.output.records).parent
    predictions = folder / "clean_predictions.npy"
    if not predictions.exists():
        return
    _keep_errors_up_to_0_7_0(kept, snakemake, running, predictions)
    # The workflow writes the file `forgotten` if --delete-all-output asks to measure everything again.
    if not any(folder.glob("from-*.json")) or Path(snakemake.params.kept, "forgotten").exists():
        return

    # The list of the pairs and the param `images` change with the ground truth, which no prediction depends on.
    files = snakemake.input
    common_files = (files.weights, str(predictions), files.manifest)
    params = kept.params | {"images": list(filter(None, [changed_contents(files.manifest)]))}

    # Noise comes last, and has no file.
    for perturbation, sup in zip_longest(snakemake.params.perturbations, files.sups):
        if kept.read(perturbation, sup) is not None:
            continue
        errors = earlier_errors(folder, perturbation, (*common_files, sup), params)
        if errors is not None:
            kept.keep(perturbation, sup, errors)


def _keep_errors_up_to_0_7_0(kept: Any, snakemake: Any, running: Any, predictions: Path) -> None:
    """Keep cached errors under today's names. Theirs had the processor, packages and clean predictions in them."""
    from supcore.data.dataset import pairs_digest  # with PyTorch, which planning does without

    files = snakemake.input
    device = {key: value for key, value in running.device.items() if key not in ("convolution_backend", "processor")}
    identity = {
        "params": kept.params,
        "files": [sha256(files.weights), sha256(predictions)],
        "pairs": pairs_digest(read_manifest(files.manifest), known_contents(files.manifest)),
        "versions": versions(("torch", "torchvision", "numpy", "opencv-python-headless", "pillow")),
    }
    if kept.identity["opened_files"]:
        identity["opened_files"] = kept.identity["opened_files"]
    earlier = copy(kept)
    instructions = running.device["processor"].partition(" ")[2]
    # Those releases named the backend that the machine offered. Asking for it would compile the operator.
    backends = ("cpp", "torch", None) if device["type"] == "cpu" else ("cuda", "torchvision", None)
    for code, backend in product(({}, {"code": _SOURCE_OF_0_4_0}), backends):
        earlier.identity = identity | code | {"device": [device | {"deform_conv_backend": backend}, instructions]}
        for perturbation, sup in zip_longest(snakemake.params.perturbations, files.sups):
            errors = None if kept.read(perturbation, sup) else earlier.read(perturbation, sup)
            if errors is not None:
                kept.keep(perturbation, sup, errors)


def earlier_errors(
    folder: Path, perturbation: Sequence[Any], files: Sequence[str | None], params: Mapping[str, Any]
) -> str | None:
    """Errors under one perturbation as CSV, from the files of an earlier release; None if they were made otherwise.

    Args:
        folder: of the evaluation.
        perturbation: source, size, epsilon and seed.
        files: that decide them: weights, clean predictions, list of pairs, and the SUP, which is None for noise.
        params: that decide them, by name.
    """
    source, *name = perturbation
    try:
        stored = read_json(folder / f"from-{source}.json")
        header, *rows = (folder / f"from-{source}.csv").read_text(encoding="utf-8").splitlines(keepends=True)
        hashes = {file["path"]: file.get("sha256") for file in stored["inputs"].values()}
        before = stored["settings"]["params"]
    except (OSError, ValueError, KeyError, TypeError, AttributeError):
        return None
    # The rule select_source copies such files from today's, whose errors are kept with the code that measured them.
    if "perturbations" in before:
        return None
    before.setdefault("images", [])  # 0.1.0 lacks it
    same_files = all(hashes.get(path) == sha256(path) for path in files if path)
    same_params = all(_is_same(before.get(name, value), value) for name, value in params.items())
    own = [row for row in rows if row.split(",")[3:6] == list(map(str, name))]
    return "".join([header, *own]) if own and same_files and same_params else None


def are_earlier_predictions(predictions: str, origin: Mapping[str, Any], manifest: str) -> bool:
    """Whether clean predictions have this origin, and were made by the rule ``predict_training``.

    Releases up to 0.3.0 had it.

    Args:
        predictions: their file, which may be missing.
        origin: ``network``, the hash of its ``weights``, ``image_size`` and ``versions``.
        manifest: the list of the pairs, which a change of these replaces or makes differ from its record.
    """
    try:
        made = read_json(Path(predictions).with_suffix(".json"))
        hashes = [made["inputs"][name]["sha256"] for name in ("weights", "manifest")]
        params = made["settings"]["params"]
        settings = [params["network"], params["image_size"], params["versions"]]
    except (OSError, ValueError, KeyError, TypeError):
        return False
    same_settings = settings == [origin["network"], origin["image_size"], origin["versions"]]
    same_files = hashes == [origin["weights"], sha256(manifest)] and not changed_contents(manifest)
    return same_settings and same_files and Path(predictions).is_file()


def _is_same(before: Any, today: Any) -> bool:
    """Whether a param is the same, but for hashes of code."""
    if not isinstance(today, Mapping):
        return bool(before == today)
    return all(before.get(name) == value for name, value in today.items() if name != "code")
