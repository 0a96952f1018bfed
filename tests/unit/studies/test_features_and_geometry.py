"""The two studies of why a network fails, on networks and scenes whose answers are known."""

import math

import pytest
import torch
from torch import nn

from supcore.data.dataset import StereoPair
from supcore.errors import SupError
from supcore.evaluation.conditions import Condition
from supcore.evaluation.per_image_errors import write_records
from supcore.evaluation.predictions import Target, with_clean
from supcore.networks import StereoNetwork
from supcore.networks.acceleration import accelerate
from supcore.reporting.reproduction.published import load_published
from supcore.reporting.statistics.summary import write_csv
from supcore.reporting.tabular.stored_tables import read_csv
from supcore.studies import make_study
from supcore.studies.encoders import Encoder
from supcore.utils.validation.plausibility import noting_doubts
from supcore.workflow.planning.planned_studies import PlannedStudies
from tests.configurations import REPOSITORY, merged, planned
from tests.unit.networks.custom.plain import as_users_module
from tests.unit.networks.small import SMALL, random_pair, sides, untrained

CLEAN = Condition("none")


class Brightness(StereoNetwork):
    """Its disparity is 100 times the left view's red, and its encoder sees single pixels."""

    image_mean = (0, 0, 0)
    image_std = (1, 1, 1)
    padding_unit = 16

    def __init__(self, side="top right", batched=False):
        super().__init__()
        self.padding_side = side
        self.batched = batched
        self.wrapped = nn.ModuleDict({"encoder": nn.Identity(), "context": nn.Identity()})
        self.pool = nn.AdaptiveAvgPool2d(1)

    def estimate(self, left, right, **_):
        for images in [torch.cat((left, right))] if self.batched else [left.clone(), right.clone()]:
            self.pool(self.wrapped.encoder(images).zero_())
        return [100 * self.wrapped.context(left)[:, :1]]

    def loss(self, output, target):
        raise NotImplementedError


def printed_and_drawn(study, records, tmp_path):
    """The table as the workflow writes and reads it, and its printed cells."""
    write_records(records, tmp_path / "records.csv")
    write_csv(study.table([tmp_path / "records.csv"], {}, None, 0), tmp_path / "table.csv")
    table = read_csv(tmp_path / "table.csv", study.columns())
    shown = study.shown(table, {}, load_published(REPOSITORY / "resources/published"))
    study.draw(shown, {}, dataset="scene")
    return table, [matrix.cells for matrix in study.matrices(shown)]


def features(network, conditions, stages, truth=3.0):
    scene = torch.randint(256, (3, 20, 43), generator=torch.Generator().manual_seed(0), dtype=torch.uint8)
    pair = StereoPair(scene[..., :40], scene[..., 3:], torch.full((1, 20, 40), truth), torch.zeros(1, 20, 40))
    study = make_study("features", {"stages": {"mine": stages}})
    return study, study.measure(Target(network, [pair], name="mine", dataset="scene"), conditions)


@pytest.mark.parametrize(("side", "batched"), [("top right", False), ("centered", True)])
def test_views_correlate_at_their_matches_until_one_is_inverted(tmp_path, side, batched):
    network = Brightness(side, batched)
    network.padding_mode = "replicate"
    inverted = Condition("mine", "tile8", "0.02", "0", lambda batch: (batch.left, 1 - batch.right))
    study, records = features(network, [CLEAN, inverted], ["encoder"])
    assert records["between_views"].tolist() == pytest.approx([1, -1], abs=0.02)
    assert records["with_clean"].tolist() == pytest.approx([1, 0], abs=0.06)
    assert abs(features(network, [CLEAN], ["encoder"], truth=4.0)[1]["between_views"].item()) < 0.1
    _, (cells,) = printed_and_drawn(study, records, tmp_path)
    assert cells.loc["white-box SUP", "encoder"].startswith(("-1.00 /", "-0.99 /"))


@pytest.mark.parametrize(
    ("stages", "reason"), [(None, "names no stages"), (["context"], "for both views"), (["pool"], "one vector")]
)
def test_a_network_that_cannot_be_examined_gets_a_line_with_the_reason(tmp_path, stages, reason):
    table, (cells,) = printed_and_drawn(*features(Brightness(), [CLEAN], stages), tmp_path)
    assert (len(table), reason in table["reason"].item(), reason in cells["reason"].item()) == (1, True, True)
    with pytest.raises(SupError, match="stages: encodr: no submodule"):
        features(Brightness(), [CLEAN], ["encodr"])


class Joint(nn.Module):
    """An encoder that takes both views at once, as RAFT's does, and packs their features in some way."""

    def __init__(self, pack):
        super().__init__()
        self.pack = pack
        self.layer = nn.Identity()

    def forward(self, views):
        return self.pack(*self.layer(torch.cat(views)).chunk(2))


class Context(nn.Module):
    def forward(self, image):
        return image.tanh(), image.relu()


