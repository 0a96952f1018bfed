"""List the splits for the data-leakage check: those used to compute SUPs and weights, and those used for reporting."""

from collections.abc import Iterator, Mapping, Sequence

from supcore.plan.plan import Plan
from supcore.plan.recipes import ancestry, lineage, origins

# The label of training pairs in the overlap table if `evaluation.held_out` is set. SUPs are then not evaluated on the
# split that they were optimized on.
FOR_OTHER_SPLITS = "optimizing SUPs for other splits"
OWN_ATTACKS = "running your own attacks"  # they must never see a reported pair


def used_pairs(plan: Plan) -> dict[str, str]:
    """Map each use of pairs in computing SUPs or weights, such as training, to its ``{dataset}/{split}``."""
    config = plan.config
    optimizing = FOR_OTHER_SPLITS if config["evaluation"].get("held_out") else "optimizing SUPs"
    uses = []
    for name in plan.sources:
        source = plan.source(name)
        if source.function:
            uses += [(OWN_ATTACKS, source.training), (OWN_ATTACKS, source.validation)]
        elif source.sees_pairs:
            uses.append((optimizing, source.training))
        if source.made_by == "gradients" and (source.selection == "best" or source.second_start):
            uses.append(("selecting SUPs", source.validation))
    for name in used_recipes(plan, "training"):
        for split in config["training"][name]["datasets"]:
            uses.append(("training networks", split))
    # Two separate loops preserve the row order of the overlap table.
    finetunings = [config["finetuning"][name] for name in used_recipes(plan, "finetuning")]
    for recipe in finetunings:
        for split in recipe["datasets"]:
            uses.append(("fine-tuning networks", split))
    for recipe in finetunings:
        if recipe.get("selection", plan.default_selection) == "best":
            uses.append(("selecting fine-tuned weights", recipe["validation"]))

    pairs_by_role = {}
    for role, split in uses:
        pairs = f"{split['dataset']}/{split['split']}"
        pairs_by_role[f"{role} ({pairs})"] = pairs
    return pairs_by_role


def used_recipes(plan: Plan, section: str) -> list[str]:
    """Return the names of the recipes in ``section`` that the evaluated and attacked weights derive from."""
    names = []
    for network, weights in plan.used_weights:
        for kind, name in lineage(plan.config, network, weights):
            if kind == section:
                names.append(name)
    return list(dict.fromkeys(names))


def reported_pairs(plan: Plan, datasets: Sequence[str] | None = None) -> list[str]:
    """Return the reported splits, as ``{dataset}/{split}``, of the given evaluated datasets (default: all)."""
    entries = plan.config["evaluation"]["datasets"]
    return [f"{dataset}/{entries[dataset]['split']}" for dataset in datasets or plan.evaluated]


def stated_overlaps(plan: Plan, datasets: Sequence[str] | None = None) -> list[tuple[str, str, str]]:
    """List the reported frames used for pretrained weights or published SUPs, as (role, dataset/split, frames).

    Args:
        plan: the plan of the configuration.
        datasets: the evaluated datasets to check; by default all.
    """
    overlaps = []
    for dataset in datasets or plan.evaluated:
        (pairs,) = reported_pairs(plan, [dataset])
        layout = plan.config["datasets"][dataset]["layout"]
        for role, frames_by_layout in _released_files(plan, dataset):
            if layout in frames_by_layout:
                overlaps.append((role, pairs, frames_by_layout[layout]))
    return overlaps


def _released_files(plan: Plan, dataset: str) -> Iterator[tuple[str, Mapping[str, str]]]:
    """Yield the role and the training frames (by layout) of each published file that a dataset's results depend on."""
    for network in plan.targets(dataset):
        weights = plan.evaluation_weights(dataset, network)
        released = plan._pretrained(network, weights)
        if released is not None:
            yield f"training released weights ({network}/{weights})", released.trained_on
    for network, weights in _released_teachers(plan, dataset):
        yield f"training a teacher ({network}/{weights})", plan.released_weights(network, weights).trained_on
    for name in plan.sources_made_by("release"):
        collection = plan.registry.collection(str(plan.source(name).released))
        yield f"choosing released SUPs ({name})", collection.chosen_on


def _released_teachers(plan: Plan, dataset: str) -> list[tuple[str, str]]:
    """Return the pretrained (network, weights) that provided labels or features to a dataset's evaluated networks."""
    teachers = set()
    for target in plan.targets(dataset):
        for ancestor in ancestry(plan.config, (target, plan.evaluation_weights(dataset, target))):
            for key, (network, weights) in origins(plan.config, *ancestor).items():
                if key != "start" and "registry" in plan.config["networks"][network]["weights"][weights]:
                    teachers.add((network, weights))
    return sorted(teachers)
