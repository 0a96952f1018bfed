"""``make_sup``: the forms of pairs that it accepts, which pairs it holds out, and its errors."""

import random

import numpy as np
import pytest
import torch
from PIL import Image
from safetensors import safe_open

from supcore import StereoPerturbation, make_sup
from supcore.errors import SupError
from supcore.evaluation import evaluate_pairs
from supcore.utils.runtime.resume import read_checkpoint
from tests.toy_network import Toy

SMALL = {"size": (16, 16), "steps": 14, "progress": False}
IMAGE = torch.full((1, 3, 32, 64), 0.5)


class Interrupted(Toy):
    passes = 0
    last_pass = None

    def estimate(self, left, right, **options):
        type(self).passes += 1
        if type(self).passes == self.last_pass:
            raise KeyboardInterrupt
        return super().estimate(left, right, **options)


@pytest.fixture(scope="module")
def pairs(make_pairs):
    return make_pairs(2, seed=1)


def test_all_forms_of_the_same_pairs_give_the_same_sup(toy_network, pairs):
    expected = make_sup(toy_network, pairs, 0.05, **SMALL)
    assert (expected.size, expected.image_size, expected.epsilon) == ((16, 16), (32, 64), 0.05)
    loaded = [pairs[index] for index in range(2)]
    forms = [
        pairs.samples,
        [(sample.left, sample.right, sample.disparity) for sample in pairs.samples],
        [(*pair.views(), pair.disparity) for pair in loaded],
        torch.utils.data.StackDataset(
            *([view[0] for view in views] for views in zip(*(pair.views() for pair in loaded), strict=True)),
            [pair.disparity[0] for pair in loaded],
        ),
    ]
    arrays = [(*(view.permute(1, 2, 0).numpy() for view in (pair.left, pair.right)), pair.disparity) for pair in loaded]
    forms += [arrays, [(Image.fromarray(left), Image.fromarray(right), truth.numpy()) for left, right, truth in arrays]]
    named = [dict(enumerate(item)) for item in arrays]
    assert make_sup(toy_network, named, 0.05, read=lambda item: list(item.values()), **SMALL).left.equal(expected.left)
    for form in forms:
        assert make_sup(toy_network, form, 0.05, **SMALL).left.equal(expected.left)
    assert not make_sup(toy_network, pairs, 0.05, seed=1, **SMALL).left.equal(expected.left)


@pytest.mark.parametrize(("count", "held_out"), [(7, set()), (8, {0, 4})])
def test_pairs_are_held_out_from_eight_on_and_cropped_to_one_size(count, held_out, capsys):
    network = Toy().eval()
    seen = {True: set(), False: set()}  # the numbers of the pairs, by whether they had gradients

    def note(_, inputs):
        seen[inputs[0].requires_grad].add(int(inputs[0][0, 0, 0].argmax()))

    network.features.register_forward_pre_hook(note)
    pairs = []
    for number in range(count):
        image = 0.5 * torch.rand(3, 32 + number, 80 - number, generator=torch.Generator().manual_seed(number))
        image[0, 0, number] = 1  # marks the pair
        pairs.append((image, image.clone()))
    sup = make_sup(network, pairs, size=(16, 16), steps=14)
    assert sup.image_size == (32, 81 - count)
    assert seen[False] >= set(range(count))
    assert seen[True] == set(range(count)) - held_out
    assert "14/14" in capsys.readouterr().err


def test_an_interrupted_call_resumes_from_its_checkpoint(pairs, tmp_path, monkeypatch):
    network = Interrupted().eval()
    monkeypatch.setattr(Interrupted, "passes", 0)
    expected = make_sup(network, pairs, **SMALL)
    complete, Interrupted.passes = Interrupted.passes, 0
    network.last_pass = 28  # in the second of two rounds
    with pytest.raises(KeyboardInterrupt):
        make_sup(network, pairs, checkpoint=tmp_path / "work.pt", **SMALL)
    assert make_sup(network, pairs, checkpoint=tmp_path / "work.pt", **SMALL).left.equal(expected.left)
    # Each of the first round's seven steps has a clean and a perturbed pass, which are not repeated.
    assert Interrupted.passes - 28 <= complete - 2 * 7
    assert not list(tmp_path.iterdir())


@pytest.mark.parametrize(
    ("pairs", "options", "message"),
    [
        ([], {}, "pairs: is empty"),
        ("left.png", {}, "pairs: got a str"),
        (iter([(IMAGE, IMAGE)]), {}, "pairs: got a list_iterator"),
        ((IMAGE, IMAGE), {}, r"pairs\[0\]: is not a tuple .* Tensor 1×3×32×64 float32; .* read"),
        ([(IMAGE, IMAGE), (255 * IMAGE, IMAGE)], {}, r"pairs\[1\]: .* values of left must be in \[0, 1\]"),
        ([{"a": IMAGE, "b": "c"}], {}, r"{'a': Tensor 1×3×32×64 float32, 'b': str}; .* read"),
        ([{"a": IMAGE}], {"read": lambda item: item["b"]}, r"read raised KeyError.*{'a': Tensor"),
        ([(IMAGE.long(), IMAGE)], {}, "left must be uint8, or floating point"),
        ([(IMAGE.repeat(2, 1, 1, 1),) * 2], {}, "batch of 2 pairs"),
        ([(IMAGE, IMAGE, IMAGE)], {}, "the disparity must be a map of 32x64"),
        ([("missing.png", "missing.png")], {}, "missing.png"),
        ([(IMAGE, IMAGE)], {"size": (64, 64)}, "does not fit"),
        ([(IMAGE, IMAGE)], {"steps": 0}, "steps must be a positive integer"),
        ([(IMAGE, IMAGE)], {"epsilon": 8}, "epsilon must be in"),
    ],
)
def test_invalid_arguments_are_named(toy_network, pairs, options, message):
    with pytest.raises(SupError, match=message):
        make_sup(toy_network, pairs, **SMALL | options)


