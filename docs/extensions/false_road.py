"""Draw the false road that the defended AnyNet predicts on a rendered street: ``python -m docs.extensions.false_road``.

The script downloads AnyNet's weights, unless its argument is a file with the defended weights.
"""

import sys
from pathlib import Path
from tempfile import TemporaryDirectory

from matplotlib.figure import Figure

from docs.extensions.stored_runs import STORED
from supcore import StereoPerturbation, accelerate, load_pretrained, read_pair
from supcore.data import write_scenes
from supcore.reporting.plots.style import STYLE, figure_style, save_figure

SIZE = (256, 640)
CONTRAST = 0.2  # the rendered textures have far more contrast than asphalt
STRIPES = STORED / "worst/run/sups/anynet_defended_scene_stripes/defended/full_eps0.02/seed0/sup.safetensors"


def draw(weights: str) -> Figure:
    """Show the effect of the stripes that were found on KITTI on a rendered street with a similar road."""
    network = accelerate(load_pretrained("anynet", weights))
    sup = StereoPerturbation.load(STRIPES)
    with TemporaryDirectory() as folder:
        (files,) = write_scenes(folder, "driving", count=1, first_index=8, image_size=SIZE, seed=0, max_disparity=48)
        views = read_pair(files["left"], files["right"])
    views = tuple(0.45 + CONTRAST * (view - 0.45) for view in views)
    clean, attacked = network.predict(*views)[0, 0], network.predict(*sup(*views))[0, 0]
    figure = Figure(figsize=(7, 4.6), layout="constrained")
    grid = figure.subplots(3, 2)
    images = {
        "clean left image": views[0][0],
        "perturbed left image": sup(*views)[0][0],
        "stripes of the left view, amplified": 0.5 + 0.25 * sup.left / sup.epsilon,
        "stripes of the right view, amplified": 0.5 + 0.25 * sup.right / sup.epsilon,
    }
    for axes, (title, image) in zip(grid.flat, images.items(), strict=False):
        axes.imshow(image.permute(1, 2, 0).numpy())
        axes.set_title(title)
    for axes, title, disparity in zip(grid[2], ("clean prediction", "false road"), (clean, attacked), strict=True):
        colors = axes.imshow(disparity.numpy(), vmin=0, vmax=float(attacked.quantile(0.99)), cmap="turbo")
        axes.set_title(title)
    for axes in grid.flat:
        axes.set_axis_off()
    figure.colorbar(colors, ax=grid[2], label="disparity (px)")
    return figure


if __name__ == "__main__":
    STYLE["savefig.dpi"] = 150
    with figure_style():
        picture = draw(sys.argv[1] if len(sys.argv) > 1 else "defended")
    save_figure(picture, [Path(__file__).parents[1] / "images/false_road.png"])
