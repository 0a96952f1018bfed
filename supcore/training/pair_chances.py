"""Draw pairs that resemble many others, such as the frames of a video, less often."""

import numpy as np
import torch
import torch.nn.functional as F

from supcore.data.dataset import StereoDataset

THUMBNAIL = (8, 20)  # px; the size at which pairs are compared


def chances_of(pairs: StereoDataset) -> np.ndarray:
    """Return the probability of drawing each pair, which is inversely proportional to the number of similar pairs."""
    thumbnails = []
    for index in range(len(pairs)):
        thumbnails.append(F.adaptive_avg_pool2d(pairs[index].left.float(), THUMBNAIL).flatten())
    stacked = torch.stack(thumbnails).double()
    distances = torch.cdist(stacked, stacked)
    radius = (distances.median() / 2).clamp(min=1)
    chances = 1 / torch.exp(-((distances / radius) ** 2)).sum(dim=1)
    return (chances / chances.sum()).numpy()
