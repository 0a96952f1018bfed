"""The pairs that version 0.11.0 accepted still pass through ``make_sup``, ``evaluate_pairs`` and ``benchmark``."""

from collections import deque

import cv2
import numpy as np
import pandas as pd
import pytest
import torch
from torch.utils.data import Subset

from supcore import StereoPerturbation, make_sup
from supcore.benchmark.runner import _chosen_pairs
from supcore.data import StereoDataset
from supcore.data.dataset import StereoPair, load_pair
from supcore.data.image_io import write_disparity, write_image
from supcore.data.manifest import StereoSample
from supcore.evaluation import evaluate_pairs
from supcore.utils.validation.plausibility import DoubtError, noting_doubts
from tests.toy_network import build_toy

NETWORK = build_toy()


@pytest.fixture(scope="module")
def samples(tmp_path_factory):
    folder = tmp_path_factory.mktemp("pairs")
    samples = []
    for number in range(2):
        left = np.random.default_rng(number).integers(256, size=(32, 64, 3), dtype=np.uint8)
        files = [str(folder / f"{part}_{number}.png") for part in ("left", "right", "truth", "visible")]
        write_image(files[0], left)
        write_image(files[1], np.roll(left, -4, 1))
        write_disparity(files[2], np.full((32, 64), 4, np.float32))
        cv2.imwrite(files[3], np.tile(255 * (np.arange(64) > 15).astype(np.uint8), (32, 1)))
        samples.append(StereoSample(*files[:3], visible=files[3]))
    return samples


class Listed:
    def __init__(self, items):
        self.items = items

    def __iter__(self):
        return iter(self.items)


class OwnDataset(StereoDataset):
    """Never calls the constructor of its base class."""

    def __init__(self, items):
        self.items = items

    def __len__(self):
        return len(self.items)

    def __getitem__(self, index):
        return self.items[index]


class Completed(OwnDataset):
    def __init__(self, items):
        StereoDataset.__init__(self, [])
        super().__init__(items)


class Elsewhere(torch.Tensor):
    """Like a tensor on a GPU, it must be moved before it is converted to NumPy."""

    def numpy(self, force=False):
        if not force:
            raise TypeError("use Tensor.cpu() first")
        return self.cpu().numpy()

    def cpu(self):
        return self.as_subclass(torch.Tensor)


def in_memory(samples):
    return [load_pair(sample) for sample in samples]


def as_tuples(samples):
    return [(pair.left / 255, pair.right / 255, pair.disparity) for pair in in_memory(samples)]


def elsewhere(samples):
    return [StereoPair(*(part.as_subclass(Elsewhere) for part in vars(pair).values())) for pair in in_memory(samples)]


CONTAINERS = {
    "tuple": tuple,
    "deque": deque,
    "array": np.array,
    "subset": lambda items: Subset(items, [0, 1]),
    "series": lambda items: pd.Series(items, index=[7, 3]),
    "values": lambda items: dict(enumerate(items)).values(),
    "iterable": Listed,
}
IMAGES = {
    "pairs": in_memory,
    "pairs elsewhere": elsewhere,
    "subclass": lambda samples: Completed(in_memory(samples)),
    "subclass without a constructor": lambda samples: OwnDataset(in_memory(samples)),
}
FOR_SUPS = {
    "dataset": StereoDataset,
    "paths": lambda samples: [(sample.left, sample.right, sample.disparity) for sample in samples],
    "tensors": as_tuples,
    "subclass with tensors": lambda samples: Completed(as_tuples(samples)),
}


def sup_of(pairs):
    return make_sup(NETWORK, pairs, size=(16, 16), steps=2, progress=False)


@pytest.fixture(scope="module")
def expected(samples):
    return sup_of(samples), evaluate_pairs(NETWORK, None, samples)


@pytest.mark.parametrize("container", CONTAINERS)
def test_files_keep_their_names_and_masks_in_any_container(samples, expected, container):
    _, errors = expected
    assert set(errors["image"]) == {"left_0.png", "left_1.png"}
    assert "ground_truth_visible" in set(errors["reference"])
    pd.testing.assert_frame_equal(evaluate_pairs(NETWORK, None, CONTAINERS[container](samples)), errors)
    assert _chosen_pairs(CONTAINERS[container](samples), None).identity == _chosen_pairs(samples, None).identity


def test_each_item_decides_whether_it_is_a_file(samples):
    errors = evaluate_pairs(NETWORK, None, [*in_memory(samples[:1]), samples[1]])
    assert errors.groupby("image", sort=False).size().to_dict() == {0: 1, "left_1.png": 3}


@pytest.mark.parametrize("form", [*IMAGES, *FOR_SUPS])
def test_every_form_gives_the_same_sup(samples, expected, form):
    sup = sup_of((IMAGES | FOR_SUPS)[form](samples))
    assert sup.left.equal(expected[0].left)
    assert sup._header["seen_pairs"] == expected[0]._header["seen_pairs"]


@pytest.mark.parametrize("form", IMAGES)
def test_the_benchmark_reads_every_form_of_images(samples, form):
    assert _chosen_pairs(IMAGES[form](samples), None).identity == _chosen_pairs(in_memory(samples), None).identity


def test_unusual_ground_truth_stops_only_an_evaluation(samples):
    (left, right, truth), _ = as_tuples(samples)
    flow = [(left, right, -truth - left[:1])]
    with noting_doubts() as doubts:
        assert sup_of(flow).left.equal(sup_of([(left, right, -torch.ones_like(truth))]).left)
    assert len(doubts) == 1
    with pytest.raises(DoubtError, match="change the sign"):
        evaluate_pairs(NETWORK, None, flow)


def test_the_mask_of_a_masked_array_marks_unknown_disparities(samples):
    (left, right, truth), _ = as_tuples(samples)
    masked = np.ma.masked_array(truth[0].numpy(), np.arange(32 * 64).reshape(32, 64) < 100)
    assert evaluate_pairs(NETWORK, None, [(left, right, masked)])["n_valid"].tolist() == [32 * 64 - 100]


def test_noise_needs_no_generator():
    assert StereoPerturbation.random_signs((4, 4), (8, 8), 0.5, generator=None).left.abs().eq(0.5).all()
