"""Write a model card for a SUP or weights: what the file contains, how it was produced, and how to use and cite it."""

import re
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pandas as pd

from supcore.errors import SupError
from supcore.evaluation.display_names import display_name, miniature_note, network_label
from supcore.evaluation.miniatures import stored_miniature
from supcore.evaluation.sup_names import epsilon_text, size_text
from supcore.networks.loading.finetuning_deltas import BASE
from supcore.perturbation import StereoPerturbation
from supcore.utils.files import sha256
from supcore.utils.files.private_paths import PathMask
from supcore.utils.files.tensors import is_safetensors, read_tensors
from supcore.utils.runtime.provenance import network_options, settings_of

PAPER = """\
@inproceedings{berger2022stereoscopic,
  title     = {Stereoscopic Universal Perturbations across Different Architectures and Datasets},
  author    = {Berger, Zachary and Agrawal, Parth and Liu, Tian Yu and Soatto, Stefano and Wong, Alex},
  booktitle = {IEEE/CVF Conference on Computer Vision and Pattern Recognition (CVPR)},
  year      = {2022}
}"""
USE_OF_SUP = """\
from supcore.data import read_pair
from supcore.perturbation import StereoPerturbation

sup = StereoPerturbation.load("{file}")
left, right = sup(*read_pair("left.png", "right.png", sup.image_size))"""
USE_OF_WEIGHTS = """\
from supcore.networks import load_pretrained

network = load_pretrained("{network}", "{file}")"""
NOTE_ON_ERRORS = (
    "Values are means over images, with 95 % confidence intervals if there are enough images. The random noise has "
    "the same tile size and epsilon as the SUP. D1 is the percentage of pixels whose disparity error exceeds both 3 "
    "px and 5 %. EPE is the mean absolute disparity error in pixels. When errors are measured against the clean "
    "prediction, the error on clean images is zero by definition."
)
METRICS = {"d1": "D1 (%)", "epe": "EPE (px)"}

# Options of an attack that the card lists in rows of their own, or that do not change the SUP.
_LISTED_ELSEWHERE = ("steps", "step_rule", "target", "checkpoint_every", "snapshot_steps")


@dataclass(frozen=True)
class Description:
    """The information that a model card presents about a file.

    Attributes:
        kind: the kind of file, for the title.
        name: the name of the SUP's source, or of the network; empty if unknown.
        facts: the rows of the first table. Unknown facts are empty.
        use: example code that uses the file.
        terms: a licensing note to consider before sharing the file.
        cells: the column values that identify the file's rows in a transfer table.
    """

    kind: str
    name: str
    facts: dict[str, str]
    use: str
    terms: str
    cells: dict[str, Any]


def card(path: str | Path, transfer: str | Path | None = None, terms: str | None = None) -> str:
    """Return the model card of a file as Markdown.

    Args:
        path: a SUP (safetensors, or the authors' ``.pth``), or weights as :func:`~supcore.networks.save_weights` writes
            them.
        transfer: a transfer table with the SUP as source, or the network as target.
        terms: the license of the file.

    Raises:
        SupError: the file cannot be used, or the table has no row about it.
    """
    path = Path(path)
    described = _describe(path)
    mask = PathMask()
    rows = []
    for name, text in described.facts.items():
        if text:
            one_line = " ".join(mask.text(text).split())  # values from a file header may contain line breaks
            rows.append(f"| {name} | {_escaped(one_line)} |")
    license_text = terms or "Not stated. Add a license before you share the file."

    parts = [f"# {described.kind}: {described.name or path.stem}", f"File `{path.name}`."]
    parts += ["## Description", "\n".join(["| | |", "|---|---|", *rows])]
    if transfer is not None:
        parts += ["## Measured errors", _measured_errors(path, described.cells, transfer), NOTE_ON_ERRORS]
    parts += ["## Usage", f"```python\n{mask.text(described.use)}\n```"]
    parts += ["## License", _escaped(license_text), described.terms]
    parts += ["## Citation", f"```bibtex\n{PAPER}\n```"]
    return "\n\n".join(parts) + "\n"


def _escaped(text: str) -> str:
    """Escape the characters that Markdown would interpret."""
    return re.sub(r"([\\`*\[\]<|])", r"\\\1", text)


def _describe(path: Path) -> Description:
    """Describe a file by its header and its provenance.

    Raises:
        SupError: the file is neither a SUP nor a weights file that specifies its network.
    """
    if not is_safetensors(path):
        return _describe_sup(path, {})  # a .pth file in the format of the paper's authors
    tensors, header = read_tensors(path)
    if not tensors or tensors.keys() in ({"left", "right"}, {"signs"}):
        return _describe_sup(path, header)
    if BASE in header:
        raise SupError(
            f"{path}: contains only a difference from pretrained weights; save the whole network with save_weights"
        )
    if "architecture" in header:
        count = sum(tensor.numel() for tensor in tensors.values())
        return _describe_weights(path, header, count)
    raise SupError(f"{path}: neither a SUP nor a weights file whose header specifies the network; pass one of these")


