"""Invalid images and maps are refused everywhere, and never give a number."""

import numpy as np
import pytest
import torch
from PIL import Image

from supcore.attack import PER_IMAGE_ATTACKS, PerImageAttack, UniversalAttack
from supcore.errors import SupError
from supcore.metrics import d1_error, end_point_error
from supcore.networks import StereoNetwork
from supcore.perturbation import StereoPerturbation
from supcore.utils.validation.inputs import InputError, PairCheck


def gray(*shape, value=0.5):
    return torch.full(shape, value)


PAIR = gray(1, 3, 32, 64)
WRONG_PAIRS = {
    "8 bits": ((PAIR * 255).byte(), (PAIR * 255).byte(), "left is of torch.uint8, not floating point; .* / 255"),
    "0 to 255": (PAIR * 255, PAIR * 255, r"values of left must be in \[0, 1\], found 127.5 to 127.5; .*/ 255"),
    "right only": (PAIR, PAIR * 255, "values of right must be in"),
    "normalized": (PAIR - 2.1, PAIR, "values of left must be in .* leave normalization to the network"),
    "NaN": (PAIR, PAIR * torch.nan, "values of right must be in .* found nan"),
    "one channel": (gray(1, 1, 32, 64), gray(1, 1, 32, 64), r"must both be N×3×H×W.*\(1, 1, 32, 64\)"),
    "alpha channel": (gray(1, 4, 32, 64), gray(1, 4, 32, 64), "must both be N×3×H×W"),
    "no batch": (gray(3, 32, 64), gray(3, 32, 64), r"image\[None\]"),
    "no images": (gray(0, 3, 32, 64), gray(0, 3, 32, 64), "must both be N×3×H×W"),
    "other size": (PAIR, gray(1, 3, 32, 32), "of one size, got .*32, 64.*32, 32"),
    "NumPy": (np.zeros((32, 64, 3), np.uint8), PAIR, r"left is a numpy ndarray of \(32, 64, 3\).*read_pair.*to_tensor"),
    "PIL": (PAIR, Image.new("RGB", (64, 32)), r"right is a PIL Image of \(64, 32\), not a tensor.*to_tensor"),
    "path": ("left.png", "right.png", "left is a builtins str, not a tensor; read image files with .*read_pair"),
}


@pytest.fixture(scope="module")
def sup():
    return StereoPerturbation((16, 16), (32, 64), 0.02)


@pytest.fixture(scope="module")
def doors(make_small_network, sup):
    """Every public function that takes a pair."""
    network = make_small_network()
    attack = PerImageAttack(network, 0.02, PER_IMAGE_ATTACKS["fgsm"])
    return {
        "sup": sup,
        "network": network,
        "predict": network.predict,
        "step": UniversalAttack(network, sup, alpha=0.01).step,
        "per image": lambda *pair, **target: attack(*pair, images=[0], **target),
    }


@pytest.mark.parametrize("door", ["sup", "network", "predict", "step", "per image"])
@pytest.mark.parametrize("kind", WRONG_PAIRS)
def test_a_wrong_pair_is_refused_in_one_line_and_changes_no_perturbation(kind, door, doors, sup):
    left, right, message = WRONG_PAIRS[kind]
    with pytest.raises(SupError, match=message) as refusal:
        doors[door](left, right)
    assert "\n" not in str(refusal.value)
    assert isinstance(refusal.value, ValueError)
    assert not torch.stack((sup.left, sup.right)).any()


@pytest.mark.parametrize("target", [gray(1, 32, 64), gray(1, 1, 16, 64), torch.ones(1, 1, 32, 64, dtype=torch.int16)])
@pytest.mark.parametrize("door", ["step", "per image"])
def test_a_target_of_another_shape_or_type_is_refused(door, target, doors):
    with pytest.raises(InputError, match="target"):
        doors[door](PAIR, PAIR, target=target)


def test_half_precision_and_slightly_exceeded_bounds_are_valid():
    PairCheck()(PAIR.half(), PAIR.half())
    PairCheck()(gray(1, 3, 2, 2, value=1.05), gray(1, 3, 2, 2, value=-0.05))


def test_noisy_images_may_leave_the_unit_range_and_8_bit_images_are_refused():
    random = torch.Generator().manual_seed(0)
    image = torch.rand(1, 3, 64, 64, generator=random)
    PairCheck()(image, image + 0.2 * torch.randn(image.shape, generator=random))
    mostly_black = image.where(image > 0.9, 0)
    for other_units in (2 * image - 1, 255 * mostly_black):
        with pytest.raises(InputError, match="values of right must be in"):
            PairCheck()(image, other_units)


MAP = gray(1, 1, 4, 6, value=5.0)


@pytest.mark.parametrize("metric", [d1_error, end_point_error])
@pytest.mark.parametrize(
    ("maps", "message"),
    [
        ((MAP[0, 0], MAP[0, 0]), r"N×1×H×W of one size, got disparity \(4, 6\).*map\[None, None\]"),
        ((MAP, MAP[0, 0]), "of one size"),
        ((MAP.expand(1, 3, 4, 6), MAP.expand(1, 3, 4, 6)), "N×1×H×W"),
        ((MAP, (MAP * 256).to(torch.int32)), "reference is of torch.int32.*256"),
        ((MAP, MAP.numpy()), "reference is a ndarray, not a tensor; .*torch.from_numpy"),
        ((MAP, MAP, MAP), "mask must be a boolean tensor, got torch.float32"),
        ((MAP, MAP, torch.ones(4, 6, dtype=torch.bool)), "of one size"),
    ],
)
def test_metrics_refuse_maps_of_another_shape_or_type(metric, maps, message):
    with pytest.raises(InputError, match=message):
        metric(*maps)


class Returns(StereoNetwork):
    """A network that returns what it is given."""

    padding_unit = 48

    def __init__(self, result):
        super().__init__()
        self.result = result

    def estimate(self, left, right, *, finest_only):
        return self.result

    def loss(self, output, target):
        raise NotImplementedError


@pytest.mark.parametrize(
    ("result", "message"),
    [
        ([gray(1, 48, 96)], r"Returns.estimate returned the finest disparity of \(1, 48, 96\).*\(1, 1, 48, 96\)"),
        ([gray(1, 1, 32, 64)], r"disparity of \(1, 1, 32, 64\) for images of \(1, 3, 48, 96\).*\(1, 1, 48, 96\)"),
        ([gray(1, 1, 48, 96), gray(1, 2, 24, 48)], r"disparity 1 of \(1, 2, 24, 48\)"),
        (gray(1, 1, 48, 96), "returned a Tensor; it must return a list"),
        ([], "returned an empty list"),
    ],
)
def test_an_estimate_of_a_wrong_shape_is_an_error(result, message):
    for call in (Returns(result), Returns(result).predict):
        with pytest.raises(SupError, match=message):
            call(PAIR, PAIR)


class OnGPU(torch.Tensor):
    """Says that it is on a GPU, and notes when somebody waits for its values."""

    waited = 0

    @property
    def device(self):
        return torch.device("cuda")

    def aminmax(self):
        OnGPU.waited += 1
        return super().aminmax()


def test_values_on_a_gpu_are_checked_once():
    """Looking means waiting for all the work that the GPU was given before."""
    image = PAIR.as_subclass(OnGPU)
    check = PairCheck()
    for _ in range(3):
        check(image, image)
    assert OnGPU.waited == 2  # left and right of the first call
    with pytest.raises(InputError, match="values of left"):
        PairCheck()(image * 255, image)
