"""Ground truth beyond the range of a network gets a warning."""

import pytest
import torch

from supcore.data.dataset import StereoPair
from supcore.evaluation.disparity_range import disparity_limit, range_remedy, range_warning
from supcore.networks import build_network, load_pretrained, load_weights, save_weights
from supcore.networks.acceleration import accelerate
from supcore.networks.loading.finetuning_deltas import origin_header


def pair(beyond, known=1000):
    """Of the known pixels, so many have 60 px and the others 40."""
    truth = torch.zeros(2000)
    truth[:known] = 40
    truth[:beyond] = 60
    return StereoPair(None, None, truth.view(1, 20, 100), None)


def test_more_than_stray_pixels_beyond_the_range_are_counted():
    network = build_network("nvtiny")
    assert range_warning(network, [pair(9), pair(0, known=0)]) is None
    assert range_warning(network, [pair(0), pair(200), pair(0, known=0)]).startswith(
        "the ground truth reaches 60 px, beyond the range of nvtiny, 48 px, at 10.0 % of the pixels "
        "(above 1 % in 1 of 2 pairs"
    )


def test_the_range_of_a_network_with_a_fixed_size_is_in_its_own_pixels():
    network = build_network("nvtiny")
    network.fixed_image_size = (20, 50)
    assert range_warning(network, [pair(200)]) is None
    network.fixed_image_size = (20, 200)
    assert "reaches 80 px" in range_warning(network, [pair(0)])


def test_every_file_of_the_distilled_aanet_has_the_range_that_it_has_learned(tmp_path):
    network = load_pretrained("aanet", "distilled", cache=tmp_path)
    near = StereoPair(None, None, torch.full((1, 20, 100), 110.0), None)
    assert "beyond the range of aanet, 96 px" in range_warning(network, [near])

    # Its files, and a fine-tuning of it.
    save_weights(network, tmp_path / "saved.safetensors")
    torch.save(network.state_dict(), tmp_path / "saved.pth")
    origin = origin_header(network, 0)
    next(network.parameters()).data += 0.01
    save_weights(network, tmp_path / "tuned.safetensors", origin)
    save_weights(network, tmp_path / "other.safetensors")
    for file in ("checkpoints/aanet_distilled.checkpoint", "saved.safetensors", "saved.pth", "tuned.safetensors"):
        load_weights(network, tmp_path / file)
        assert disparity_limit(network) == 96, file
    assert disparity_limit(accelerate(load_pretrained("aanet", tmp_path / "saved.pth"))) == 96

    load_weights(network, tmp_path / "other.safetensors")
    assert disparity_limit(network) == 192


@pytest.mark.parametrize(
    ("name", "options", "limit", "remedy"),
    [
        ("aanet", {}, 24, "make the images smaller, since its weights support only this"),
        (
            "deeppruner",
            {"max_disparity": 64},
            32,
            "make the images smaller, since its weights were not trained on larger",
        ),
        ("psmnet_deform25_patchmatch", {}, 32, "make the images smaller, since its weights were not trained on larger"),
        ("raft_stereo", {}, 32, "make the images smaller, since its weights were not trained on larger"),
        ("psmnet", {}, 32, "raise its option max_disparity up to 48"),
        ("psmnet_deform25", {"max_disparity": 64}, 48, "make the images smaller"),
    ],
)
def test_a_larger_range_is_advised_only_if_the_weights_can_use_it(name, options, limit, remedy):
    """If the demo's weights are trained again, their ranges must be measured again."""
    network = load_pretrained(name, "demo", **options)
    assert disparity_limit(network) == limit
    assert range_remedy(network).startswith(remedy)
