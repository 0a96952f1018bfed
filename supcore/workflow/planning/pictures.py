"""Select the example scenes to draw, and the scene and figures for the overview page."""

from supcore.networks.spec.weights import DEMO_FOLDER
from supcore.plan.plan import Plan, Row
from supcore.utils.files.package_files import portable_path
from supcore.workflow.planning.planned_studies import PlannedStudies


def scenes(plan: Plan) -> list[Row]:
    """Return the example scenes to draw: one per dataset and source, for the first network that the source attacks.

    A user's network without a scene is drawn under the first source that is evaluated on it. Sources from a stored run
    are skipped, because drawing a scene requires their weights and pairs.
    """
    rows = []
    for dataset in plan.transfer_datasets:
        sources = [name for name in plan.attacking(dataset) if plan.source(name).networks]
        sources = [name for name in sources if not plan.is_stored(f"sups/{name}")]
        of_dataset = []
        for source in sources:
            of_dataset += _scene(plan, dataset, plan.source(source).networks[0], source)

        for network in plan.targets(dataset):
            if not _is_users(plan, dataset, network):
                continue
            for source in sorted(sources, key=lambda name: network not in plan.source(name).networks):
                if all(scene["network"] != network for scene in of_dataset):
                    of_dataset += _scene(plan, dataset, network, source)
        rows += of_dataset
    return rows


def _scene(plan: Plan, dataset: str, network: str, source: str) -> list[Row]:
    """Return a list with the scene of a network under a source's strongest SUP, or [] if that is not evaluated."""
    if network not in plan.targets(dataset) or source not in plan.attacking(dataset, network):
        return []
    if plan.strongest(source) not in plan._applied_sups(source, dataset, network):
        return []
    return [row | {"source": source} for row in plan.evaluations(dataset, [network])]


def _is_users(plan: Plan, dataset: str, network: str) -> bool:
    """Return whether a network's code or weights come from the user instead of the library or its registry."""
    weights = plan.config["networks"][network]["weights"][plan.evaluation_weights(dataset, network)]
    if "registry" in weights:
        return False
    if "bundled" in weights and not str(portable_path(weights["bundled"])).startswith(DEMO_FOLDER):
        return True
    return "hub" in weights or not plan._architecture(network).is_built_in


def featured_scene(plan: Plan) -> list[Row]:
    """Return a list with the scene for the overview page, or [] if there is no scene.

    The user's networks are preferred to other networks, real images to rendered scenes, and SUPs to searched stripes.
    Ties are resolved by taking the first scene.
    """
    rendered = plan.datasets("synthetic")

    def preference(scene: Row) -> tuple[bool, bool, bool]:
        is_users = _is_users(plan, scene["dataset"], scene["network"])
        return not is_users, scene["dataset"] in rendered, plan.source(scene["source"]).made_by == "stripes"

    return sorted(scenes(plan), key=preference)[:1]


def resisting_figures(studies: PlannedStudies) -> dict[str, tuple[str, str]]:
    """Select one figure from each study of robustness to SUPs, and map its name to (study, caption).

    If a study has figures for several datasets, the dataset of the featured scene is used. If there is no robustness
    study, the bar chart of the transfer study is returned.
    """
    featured = featured_scene(studies.plan)
    dataset = featured[0]["dataset"] if featured else studies.plan.transfer_datasets[0]
    captions = {}
    for study, figures in studies.figures.items():
        resisting = [name for name, figure in figures.items() if figure.resists]
        if not resisting:
            continue
        of_dataset = [name for name in resisting if figures[name].options.get("dataset") == dataset]
        name = of_dataset[-1] if of_dataset else resisting[0]
        captions[name] = (study, figures[name].caption)
    if captions:
        return captions
    return {"transfer_bars": ("transfer", studies.figures["transfer"]["transfer_bars"].caption)}
