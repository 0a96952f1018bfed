"""Draw docs/images/guard.png: a network's disparity without and with a guard, on a clean and an attacked pair.

The scene is from Middlebury 2014, which permits publishing it with a citation. The SUP is that of ``real_picture``.
Run ``python -m docs.extensions.guard_picture``, which downloads all it needs.
"""

import torch
from matplotlib.figure import Figure

from docs.extensions.real_picture import SIZE, network_and_sup, scene
from docs.extensions.stored_runs import REPOSITORY
from supcore import guard
from supcore.reporting.plots.pictures import _mosaic, _show, _show_maps
from supcore.reporting.plots.style import save_figure, styled

PICTURE = REPOSITORY / "docs/images/guard.png"
MOST_DISPARITY = 60  # px, the end of the color scale


@styled
def picture() -> Figure:
    """A clean and an attacked row, each with the left image, both disparity maps, and the confirmed pixels."""
    network, sup = network_and_sup()
    clean = scene()
    figure, grid = _mosaic(2, 4 * [SIZE[1] / SIZE[0]])
    maps = []
    for (photograph, unguarded, guarded, confirmed), name, views in zip(
        grid, ("clean", "attacked"), (clean, sup(*clean)), strict=True
    ):
        with torch.no_grad():
            output = guard(network)(*views)
        _show(photograph, views[0][0].numpy(), name)
        _show(confirmed, output.confirmed[0].expand(3, -1, -1).float().numpy(), "confirmed (white)")
        maps += [
            (unguarded, "unguarded", output.main[0, 0].numpy()),
            (guarded, "guarded", output.disparity[0, 0].numpy()),
        ]
    _show_maps(maps, "turbo", (0, MOST_DISPARITY), "px")
    return figure


if __name__ == "__main__":
    save_figure(picture(), [PICTURE])
