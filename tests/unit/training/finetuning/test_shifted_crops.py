"""A crop with a moved view keeps all labels, and each leads to the matching pixel."""

import numpy as np
import torch

from supcore.data.augmentation import AugmentationOptions
from supcore.data.dataset import StereoPair
from supcore.training import TrainingOptions
from supcore.training.finetuning.shifted_crops import moved_crop


def test_labels_lead_to_the_same_texture_and_cover_the_left_border():
    scene = torch.rand(3, 8, 260, generator=torch.Generator().manual_seed(0))
    disparity = torch.tensor([40.0, 60.0]).repeat_interleave(4).view(1, 8, 1).expand(1, 8, 200)
    right = torch.cat([scene[:, :4, 40:240], scene[:, 4:, 60:]], dim=1)
    pair = StereoPair(left=scene[..., :200], right=right, disparity=disparity, classes=torch.zeros(1, 8, 200))
    augmentation = AugmentationOptions((8, 200), vertical_flip=0, color=0, view_color=0)
    options = TrainingOptions(steps=1, batch=1, learning_rate=1.0, augmentation=augmentation)

    largest = set()
    for seed in range(20):
        left, right, label, _, moves = moved_crop(pair, options, np.random.default_rng(seed))
        matches = (torch.arange(200) - label).long().expand_as(right)
        is_seen = (label > 0) & (matches >= 0) & (torch.arange(200) >= disparity)
        assert torch.equal(left[is_seen], right.gather(2, matches.clamp(min=0))[is_seen])
        assert torch.equal(label, (disparity + moves[:, None]).clamp(min=0))
        largest.add(float(label.max()))
    assert min(largest) == 20  # the background at a disparity of 0
    assert max(largest) > 60
