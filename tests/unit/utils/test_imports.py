"""Importing the library: its most needed names, without the workflow's packages, and by earlier names."""

import os
import subprocess
import sys

import pytest

from supcore.utils.imports import code_of


@pytest.mark.promise
def test_only_the_page_of_a_leaderboard_needs_the_extra_which_is_then_named(tmp_path):
    program = """
import sys
sys.modules.update(dict.fromkeys(["matplotlib", "seaborn", "tabulate"]))
import supcore.cli.published_comparison, supcore.benchmark.runner, supcore.reporting.leaderboards.benchmark_table
from supcore.cli.main import main
command = ["leaderboard", "reference_results/benchmark/open_data.json", "-o"]
main([*command, "board.csv"], standalone_mode=False)
main([*command, "board.html"])
"""
    done = subprocess.run([sys.executable, "-c", program], cwd=tmp_path, capture_output=True, text=True, check=False)
    assert (done.returncode, (tmp_path / "board.csv").exists()) == (1, True)
    assert done.stderr.splitlines()[-1].endswith(": pip install 'supcore[workflow]'")


@pytest.mark.slow
def test_the_library_and_the_card_of_a_sup_need_none_of_them(tmp_path):
    """Released weights are fetched, and a SUP is shared, from where the library alone is installed."""
    program = f"""
import sys
missing = "snakemake", "matplotlib", "seaborn", "skimage", "tabulate"
sys.modules.update(dict.fromkeys(missing))
import supcore.attack, supcore.corruptions, supcore.evaluation, supcore.networks, supcore.studies, supcore.training
import supcore.data.download, gdown, huggingface_hub, pypi_simple
from supcore.perturbation import StereoPerturbation
from supcore.reporting.sharing import card
StereoPerturbation((8, 8), (16, 32), 0.02).save({str(tmp_path / "sup.pth")!r})
print(card({str(tmp_path / "sup.pth")!r}))
"""
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=False)
    assert "tiles of 8×8 px" in done.stdout, done.stderr


def test_a_misspelled_class_of_a_user_is_found_without_importing_its_module(tmp_path, monkeypatch):
    (tmp_path / "slow_network.py").write_text("class Net: pass\nraise RuntimeError('imported')\n")
    monkeypatch.syspath_prepend(tmp_path)
    assert code_of("slow_network:Net").startswith("slow_network ")
    with pytest.raises(ImportError, match=r"slow_network\.py has no Nett"):
        code_of("slow_network:Nett")


WATCH = """
import os, sys
class Watch:
    def find_spec(self, name, path=None, target=None):
        if name == "torch":
            print(os.environ.get("OMP_WAIT_POLICY"), flush=True)
            os._exit(0)
sys.meta_path.insert(0, Watch())
import supcore
print(*dir(supcore))  # does not import PyTorch
supcore.StereoPerturbation
"""


@pytest.mark.parametrize(("given", "policy"), [({}, "PASSIVE"), ({"OMP_WAIT_POLICY": "ACTIVE"}, "ACTIVE")])
def test_idle_threads_sleep_unless_told_otherwise(given, policy):
    """The policy is read when PyTorch is imported, and never again."""
    environment = {key: value for key, value in os.environ.items() if key != "OMP_WAIT_POLICY"} | given
    run = subprocess.run([sys.executable, "-c", WATCH], capture_output=True, text=True, env=environment, check=False)
    names, found = run.stdout.splitlines()
    assert found == policy, run.stderr
    assert {"StereoPerturbation", "UniversalAttack", "load_pretrained", "read_pair"} <= set(names.split())
