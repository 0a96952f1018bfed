"""The parts of a distillation: labels, copied features, crops, and what each architecture learns."""

import copy
from dataclasses import replace

import numpy as np
import pytest
import torch

from supcore import load_pretrained
from supcore.data.augmentation import AugmentationOptions
from supcore.data.dataset import StereoDataset, StereoPair
from supcore.data.manifest import StereoSample
from supcore.errors import SupError
from supcore.networks.fast.alterations import has_altered_part
from supcore.training import Piecewise, train_stereo
from supcore.training.distillation import Distillation, TaughtPairs, copy_features
from supcore.training.distillation.student_crops import student_crop
from supcore.training.pseudo_labels import labeled
from supcore.utils.files.package_files import shipped_file
from supcore.utils.validation.plausibility import noting_doubts
from tests.unit.networks.small import SMALL, random_pair, untrained, with_random_norms

DESIGN = "psmnet_deform25_patchmatch"


def test_a_teacher_labels_only_pairs_without_ground_truth(toy_network, pairs, tmp_path):
    mixed = StereoDataset([pairs.samples[0], *(replace(sample, disparity="") for sample in pairs.samples[2:])])
    taught = TaughtPairs(toy_network, mixed, tmp_path, most_pairs=2)
    assert taught.samples == [mixed.samples[index] for index in (1, 3, 0)]
    assert torch.equal(taught[1].disparity, labeled(toy_network, mixed[3]).disparity)
    assert torch.equal(taught[2].disparity, pairs[0].disparity)

    first, second = tmp_path.iterdir()
    first.write_bytes(second.read_bytes())
    assert TaughtPairs(toy_network, mixed, tmp_path, most_pairs=2).identity() != taught.identity()
    first.write_bytes(b"cut off")
    with pytest.raises(SupError, match=f"{first.name}: not a valid label file; delete it"):
        TaughtPairs(toy_network, mixed, tmp_path, most_pairs=2)


@pytest.mark.parametrize("name", ["deeppruner", DESIGN])
def test_copied_features_are_those_of_their_source(name):
    source = with_random_norms(untrained("psmnet", **SMALL[name])).eval()
    student = untrained(name).eval()
    copy_features(source, student)
    image, _ = random_pair(32, 64)
    torch.testing.assert_close(
        student.feature_extraction(image), source.feature_extraction(image), atol=1e-4, rtol=1e-4
    )


@pytest.mark.parametrize(("name", "problem"), [("deeppruner", "same base_channels"), ("aanet", "does not have")])
def test_features_that_do_not_fit_are_refused(name, problem):
    with pytest.raises(SupError, match=f"^features: .*{problem}"):
        copy_features(untrained("psmnet"), untrained(name))


def test_the_labels_of_stretched_and_moved_crops_lead_to_the_match(passes):
    ramp = (2 * torch.arange(120)).to(torch.uint8).expand(3, 40, -1)
    pair = StereoPair(ramp, ramp + 2 * 8, torch.full((1, 40, 120), 8.0), ramp[:1])
    disparities = []
    keeps_border = []
    for seed in range(40):
        left, right, label = student_crop(pair, passes(), np.random.default_rng(seed))
        disparity = float(label.max())
        assert 255 * abs(left[0, 0, 40] - right[0, 0, round(40 - disparity)]) < 2.5  # a column, and rounding
        disparities.append(disparity)
        keeps_border.append(bool(label.all()))
    assert min(disparities) < 4 < 18 < max(disparities)
    assert 0 < sum(keeps_border) < 20


