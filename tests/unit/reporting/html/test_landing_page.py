"""The landing page and the last lines of a run have the numbers of the tables."""

import re

import pandas as pd
import pytest
from PIL import Image

from supcore.errors import SupError
from supcore.reporting.html.rendering import closing_lines, landing_page, names_width, picture
from supcore.reporting.leaderboards.ranking import leaderboard
from supcore.reporting.plots.bars import transfer_heatmap
from supcore.reporting.plots.pictures import Scene
from supcore.reporting.plots.style import save_figure
from supcore.reporting.reproduction.claims import CLAIM_COLUMNS
from supcore.reporting.reproduction.comparison import compare
from supcore.studies import make_study
from supcore.utils.files import write_json
from tests.unit.studies.rows import frame, row

ATTACKED = {"psmnet": ["psmnet"], "aanet": ["aanet"], "both": ["psmnet", "aanet"]}
FEATURED = {"source": "psmnet", "network": "psmnet", "dataset": "street", "size": "tile64", "epsilon": 0.02}
FEATURED |= {"sup": "sups/psmnet/seed0", "records": "evaluations/from-psmnet.csv", "worst": "worst.png"}
SCENES = {"median": Scene(3, "ground_truth", 2.5, 41.5), "worst": Scene(7, "ground_truth", 3.5, 77.5)}
TABLE = frame(
    [
        row("psmnet", "none", 2.0, d1_ci_low=1.5, d1_ci_high=2.6),
        row("psmnet", "noise", 2.4),
        row("psmnet", "psmnet", 48.0),
        row("psmnet", "aanet", 12.0),
        row("psmnet", "both", 44.0),
        row("aanet", "none", 1.0),
        row("aanet", "noise", 1.1),
        row("aanet", "psmnet", 19.0),
        row("aanet", "aanet", 30.0, d1_ci_low=26.0, d1_ci_high=33.0),
        row("aanet", "both", 28.0),
        row("aanet", "aanet", 5.0, epsilon=0.01),
    ]
).assign(dataset="street", n_images=48)
CLAIMS = pd.DataFrame(
    [
        ["SUPs fool.", "D1 less D1", "points", 53.3, 28.1, 23.3, 32.8, 12, 48, "seen", ""],
        ["Tuning helps.", "D1 by D1", "%", 94.6, None, None, None, 0, 0, "not measured", "needs studies.finetuning"],
    ],
    columns=CLAIM_COLUMNS,
)


@pytest.fixture(scope="module")
def make_page(tmp_path_factory, published):
    file = tmp_path_factory.mktemp("page") / "figure.png"
    Image.new("RGB", (1200, 400)).save(file)
    nothing = compare(published, [])

    def make(table=TABLE, comparison=nothing, featured=FEATURED, scenes=SCENES, curves=None):
        shown = file if featured else None
        return landing_page(
            leaderboard(table, ATTACKED),
            comparison,
            CLAIMS,
            featured=featured,
            scenes=scenes,
            pictures={"sup": shown, "scene": shown, "heatmap": file, "paper": file, "curves": curves and file},
            resists=[("transfer", "Error against epsilon.", file), ("finetuning", "Fine-tuning.", file)],
            tables=["tables/transfer.csv"],
            figures=["figures/a.png"],
            folder="results",
            about={"Mode": "corrected"},
            matrices=list(make_study("transfer", {})._overview(table)),
            is_optimized=True,
        )

    return make


@pytest.fixture(scope="module")
def page(make_page):
    return make_page()


def text_of(page):
    """What a reader reads, with single spaces."""
    text = re.sub(r"(?s)<(style|script)>.*?</\1>|<[^>]*>", " ", page)
    return re.sub(r"\s+", " ", text)


def test_the_page_has_seven_parts_with_the_numbers_of_the_tables(page, published):
    """A SUP optimized on both networks is white-box on either, so it is no transfer."""
    text = text_of(page)
    for sentence in (
        "of PSMNet on 48 images of street, under perturbations of at most ε = 0.02",
        "clean images 2.0 % random noise 2.4 % the strongest SUP optimized on the network 48.0 %",
        "SUPs optimized on other networks (mean) 12.0 %",
        "the median scene, D1 2.5 % clean, 41.5 % attacked",
        "the scene with the largest error, D1 3.5 % clean, 77.5 % attacked",
        "clean images: 1.0 % to 2.0 % random noise: 1.1 % to 2.4 % "
        "the strongest SUP optimized on the network: 30.0 % to 48.0 %",
        "SUPs fool. +53.3 +28.1 (23.3 to 32.8) – reproduced",
        "Tuning helps. 94.6 % – – not tested needs studies.finetuning",
        f"None of the {len(compare(published, []))} published numbers was measured",
    ):
        assert sentence in text
    titles = ("Ranking", "The transfer", "Convergence", "Effect on", "The perturbation", "Robustness", "Comparison")
    assert [f"{number} {title}" in text for number, title in enumerate(titles, start=1)] == [True] * 7


