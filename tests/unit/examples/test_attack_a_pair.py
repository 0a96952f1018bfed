"""The notebook runs from top to bottom, and what it shows is true."""

import json

import matplotlib
import pytest

from supcore.utils.files.package_files import SHIPPED

NOTEBOOK = json.loads((SHIPPED / "examples" / "attack_a_pair.ipynb").read_text(encoding="utf-8"))


@pytest.mark.slow
def test_the_notebook_runs_and_the_sup_beats_noise(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    matplotlib.use("Agg")
    names = {}
    for number, cell in enumerate(NOTEBOOK["cells"]):
        if cell["cell_type"] == "code":
            exec(compile("".join(cell["source"]), f"cell {number}", "exec"), names)
    changed = names["errors"].query("reference == 'clean'").groupby("source")["d1"].mean()
    assert changed["sup"] > 3 * changed["noise"]
    assert (tmp_path / "sup.safetensors").is_file()


def test_what_it_imports_exists():
    """In seconds, after every change; the whole notebook runs once a week."""
    exec("".join(next(cell["source"] for cell in NOTEBOOK["cells"] if cell["cell_type"] == "code")), {})


def test_no_output_is_stored():
    """It would tell a machine, and age."""
    assert all(not cell.get("outputs") and cell.get("execution_count") is None for cell in NOTEBOOK["cells"])
