"""Block matching as a separate program and semi-global matching by OpenCV, both used as networks."""

import sys

import numpy as np
import pytest
import torch

from supcore.data.dataset import stack_pairs
from supcore.data.synthetic import render_scene
from supcore.metrics import end_point_error
from supcore.networks import build_network
from supcore.utils.files.package_files import SHIPPED

PROGRAM = SHIPPED / "examples" / "block_matching.py"


def semi_global(**options):
    return build_network("examples.semi_global_matching:SemiGlobalMatching", **{"max_disparity": 32} | options)


def block_matching():
    return build_network("supcore.networks.external:ExternalNetwork", command=[sys.executable, str(PROGRAM), "32"])


@pytest.mark.parametrize(
    ("build", "kind", "bound"),
    [(semi_global, "driving", 1.5), (semi_global, "things", 1.5), (block_matching, "driving", 2)],
)
def test_the_scenes_of_the_demo_are_matched_to_about_a_pixel(build, kind, bound):
    network, errors = build(), []
    for index in range(2):
        scene = render_scene(kind, image_size=(64, 128), seed=0, index=index, max_disparity=14)
        views = [torch.from_numpy(view.copy()).permute(2, 0, 1)[None] / 255 for view in (scene.left, scene.right)]
        errors.append(end_point_error(network.predict(*views), torch.from_numpy(scene.disparity)[None, None]))
    assert np.mean(errors) < bound


def test_a_constant_shift_is_found_up_to_the_left_border_whatever_the_batch(make_pairs):
    network, pairs = semi_global(), make_pairs(3, size=(48, 96))  # each of one disparity
    batch = stack_pairs([pairs[i] for i in range(3)])
    disparity = network.predict(*batch.views())
    assert disparity.shape == batch.disparity.shape
    assert float((disparity - batch.disparity).abs().median(dim=-1).values.max()) < 0.5
    single = [network.predict(*views) for views in zip(*(view.split(1) for view in batch.views()), strict=True)]
    assert torch.equal(disparity, torch.cat(single))
