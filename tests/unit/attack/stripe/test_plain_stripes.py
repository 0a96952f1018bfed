"""The plain stripes of the quick search."""

import pytest

from supcore.attack.stripe.plain_stripes import draw_pattern, strongest_pattern


def test_the_search_finds_the_phase_of_a_period_and_outlasts_a_misleading_pair():
    calls = []

    def error(pattern, pair):
        calls.append(pair)
        if "period" not in pattern:
            return 90 if pair == 0 and pattern["rows"] == 7 else 1
        return {8: 30 + 10 * (pattern["offset"] == 5)}.get(pattern["period"], 5)

    assert strongest_pattern(error, (64, 64)) == {"period": 8, "offset": 5}
    assert len(calls) <= 72


@pytest.mark.parametrize("size", [(64, 64), (37, 5), (2, 2), (1, 8)])
def test_horizontal_stripes_are_opposite_and_repeat_with_the_tile(size):
    for period in (4, 12, 100):
        left, right = draw_pattern({"period": period, "offset": 0}, size, 0.5)
        assert left.equal(-right)
        assert left.equal(left[:1, :, :1].expand(3, *size))
        assert abs(float(left[0, :, 0].sum())) <= 0.5 * (size[0] % 2), "as many bright rows as dark ones"
        assert draw_pattern({"period": period, "offset": 3}, size, 0.5)[0].equal(left.roll(-3, dims=1))
