"""SUPs of a release stay when a bundled configuration has changed: as copies, or by options that go on with them."""

import json
from pathlib import Path

import pytest
import yaml
from snakemake.utils import update_config

from supcore import __version__
from supcore.compat.replaced_sups import SETTINGS_OF_0_2, keep_replaced_sups
from supcore.workflow.config.configuration import read_plan
from tests.configurations import REPOSITORY
from tests.workflow.conftest import Workspace

HERE = Path(__file__).parent
FILE = REPOSITORY / "config/config.yaml"


def options(plan):
    """The training pairs of every source, and the options of its SUPs."""
    found = {}
    for name in plan.sources_made_by("gradients"):
        source = plan.source(name)
        dataset, split = source.training["dataset"], source.training["split"]
        pairs = plan.config["datasets"][dataset]["splits"][split]
        for epsilon in source.settings["epsilons"]:
            found[name, epsilon] = (source.training, pairs, source.options(epsilon))
    return found


@pytest.mark.parametrize("name", SETTINGS_OF_0_2)
def test_the_options_in_the_message_make_the_sups_of_the_release(name):
    before = yaml.safe_load((HERE / "f40571a" / Path(name).name).read_text(encoding="utf-8"))
    today = yaml.safe_load((REPOSITORY / name).read_text(encoding="utf-8"))
    update_config(today, SETTINGS_OF_0_2[name])
    assert options(read_plan(today, [REPOSITORY / name])) == options(read_plan(before))


@pytest.fixture
def results(tmp_path):
    """A folder with a finished SUP of f40571a and a table."""
    folder = tmp_path / "results/sups/psmnet/demo/tile48_eps0.02/seed0"
    folder.mkdir(parents=True)
    made = {"settings": {"params": {"attack": {"step_rule": "sign"}}}}
    (folder / "sup.json").write_text(json.dumps(made))
    (tmp_path / "results/tables").mkdir()
    (tmp_path / "results/tables/transfer.csv").write_text("earlier")
    return tmp_path / "results"


def keep(results, dry_run=False, **settings):
    config = yaml.safe_load(FILE.read_text(encoding="utf-8"))
    update_config(config, settings)
    return keep_replaced_sups(read_plan(config, [FILE]), [FILE], str(results), str(results), dry_run)


def test_a_run_keeps_copies_and_says_so(results):
    assert "1 finished SUPs in" in keep(results, dry_run=True)
    assert not (results / "replaced").exists()
    assert """--config 'sups={"alpha_of_epsilon": 0.2}' 'datasets=""" in keep(results)
    (results / "tables/transfer.csv").write_text("new")
    assert keep(results)
    assert (results / "replaced/tables/transfer.csv").read_text() == "earlier"
    assert (results / "replaced/sups/psmnet/demo/tile48_eps0.02/seed0/sup.json").exists()
    assert [path.name for path in results.glob("replaced*")] == ["replaced"]


def test_nothing_is_said_where_the_sups_stay(results):
    assert keep(results, sups={"alpha_of_epsilon": 0.2}) is None
    (results / "sups/psmnet/demo/tile48_eps0.02/seed0/sup.json").unlink()
    assert keep(results) is None


@pytest.mark.parametrize(("params", "is_kept"), [({}, True), ({"clean": None}, False)], ids=["0.3.0", "today"])
def test_a_sup_of_0_3_with_other_steps_is_kept_though_it_has_the_version_of_today(results, params, is_kept):
    """That release recorded the version that was installed."""
    attack = {"step_rule": "spectral", "steps": 1}
    made = {"versions": {"supcore": __version__}, "settings": {"params": {"attack": attack, **params}}}
    (results / "sups/psmnet/demo/tile48_eps0.02/seed0/sup.json").write_text(json.dumps(made))
    keep(results)
    assert any(results.glob("replaced*/sups/psmnet/demo/*/seed0/sup.json")) == is_kept


@pytest.mark.workflow
def test_the_leaderboard_of_an_earlier_benchmark_is_kept(tmp_path):
    folder = tmp_path / "results/benchmark"
    folder.mkdir(parents=True)
    earlier = json.dumps([{"conditions": {"benchmark": "synthetic 2"}}])
    (folder / "leaderboard.json").write_text(earlier)
    workspace = Workspace(tmp_path)
    config = [FILE, REPOSITORY / "config/benchmark.yaml"]
    target = "results/benchmark/weights/psmnet/demo.safetensors"

    assert "belongs to the benchmark 'synthetic 2'" in workspace.plan(target, config=config).text
    assert not list(folder.glob("replaced*"))
    workspace.make(target, "--touch", config=config)
    assert (folder / "replaced_synthetic_2/leaderboard.json").read_text() == earlier
