"""A title stays inside its figure."""

import numpy as np
from matplotlib.figure import Figure
from PIL import Image

from supcore.reporting.plots.style import save_figure


def test_a_long_title_is_wrapped_as_text(tmp_path):
    figure = Figure(figsize=(2, 2), layout="constrained")
    text = r"Simulated faults of the right camera on $\unknown$, against the clean prediction"
    title = figure.suptitle(text, parse_math=False)
    save_figure(figure, [tmp_path / "figure.png"])
    assert title.get_text().split() == text.split()
    gray = np.array(Image.open(tmp_path / "figure.png").convert("L"))
    assert gray[:, [0, 1, -2, -1]].min() == 255
    save_figure(figure, [tmp_path / "again.png"])
    assert (tmp_path / "again.png").read_bytes() == (tmp_path / "figure.png").read_bytes()
