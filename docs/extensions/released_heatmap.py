"""Draw docs/images/released_transfer.png, the heat map of the stored transfer table of released matchers on KITTI 2015.

Run ``python -m docs.extensions.released_heatmap`` after reference_results/released/transfer.csv has changed.
"""

from pathlib import Path

from supcore.evaluation.labels import print_names, print_run
from supcore.files.yaml_files import read_yaml
from supcore.reporting.bars import transfer_heatmap
from supcore.reporting.style import save_figure
from supcore.reporting.summary import read_table
from supcore.workflow.sources import EACH_NETWORK, source_networks

REPOSITORY = Path(__file__).parents[2]

if __name__ == "__main__":
    config = read_yaml(REPOSITORY / "config/released.yaml")
    attacked = {}
    for name, own_keys in config["sups"]["sources"].items():
        if name != EACH_NETWORK:
            attacked[name] = source_networks(name, own_keys)
    print_run(attacked)
    print_names(config["names"])

    table = read_table(REPOSITORY / "reference_results/released/transfer.csv")
    table = table.drop(columns="published_d1")  # which is for PSMNet with another up-sampling
    figure = transfer_heatmap(table[table["dataset"] == "kitti2015"])
    save_figure(figure, [REPOSITORY / "docs/images/released_transfer.png"])
