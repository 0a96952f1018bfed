"""A title stays inside its figure."""

from matplotlib.figure import Figure

from supcore.reporting.plots.style import save_figure


def test_a_long_title_is_wrapped_as_text(tmp_path):
    figure = Figure(figsize=(2, 2), layout="constrained")
    text = r"Simulated faults of the right camera on $\unknown$, against the clean prediction"
    title = figure.suptitle(text, parse_math=False)
    save_figure(figure, [tmp_path / "figure.png"])
    assert title.get_text().split() == text.split()
    assert title.get_window_extent().width < figure.bbox.width
