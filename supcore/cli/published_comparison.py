"""Print the errors on a dataset in the format of the paper's evaluation code, next to the published errors."""

from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import pandas as pd

from supcore.data.dataset import StereoDataset
from supcore.evaluation.columns import CLEAN, NO_CORRUPTION, NOISE
from supcore.evaluation.published.paper_datasets import paper_config
from supcore.evaluation.published.paper_frames import FRAMES, are_paper_frames
from supcore.evaluation.sup_names import size_text
from supcore.networks import StereoNetwork
from supcore.networks.loading.pretrained import REGISTRY
from supcore.perturbation import StereoPerturbation
from supcore.reporting.reproduction.published import KEY, load_published, published_rows, validation_block
from supcore.reporting.statistics.summary import summarize
from supcore.studies.corruptions import Corruptions, with_changes
from supcore.studies.transfer import Transfer
from supcore.utils.files.package_files import shipped_file

SUP = "sup"  # value of the `source` column in rows that were measured under the SUP


@dataclass(frozen=True)
class Evaluated:
    """The evaluated dataset, network and SUP, named as in the paper's tables.

    Attributes:
        dataset: name of the dataset.
        pairs: the evaluated pairs.
        name: name of the network.
        network: the network itself.
        weights: name of the network's weights.
        sup: the SUP, if there was one.
        source: the network that the SUP was optimized on; empty if unknown.
    """

    dataset: str
    pairs: StereoDataset
    name: str
    network: StereoNetwork
    weights: str | None
    sup: StereoPerturbation | None = None
    source: str = ""


def published_block(records: pd.DataFrame, evaluated: Evaluated) -> str:
    """Format the measured errors, the published errors, and the conditions that differ from the paper's setup.

    Args:
        records: the errors of every pair, from :func:`~supcore.evaluation.own_pairs.evaluate_pairs`.
        evaluated: the dataset, network and SUP that the errors were measured with.
    """
    # Select the measured errors: under the SUP and the corruption if given, and otherwise on clean images.
    sup = evaluated.sup
    ours = records[records["source"] == (SUP if sup else CLEAN)]
    if "corruption" in ours:
        ours = ours[ours["corruption"] != NO_CORRUPTION]

    # Collect the published errors per reference: the mean and standard deviation of D1, followed by those of EPE.
    paper = _published_and_ours(records, evaluated)
    is_change = paper["metric"] == "percent_change"
    errors = paper[~is_change].set_index(["reference", "metric"])[["published", "published_std"]]
    published = {}
    for reference in errors.index.unique("reference"):
        both_metrics = errors.loc[reference].reindex(["d1", "epe"])
        published[reference] = both_metrics.to_numpy().ravel().tolist()

    block = validation_block(ours, sup.train_step if sup else None, published)
    lines = [block.rstrip()]
    for row in paper[is_change].to_dict("records"):
        lines.append(f"D1 increase relative to clean images: {row['ours']:+.1f} %, published {row['published']:+.1f} %")
    if len(paper):
        lines += _differences(evaluated)
    return "\n".join(lines)


def _published_and_ours(records: pd.DataFrame, evaluated: Evaluated) -> pd.DataFrame:
    """Return the published and measured values side by side, as in ``paper_comparison.csv``; empty if unpublished."""
    paper = published_rows(load_published(shipped_file("resources/published")))
    if evaluated.dataset not in paper_config()["evaluation"]["datasets"]:
        return paper.iloc[:0]

    # Use the corresponding workflow study to map the measured errors to the values in the paper.
    rows = _workflow_records(records, evaluated)
    if "corruption" in records:
        corruptions = Corruptions("corruptions", {})
        table = summarize(rows, corruptions.labels)
        measured = corruptions.numbers(with_changes(table, rows))
    else:
        measured = Transfer("transfer", {}).numbers(summarize(rows))
    source = evaluated.source if evaluated.sup else CLEAN
    return paper.merge(measured[measured["source"] == source], on=KEY).drop_duplicates(KEY)


def _workflow_records(records: pd.DataFrame, evaluated: Evaluated) -> pd.DataFrame:
    """Convert the per-pair errors to the workflow's column layout, dropping the rows of the noise control."""
    rows = records[records["source"] != NOISE]
    rows = rows.assign(dataset=evaluated.dataset, target=evaluated.name, size="", epsilon=0.0, seed=None)
    sup = evaluated.sup
    if sup:
        is_sup = rows["source"] == SUP
        rows.loc[is_sup, ["source", "size", "epsilon"]] = (
            evaluated.source,
            size_text(sup.size, sup.image_size),
            sup.epsilon,
        )
    condition = ["source", "reference"]
    if "corruption" in rows:
        condition.append("corruption")
    return rows.assign(image=rows.groupby(condition).cumcount())


def _differences(evaluated: Evaluated) -> Iterator[str]:
    """Yield a description of each evaluation condition that differs from the paper's setup."""
    from supcore.data.download import load_registry

    paper = paper_config()

    # Compare the images and the ground truth with those used in the paper.
    samples = evaluated.pairs.samples
    frames = FRAMES[evaluated.dataset]
    if len(samples) != frames:
        yield f"{len(samples)} images; the paper uses {frames}"
    elif not are_paper_frames(evaluated.dataset, [sample.left for sample in samples]):
        yield "the frames differ from the paper's"
    if samples[0].value_range:
        yield "the range of pixel values differs from the paper's"
    truth_folder = Path(samples[0].disparity).parent.name
    # Folders such as KITTI's disp_noc contain only non-occluded pixels.
    if "noc" in truth_folder.split("_"):
        yield "the ground truth excludes occluded pixels; the paper includes them"

    # Compare the weights, and the network options that the paper's code uses with these weights.
    paper_weights = paper["evaluation"]["datasets"][evaluated.dataset]["weights"][0]
    if evaluated.weights != paper_weights:
        yield f"weights {evaluated.weights}; the paper uses {paper_weights}"
    released = load_registry(shipped_file(REGISTRY)).weights[evaluated.name].get(evaluated.weights or "")
    other_options = []
    if released:
        for option, value in released.options.items():
            if getattr(evaluated.network.options, option) != value:
                other_options.append(f"{option}={value}")
    if other_options:
        yield (
            f"the paper's code runs {evaluated.name} with {', '.join(other_options)}; use --as-published to do the same"
        )

    height, width = evaluated.pairs.image_size or (0, 0)
    paper_height, paper_width = paper["image_size"]
    if (height, width) != (paper_height, paper_width):
        yield f"pairs of {height}x{width}; the paper uses {paper_height}x{paper_width}"
