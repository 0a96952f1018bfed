"""The stripes that attack a network while it learns."""

import math

import numpy as np

from supcore.training.finetuning._adversaries import StripeAdversary


def test_the_stripes_follow_what_harms_the_network_at_present():
    generator, adversary = np.random.default_rng(0), StripeAdversary()
    for period in (11, 70):
        drawn = []
        for _ in range(300):
            wave = adversary.draw(generator)
            adversary.follow([(math.exp(-abs(math.log(wave.across * period))), wave)])
            drawn.append(abs(math.log(wave.across * period)) < 0.4)
        assert np.mean(drawn[-100:]) > 0.5  # a quarter of the new ones
