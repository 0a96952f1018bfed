"""Whatever its habits, a user's module gets the numbers that it computes by itself in plain PyTorch."""

import random
import runpy
from pathlib import Path

import pytest
import torch
import torch.nn.functional as F

from supcore import accelerate, load_pretrained, read_pair
from supcore.attack.search_utils import compare_with_search
from supcore.errors import SupError
from supcore.networks import save_weights
from supcore.ops.convolution_kernels import convolution_backend
from supcore.utils.files.tensors import write_tensors
from supcore.utils.validation.plausibility import noting_doubts
from tests.configurations import REPOSITORY
from tests.toy_network import gradients_of_mean

FILE = Path(__file__).with_name("habits.py")
NAME = f"{FILE}:Matcher"
Matcher = runpy.run_path(str(FILE))["Matcher"]  # an import would keep the library from loading it
HABITS = ["instance norm", "own mode", "view", "cuda", "least size", "one pair", "checkpoint"]
HABITS += ["merges", "fuses", "part"]
UNITS = ["pixels", "range", "share", "resized"]
STREETS = [
    read_pair(*(REPOSITORY / f"resources/streets/{view}/street_{n}.png" for view in ("left", "right"))) for n in (0, 1)
]
GIVEN = {"values": "0..1", "output": 0, "factor": 1, "padding_unit": 2}


def pairs(count, height, width):
    return [torch.cat(views[:count])[..., -height:, :width] for views in zip(*STREETS, strict=True)]


def by_itself(module, left, right):
    """Pixels, for one pair after the other, padded as the module needs them."""
    height, width = left.shape[2:]
    if "least size" in module.habits and height + -height % module.multiple < 64:
        borders = (0, 384 - width, 0, 256 - height)
    else:
        borders = (0, -width % module.multiple, 0, -height % module.multiple)
    left, right = (F.pad(view, borders, "replicate").contiguous() for view in (left, right))
    factor = {"pixels": 1, "range": 384, "share": left.shape[3], "resized": left.shape[3] / 320}[module.unit]
    maps = [module(*pair, sharpness=200) for pair in zip(left.split(1), right.split(1), strict=True)]
    return factor * torch.cat(maps)[..., :height, :width]


@pytest.mark.parametrize("seed", range(4))
@pytest.mark.promise
def test_predictions_and_gradients_are_those_of_the_module(seed, tmp_path):
    draw = random.Random(seed)
    chosen = [habit for place, habit in enumerate(HABITS) if place % 4 == seed or draw.random() < 0.4]
    options = {"unit": UNITS[seed], "multiple": (2, 128, 8, 32)[seed]}
    plain = Matcher([habit for habit in chosen if habit not in ("cuda", "checkpoint")], **options)
    trained = {name: value.clone() for name, value in plain.state_dict().items() if name != "not_in_file"}
    for name, weight in (("update", plain.second.weight), ("branch.weight", plain.first.weight)):
        if name in trained:
            trained[name] = -0.05 * weight.detach()
    torch.save(trained, tmp_path / "trained.pth")
    plain.load_state_dict(trained, strict=False)
    plain.eval()
    factor = {"range": {"factor": 384.0}, "resized": {"factor": 1.0, "reference_width": 320}}.get(UNITS[seed], {})
    given = {"habits": chosen, "sharpness": 200, "values": "0..1", "bgr": False, **options, **factor}
    # By way of a file of ours, as in the workflow.
    save_weights(load_pretrained(NAME, tmp_path / "trained.pth", **given), tmp_path / "copy.safetensors")
    network = accelerate(load_pretrained(NAME, tmp_path / "copy.safetensors"))

    with noting_doubts() as doubts:
        for shape in [(2, 64, 96), (1, 64, 96), (1, 45, 131), (2, 45, 131)]:
            views = [view.clone().requires_grad_() for view in pairs(*shape)]
            expected = by_itself(plain, *views)
            torch.testing.assert_close(network.predict(*views), expected, atol=1e-3, rtol=1e-4)
            gradient = torch.cat(gradients_of_mean(network, *views))
            expected_gradient = torch.cat(torch.autograd.grad(expected.mean(), views))
            assert (gradient - expected_gradient).norm() < 0.02 * expected_gradient.norm(), (chosen, shape)
    assert all("may have other conventions" in doubt for doubt in doubts)  # it is a weak matcher
    assert network.padding_unit == options["multiple"]
    assert all(network._foreign.kernels._is_usable.values())


def test_a_module_that_resizes_its_images_is_found_out_by_the_probe_or_at_the_size_of_the_run():
    with noting_doubts():
        network = load_pretrained(NAME, unit="resized", values="0..1", bgr=False, padding_unit=2)
        assert (network.predict(*STREETS[0]) / Matcher()(*STREETS[0])).median().item() == pytest.approx(1, abs=0.15)
    assert network.options.reference_width == 384
    with pytest.raises(SupError, match=r"on images of 128x256, its disparities are 1\.5"):
        load_pretrained(NAME, unit="share", **GIVEN | {"factor": 400}).predict(*STREETS[0])


@pytest.mark.parametrize(
    "conventions", [GIVEN | {"factor": 480.0}, {"factor": 384.0, "values": "0..1", "padding_unit": 2}]
)
def test_the_factor_that_earlier_releases_stored_for_a_share_of_the_width_keeps_its_meaning(conventions, tmp_path):
    options = conventions | {"bgr": False, "arguments": {"unit": "share"}}
    write_tensors(tmp_path / "earlier.safetensors", Matcher().state_dict(), {"architecture": NAME, "options": options})
    views = pairs(1, 64, 96)
    torch.testing.assert_close(
        load_pretrained(NAME, tmp_path / "earlier.safetensors").predict(*views), Matcher()(*views)
    )


@pytest.mark.skipif(convolution_backend() == "torch", reason="no C++ compiler")
def test_a_fault_in_the_kernels_can_only_weaken_a_search(caplog):
    """The hook stands for such a fault: it acts under some conditions, on outputs that PyTorch has not computed."""
    network = accelerate(load_pretrained(NAME, **GIVEN))
    plain = load_pretrained(NAME, **GIVEN)

    def fault(layer, inputs, output):
        is_ours = (
            torch.overrides.has_torch_function((output,))
            and len(torch.overrides._get_current_function_mode_stack()) > 1
        )
        if is_ours and output.requires_grad and output.shape[3] == 80:
            output.register_hook(lambda gradient: -gradient)
        return output.flip(3) if is_ours and output.mean() > 0.9 else output

    network.net.second.register_forward_hook(fault)
    for width in (96, 80):
        views = [view.clone().requires_grad_() for view in pairs(1, 64, width)]
        network.predict(*views, is_search=True)
        found, expected = (gradients_of_mean(each, *views)[0] for each in (network, plain))
        assert (found - expected).norm() < 0.02 * expected.norm()
    assert caplog.text.count("because with them its gradient differs") == 1

    bright = [0.9 + 0.1 * view for view in pairs(1, 64, 96)]
    assert torch.equal(network.predict(*bright), plain.predict(*bright))
    with noting_doubts() as doubts:
        compare_with_search(network, *pairs(1, 64, 96))
        assert not doubts
        compare_with_search(network, *bright)
    assert "the attack may be too weak" in doubts[0]
