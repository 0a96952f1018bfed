"""A resumable search for stripes whose apparent disparity follows the scene.

In a driving scene, the disparity of the road grows toward the bottom of the image. Stripes that match at a slightly
larger disparity in every row form a false road. They need a perturbation that is as tall as the images.
"""

from collections.abc import Callable, Sequence
from statistics import fmean
from typing import Any, NamedTuple

from torch import Tensor

from supcore.attack.screening import Mix, Screening, SearchContext, scale_by_effort
from supcore.attack.stripe.screening_search import race_stripes
from supcore.data.dataset import StereoPair
from supcore.evaluation.predictions import check_positive
from supcore.metrics import valid_pixels
from supcore.networks import StereoNetwork
from supcore.perturbation.compact import Wave
from supcore.utils.runtime.seeding import numpy_generator


class Search(NamedTuple):
    """One call of :func:`race_stripes`. ``name`` identifies its random stream."""

    name: str
    effort: float
    follows_scene: bool
    wide: bool = False


class SceneWave(NamedTuple):
    """A stripe pattern. If it follows the scene, its ``shift`` is an offset from the disparity of each row."""

    wave: Wave
    follows_scene: bool


# With the clean predictions and the final comparison, these searches need at most the numbers of predictions in
# `SCENE_BUDGETS` of `supcore.attack.options`.
SEARCHES = (Search("scene stripes", 1.0, follows_scene=True), Search("constant stripes", 0.7, follows_scene=False))
WIDE_SEARCHES = (*SEARCHES, Search("wide scene stripes", 1.0, follows_scene=True, wide=True))


class ResumableScenes(SearchContext):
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
        self._of_networks = [SearchContext(network, pairs, epsilon) for network in networks]
        self._recorded = errors
        self._save = save
        self.trial_count = 0
        for context in self._of_networks:
            references = (context.scene((index,)).reference for index in range(len(pairs)))
            check_positive(context.network, any(valid_pixels(reference).any() for reference in references))

    def profile(self) -> list[float]:
        """Return the mean of the networks' profiles, in pixels."""
        profiles = [context.profile() for context in self._of_networks]
        return list(map(fmean, zip(*profiles, strict=True)))

    def errors(self, trials: Sequence[tuple[Tensor, Mix]]) -> list[float]:
        """Return the mean error of the networks for each trial, in percent."""
        first = self.trial_count
        self.trial_count += len(trials)
        new_trials = trials[len(self._recorded) - first :]
        if new_trials:
            by_network = [context.errors(new_trials) for context in self._of_networks]
            self._recorded.extend(map(fmean, zip(*by_network, strict=True)))
            self._save()
        return self._recorded[first : self.trial_count]


def scene_candidates(
    context: SearchContext, profile: Sequence[float], seed: int, searches: Sequence[Search], effort: float = 1.0
) -> list[SceneWave]:
    """Return the strongest stripes of each search. See :func:`strongest_stripes` for the arguments."""
    candidates = []
    for search in searches:
        generator = numpy_generator(seed, search.name)
        followed = profile if search.follows_scene else None
        wave, *_ = race_stripes(context, effort * search.effort, generator, followed, wide=search.wide)
        candidates.append(SceneWave(wave, search.follows_scene))
    return candidates


def strongest_stripes(
    context: SearchContext,
    profile: Sequence[float],
    seed: int,
    searches: Sequence[Search],
    effort: float = 1.0,
    width: int | None = None,
) -> tuple[Tensor, dict[str, Any]]:
    """Run several searches, and return the strongest of their results.

    Args:
        context: the networks, and the pairs to search on.
        profile: the typical disparity of each image row, in pixels.
        seed: the seed of all searches.
        searches: ``SEARCHES`` or ``WIDE_SEARCHES``.
        effort: scales the number of predictions of each search.
        width: the width W of the result in pixels; by default, that of the pairs.

    Returns:
        The stripes of both views, 2×3×H×W within ±epsilon, and their description: the parameters of the
        ``Wave``, whether it ``follows_scene``, and its ``search_error`` in percent on all pairs.
    """
    size = (context.size[0], width or context.size[1])

    def draw(stripes: SceneWave) -> Tensor:
        return stripes.wave.tiles(size, context.epsilon, profile if stripes.follows_scene else None)

    # Compare the results on whole pairs, because the seams of composite pairs may favor one kind of stripes.
    whole_pairs = [(index,) for index in range(len(context.pairs))]
    compared = scale_by_effort(len(whole_pairs), min(1.0, effort))
    screening: Screening[SceneWave] = Screening(context, whole_pairs, draw)
    strongest, *_ = screening.ranked(scene_candidates(context, profile, seed, searches, effort), compared)
    description = strongest.wave.parameters()
    description["follows_scene"] = strongest.follows_scene
    description["search_error"] = screening.error(strongest, compared)
    return draw(strongest), description
