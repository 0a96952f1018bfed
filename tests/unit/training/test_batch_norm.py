"""Batch-norm that is frozen, and statistics taken over processes (here: over one) or over groups of pairs."""

import copy

import pytest
import torch
import torch.distributed as dist

from supcore.training import Piecewise, train_stereo
from supcore.training.distributed import training_statistics

pytestmark = pytest.mark.thorough


@pytest.fixture
def one_process(tmp_path):
    """A group with this process as its only member."""
    dist.init_process_group("gloo", init_method=f"file://{tmp_path}/group", rank=0, world_size=1)
    yield
    dist.destroy_process_group()


@pytest.mark.usefixtures("one_process")
def test_synchronized_batch_norm_is_batch_norm(small_network, images):
    """In a training step, and in evaluation mode after it."""
    plain, target = small_network.train(), torch.full((2, 1, 32, 64), 5.0)
    synchronized = copy.deepcopy(plain)
    with training_statistics(synchronized, groups=1, processes=2):
        assert "forward" in vars(synchronized.dres0[0][1])
        synchronized.loss(synchronized(*images), target).backward()
    plain.loss(plain(*images), target).backward()
    ours, theirs = (dict(network.named_parameters()) for network in (synchronized, plain))
    assert list(ours) == list(theirs)
    largest = max(float(p.grad.abs().max()) for p in plain.parameters() if p.grad is not None)
    for name, parameter in theirs.items():
        torch.testing.assert_close(ours[name].grad, parameter.grad, atol=1e-5 * largest, rtol=1e-4)
    for name, value in plain.state_dict().items():
        torch.testing.assert_close(synchronized.state_dict()[name], value, atol=1e-6, rtol=1e-6)
    expected = synchronized.eval().predict(*images)
    with training_statistics(synchronized, groups=1, processes=2):
        assert torch.equal(synchronized.predict(*images), expected)


def test_batch_norm_groups_and_epochs_follow_the_options(make_small_network, pairs, passes, tmp_path):
    """Of two epochs with three steps each, the second has another learning rate and frozen statistics."""
    variances = []
    for groups in (1, 2):
        network = make_small_network()
        rates = Piecewise((1e-3, 1e-4), (1,))
        options = passes(batch_norm_groups=groups, freeze_batch_norm_from=1, learning_rate=rates, checkpoint_every=1)
        history = train_stereo(network, pairs, options, checkpoint=tmp_path / f"{groups}.pt")
        assert [row["learning_rate"] for row in history] == [1e-3] * 2 + [1e-4] * 4  # of the next step
        assert int(network.state_dict()["dres0.0.1.num_batches_tracked"]) == 3
        assert not any("forward" in vars(module) for module in network.modules())
        variances.append(network.state_dict()["dres0.0.1.running_var"])
    assert not torch.allclose(*variances, rtol=1e-3)


class TestGroups:
    """Five pairs in two groups: pairs 0, 2, 4 and pairs 1, 3."""

    @pytest.fixture
    def values(self):
        return 3 * torch.randn(5, 4, 2, 6, generator=torch.Generator().manual_seed(0)) + 1

    @pytest.fixture
    def network(self):
        return torch.nn.Sequential(torch.nn.BatchNorm2d(4))

    def test_each_is_normalized_like_a_separate_batch(self, values, network):
        """The running statistics follow the first, as those of the first GPU of the release's DataParallel."""
        with training_statistics(network, 2, 1):
            found = network(values)
        first, second = torch.nn.BatchNorm2d(4), torch.nn.BatchNorm2d(4)
        torch.testing.assert_close(found[::2], first(values[::2]))
        torch.testing.assert_close(found[1::2], second(values[1::2]))
        for name, value in first.state_dict().items():
            assert torch.equal(network.state_dict()[f"0.{name}"], value)

    def test_may_be_more_than_pairs(self, values, network):
        with training_statistics(network, 8, 1):
            torch.testing.assert_close(network(values).mean((2, 3)), torch.zeros(5, 4), atol=1e-5, rtol=0)

    def test_do_not_depend_on_the_number_of_processes(self, values, network):
        """A process has every second pair of the batch, so one of two groups."""
        with training_statistics(network, 4, 1):
            whole = network(values)
        for rank in (0, 1):
            with training_statistics(network, 4, 2):
                torch.testing.assert_close(network(values[rank::2]), whole[rank::2])