class Recurrent(nn.Module):
    """A plain module with the parts of RAFT that matter for the study."""

    def __init__(self, pack=lambda *views: views):
        super().__init__()
        self.encoder = Joint(pack)
        self.context = Context()
        self.shared = Context()

    def forward(self, left, right):
        self.encoder(views=[left, right])
        self.shared(left)
        self.shared(right)
        return 100 * self.context(left)[1][:, :1]


@pytest.mark.parametrize(
    "pack",
    [
        lambda left, right: (left, right),
        lambda left, right: {"left": left, "right": right},
        lambda left, right: [[view[..., ::2, ::2], view] for view in (left, right)],
    ],
    ids=["tuple", "dictionary", "pyramids"],
)
def test_the_first_pair_of_a_users_module_is_measured_and_not_the_trial_call(pack):
    same = Condition("mine", "tile8", "0.02", "0", lambda batch: (batch.left, batch.right))
    inverted = Condition("mine", "tile8", "0.02", "1", lambda batch: (batch.left, 1 - batch.right))
    _, records = features(as_users_module(Recurrent(pack)), [same, inverted], ["encoder.layer", "encoder", "shared"])
    assert records["between_views"].tolist() == pytest.approx(3 * [1] + 3 * [-1], abs=0.03)
    assert records["with_clean"].tolist()[:3] == pytest.approx([1, 1, 1])


def test_a_stage_that_cannot_be_measured_gets_a_warning_and_the_others_stay(tmp_path):
    with noting_doubts() as warnings:
        study, records = features(as_users_module(Recurrent()), [CLEAN], ["encoder.layer", "context", "encoder"])
    table, _ = printed_and_drawn(study, records, tmp_path)
    assert dict(zip(table["layer"], table["stage"], strict=True)) == {1: "encoder.layer", 3: "encoder"}
    assert [text.partition(" does not")[0] for text in warnings] == ["network mine: stage context"]


def test_stages_are_named_without_the_wrapper_of_torch_compile():
    module = Recurrent()
    module.encoder = nn.ModuleDict({"_orig_mod": module.encoder})
    assert Encoder(as_users_module(module), ["encoder.layer"]).layers == {"encoder.layer": 1}


def test_only_the_jobs_of_users_modules_have_other_settings_than_in_release_0_9():
    mine = {"architecture": "examples.foreign_network:build", "weights": {"demo": {"bundled": "mine.pth"}}}
    stages = {"mine": ["encoder"], "aanet": ["fpn"]}
    studies = {"features": {"stages": stages}, "geometry": {}}
    plans = PlannedStudies(planned(merged(["config/config.yaml"], networks={"mine": mine}, studies=studies))).by_name
    assert plans["features"].job_settings("mine") == {"stages": {"mine": ["encoder"]}, "version": 2}
    assert plans["features"].job_settings("aanet") == {"stages": {"aanet": ["fpn"]}}
    assert plans["features"].job_settings("psmnet") == {}
    assert plans["geometry"].job_settings("mine") == plans["geometry"].job_settings("psmnet")


@pytest.mark.parametrize(
    "name", [pytest.param(name, marks=[] if name == "anynet" else pytest.mark.promise) for name in SMALL]
)
def test_the_stages_of_every_network_give_the_same_features_when_it_is_accelerated(name):
    pair = random_pair(*sides(name, 64, 64))
    plain = Encoder(untrained(name).eval()).features(*pair)
    torch.testing.assert_close(Encoder(accelerate(untrained(name))).features(*pair), plain, atol=1e-3, rtol=1e-3)


def test_pixels_move_by_their_true_disparity(tmp_path):
    # Four columns: two are far, one is near, and one has no ground truth.
    image = torch.tensor([13, 13, 77, 77], dtype=torch.uint8).expand(3, 16, 4)
    pair = StereoPair(image, image, torch.tensor([5.0, 5, 30, 0]).expand(1, 16, 4), torch.zeros(1, 16, 4))
    change = torch.tensor([0.2, 0.02, -0.25, 0.2])
    moved = Condition("mine", "tile8", "0.02", "0", lambda batch: (batch.left + change, batch.right))
    study = make_study("geometry", {"edges": [10], "disparity_at_one_meter": 200})
    target = with_clean(Target(Brightness().eval(), [pair], name="mine", dataset="scene"))
    table, (moving, distribution) = printed_and_drawn(study, study.measure(target, [CLEAN, moved]), tmp_path)

    assert moving["white-box SUP"].to_dict() == {
        "0 to 10 px (over 20 m)": "50 / 0",
        "over 10 px (0 to 20 m)": "0 / 100",
        "all": "33 / 33",
    }
    assert distribution.iloc[0].tolist() == ["66.7"] * 3
    assert table.query("source == 'mine' and disparity_from == 10")["distance_to"].item() == 20
    assert math.isinf(table["disparity_to"].max())
