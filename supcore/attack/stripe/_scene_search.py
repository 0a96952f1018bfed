"""A resumable search for stripes whose apparent disparity follows the scene.

In a driving scene, the disparity of the road grows toward the bottom of the image. Stripes that match at a slightly
larger disparity in every row form a false road. They need a perturbation that is as tall as the images.
"""

from collections.abc import Callable, Sequence
from statistics import fmean
from typing import Any

from torch import Tensor

from supcore.attack.stripe.race import Mix, Race, Scenes
from supcore.attack.stripe.stripe_race import race_stripes
from supcore.data.dataset import StereoPair
from supcore.networks import StereoNetwork
from supcore.running.seeding import numpy_generator

# The efforts of the two searches. With the clean predictions and the final comparison, they need at most
# `SCENE_PREDICTIONS` predictions.
EFFORT_IN_SCENE = 1.0
EFFORT_OF_CONSTANT_STRIPES = 0.7


class ResumableScenes(Scenes):
    """Scenes whose errors are averaged over several networks, and recorded so that a search can be replayed.

    A search is a deterministic function of its seed and of the errors that it receives. To resume, the search runs
    from its beginning, and receives the recorded errors instead of new predictions.

    Args:
        networks: the attacked networks, in evaluation mode.
        pairs: the pairs to search on, all of the same size.
        epsilon: the bound of the perturbations, in intensity units.
        errors: the errors of an interrupted search, in percent. New errors are appended.
        save: called after new errors have been appended.
    """

    def __init__(
        self,
        networks: Sequence[StereoNetwork],
        pairs: Sequence[StereoPair],
        epsilon: float,
        errors: list[float],
        save: Callable[[], None],
    ) -> None:
        super().__init__(networks[0], pairs, epsilon)
        self._of_networks = [Scenes(network, pairs, epsilon) for network in networks]
        self._recorded = errors
        self._save = save
        self._trial_count = 0

    def profile(self) -> list[float]:
        """Return the mean of the networks' profiles, in pixels."""
        profiles = [scenes.profile() for scenes in self._of_networks]
        return list(map(fmean, zip(*profiles, strict=True)))

    def errors(self, trials: Sequence[tuple[Tensor, Mix]]) -> list[float]:
        """Return the mean error of the networks for each trial, in percent."""
        first = self._trial_count
        self._trial_count += len(trials)
        new_trials = trials[len(self._recorded) - first :]
        if new_trials:
            by_network = [scenes.errors(new_trials) for scenes in self._of_networks]
            self._recorded.extend(map(fmean, zip(*by_network, strict=True)))
            self._save()
        return self._recorded[first : self._trial_count]


def strongest_stripes(scenes: Scenes, profile: Sequence[float], seed: int) -> tuple[Tensor, dict[str, Any]]:
    """Return the stronger of two results: stripes that follow the scene, and stripes of constant disparity.

    Args:
        scenes: the networks, and the pairs to search on.
        profile: the typical disparity of each image row, in pixels.
        seed: the seed of both searches.

    Returns:
        The stripes of both views, 2×3×H×W with every element ±epsilon, and their description: the parameters of the
        ``Wave``, whether it ``follows_scene``, and its ``search_error`` in percent on all pairs.
    """
    following, *_ = race_stripes(scenes, EFFORT_IN_SCENE, numpy_generator(seed, "scene stripes"), profile)
    constant, *_ = race_stripes(scenes, EFFORT_OF_CONSTANT_STRIPES, numpy_generator(seed, "constant stripes"))
    waves = {True: following, False: constant}

    def draw(follows_scene: bool) -> Tensor:
        return waves[follows_scene].tiles(scenes.size, scenes.epsilon, profile if follows_scene else None)

    # Compare the two on whole pairs, because the seams of composite pairs may favor one kind of stripes.
    whole_pairs = [(index,) for index in range(len(scenes.pairs))]
    race: Race[bool] = Race(scenes, whole_pairs, draw)
    follows_scene, _ = race.ranked(waves, len(whole_pairs))
    description: dict[str, Any] = waves[follows_scene]._asdict()
    description["follows_scene"] = follows_scene
    description["search_error"] = race.error(follows_scene, len(whole_pairs))
    return draw(follows_scene), description
