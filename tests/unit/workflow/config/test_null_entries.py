"""Whatever is optional can be removed by a later file, and takes along all that needs it."""

from copy import deepcopy

import pytest

from supcore.errors import SupError
from supcore.workflow.config.configuration import read_plan
from supcore.workflow.planning.paper import claimed_names
from supcore.workflow.planning.planned_studies import PlannedStudies
from tests.configurations import REPOSITORY, merged, planned

RELEASED = "config/released.yaml"
OVERLAY = "config/overlays/released/{}.yaml".format
OPEN, KITTI, FIRST, ACROSS = map(OVERLAY, ("open_data", "kitti2015", "first", "across_datasets"))
SMALL = ["anynet", "rtstereonet", "raft_small", "nvresnet2d", "nvtiny"]


@pytest.mark.parametrize(
    ("files", "network", "also"),
    [
        ([RELEASED, OPEN, KITTI], "rtstereonet", "ensemble"),
        (["config/paper.yaml", "config/overlays/paper/finetuning.yaml"], "psmnet", "psmnet_finetuned"),
    ],
)
def test_a_network_takes_along_its_sups_and_what_is_made_from_it(files, network, also):
    assert {network, also} <= set(planned(merged(files)).names)
    names = set(planned(merged(files, networks={network: None})).names)
    assert names
    assert not names & {network, also}


def test_sources_go_with_their_data_set_and_come_back_with_another():
    on_middeval3 = [f"{network}_middeval3" for network in SMALL]
    bundled = ["rtstereonet_kitti2015", "hitnet_kitti2015"]
    assert planned(merged([RELEASED, OPEN])).sources == [*on_middeval3, *bundled]
    assert planned(merged([RELEASED, OPEN], datasets={"middeval3": None})).sources == bundled
    with_kitti = planned(merged([RELEASED, OPEN, KITTI]))
    assert with_kitti.source("anynet").training["dataset"] == "kitti2015"
    assert with_kitti.evaluated == ["eth3d", "kitti2015"]
    with pytest.raises(SupError, match=r"^configuration: without eth3d, .* nothing to measure"):
        planned(merged([RELEASED, OPEN], datasets={"eth3d": None}))


def test_the_removal_of_the_last_source_is_blamed_on_it_and_not_on_the_networks():
    config = merged(["config/claims.yaml"], sups={"sources": {"each_network": None, "anynet": None}})
    config["studies"] = {"corruptions": {"corruptions": "published"}}
    assert not planned(deepcopy(config)).sources  # the study of corruptions needs no SUP
    del config["studies"]
    with pytest.raises(SupError, match=r"^sups.sources: without .*anynet.*, no source is left"):
        planned(config)


PAPER = "config/paper.yaml"


def test_removed_weights_take_along_their_evaluations_and_sups():
    def without(*weights):
        return planned(merged([PAPER], networks={"psmnet": {"weights": dict.fromkeys(weights)}}))

    assert without("kitti12").targets("kitti2012") == ["deeppruner", "aanet"]
    plan = without("kitti15")
    assert "psmnet" not in {*plan.sources, *plan.targets("kitti2015")}
    assert "psmnet" in plan.targets("kitti2012")
    assert "psmnet" not in without("kitti15", "kitti12", "sceneflow").networks


def test_removed_recipes_take_along_the_weights_that_are_made_by_them_and_from_those():
    plan = planned(merged([PAPER, "config/overlays/paper/training.yaml"], training={"psmnet_sceneflow": None}))
    assert list(plan.config["networks"]["psmnet"]["weights"]) == ["kitti15", "kitti12", "sceneflow"]
    plan = planned(merged([PAPER, "config/overlays/paper/finetuning.yaml"], finetuning=None))
    assert plan.networks == planned(merged([PAPER])).networks
    assert "finetuning" not in plan.config["studies"]


