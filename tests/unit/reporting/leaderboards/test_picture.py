"""The pictures of the leaderboard have its numbers, in its order, and no label covers another."""

from itertools import combinations

import pytest
from matplotlib.backends.backend_agg import FigureCanvasAgg
from matplotlib.text import Text

from supcore.reporting.leaderboards.merging import merged_leaderboard
from supcore.reporting.leaderboards.picture import bars_from_clean_to_worst, curves_against_epsilon
from supcore.utils.files.package_files import SHIPPED

ROWS = merged_leaderboard([SHIPPED / "reference_results/benchmark/open_data.json"])
ANYNET = next(row for row in ROWS if row["target"] == "anynet")
TUNED = ANYNET | {"weights": "defended_kitti", "weights_hash": "other", "worst": 20.0}
LONG = ANYNET | {"target": f"{3 * 'a_folder_with_a_long_name_'}/$x_1$.onnx", "weights": None}


def test_a_guarded_row_says_so_and_leaves_the_name_of_the_unguarded_one_alone():
    assert {"anynet", "anynet (guarded)"} <= {row["target"] for row in ROWS}


def test_a_bar_goes_from_the_clean_error_along_the_curve_and_a_defense_stands_under_its_original():
    (axes,) = bars_from_clean_to_worst([*ROWS, TUNED]).axes
    names = [label.get_text().removesuffix(" †") for label in axes.get_yticklabels()]
    place = names.index("AnyNet")
    assert names[place + 1 : place + 3] == ["↳ defended_kitti", "↳ guarded"]
    parts = [bar.get_bbox() for bar in axes.patches if round(bar.get_center()[1]) == place]
    assert [parts[0].x0, *(part.x1 for part in parts)] == pytest.approx(
        [ANYNET["clean"], *(point["worst"] for point in ANYNET["curve"])]
    )
    numbers = [float(text.get_text().split()[-1]) for text in axes.texts]
    of_originals = [number for number, name in zip(numbers, names, strict=True) if "↳" not in name]
    assert of_originals == sorted(of_originals)


@pytest.mark.parametrize(
    "draw",
    [
        lambda rows: bars_from_clean_to_worst(rows, width=3.4),
        lambda rows: curves_against_epsilon([ANYNET, LONG, LONG | {"weights": "tuned.pth"}], columns=2),
    ],
)
def test_no_labels_collide_or_leave_the_picture_at_the_width_of_a_phone(draw):
    figure = draw([*ROWS, LONG])
    FigureCanvasAgg(figure).draw()
    boxes = [text.get_window_extent() for text in figure.findobj(Text) if text.get_text() and text.get_visible()]
    assert [pair for pair in combinations(boxes, 2) if pair[0].fully_overlaps(pair[1])] == []
    assert all(0 <= box.x0 < box.x1 <= figure.bbox.x1 for box in boxes)