def test_the_page_begins_with_the_ranking_and_the_transfer_table_at_the_largest_epsilon(page):
    assert text_of(page.partition("</table>")[0]).endswith(
        "network clean noise stripes transfer white-box worst rank "
        "AANet 1.0 1.1 – 19.0 30.0 30.0 1 PSMNet 2.0 2.4 – 12.0 48.0 48.0 2 "
    )
    before_pictures = text_of(page.partition("<img")[0])
    assert "source PSMNet AANet none (clean) 2.0 [1.5, 2.6] 1.0" in before_pictures
    assert "AANet 12.0 [11.0, 13.0] 30.0* [26.0, 33.0]" in before_pictures
    assert "highest 48.0 30.0" in before_pictures


def test_the_page_shows_the_curves_or_says_how_to_record_them(page, make_page):
    with_curves = make_page(curves=True)
    assert with_curves.count("<img") == page.count("<img") + 1
    assert ["sups.checkpoint_every" in text for text in (page, with_curves)] == [True, False]


def test_measured_numbers_are_counted_by_verdict(make_page, published):
    measured = make_study("transfer", {}).numbers(TABLE.assign(dataset="kitti2015", n_images=40))
    comparison = compare(published, [measured])
    verdicts = comparison.loc[comparison["ours"].notna(), "verdict"]
    assert verdicts.nunique() > 1
    counts = [f"{count} “{verdict}”" for verdict, count in verdicts.value_counts().items()]
    sentence = f"{len(verdicts)} of the {len(comparison)} published numbers were measured ({', '.join(counts)})."
    assert sentence in text_of(make_page(comparison=comparison))


def test_a_run_without_a_scene_says_so_and_names_are_escaped(make_page):
    page = make_page(TABLE.replace("street", "<b>evil</b>"), featured=None, scenes={})
    text = text_of(page)
    assert "there is no scene to show" in text
    assert "<b>evil" not in page
    assert "&lt;b&gt;evil&lt;/b&gt;" in page


def test_one_image_has_no_interval_and_one_scene(make_page):
    scenes = dict.fromkeys(("median", "worst"), SCENES["median"])
    text = text_of(make_page(TABLE.assign(n_images=1), scenes=scenes))
    assert "on 1 image of street" in text
    assert "The scene with the largest error" not in text


def test_the_names_of_a_heat_map_end_where_its_cells_begin(tmp_path):
    """Narrow screens show them beside any of its columns."""
    figure = transfer_heatmap(TABLE)
    save_figure(figure, [tmp_path / "heatmap.png"])
    with Image.open(tmp_path / "heatmap.png") as image:
        width = image.width
    assert names_width(tmp_path / "heatmap.png") == pytest.approx(figure.axes[0].get_position().x0 * width, abs=5)


def test_the_error_names_a_damaged_picture_of_the_page(tmp_path):
    (tmp_path / "half.png").write_bytes(b"\x89PNG")
    with pytest.raises(SupError, match=r"half\.png"):
        picture(tmp_path / "half.png")


def test_the_last_lines_have_the_ranges_of_the_page(page, tmp_path):
    """A SUP for several networks is an own one of each of them."""
    write_json(tmp_path / "leaderboard.json", leaderboard(TABLE, ATTACKED))
    heading, *lines = [" ".join(line.split()) for line in closing_lines(tmp_path)]
    assert heading == "Range of D1 at the largest epsilon, over 1 dataset and all networks:"
    assert lines[-2:] == [
        "the strongest SUP optimized on the network 30.0 % to 48.0 %",
        "SUPs optimized on other networks (mean) 12.0 % to 19.0 %",
    ]
    assert heading in text_of(page)


def test_the_last_lines_name_the_page_of_a_run_whose_leaderboard_is_empty(tmp_path):
    write_json(tmp_path / "leaderboard.json", [])
    (tmp_path / "index.html").touch()
    assert closing_lines(tmp_path) == [f"Open {tmp_path / 'index.html'}"]
