"""Read the tiles that an unfinished attack has reached from its checkpoint, even if no release can continue it."""

from typing import Any

from torch import Tensor

from supcore.errors import SupError
from supcore.migrations.checkpoints import is_mutating_search, strongest_tiles, strongest_waves
from supcore.perturbation.compact import MOST_PIXELS, MOST_WAVES
from supcore.perturbation.stripes import Stripes, draw_stripes


def tiles_so_far(state: dict[str, Any]) -> tuple[Tensor, int | None]:
    """Return the 2×3×h×w tiles that the attack would keep if it ended now, and their step, if it is known.

    Raises:
        SupError: the stripes would require too much memory.
        LookupError, TypeError, ValueError, AttributeError: the checkpoint has no tiles.
    """
    job = state["job"]
    if is_mutating_search(job):
        waves = [Stripes(*wave) for wave in strongest_waves(state)]
        height, width = job["size"]
        if len(waves) > MOST_WAVES or min(height, width) < 1 or max(len(waves), 4) * height * width > MOST_PIXELS:
            raise SupError(f"has {len(waves)} waves on tiles of {height}x{width}, which cannot be drawn")
        return draw_stripes(waves, (height, width), job["epsilon"]), None
    if "ascent" in state:
        best = state["ascent"]["best"]
        if "tiles" in best:
            return best["tiles"], best["step"]
        return state["ascent"]["starts"][0]["tiles"].clamp(-job["epsilon"], job["epsilon"]), None
    if job["step_rule"] == "multistart":
        return strongest_tiles(state), None
    if job.get("selection") == "best" and "tiles" in state["best"]:
        return state["best"]["tiles"], state["best"]["step"]
    return state["tiles"], state["step"]