class RandomCrops:
    def __init__(self, length):
        self.length, self.reads = length, []

    def __len__(self):
        return self.length

    def __getitem__(self, index):
        self.reads.append(index)
        image = torch.rand(3, 32, 64) * random.random() * np.random.rand()  # noqa: NPY002
        return image, image.roll(-2, 2)


def test_a_long_random_dataset_is_read_sparingly_and_leaves_the_random_state_alone(toy_network):
    def states():
        return torch.get_rng_state().tolist(), random.getstate(), np.random.get_state()[1].tolist()  # noqa: NPY002

    dataset, before = RandomCrops(10_000), states()
    first = make_sup(toy_network, dataset, **SMALL)
    assert len(dataset.reads) == len(set(dataset.reads)) <= 8 + 14
    evaluate_pairs(toy_network, first, RandomCrops(2), seed=1)
    assert states() == before
    torch.rand(1)
    assert make_sup(toy_network, dataset, **SMALL).left.equal(first.left)


def test_numpy_numbers_and_another_default_device_change_nothing(toy_network, pairs):
    expected = make_sup(toy_network, pairs, 0.5, crop_size=(32, 48), **SMALL)
    unseen = [torch.rand(2, 3, 32, 64).unbind()]
    numbers = {"size": np.array([16, 16]), "crop_size": np.array([32, 48]), "steps": np.int64(14), "seed": np.int32(0)}
    with torch.device("meta"):
        sup = make_sup(toy_network, pairs, np.float32(0.5), progress=False, **numbers)
        errors = evaluate_pairs(toy_network, sup, unseen, seed=np.int64(0))
    assert sup.left.equal(expected.left)
    assert errors.equals(evaluate_pairs(toy_network, expected, unseen))


def test_a_sup_is_not_tested_on_its_own_pairs(toy_network):
    first, second, third = (each.unbind() for each in torch.rand(3, 2, 3, 32, 64))
    sup = make_sup(toy_network, [first, second], **SMALL)
    assert set(evaluate_pairs(toy_network, sup, [first, third])["image"]) == {1}
    with pytest.raises(SupError, match="was optimized on 2 of these 2 pairs"):
        evaluate_pairs(toy_network, sup, [first, second])


def test_the_saved_file_lists_its_pairs_whether_they_were_files_or_tensors(toy_network, pairs, tmp_path):
    headers = []
    for form in (pairs, [pairs[index].views() for index in range(2)]):
        make_sup(toy_network, form, **SMALL | {"steps": 1}).save(tmp_path / "first.safetensors")
        StereoPerturbation.load(tmp_path / "first.safetensors").save(tmp_path / "second.safetensors")
        with safe_open(tmp_path / "second.safetensors", "pt") as file:
            headers.append(str(file.metadata()))
    assert all("seen_pairs" in header for header in headers)


def test_the_checkpoint_of_a_growing_attack_is_kept_and_a_candidate_is_continued(toy_network, tmp_path):
    pair = torch.rand(2, 1, 3, 16, 32, generator=torch.Generator().manual_seed(0))
    other = StereoPerturbation.random_signs((8, 8), (16, 32), 0.004, torch.Generator().manual_seed(0))
    options = {"size": (16, 16), "continued_steps": 1, "candidates": {"other": other}, "progress": False}
    sup = make_sup(toy_network, [tuple(pair)], 0.002, checkpoint=tmp_path / "work", **options)
    assert StereoPerturbation.load(tmp_path / "work").left.equal(sup.left)
    origins = [start["origin"] for start in read_checkpoint(tmp_path / "work")["ascent"]["starts"]]
    assert origins.count("other") == 2  # it is validated, and then takes the first round


def test_a_lower_limit_gives_the_sup_of_an_empty_folder_and_keeps_the_longer_attack(toy_network, tmp_path):
    pair = torch.rand(2, 1, 3, 16, 32, generator=torch.Generator().manual_seed(0))

    def attack(limit, name):
        options = {"size": (16, 16), "continued_steps": limit, "checkpoint": tmp_path / name, "progress": False}
        return make_sup(toy_network, [tuple(pair)], 0.002, **options)

    attack(64, "shared")
    longer = (tmp_path / "shared").read_bytes()
    found, expected = attack(1, "shared"), attack(1, "empty")
    assert found._header == expected._header
    assert found.left.equal(expected.left)
    assert longer in [file.read_bytes() for file in tmp_path.glob(".shared.replaced*")]
