"""A user's model inside its training loop: wrappers, inference mode, unusual attributes, and values for its code."""

import numpy as np
import pytest
import torch
import torch.distributed as dist
import torch.nn.functional as F
from torch import nn
from torch.nn.parallel import DistributedDataParallel
from torch.optim.swa_utils import AveragedModel

from supcore import from_module, load_pretrained, make_sup
from supcore.errors import SupError
from supcore.evaluation import evaluate_pairs
from supcore.networks import save_weights
from supcore.networks.autodetect.conventions import InputConvention, OutputConvention
from supcore.networks.custom.module_probe import ProbedCode
from supcore.networks.snapshot import Snapshot
from supcore.utils.files.tensors import read_tensors

GIVEN = {"values": "0..1", "output": 0, "factor": 1, "padding_unit": 1}
LEFT, RIGHT = torch.rand(2, 1, 3, 32, 64, generator=torch.Generator().manual_seed(0))


class Tiny(nn.Module):
    def __init__(self, levels=None, size: tuple[int, int] = (1, 1)):
        super().__init__()
        self.levels, self.size = levels, size
        self.layers = nn.Sequential(nn.Conv2d(6, 2, 1), nn.BatchNorm2d(2))
        self.cache = None

    def forward(self, left, right, iters=1):
        if self.cache is None:
            self.cache = torch.ones(1)
        return iters + self.cache * self.layers(torch.cat([left, right], 1)).abs().mean(1)


class Passing(Tiny):
    def forward(self, left, right, **settings):
        return super().forward(left, right, **settings)


def compiled(module):
    return torch.compile(module, backend="eager")


@pytest.mark.parametrize(
    "wrap",
    [
        lambda: AveragedModel(Tiny()),
        lambda: AveragedModel(nn.DataParallel(Passing())),
        lambda: compiled(nn.DataParallel(compiled(Tiny()))),
        Passing,
    ],
)
def test_an_argument_reaches_the_model_behind_any_wrapper(wrap):
    assert from_module(wrap(), **GIVEN, iters=30).predict(LEFT, RIGHT).min() >= 30


def test_an_unknown_argument_is_still_refused_behind_an_average():
    with pytest.raises(SupError, match="unknown option itres"):
        from_module(AveragedModel(Tiny()), **GIVEN, itres=3)


class Communicating(DistributedDataParallel):
    def forward(self, *views):
        raise AssertionError("this call would wait for the other ranks")


@pytest.mark.parametrize("wrap", [compiled, AveragedModel])
def test_a_distributed_model_runs_on_one_rank_alone(wrap, tmp_path):
    dist.init_process_group("gloo", f"file://{tmp_path}/ranks", rank=0, world_size=1)
    try:
        model = wrap(Communicating(Tiny()))
        assert from_module(model, **GIVEN).predict(LEFT, RIGHT).min() >= 1
        with pytest.raises(AssertionError, match="would wait"):
            model(LEFT, RIGHT)
    finally:
        dist.destroy_process_group()


def test_a_model_can_be_trained_after_an_attack_in_inference_mode():
    model = Tiny()
    with torch.inference_mode():
        network = from_module(model, **GIVEN)
        pairs = [(LEFT.clone(), RIGHT.clone())]
        evaluate_pairs(network, None, pairs)
        sup = make_sup(network, pairs, size=(8, 8), steps=2, progress=False)
    model(*sup(LEFT, RIGHT)).mean().backward()
    assert model.layers[0].weight.grad.any()


def test_numpy_values_reach_the_builder_unchanged_unless_its_annotation_needs_others(tmp_path):
    levels = np.array([1, 2])
    options = {**GIVEN, "factor": np.float32(1), "iters": np.int64(2)}
    torch.save(Tiny().state_dict(), tmp_path / "tiny.pth")
    network = load_pretrained(
        f"{__name__}:Tiny", tmp_path / "tiny.pth", levels=levels, size=np.array([3, 4]), **options
    )
    assert network.net.levels is levels
    assert network.net.size == (3, 4)
    save_weights(from_module(Tiny(), **options), tmp_path / "tiny.safetensors")
    assert read_tensors(tmp_path / "tiny.safetensors")[1]["options"]["arguments"] == {"iters": 2}


class Trainer:
    steps = 0


def test_a_snapshot_restores_any_tensor_of_the_module_and_no_other_object():
    module = Tiny()
    with torch.inference_mode():
        module.inferred = torch.zeros(2)
    matrix, number = torch.zeros(1, 3, 4), torch.zeros(1)
    module.views = [matrix[:, 0, 0], number.expand(3, 2), torch.tensor([1j]).conj(), torch.tensor(torch.nan)]
    module.others = [torch.eye(2).to_sparse(), torch.empty(2, device="meta"), torch.empty(0)]
    module.trainer = Trainer()
    snapshot = Snapshot(module)
    assert snapshot.equals(Snapshot(module))

    with torch.inference_mode():
        module.inferred += 1
    matrix += 1
    number += 1
    module.trainer.steps = 5
    snapshot.restore()
    assert (module.inferred.sum(), matrix[0, 0, 0], number) == (0, 0, 0)
    assert module.trainer.steps == 5


@pytest.mark.parametrize(("stretches", "unit"), [(True, 16), (False, 1)])
def test_the_padding_unit_is_the_smallest_at_which_no_map_is_stretched(stretches, unit):
    def estimate(left, right):
        coarse = F.avg_pool2d(left[:, :1], 16, ceil_mode=True)
        height, width = left.shape[2:]
        if stretches:
            return 20 + 10 * F.interpolate(coarse, (height, width))
        return 20 + 10 * F.interpolate(coarse, scale_factor=16)[..., :height, :width]

    code = ProbedCode("coarse", estimate, torch.device("cpu"))
    assert code.padding_unit(InputConvention("inputs", "0..1"), OutputConvention(0, 0, False, False, 1.0)) == unit
