"""Programs, configurations, registries, files and targets of a release, as its users have them."""

import logging
import runpy
from pathlib import Path

import pytest
import yaml
from supcore.utils.files.package_files import shipped_file

from supcore.compat import configurations
from supcore.compat.names import CONFIG_FILES
from supcore.compat.targets import find_target
from supcore.errors import SupError
from supcore.networks import build_network, load_weights
from supcore.workflow.config.configuration import checked_plan
from supcore.workflow.config.schema import complete_config
from tests.configurations import REPOSITORY, SCHEMA
from tests.workflow.conftest import Workspace

HERE = Path(__file__).parent


@pytest.mark.parametrize("program", sorted(HERE.glob("*/*.py")), ids=lambda path: f"{path.parent.name}-{path.stem}")
@pytest.mark.filterwarnings("ignore::DeprecationWarning")
def test_programs_run(program, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "resources").symlink_to(REPOSITORY / "resources")
    runpy.run_path(str(program))
    assert (tmp_path / "sup.safetensors").exists()


@pytest.fixture
def folder(tmp_path, monkeypatch):
    """A user's folder, with a registry of its own and nothing of the repository."""
    (tmp_path / "weights.yaml").write_text((HERE / "2a12016/weights.yaml").read_text())
    monkeypatch.chdir(tmp_path)
    return tmp_path


def completed(**networks):
    """The configuration of 2a12016 after the workflow has read it, with further networks."""
    config = yaml.safe_load((HERE / "2a12016/demo.yaml").read_text())
    config["networks"] |= networks
    complete_config(config, SCHEMA)
    return config


def test_keys_and_values_are_renamed_and_the_log_has_a_line(folder, caplog):
    with caplog.at_level(logging.WARNING):
        settings = checked_plan(completed())
        assert settings.released_weights("psmnet_mine", "released").origins[0].file.license == "MIT"
    assert settings.config["datasets"]["kitti2012_grey"]["layout_options"] == {"disparity": "disp_noc", "gray": True}
    assert [settings.source(name).attack["step_rule"] for name in settings.sources] == ["normalized"] * 2
    first, second = caplog.messages
    assert "datasets.kitti2012_grey.layout_options.grey is now gray; sups.step_rule: normalised is now" in first
    assert second.startswith("weights.yaml: names that have changed, such as files.mine.tar.licence is now license")


def test_a_network_that_had_two_names_keeps_its_weights_and_options(folder):
    """Those that were set for the network still come before those of the registry."""
    weights = {"theirs": {"registry": "released"}, "random": {"untrained": True}}
    raft = {"architecture": "stereo_matching/raft-stereo-realtime", "options": {"num_iters": 5}, "weights": weights}
    assert completed(raft=raft)["networks"]["raft"] | {"target_only": False} == {
        "architecture": "raft_stereo_realtime",
        "target_only": False,
        "weights": {
            "theirs": {"registry": "sceneflow", "options": {"iterations": 5}},
            "random": {"untrained": True, "options": {"iterations": 5}},
        },
    }


def test_the_earlier_demo_has_weights_that_fit_its_networks(folder):
    networks = completed()["networks"]
    for name in ("psmnet", "psmnet_deform6", "psmnet_deform25"):
        network = build_network(name, **networks[name]["options"])
        load_weights(network, shipped_file(networks[name]["weights"]["demo"]["bundled"]))


def test_weights_of_ones_own_at_the_same_place_stay(folder):
    own = "resources/demo_weights/psmnet.safetensors"
    (folder / own).parent.mkdir(parents=True)
    (folder / own).write_bytes(b"retrained")
    assert completed()["networks"]["psmnet"]["weights"]["demo"]["bundled"] == own


def test_an_installation_without_the_earlier_weights_says_where_they_are(folder, monkeypatch):
    earlier = {path: f"absent/{path}" for path in configurations.DEMO_WEIGHTS}
    monkeypatch.setattr(configurations, "DEMO_WEIGHTS", earlier)
    said = r"^config key networks\.psmnet\.weights\.demo\.bundled: .* to resources/demo_weights/psmnet\.safetensors$"
    with pytest.raises(SupError, match=said):
        completed()


def test_files_of_config_are_found_by_their_earlier_names():
    for earlier, today in CONFIG_FILES.items():
        assert (REPOSITORY / earlier).is_symlink()
        assert (REPOSITORY / earlier).resolve() == REPOSITORY / today


@pytest.mark.workflow
def test_a_copy_of_the_earlier_demo_is_planned_with_files_by_their_earlier_names(folder):
    (folder / "mine.yaml").write_text((HERE / "2a12016/demo.yaml").read_text())
    evaluation = "results/evaluations/synthetic_driving/psmnet/demo"
    planned = Workspace(folder).plan(f"{evaluation}/corrupted.csv", config="mine.yaml")
    assert f"{evaluation}/corruptions.csv" in planned.inputs


def test_results_that_are_gone_say_what_to_ask_for():
    with pytest.raises(SupError, match=r"^target results/run_times\.csv no longer exists; use --report"):
        find_target("results/run_times.csv", ["results"], bool)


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
