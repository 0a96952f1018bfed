"""The tolerance table, on errors that were chosen by hand."""

import pytest

from supcore.studies import make_study
from tests.unit.studies.rows import frame, row

# The increase of D1 under offsets of 0.1, 0.25, 0.5, 1 and 2 px, upward and downward.
INCREASES = {
    "psmnet": ([0, 0, 1, 5, 9], [0, 0, 0, 0, 9]),
    "anynet": ([0, 0, 0, 0, 0], [0, 2, 0, 0, 0]),  # a harmless larger offset does not count
    "aanet": ([0, 0, 0, 0, -1], [0, 0, 0, 0, 1]),
    "deeppruner": ([0, 0, 0, 0, 0], [1.1, 2, 3, 4, 5]),
}


def corruption_table():
    rows = []
    for source, base in (("none", 2.3), ("psmnet", 50)):
        for network, increases in INCREASES.items():
            rows.append(row(network, source, base, corruption="none", severity=0))
            rows.append(row(network, source, 99, corruption="fog", severity=1))
            for name, values in zip(("rig_offset_up", "rig_offset_down"), increases, strict=True):
                for severity, increase in enumerate(values, start=1):
                    rows.append(row(network, source, base + increase, corruption=name, severity=severity))
    return {"corruptions": frame(rows)}


@pytest.mark.parametrize(
    ("tolerance", "expected"),
    [
        (1, {"psmnet": "0.5", "anynet": "0.1", "aanet": "≥2", "deeppruner": "none"}),
        (3, {"psmnet": "0.5", "anynet": "≥2", "aanet": "≥2", "deeppruner": "0.5"}),
    ],
)
def test_the_tolerance_holds_in_both_directions_and_refers_to_the_same_condition(tolerance, expected):
    study = make_study("rig_tolerance", {"tolerance": tolerance, "sizes": {"kitti2015": [256, 640]}})
    tables = corruption_table()
    table = study.derive(tables)
    matrices = list(study.matrices(study.shown(table, tables, None)))
    assert [matrix.cells["offset (px)"].to_dict() for matrix in matrices] == [expected, expected]
    assert (
        table.query("target == 'aanet'")[["offset_px", "offset_mark", "image_width"]].values.tolist()
        == [[2, "all", 640]] * 2
    )
    assert table["roll_degrees"].isna().all()


def test_the_figure_has_one_curve_per_network_over_the_signed_magnitudes():
    study, tables = make_study("rig_tolerance", {}), corruption_table()
    (axes,) = study.draw(study.shown(None, tables, None), tables, dataset="kitti2015").axes
    assert len(axes.lines) == 4
    assert axes.lines[0].get_xdata().tolist() == [-2, -1, -0.5, -0.25, -0.1, 0, 0.1, 0.25, 0.5, 1, 2]
    assert axes.lines[0].get_ydata()[[1, -2]].tolist() == pytest.approx([7.3, 2.3])