# ---- facts about a SUP -----------------------------------------------------------------------------------------------
def _describe_sup(path: Path, header: Mapping[str, Any]) -> Description:
    """Describe a SUP.

    Args:
        path: the file of the SUP.
        header: the header of this file; empty for a ``.pth`` file in the format of the paper's authors.
    """
    sup = StereoPerturbation.load(path)
    made = settings_of(path)
    params = made.get("params", {})
    inputs = made.get("inputs", {})
    attack = params.get("attack", {})
    source = str(header.get("source", header.get("network", "")))
    networks = [str(network.get("architecture")) for network in params.get("networks", [])]
    height, width = sup.size
    image_height, image_width = sup.image_size
    seed = made.get("wildcards", {}).get("seed", header.get("seed"))

    facts = {
        "Attacked networks": ", ".join(networks) or str(header.get("network", source)),
        "Differences from the published network": _miniatures(params.get("networks", [])),
        "Weights of the attacked networks": str(header.get("weights", "")),
        "Weight files": _weights_files(inputs),
        "Optimized on": _training_pairs(inputs, header),
        "Target disparity": _listed(header.get("target")),
        "Size": f"tiles of {height}×{width} px, for images of {image_height}×{image_width}",
        "Epsilon": f"{epsilon_text(sup.epsilon)} ({255 * sup.epsilon:.1f} of 255 gray levels)",
        "Steps": "" if sup.train_step is None else str(sup.train_step),
        "Optimizer": str(attack.get("step_rule", header.get("step_rule", ""))),
        "Optimizer options": _listed(attack or {"alpha": header.get("alpha")}, without=_LISTED_ELSEWHERE),
        "Seed": "" if seed is None else str(seed),
    }
    facts |= _origin(path, made)

    cells = {"source": source, "size": size_text(sup.size, sup.image_size), "epsilon": sup.epsilon}
    if facts["Seed"].isdigit():
        cells["seed"] = int(facts["Seed"])
    return Description(
        kind="Stereoscopic universal perturbation",
        name=source,
        facts=facts,
        use=USE_OF_SUP.format(file=path.name),
        terms="A perturbation is derived from networks and images; check whether their licenses apply to it.",
        cells=cells,
    )


def _weights_files(inputs: Mapping[str, Any]) -> str:
    """List the weights files among a job's inputs, with abbreviated hashes."""
    files = []
    for name, file in inputs.items():
        if name.startswith("weights["):
            digest = file.get("sha256", "unknown")
            files.append(f"{Path(file['path']).name} (SHA-256 {digest[:12]}…)")
    return ", ".join(files)


def _training_pairs(inputs: Mapping[str, Any], header: Mapping[str, Any]) -> str:
    """Describe the pairs that a SUP was optimized on: the dataset and split, or the number of user-provided pairs."""
    # The path has the form …/manifests/<dataset>/<split>.csv.
    manifest = Path(inputs.get("training_manifest", {}).get("path", ""))
    if manifest.name:
        return f"dataset {manifest.parent.name}, split {manifest.stem}"
    if "pairs" in header:
        return f"{header['pairs']} stereo pairs"
    return ""


# ---- facts about weights ---------------------------------------------------------------------------------------------
def _describe_weights(path: Path, header: Mapping[str, Any], count: int) -> Description:
    """Describe weights.

    Args:
        path: the file of the weights.
        header: the header of this file.
        count: the total number of tensor elements in the file.
    """
    made = settings_of(path)
    params = made.get("params", {})
    architecture = str(header["architecture"])
    name = str(made.get("wildcards", {}).get("network", architecture))
    options = header.get("options", network_options(path))
    facts = {
        "Network": architecture,
        "Differences from the published network": _miniatures([{"architecture": architecture, "options": options}]),
        "Options": _listed(options),
        "Parameters and buffers": f"{count:,}",
        "Recipe name": str(made.get("recipe", "")),
        "Training settings": _listed(params.get("training")),
        "Seed": str(params.get("seed", made.get("seed", ""))),
    }
    facts |= _origin(path, made)
    return Description(
        kind="Weights of a stereo network",
        name=name,
        facts=facts,
        use=USE_OF_WEIGHTS.format(file=path.name, network=architecture),
        terms="Weights are derived from images; check whether the licenses of the images apply to them.",
        cells={"target": name},
    )


# ---- facts about SUPs and weights ------------------------------------------------------------------------------------
def _miniatures(networks: Sequence[Mapping[str, Any]]) -> str:
    """Return a note for each network whose ``options`` make it differ from the published ``architecture``."""
    notes = []
    for network in networks:
        architecture = str(network.get("architecture"))
        miniature = stored_miniature(architecture, network.get("options"))
        if miniature is not None:
            notes.append(miniature_note(architecture, miniature))
    return " ".join(notes)


