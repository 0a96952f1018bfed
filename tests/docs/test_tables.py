"""What the documentation lists is complete and current: keys, results, networks, and examples of the library."""

import re
from importlib import import_module

import pandas as pd
import pytest

from docs.extensions import key_tables, result_tables
from docs.extensions.stored_runs import RUNS, STORED, plan_of
from supcore.evaluation.display_names import display_name
from supcore.networks import NETWORKS
from supcore.workflow.planning.paper import sequence_datasets
from tests.configurations import REPOSITORY
from tests.docs.blocks import blocks
from tests.docs.public_names import reference_names

NETWORKS_PAGE = (REPOSITORY / "docs/reference/networks.md").read_text(encoding="utf-8")
KEYS_PAGE = key_tables.PAGE.read_text(encoding="utf-8")
ROW = re.compile(r"^\| \[.+\]\((networks/\w+\.md)\).* \| (.+) \|$", re.MULTILINE)
# Values in braces, which the meaning of their keys spells out.
WRITTEN_OUT = ("$defs.split_reference.", "$defs.rendered_split.")
ELSEWHERE = ("$defs.recipe.", *(f"{section}." for section in key_tables.ELSEWHERE))


def keys(rule, place=""):
    """Paths of all keys below a rule."""
    for name, key in rule.get("properties", {}).items():
        yield f"{place}{name}"
        yield from keys(key, f"{place}{name}.")
    if isinstance(rule.get("additionalProperties"), dict):
        yield from keys(rule["additionalProperties"], f"{place}<name>.")
    for name, definition in rule.get("$defs", {}).items():
        yield from keys(definition, f"$defs.{name}.")


def test_every_key_is_in_a_table():
    shown = {"$defs.dataset": "datasets.<name>", "$defs.network": "networks.<name>"}
    rows = set()
    for match in key_tables.TABLE.finditer(KEYS_PAGE):
        place = "" if match[2] == "configuration" else f"{match[2]}."
        first_columns = re.findall(r"^\| (`[^|]+) \|", match[0], re.MULTILINE)
        rows |= {place + name for column in first_columns for name in re.findall(r"`([^`]+)`", column)}
    wanted = {path for path in keys(key_tables.SCHEMA) if not path.startswith(WRITTEN_OUT + ELSEWHERE)}
    for definition, place in shown.items():
        wanted = {path.replace(definition, place) for path in wanted}
    assert rows == wanted


def test_the_tables_of_keys_are_current():
    assert key_tables.written(KEYS_PAGE) == KEYS_PAGE, "run `make keys` and commit config/README.md"


@pytest.mark.parametrize("page", result_tables.PAGES, ids=lambda page: str(page.relative_to(REPOSITORY)))
def test_tables_of_results_are_those_of_the_stored_ones(page):
    """``make result-tables`` writes them anew."""
    text = page.read_text(encoding="utf-8")
    assert result_tables.written(text) == text


def test_no_stored_table_has_intervals_over_the_frames_of_a_video():
    for folder, files in RUNS.items():
        sequences = sequence_datasets(plan_of(*files)) if (STORED / folder).is_dir() else []
        for file in (STORED / folder).glob("*.csv") if sequences else ():
            table = pd.read_csv(file)
            if "dataset" in table:
                assert table[table["dataset"].isin(sequences)].filter(like="_ci_").isna().all(axis=None), file


def test_the_map_for_contributors_has_every_top_level_entry_and_no_other():
    text = (REPOSITORY / "CONTRIBUTING.md").read_text(encoding="utf-8")
    shown = re.findall(r"^\| `(\w+/|\w+\.py)` \|", text, re.MULTILINE)
    library = REPOSITORY / "supcore"
    packages = [f"{file.parent.name}/" for file in library.glob("*/__init__.py")]
    modules = [file.name for file in library.glob("*.py") if not file.name.startswith("__")]
    assert sorted(shown) == sorted(packages + modules)


def test_ambiguous_cells_are_an_error():
    with pytest.raises(ValueError, match="say more"):
        result_tables.table("demo/transfer.csv source target dataset=synthetic_driving")


def test_every_network_is_listed_with_its_page_and_in_the_cost_table():
    listed = []
    for page, cell in ROW.findall(NETWORKS_PAGE):
        text = (REPOSITORY / "docs/reference" / page).read_text(encoding="utf-8")
        listed += [name.strip("`") for name in cell.split(", ") if name in text]
    assert sorted(listed) == sorted(NETWORKS)
    costs = (REPOSITORY / "reference_results/speed/costs.md").read_text(encoding="utf-8")
    published = [name for name in NETWORKS if name != "fallback"]  # the guard's page states the time of the fallback
    assert re.findall(r"^\| `(\w+)` \|", costs, re.MULTILINE) == published


def test_every_network_has_a_name_in_print():
    assert [name for name in NETWORKS if display_name(name) == " ".join(name.split("_"))] == []


def test_every_name_has_an_example():
    code = "\n".join(block.code for block in blocks("python") if "/api/" in block.page)
    words = set(re.findall(r"\w+", re.sub(r"^from .*? import (\([^)]*\)|.*)", "", code, flags=re.MULTILINE)))
    lacking = []
    for module, names in reference_names().items():
        for name in names:
            found = getattr(import_module(module), name)
            if name not in words and ">>> " not in (found.__doc__ or "") and not module.endswith(".options"):
                lacking.append(f"{module}.{name}")
    assert lacking == [], "use them in an example of docs/reference/api, or in their docstrings"