def test_the_study_of_samples_goes_with_the_last_snapshots():
    def sampled(*sources):
        plan = planned(merged([PAPER], sups={"sources": {name: {"snapshots": None} for name in sources}}))
        return plan.config["studies"].get("sampling_efficiency", {}).get("sources")

    assert sampled("psmnet") == ["deeppruner", "aanet"]
    assert sampled("psmnet", "deeppruner", "aanet") is None


def test_null_gives_a_key_its_default_but_a_blank_is_a_mistake(tmp_path):
    def read(text):
        file = tmp_path / "mine.yaml"
        file.write_text(text)
        files = [REPOSITORY / RELEASED, file]
        return read_plan(merged(files), files).config

    config = read("studies: null\nsups: {seeds: ~, alpha: null, crop_size: null}\nnetworks:\n  anynet:\n")
    assert "studies" not in config
    assert "anynet" not in config["networks"]
    assert [config["sups"][key] for key in ("seeds", "step_rule", "crop_size")] == [[0], "spectral", None]
    for text in ("sups:\n  seeds:\n", "studies:\n", "sups: {epsilons: null}"):
        with pytest.raises(SupError, match="is empty"):
            read(text)


def test_a_study_loses_a_name_and_goes_with_its_last_one():
    def studied(*removed):
        plan = planned(merged([RELEASED], networks=dict.fromkeys(removed)))
        return plan.config["studies"].get("corruptions", {}).get("networks")

    assert studied("anynet") == SMALL[1:]
    assert studied(*SMALL) is None


def test_a_study_stays_if_a_removed_source_only_has_the_name_of_its_attack():
    studies = {"per_image": {"sources": ["psmnet"], "attacks": ["stripes"]}}
    plan = planned(merged(["config/config.yaml"], studies=studies, sups={"sources": {"stripes": None}}))
    assert "stripes" in plan.config["studies"]["per_image"]["attacks"]


def test_the_first_table_and_kitti_change_no_sup_from_middeval3():
    def settings(*overlays):
        plan = planned(merged([RELEASED, OPEN, *overlays]))
        source = plan.source("nvtiny_middeval3")
        return source.options(0.02), source.training, source.validation, source.precision, plan.source_size(source.name)

    assert settings() == settings(FIRST) == settings(KITTI) == settings(KITTI, ACROSS)


def test_all_scenes_changes_the_measured_scenes_and_no_sup():
    some, every = (planned(merged([RELEASED, OPEN, *more])) for more in ([], [OVERLAY("all_scenes")]))
    assert some.dataset_entry("eth3d")["splits"]["test"] != every.dataset_entry("eth3d")["splits"]["test"] == ":"
    assert some.all_sups == every.all_sups


def test_across_data_sets_no_sup_is_measured_on_its_own_scenes():
    plan = planned(merged([RELEASED, OPEN, KITTI, ACROSS]))
    made_on = PlannedStudies(plan).by_name["across_datasets"].settings["made_on"]
    everywhere = {"kitti2015", "eth3d", "middeval3", "middlebury2006"}
    assert set(plan.evaluated) == everywhere
    for dataset in everywhere:
        for network in SMALL:
            origins = sorted(made_on[source] for source in plan.attacking(dataset, network))
            held_out = everywhere - ({dataset} - {"kitti2015"})  # only KITTI has frames for both
            assert origins == [[network, name] for name in sorted(held_out)]


@pytest.mark.parametrize(("overlays", "seen"), [([], ["middeval3"]), ([KITTI, ACROSS], ["kitti2015"])])
def test_the_claims_take_every_other_data_set_for_a_foreign_one(overlays, seen):
    assert claimed_names(planned(merged([RELEASED, OPEN, *overlays])))["seen"] == seen


def test_a_sup_of_whole_images_is_refused_for_a_data_set_of_another_size():
    with pytest.raises(SupError, match=r"datasets\.eth3d\.image_size: the SUPs of anynet_middeval3 cover .* 256x384"):
        planned(merged([RELEASED, OPEN], sups={"sources": {"anynet_middeval3": {"sizes": ["full"]}}}))