def _origin(path: Path, made: Mapping[str, Any]) -> dict[str, str]:
    """Return the software versions and the device that produced a file, and the file's hash.

    Args:
        path: path of the file.
        made: the file's provenance; see :func:`~supcore.utils.runtime.provenance.settings_of`.
    """
    versions = made.get("versions", {})
    device = made.get("device", {})
    packages = [f"{name} {versions[name]}" for name in ("supcore", "torch") if versions.get(name)]
    return {
        "Mode": str(made.get("mode", "")),
        "Software versions": ", ".join(packages),
        "Commit": str(made.get("git_commit") or ""),
        "Computed on": str(device.get("gpu") or device.get("type") or ""),
        "SHA-256 of the file": sha256(path),
    }


def _listed(options: Any, without: Collection[str] = ()) -> str:
    """Format the non-empty options as ``name value, …``. Return an empty string if ``options`` is not a mapping."""
    if not isinstance(options, Mapping):
        return ""
    words = []
    for name, value in options.items():
        if name not in without and value not in (None, [], {}):
            words.append(f"{name} {value}")
    return ", ".join(words)


# ---- measured errors -------------------------------------------------------------------------------------------------
def _measured_errors(path: Path, cells: Mapping[str, Any], transfer: str | Path) -> str:
    """Errors on clean images, under noise and under the SUP, as a table in Markdown.

    Args:
        path: the file of the SUP or the weights.
        cells: the column values that identify the file's rows in the table; see :class:`Description`.
        transfer: the transfer table.

    Raises:
        SupError: the table cannot be used, or has no row about the file.
    """
    # Imported here because these modules require the optional workflow dependencies.
    from supcore.evaluation.columns import CLEAN, NOISE
    from supcore.reporting.statistics.summary import read_table
    from supcore.reporting.tabular.selection import average_seeds, is_attack

    table = read_table(transfer)
    miniatures = settings_of(transfer).get("params", {}).get("miniatures", {})
    if "seed" in cells:  # select this SUP's seed; the noise control remains averaged over all seeds
        has_seed = (table["seed"] == cells["seed"]).fillna(False)
        table = table[~is_attack(table) | has_seed]
    averaged = average_seeds(table)
    about_file = averaged[is_attack(averaged)]
    for column, value in cells.items():
        if column != "seed":
            about_file = about_file[about_file[column] == value]
    if about_file.empty:
        raise SupError(
            f"{transfer}: contains no row for {path}; pass the transfer table of the run that produced this file"
        )

    rows = []
    for index, attack in about_file.iterrows():
        is_comparable = pd.Series(True, averaged.index)
        for column in ("dataset", "target", "reference"):
            is_comparable &= averaged[column] == attack[column]
        comparable = averaged[is_comparable]
        is_noise = comparable["source"] == NOISE
        has_bound = (comparable["size"] == attack["size"]) & (comparable["epsilon"] == attack["epsilon"])
        reference = "clean prediction" if attack["reference"] == "clean" else attack["reference"].replace("_", " ")

        for metric, name in METRICS.items():
            network = _network_name(attack["target"], miniatures)
            row = {"dataset": _escaped(display_name(attack["dataset"])), "network": network, "against": reference}
            if "target" in cells:  # the card of a network lists every SUP
                source = _network_name(attack["source"], miniatures)
                row["SUP"] = f"{source}, {attack['size']}, {epsilon_text(attack['epsilon'])}"
            row["metric"] = name
            row["clean images"] = _mean(comparable[comparable["source"] == CLEAN], metric)
            row["random noise"] = _mean(comparable[is_noise & has_bound], metric)
            row["under the SUP"] = _mean(averaged.loc[[index]], metric)
            rows.append(row)
    return str(pd.DataFrame(rows).to_markdown(index=False, disable_numparse=True))


def _network_name(name: str, miniatures: Mapping[str, Mapping[str, Any]]) -> str:
    """Return the display name of a network or SUP source, marking scaled-down networks listed in ``miniatures``."""
    network = miniatures.get(name, {})
    miniature = stored_miniature(str(network.get("architecture")), network.get("options"))
    return _escaped(network_label(name, miniature))


def _mean(rows: pd.DataFrame, metric: str) -> str:
    """Format the mean error and its confidence interval from a one-row table. Return a dash if the table is empty."""
    if rows.empty:
        return "-"
    row = rows.iloc[0]
    mean = f"{row[f'{metric}_mean']:.2f}"
    low = row[f"{metric}_ci_low"]
    high = row[f"{metric}_ci_high"]
    return mean if pd.isna(low) else f"{mean} [{low:.2f}, {high:.2f}]"