@pytest.mark.parametrize("feature_rate", [0, 0.1])
def test_features_and_offsets_learn_at_their_own_rates(feature_rate, pairs, passes, tmp_path):
    network = untrained(DESIGN, pooling_sizes=(16, 8, 4, 2), identity_smoothing=True, extra_padding_block=False)
    before = copy.deepcopy(network.state_dict())
    options = passes(epochs=None, steps=1, learning_rate=Piecewise((0.01,)))
    train_stereo(network, pairs, options, checkpoint=tmp_path / "state", extension=Distillation(feature_rate, 0.5))

    # Adam's first step is as large as its rate.
    steps = {name: float((value - before[name]).abs().max()) for name, value in network.state_dict().items()}
    block = "feature_extraction.layer1.0.conv2"
    assert steps["dres0.0.0.weight"] == pytest.approx(0.01, rel=0.01)
    assert steps[f"{block}.0.offset_conv.weight"] == pytest.approx(0.005, rel=0.01)
    assert steps[f"{block}.0.deform_conv.weight"] == pytest.approx(0.01 * feature_rate, rel=0.01)
    assert steps[f"{block}.1.running_mean"] == 0

    # Afterward, it is the published architecture again.
    assert not has_altered_part(network)
    assert all(weight.requires_grad for weight in network.parameters())
    assert not network.feature_extraction.branch1[0].ceil_mode
    with pytest.raises(SupError, match="at least 64 px"):
        network.predict(*random_pair(32, 64))


@pytest.mark.parametrize("name", ["psmnet", "deeppruner"])
def test_volumes_follow_the_disparity_from_their_start(name):
    options = {"identity_smoothing": True, "extra_padding_block": False} if name == "deeppruner" else {}
    network = untrained(name, base_channels=16, pooling_sizes=(4, 2, 2, 1), **options).train()
    Distillation().initialize(network)
    texture, _ = random_pair(32, 152)
    far, near = (network.predict(texture[..., :128], texture[..., shift : shift + 128]) for shift in (8, 24))
    assert (near - far)[..., 32:].median() > 8  # of 16 px


def test_aanet_matches_from_its_start_and_trains_candidates_beyond_a_crop(pairs, passes, tmp_path):
    network = untrained("aanet", base_channels=16, pyramid_channels=64, max_disparity=96)
    Distillation().initialize(network)
    texture, _ = random_pair(48, 108)
    network.train().aggregation.eval()
    disparity = network.predict(texture[..., :96], texture[..., 12:])
    assert (disparity[..., 12:] - 12).abs().median() < 1

    kernels = network.aggregation.fusions[0].branches[0][0].conv1.weight
    before = kernels.detach().clone()
    train_stereo(network, pairs, passes(epochs=1), checkpoint=tmp_path / "state", extension=Distillation())
    assert not torch.equal(kernels[:, -1], before[:, -1])  # 93 px, in crops of 64


def test_a_single_crop_as_small_as_the_pooling_is_refused(pairs, passes, tmp_path):
    options = passes(batch=1, augmentation=AugmentationOptions((32, 32)))
    with pytest.raises(SupError, match=r"a single crop of 32x32 .*; raise crop_size or batch"):
        train_stereo(untrained("deeppruner"), pairs, options, checkpoint=tmp_path / "state")


@pytest.mark.parametrize(("width", "is_beyond"), [(256, False), (768, True)])
def test_pairs_beyond_the_range_of_a_teacher_get_a_warning(tmp_path, width, is_beyond):
    views = [str(shipped_file(f"resources/streets/{view}/street_0.png")) for view in ("left", "right")]
    with noting_doubts() as doubts:
        TaughtPairs(load_pretrained("psmnet", "demo"), StereoDataset([StereoSample(*views)], (128, width)), tmp_path)
    assert any("beyond its range of 32 px" in doubt for doubt in doubts) == is_beyond


def test_a_crop_that_is_too_large_names_the_size_of_the_images(passes):
    image = torch.zeros(3, 8, 120, dtype=torch.uint8)
    with pytest.raises(SupError, match="larger than the images, 8x120"):
        student_crop(StereoPair(image, image, torch.ones(1, 8, 120), image[:1]), passes(), np.random.default_rng(0))
