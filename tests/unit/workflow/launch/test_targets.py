"""A target under results/ is found in the folder that the configuration uses."""

import pytest

from supcore.workflow.launch.targets import find_target

MADE = {"mine/tables/transfer.csv", "shared/sups/a.png", "results/x.csv"}


@pytest.mark.parametrize(
    ("asked", "place"),
    [
        ("results/tables/transfer.csv", "mine/tables/transfer.csv"),
        ("results/sups/a.png", "shared/sups/a.png"),
        ("results/x.csv", "results/x.csv"),
        ("results/none.csv", "results/none.csv"),  # Snakemake says that no rule makes it
        ("tables/transfer.csv", "tables/transfer.csv"),
        ("--cores", "--cores"),
    ],
)
def test_a_result_is_found_where_the_configuration_has_it(asked, place):
    assert find_target(asked, ("mine", "shared"), MADE.__contains__) == place
