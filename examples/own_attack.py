"""A universal attack with its own loss: the relative change of the depth."""

import torch

from supcore import StereoPerturbation
from supcore.data import StereoDataset
from supcore.networks import StereoNetwork

type Pairs = StereoDataset
type Size = tuple[int, int]


def optimize(
    network: StereoNetwork, training: Pairs, validation: Pairs, epsilon: float, size: Size, seed: int, steps: int = 200
) -> StereoPerturbation:
    """Return a SUP with tiles of ``size`` (h, w), after ``steps`` signed steps of a tenth of ``epsilon``."""
    generator = torch.Generator().manual_seed(seed)
    sup = StereoPerturbation.random_signs(size, training.image_size, epsilon, generator).to(network.device)
    for index in torch.randint(len(training), (steps,), generator=generator).tolist():
        left, right = training[index].views(network.device)
        clean = network.predict(left, right)
        tiles = (sup.left.requires_grad_(), sup.right.requires_grad_())
        disparity = network(*sup(left, right)).disparity
        loss = (clean / disparity.clamp(min=0.5) - 1).abs().tanh().mean()  # bounded, so that no pixel dominates
        gradients = torch.autograd.grad(loss, tiles)
        sup.left = sup.left.detach() + epsilon / 10 * gradients[0].sign()
        sup.right = sup.right.detach() + epsilon / 10 * gradients[1].sign()
        sup.project()
    return sup
