"""A name stands for a chain of configurations, below the user's own settings."""

import shutil

import pytest

from supcore.cli.demo import demo_overlays
from supcore.data.indexing import index_pairs
from supcore.errors import SupError
from supcore.workflow.config.configuration import read_plan
from tests.configurations import REPOSITORY, merged, planned


def test_own_settings_win_and_results_get_the_folder_of_the_name():
    plan = read_plan({"experiment": "claims/tiles", "seed": 7})
    assert (plan.config["seed"], plan.config["precision"]) == (7, "float32")
    assert plan.config["pathvars"]["results"] == "results/experiments/claims/tiles"


def test_compare_has_three_seeds_at_its_main_epsilons_although_its_template_sets_one():
    source = read_plan({"experiment": "compare"}).source("psmnet")
    assert [source.seeds(epsilon) for epsilon in (0.02, 0.01, 0.005, 0.002)] == [[0, 1, 2]] * 3 + [[0]]


def test_only_the_experiment_worst_has_the_tall_tiles_of_the_template():
    assert {sup["size"] for sup in read_plan({"experiment": "compare"}).all_sups} == {"tile64"}
    assert {sup["size"] for sup in read_plan({"experiment": "worst"}).all_sups} == {"tile64", "tall64", "full"}


def test_an_unknown_name_lists_all_with_their_data_and_time():
    with pytest.raises(
        SupError, match=r"(?s)'distiled' is not in.*claims/transfer: .*DrivingStereo. Time on one core: 4 hours"
    ):
        read_plan({"experiment": "distiled"})


def test_a_whole_kitti_raw_gives_the_pairs_of_our_excerpt(tmp_path):
    for drive, count in {1: 3, 2: 12, 5: 2, 9: 1}.items():
        for camera in (2, 3):
            folder = tmp_path / f"2011_09_26/2011_09_26_drive_000{drive}_sync/image_0{camera}/data"
            folder.mkdir(parents=True)
            for frame in range(count):
                (folder / f"{frame:010}.png").touch()
    frames = read_plan({"experiment": "paper_psmnet"}).config["datasets"]["kitti_raw"]["splits"]["train"]
    whole = index_pairs("kitti_raw", tmp_path).rows
    assert index_pairs("kitti_raw", tmp_path, frames).rows == whole[:13] + whole[15:17]
    shutil.rmtree(tmp_path / "2011_09_26/2011_09_26_drive_0005_sync")
    with pytest.raises(SupError, match="no pairs in a folder '2011_09_26_drive_0005_sync/'"):
        index_pairs("kitti_raw", tmp_path, frames)


def test_students_outlast_the_data_set_that_only_validates_them(caplog):
    without = read_plan({"experiment": "distillation", "datasets": {"driving_stereo": None}})
    assert without.networks == read_plan({"experiment": "distillation"}).networks
    assert "training.first is trained without its validation on driving_stereo" in caplog.text


def test_a_step_size_on_top_of_the_spectral_rule_of_an_overlay_asks_for_a_rule():
    with pytest.raises(SupError, match=r"sups.alpha in --config: .*paper/psmnet.yaml.*add sups.step_rule"):
        read_plan({"experiment": "paper_psmnet", "sups": {"alpha": 0.001}})


@pytest.mark.parametrize(
    ("row", "edit", "overlays"),
    [
        ("aanet,psmnet,0.02,0", None, ["first_part", "three_networks"]),
        ("aanet,raft_stereo,0.02,0", None, ["first_part"]),
        ("without_iterations,psmnet,0.02,0", None, ["first_part"]),
        ("none,psmnet_deform25,0,", None, ["first_part"]),
        ("aanet,psmnet,0.01,0", None, []),
        ("aanet,psmnet,0.02,1", None, []),
        ("", ("[0.02, 0.01]", "[0.02, 0.01, 0.005]"), []),
        ("", ("  raft_stereo:", "  anynet:"), ["first_part"]),
        ("", ("[psmnet, deeppruner, aanet]", "[psmnet, raft_stereo]"), ["first_part"]),
    ],
)
def test_the_demo_never_shrinks_a_table_or_an_edited_grid(row, edit, overlays, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    config, table = tmp_path / "config/config.yaml", tmp_path / "results/tables/transfer.csv"
    for file in (config, table):
        file.parent.mkdir(parents=True)
    config.write_text((REPOSITORY / "config/config.yaml").read_text().replace(*edit or ("", "")))
    table.write_text(f"source,target,epsilon,seed\nnone,aanet,0,\nnoise,aanet,0.02,0\n{row}\n")
    assert demo_overlays() == [f"config/overlays/demo/{name}.yaml" for name in overlays]
    (tmp_path / "results/sups/raft_stereo").mkdir(parents=True)  # of an interrupted run
    assert len(demo_overlays()) == min(1, len(overlays))


@pytest.mark.parametrize(("overlays", "sources"), [(["first_part"], 7), (["first_part", "three_networks"], 3)])
def test_the_first_part_of_the_demo_makes_sups_that_the_whole_demo_keeps(overlays, sources):
    whole = planned(merged(["config/config.yaml"]))
    part = planned(merged(["config/config.yaml", *(f"config/overlays/demo/{name}.yaml" for name in overlays)]))
    assert len(part.sources) == sources
    assert part.all_sups == [whole.strongest_sup(source) for source in part.sources]
    for source in part.sources:
        assert part.source(source).options(0.02) == whole.source(source).options(0.02)
