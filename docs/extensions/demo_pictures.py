"""Draw docs/images/transfer_heatmap.png and step_rule.png from stored tables.

Run ``python -m docs.extensions.demo_pictures`` after one of these tables has changed.
"""

from docs.extensions.stored_runs import REPOSITORY, RUNS, STORED, plan_of, print_networks_of
from supcore.evaluation.columns import CLEAN, NOISE
from supcore.evaluation.display_names import print_run
from supcore.reporting.plots.bars import transfer_heatmap
from supcore.reporting.plots.style import STYLE, save_figure
from supcore.reporting.statistics.summary import read_table
from supcore.reporting.tabular.selection import average_seeds
from supcore.reporting.tabular.stored_tables import read_csv
from supcore.studies import make_study

if __name__ == "__main__":
    STYLE["savefig.dpi"] = 150

    # The stored table has the studies, too. The picture shows the part that config.yaml measures.
    demo = plan_of("config.yaml")
    print_run(demo.names)
    print_networks_of("demo")
    table = read_table(STORED / "demo/transfer.csv")
    table = table[table["target"].isin(demo.networks) & table["source"].isin([CLEAN, NOISE, *demo.sources])]
    save_figure(transfer_heatmap(table), [REPOSITORY / "docs/images/transfer_heatmap.png"])

    plan = plan_of(*RUNS["claims/step_rule"])
    print_networks_of("claims/step_rule")
    study = make_study("sampling_efficiency", plan.config["studies"]["sampling_efficiency"])
    rows = average_seeds(read_csv(STORED / "claims/step_rule/sampling_efficiency.csv", study.columns()), study.labels)
    ours = {"anynet": "AnyNet, our optimizer", "rtstereonet": "RTStereoNet, our optimizer"}
    rows["source"] = rows["source"].replace(ours | plan.config["names"])
    figure = study.draw(rows, {}, dataset="kitti2015")
    for axes in figure.axes:
        axes.set_xlabel("gradient evaluations")  # the optimizers see each training pair many times
    save_figure(figure, [REPOSITORY / "docs/images/step_rule.png"])
