"""Training a stereo network: it learns, notes how, and is validated; every batch depends on the seed and the step."""

from collections import Counter
from dataclasses import replace

import numpy as np
import pytest
import torch

from supcore.data.augmentation import AugmentationOptions
from supcore.data.dataset import StereoDataset
from supcore.errors import SupError
from supcore.metrics import d1_error, end_point_error
from supcore.training import TrainingOptions, train_stereo, validate
from supcore.training.batches import draw_batch, pass_indices
from supcore.training.distributed import Shard

OPTIONS = TrainingOptions(
    steps=5,
    batch=2,
    learning_rate=1e-3,
    augmentation=AugmentationOptions(crop_size=(32, 64)),
    seed=1,
    checkpoint_every=2,
)
RECORDED_LOSSES = [6.759684, 6.846756, 6.745193]


@pytest.mark.thorough
def test_history_has_a_row_per_interval_and_one_for_the_rest(small_network, pairs, tmp_path):
    """Its losses guard results that were made with these options: they are those of the code that made them."""
    seen = []
    history = train_stereo(
        small_network, pairs, OPTIONS, checkpoint=tmp_path / "a.pt", progress=lambda *report: seen.append(report)
    )
    assert [row["step"] for row in history] == [2, 4, 5]
    assert [row["loss"] for row in history] == pytest.approx(RECORDED_LOSSES, rel=1e-4)
    assert 0 <= history[-1]["learning_rate"] < history[0]["learning_rate"] <= OPTIONS.learning_rate
    assert seen == [(row["step"], row) for row in history]
    assert not any(module.training for module in small_network.modules())


@pytest.mark.thorough
def test_validation_is_the_mean_over_pairs_with_ground_truth(small_network, make_pairs):
    """Ground truth from the largest target on does not count."""
    pairs = make_pairs(3, without_truth=(1,))
    d1, epe = [], []
    for pair in (pairs[0], pairs[2]):
        prediction = small_network.predict(*pair.views())
        d1.append(d1_error(prediction, pair.disparity[None]).item())
        epe.append(end_point_error(prediction, pair.disparity[None]).item())
    assert validate(small_network, pairs) == {"d1": sum(d1) / 2, "epe": sum(epe) / 2, "n_images": 2}
    largest = max(float(pairs[number].disparity.max()) for number in (0, 2))
    assert validate(small_network, pairs, max_target=largest)["n_images"] == 1
    with pytest.raises(SupError, match="none of the 3 validation pairs has ground truth"):
        validate(small_network, pairs, max_target=0)


# ---- batches ---------------------------------------------------------------------------------------------------------
def same(first, second):
    return all(map(torch.equal, first, second, strict=True))


def test_every_pair_comes_once_a_pass_in_an_order_of_its_own(passes):
    options = passes(batch=4, epochs=2)
    steps = [pass_indices(10, options, step) for step in range(6)]
    assert [len(step) for step in steps] == [4, 4, 2] * 2
    first, second = (np.concatenate(steps[k : k + 3]).tolist() for k in (0, 3))
    assert sorted(first) == sorted(second) == list(range(10))
    assert first != second


def test_random_draws_come_with_replacement(pairs, passes):
    options = passes(epochs=None, steps=1, batch=60)
    left, _, disparity = draw_batch(pairs, options, 0)
    assert len(left) == 60
    assert max(Counter(disparity[:, 0, 0, 0].tolist()).values()) > 10  # six pairs, so many come often


@pytest.mark.parametrize("length", [{"epochs": 2}, {"epochs": None, "steps": 3}])
def test_a_batch_depends_only_on_seed_and_step_and_is_shared_by_the_processes(pairs, passes, length):
    options = passes(batch=3, **length)
    options = replace(options, augmentation=replace(options.augmentation, input_diversity=0.5))
    batches = [draw_batch(pairs, options, step) for step in range(3)]
    assert not same(batches[0], batches[1])
    assert not same(batches[0], draw_batch(pairs, replace(options, seed=2), 0))
    for step, whole in enumerate(batches):
        assert [tuple(tensor.shape) for tensor in whole] == [(3, 3, 32, 64), (3, 3, 32, 64), (3, 1, 32, 64)]
        for rank in (0, 1):
            assert same(draw_batch(pairs, options, step, Shard(rank, 2)), [tensor[rank::2] for tensor in whole])


def test_crops_differ_between_pairs_and_input_diversity_between_steps(pairs, passes):
    options = passes(batch=6, augmentation=replace(passes().augmentation, input_diversity=1.0))
    batches = [draw_batch([pairs[0]] * 6, options, step) for step in range(3)]
    assert len({view.numpy().tobytes() for view in batches[0][0]}) > 1
    assert len({(disparity > 0).numpy().tobytes() for _, _, disparity in batches}) > 1


def test_a_last_batch_too_small_for_the_processes_is_an_error_before_the_first_step(
    small_network, make_pairs, passes, tmp_path
):
    """Not at the end of the first epoch, when hours would be lost."""
    with pytest.raises(SupError, match="last batch of an epoch has 1 of 3 pairs, too few for 2 processes"):
        train_stereo(small_network, make_pairs(3), passes(processes=2), checkpoint=tmp_path / "job.pt")


def test_targets_from_the_largest_on_do_not_count(pairs, passes):
    disparities = draw_batch(pairs, passes(batch=6, epochs=1), 0)[2]
    values = sorted(set(disparities.unique().tolist()))
    limit = values[len(values) // 2]
    limited = draw_batch(pairs, passes(batch=6, epochs=1, max_target=limit), 0)[2]
    assert torch.equal(limited, torch.where(disparities < limit, disparities, 0))
    assert 0 < (limited > 0).sum() < limited.numel()


def test_ground_truth_of_zero_counts_if_asked(pairs, passes):
    """Of zero, here on the left, and where input diversity pads it does not."""
    sparse = [pairs[i] for i in range(len(pairs))]
    sparse = [replace(pair, disparity=pair.disparity * (torch.arange(80) > 30)) for pair in sparse]
    options = passes(batch=6, epochs=1)
    plain = draw_batch(sparse, options, 0)[2]
    counted = draw_batch(sparse, replace(options, zero_is_truth=True), 0)[2]
    assert 0 < (plain == 0).sum() < plain.numel()
    assert (counted > 0).all()
    torch.testing.assert_close(counted, plain, atol=1e-5, rtol=0)
    padded = replace(options, augmentation=replace(options.augmentation, input_diversity=1.0))
    assert (draw_batch(sparse, replace(padded, zero_is_truth=True), 0)[2] == 0).any()


def test_whole_images_of_different_sizes_are_an_error_that_names_the_keys(make_samples, passes):
    samples = make_samples(1) + make_samples(1, size=(40, 80))
    options = passes(augmentation=replace(passes().augmentation, crop_size=None))
    with pytest.raises(SupError, match="crop_size, or image_size"):
        draw_batch(StereoDataset(samples), options, 0)
