"""Several trainings of one recipe become one row."""

import pytest

from supcore.errors import SupError
from supcore.reporting.html.rendering import to_html
from supcore.reporting.leaderboards.merging import merged_leaderboard
from supcore.reporting.leaderboards.picture import bars_from_clean_to_worst
from supcore.reporting.leaderboards.printing import printed, to_table, to_text
from supcore.reporting.leaderboards.row import caveats, standing
from supcore.reporting.leaderboards.training_runs import merge_runs
from supcore.utils.files import write_json
from tests.unit.reporting.leaderboards.current_rows import current_row

RELEASED = current_row("open_data-anynet")
EXPORTED = current_row("open_data-hitnet")


def training(worst, **changes):
    errors = {"worst": worst, "worst_ci": [worst - 1, worst + 1], "clean": worst / 10}
    weights = {"weights": f"run{worst}.safetensors", "weights_hash": str(worst), "recipe": "tuned"}
    return RELEASED | errors | weights | changes


@pytest.fixture
def merged(tmp_path):
    def merge(*contents):
        files = [tmp_path / f"{number}.json" for number in range(len(contents))]
        for file, content in zip(files, contents, strict=True):
            write_json(file, content)
        return merged_leaderboard(files)

    return merge


@pytest.mark.parametrize(("errors", "median"), [((70, 20, 30), 30), ((20, 70), 70), ((40, 20, 70, 30), 40)])
def test_the_median_training_is_the_row_and_of_two_the_worse(errors, median, merged):
    (row,) = merged(*map(training, errors))
    assert (row["worst"], row["clean"], row["weights_hash"]) == (median, median / 10, str(median))
    assert sorted(row["trainings"].values()) == sorted(errors)


def test_further_seeds_count_before_the_median_is_taken_even_without_the_name(merged):
    again = training(60, weights_hash="20", seed=1)
    del again["recipe"]
    (row,) = merged(training(20), training(30), training(70), again)
    assert row["worst"] == 60


@pytest.mark.parametrize("flaw", [{"warnings": ["guesses: it does."]}, {"effort": 0.5}, {"convergence": "growing"}])
def test_a_weak_attack_on_any_training_costs_the_rank(flaw, merged):
    (row,) = merged(training(20, **flaw), training(30), training(70))
    assert (row["worst"], standing(row)) == (30, "at least")


@pytest.mark.parametrize(
    "change", [{"recipe": "other"}, {"target": "nvtiny"}, {"precision": "bfloat16"}, {"options": {"stages": 2}}]
)
def test_what_differs_in_more_than_its_weights_is_no_further_training(change, merged):
    assert [row.get("trainings") for row in merged(training(20), training(30, **change))] == [None, None]


@pytest.mark.parametrize("change", [{"dataset": "kitti2015"}, {"conditions": {"pairs": "others"}}, {"epsilon": "0.01"}])
def test_trainings_that_faced_different_tests_stay_apart(change):
    rows = [training(20), training(30, **change)]
    assert merge_runs({"file": rows}) == {"file": rows}


def test_shipped_weights_are_the_row_of_their_recipe_whatever_their_error(merged):
    (row,) = merged(training(20), training(30), training(40), training(70, shipped=True))
    assert (row["worst"], len(row["trainings"])) == (70, 4)


def test_a_row_far_behind_the_pool_says_so_and_keeps_its_rank(merged):
    behind, close = merged(training(20, found=14.0), training(30, found=23.0, recipe="other"))
    assert (caveats(behind), caveats(close), standing(behind)) == (["behind pool"], [], "")
    assert "The attacks of this run reach only 14.0 %, whereas the pool reaches 20.0 %" in to_text([behind, close])


def test_a_wrong_value_in_a_row_is_refused_by_its_key(merged):
    with pytest.raises(SupError, match=r"0\.json: not a leaderboard \(proofs\.0\.d1: .* 100\)"):
        merged(training(20, proofs=[{"d1": 101}]))


def test_weights_of_one_command_and_exported_files_are_trainings_too(merged):
    (row,) = merged([training(worst, target=f"anynet (run{worst}.safetensors)") for worst in (20, 30, 70)])
    assert (row["target"], row["worst"]) == ("anynet", 30)
    files = {worst: EXPORTED["options"] | {"path": f"{worst}.onnx", "sha256": str(worst)} for worst in (20, 30, 70)}
    (row,) = merged(*(training(worst, target=file["path"], options=file) for worst, file in files.items()))
    assert row["target"] == "30.onnx"


def test_a_merged_row_is_read_again_but_takes_no_training_without_its_own(merged):
    runs = [training(20), training(30), training(70)]
    board = merged(*runs)
    assert merged(board) == board
    assert merged(board, runs, training(80))[0]["worst"] == 70
    with pytest.raises(SupError, match=r"0\.json: contains only the median training run of the recipe tuned"):
        merged(board, training(80))


def test_tables_page_and_picture_show_the_range(merged):
    rows = merged(RELEASED, training(20), training(30), training(70))
    (table,) = printed(rows).values()
    assert table[["network", "trainings", "range"]].to_numpy().tolist() == [
        ["AnyNet, tuned", "3", "20.0-70.0"],
        ["AnyNet", "-", "-"],
    ]
    assert to_table(rows).iloc[0, -8:-3].tolist() == ["tuned", 3, 20, 70, RELEASED["worst_by_image"]]
    for shown in (to_text(rows), to_html(rows, {})):
        assert "20.0-70.0" in shown
        assert "the run with the median worst error is shown" in shown
    (axes,) = bars_from_clean_to_worst(rows).axes
    assert [name.get_text() for name in axes.get_yticklabels()] == ["AnyNet", "↳ tuned"]
    assert [[20, 1], [70, 1]] in [line.get_xydata().tolist() for line in axes.lines]


@pytest.mark.parametrize(("method", "is_shown"), [("", False), (" --method alternating", True)])
def test_the_page_shows_a_training_command_only_if_it_names_its_method(method, is_shown, merged):
    rows = merged(training(20, made_by=f"supcore defend --network anynet{method} -o run20.safetensors"))
    assert ("supcore defend --network anynet" in to_html(rows, {})) == is_shown
