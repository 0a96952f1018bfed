"""Draw the stored transfer tables of pretrained and distilled networks, for ``make result-tables``."""

from docs.extensions import rig_tables, stripe_tables
from docs.extensions.stored_runs import REPOSITORY, RUNS, STORED, plan_of, study_of
from supcore.evaluation.display_names import print_names, print_run
from supcore.reporting.plots.bars import transfer_heatmap
from supcore.reporting.plots.curves import error_against_epsilon
from supcore.reporting.plots.style import STYLE, save_figure
from supcore.reporting.reproduction.claimed_errors import Run
from supcore.reporting.reproduction.distilled_table import distilled_figure, distilled_table
from supcore.reporting.reproduction.published import load_published
from supcore.reporting.statistics.summary import read_table
from supcore.reporting.tabular.stored_tables import read_csv
from supcore.studies import make_study
from supcore.workflow.planning.paper import claimed_run


def draw(folder: str, dataset: str, picture: str, left_out: tuple[str, ...] = ()) -> None:
    """Draw one data set of a folder of ``reference_results/`` into ``docs/images/``, without some networks."""
    plan = plan_of(*RUNS[folder])
    print_run(plan.names)
    print_names(plan.config.get("names", {}))
    table = read_table(STORED / folder / "transfer.csv")
    table = table.drop(columns="published_d1")  # which is for PSMNet with another up-sampling
    table = table[(table["dataset"] == dataset) & ~table["target"].isin(left_out)]
    save_figure(transfer_heatmap(table), [REPOSITORY / "docs/images" / picture])


def draw_compare() -> None:
    """Draw the error against epsilon of the experiment ``compare``, as its rule does."""
    print_run(plan_of(*RUNS["compare"]).names)
    table = read_table(STORED / "compare/transfer.csv")
    curves = study_of("compare", "transfer").draw(table, {}, kind="epsilon", dataset="kitti2015")
    save_figure(curves, [REPOSITORY / "docs/images/compare_transfer.png"])


def draw_distilled() -> None:
    """Draw the students' table beside the paper's, as the rule ``paper_figures`` does."""
    plan = plan_of(*RUNS["distilled"])
    print_run(plan.names)
    run = Run(**claimed_run(plan))
    published = load_published(REPOSITORY / "resources/published")
    table = distilled_table(read_table(STORED / "distilled/transfer.csv"), run, published)
    save_figure(distilled_figure(table), [REPOSITORY / "docs/images/distilled_transfer.png"])


def draw_study(folder: str, name: str) -> None:
    """Draw a study on KITTI 2015 from its stored table, as its rule does."""
    plan = plan_of(*RUNS[folder])
    print_run(plan.names)
    study = make_study(name, plan.config["studies"][name])
    table = read_csv(STORED / folder / f"{name}.csv", study.columns())
    shown = study.shown(table, {}, load_published(REPOSITORY / "resources/published"))
    save_figure(study.draw(shown, {}, dataset="kitti2015"), [REPOSITORY / f"docs/images/{name}.png"])


if __name__ == "__main__":
    curves = error_against_epsilon(read_table(STORED / "paper_psmnet/transfer.csv"), "kitti2015")
    save_figure(curves, [REPOSITORY / "docs/images/paper_psmnet.png"])
    draw_compare()
    draw_distilled()
    STYLE["savefig.dpi"] = 150
    draw_study("distilled", "features")
    draw_study("distilled", "geometry")
    print_run(plan_of(*RUNS["claims/horizontal_stripes"]).names)
    save_figure(stripe_tables.figure("claims/horizontal_stripes"), [REPOSITORY / "docs/images/horizontal_stripes.png"])
    draw("claims/transfer", "kitti2015", "released_transfer.png")
    draw("released_eth3d", "eth3d", "released_eth3d.png", left_out=("hitnet_int8",))  # as `make released` has it
    rig_tables.draw("rig")
