"""Jobs that make tables, plots and pages from CSV files do not import PyTorch, which would take them seconds."""

import ast
import subprocess
import sys
from pathlib import Path

from supcore.networks import NETWORKS
from supcore.networks.loading.building import network_class
from supcore.reporting.leaderboards.network_facts import network_facts

SCRIPTS = Path(__file__).parents[3] / "workflow_scripts"
WITHOUT_PYTORCH = (
    "collect_provenance contrasts draw_study landing_page leaderboard paper_comparison paper_figures print_corruptions "
    "published_figures study_table training_curves"
)

# What these scripts import later, while they run.
LATER = """
from supcore import reporting
from supcore.studies import STUDIES, make_study
from supcore.studies.corruptions import published_conditions
from supcore.networks import NETWORKS
import supcore.reporting.leaderboards.picture

reporting.bars, reporting.curves
published_conditions()
for name in STUDIES:
    make_study(name, {})
for name in NETWORKS:
    network_facts(name)
assert 'torch' not in sys.modules
"""


def test_neither_the_scripts_nor_any_study_imports_pytorch():
    program = ["import sys"]
    for script in WITHOUT_PYTORCH.split():
        statements = ast.parse((SCRIPTS / f"{script}.py").read_text(encoding="utf-8")).body
        program += [ast.unparse(node) for node in statements if isinstance(node, ast.Import | ast.ImportFrom)]
    done = subprocess.run([sys.executable, "-c", "\n".join([*program, LATER])], capture_output=True, text=True)
    assert done.returncode == 0, done.stderr


def test_the_leaderboard_has_the_facts_that_the_classes_of_networks_state():
    for name in [*NETWORKS, "supcore.networks.architectures.psmnet:PSMNet"]:
        network = network_class(name)
        assert network_facts(name) == {"family": network.family, "year": network.year, "license": network.license}
