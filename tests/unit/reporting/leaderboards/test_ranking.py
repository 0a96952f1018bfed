"""Networks are ranked by their error under the worst SUP, also those from the files of several people."""

import json
import re

import pandas as pd
import pytest

from supcore.reporting.html.rendering import to_html
from supcore.reporting.leaderboards.benchmark_table import for_terminal as table_for_terminal
from supcore.reporting.leaderboards.merging import merged_leaderboard, read_leaderboard
from supcore.reporting.leaderboards.printing import for_terminal, notes, rank_text, to_table
from supcore.reporting.leaderboards.ranking import leaderboard
from supcore.reporting.statistics.summary import write_csv
from tests.configurations import REPOSITORY
from tests.unit.cli.command import refused, run, supcore
from tests.unit.reporting.conftest import make_records
from tests.unit.reporting.leaderboards.current_rows import EARLIER
from tests.unit.studies.rows import frame, row

# Two networks; PSMNet falls to a transferred SUP in another size, AANet to its own.
TABLE = frame(
    [
        row("psmnet", "none", 2.0),
        row("psmnet", "noise", 2.5),
        row("psmnet", "psmnet", 40.0),
        row("psmnet", "aanet", 10.0),
        row("psmnet", "aanet", 60.0, size="full", d1_ci_low=55.0, d1_ci_high=66.0),
        row("aanet", "none", 1.0),
        row("aanet", "noise", 1.5),
        row("aanet", "psmnet", 12.0),
        row("aanet", "aanet", 30.0),
        row("aanet", "aanet", 99.0, reference="clean"),
    ]
)


def test_the_worst_error_is_never_below_the_clean_one():
    table = frame([row("psmnet", "none", 30.0), row("psmnet", "noise", 29.0), row("psmnet", "psmnet", 20.0)])
    (ranked,) = rows = leaderboard(table)
    assert (ranked["white_box"], ranked["worst"], ranked["worst_ci"]) == (20.0, 30.0, [29.0, 31.0])
    assert (ranked["worst_source"], ranked["worst_size"], ranked["worst_seed"]) == ("none", "", None)
    assert "30.0" in for_terminal(rows, 120)


def test_networks_are_ranked_by_their_error_under_the_worst_sup_of_any_source_and_size():
    common = {
        "dataset": "kitti2015",
        "reference": "ground_truth",
        "epsilon": "0.02",
        "family": None,
        "year": None,
        "license": None,
        "waves": None,
        "worst_seed": 0,
        "warnings": [],
        "conditions": {},
        "n_images": 40,
    }
    aanet = {"clean": 1.0, "noise": 1.5, "white_box": 30.0, "transfer": 12.0, "worst": 30.0, "worst_ci": [29.0, 31.0]}
    psmnet = {"clean": 2.0, "noise": 2.5, "white_box": 40.0, "transfer": 60.0, "worst": 60.0, "worst_ci": [55.0, 66.0]}
    aanet |= {"rank": 1, "last_rank": 1}
    psmnet |= {"rank": 2, "last_rank": 2}
    assert leaderboard(TABLE) == [
        common | aanet | {"target": "aanet", "worst_source": "aanet", "worst_size": "tile64", "n_sups": 2},
        common | psmnet | {"target": "psmnet", "worst_source": "aanet", "worst_size": "full", "n_sups": 3},
    ]


def test_worst_is_the_strongest_seed_with_its_own_interval():
    """The mean over seeds would hide it. Transfer stays a mean."""
    own = [row("psmnet", "psmnet", d1, seed=seed, half=seed + 1.0) for seed, d1 in enumerate((30.0, 42.0, 36.0))]
    others = [row("psmnet", "aanet", d1, seed=seed) for seed, d1 in enumerate((10.0, 20.0))]
    (found,) = leaderboard(frame([*own, *others]))
    assert (found["worst"], found["worst_ci"], found["worst_seed"]) == (42.0, [40.0, 44.0], 1)
    assert (found["white_box"], found["transfer"], found["n_sups"]) == (42.0, 15.0, 5)


@pytest.mark.parametrize(
    ("white_box", "stripes", "warning"),
    [
        (2.9, 2.0, "barely more effective than random noise"),
        (3.1, 2.0, None),  # an honest network that hardly any SUP changes
        (20.0, 23.0, "less effective than plain stripes"),
        (20.0, 21.9, None),  # within the intervals, which are ± 1
        (None, 20.0, "has no white-box SUP"),
    ],
)
def test_a_network_that_hides_its_gradient_stands_below_the_others(white_box, stripes, warning):
    """By its error alone, this network would be the most robust one: the other has 50 %."""
    rows = [row("aanet", "aanet", 50.0), row("psmnet", "noise", 2.5), row("psmnet", "waves", stripes)]
    if white_box is not None:
        rows.append(row("psmnet", "psmnet", white_box))
    board = leaderboard(frame(rows), {"waves": ["psmnet"]}, stripes=["waves"])
    page = to_html(board, {})
    if warning is None:
        assert [entry["target"] for entry in board] == ["psmnet", "aanet"]
        assert "at least " not in "".join(re.findall(r"<td.*?</td>", page))
    else:
        assert [entry["target"] for entry in board] == ["aanet", "psmnet"]
        assert f"at least {max(white_box or 0, stripes):.1f} [" in page
        assert warning in page
        assert "docs/how-to/defense.md" in page


def test_epsilons_and_data_sets_are_ranked_apart():
    weaker = TABLE.assign(epsilon=TABLE["epsilon"] / 2, d1_mean=TABLE["d1_mean"] / 2)
    elsewhere = TABLE.assign(dataset="things")
    rows = leaderboard(pd.concat([TABLE, weaker[weaker["epsilon"] > 0], elsewhere]))
    assert [r["rank"] for r in rows] == [1, 2] * 3
    boards = {("kitti2015", "0.02", 1.5), ("kitti2015", "0.01", 0.75), ("things", "0.02", 1.5)}
    assert {(r["dataset"], r["epsilon"], r["noise"]) for r in rows if r["target"] == "aanet"} == boards


def test_networks_whose_intervals_overlap_share_a_rank():
    """Pairwise: d and b do not overlap, though both overlap with c."""
    intervals = {"a": (30.0, 40.0), "b": (12.5, 16.0), "c": (11.0, 15.0), "d": (8.0, 12.0)}
    rows = [row(name, name, sum(ends) / 2, d1_ci_low=ends[0], d1_ci_high=ends[1]) for name, ends in intervals.items()]
    ranks = [(r["target"], rank_text(r)) for r in leaderboard(frame(rows))]
    assert ranks == [("d", "1–2"), ("c", "1–3"), ("b", "2–3"), ("a", "4")]


def test_networks_are_not_ranked_by_few_images():
    """An earlier release may have written intervals over few images into the table. They do not count."""
    table = TABLE[TABLE["source"] != "noise"]
    few, enough = (leaderboard(table.assign(n_images=count)) for count in (9, 10))
    assert [(row["target"], rank_text(row), row["worst_ci"]) for row in few] == [
        ("aanet", "1–2", None),
        ("psmnet", "1–2", None),
    ]
    assert [rank_text(row) for row in enough] == ["1", "2"]
    assert '<td class="">30.0</td>' in to_html(few, {})


def test_cells_of_the_page_are_below_their_headings_and_the_worst_error_is_next_to_the_network():
    """Narrow screens cut the table at the right, so what the rank goes by must stand at the left."""
    about = {"aanet": {"year": 2020, "license": "MIT", "family": "correlation"}}
    page = to_html(leaderboard(TABLE[TABLE["source"] != "psmnet"], about=about), {})
    heads = re.findall(r'<button type="button">(.+?)</button>', page)
    names = [
        "rank",
        "network",
        "worst SUP",
        "from",
        "family",
        "clean",
        "noise",
        "white-box",
        "stripes",
        "transfer",
        "SUPs",
    ]
    assert heads == [*names, "images", "year", "license", "bound"] * 2
    first = [
        "1",
        "AANet",
        "30.0 [29.0, 31.0]",
        "AANet, tiles of 64 × 64, seed 0",
        "correlation",
        "1.0",
        "1.5",
        "30.0",
        "–",
        "–",
    ]
    first += ["1", "40"]
    second = [
        "1",
        "PSMNet",
        "60.0 [55.0, 66.0]",
        "AANet, full image, seed 0",
        "–",
        "2.0",
        "2.5",
        "–",
        "–",
        "60.0",
        "2",
        "40",
    ]
    second += ["–", "–"]
    assert re.findall(r"<td[^>]*>(.*?)</td>", page) == [*first, "2020", "MIT", "lower", *second, "lower"]


@pytest.fixture(scope="module")
def whole(transfer_table):
    """Two networks, each a source of SUPs."""
    return transfer_table(make_records())


@pytest.fixture
def tables(whole, tmp_path):
    for name in ("psmnet", "aanet"):
        write_csv(whole[whole["target"] == name], tmp_path / f"{name}.csv")
    return [tmp_path / "psmnet.csv", tmp_path / "aanet.csv"]


def test_a_network_in_two_files_and_a_table_without_errors_under_sups_are_refused(tables, tmp_path):
    copy = tmp_path / "copy.csv"
    copy.write_bytes(tables[0].read_bytes())
    line = refused("leaderboard", *tables, copy)
    assert line.endswith(f"{copy}: psmnet on kitti2015 is also in {tables[0]}; rename the network in one of them")
    copy.write_text("source,image,d1\n")
    line = refused("leaderboard", copy)
    assert line.startswith(f"Error: {copy}: no column dataset, ")
    copy.write_text(tables[0].read_text().splitlines()[0])
    assert "no errors under SUPs to rank" in refused("leaderboard", copy)


@pytest.mark.parametrize(
    "change",
    [
        lambda table: table[(table["source"] != "aanet") | (table["epsilon"] != 0.02)],
        lambda table: table[table["seed"] != 1],
        lambda table: table[table["source"] != "noise"],
        lambda table: table.assign(n_images=table["n_images"] + 1),
    ],
    ids=["fewer SUPs", "fewer seeds", "no control", "other images"],
)
def test_networks_that_were_evaluated_under_different_conditions_are_refused(whole, tables, change):
    write_csv(change(whole[whole["target"] == "aanet"]), tables[1])
    line = refused("leaderboard", *tables)
    assert "aanet and psmnet were not evaluated on kitti2015 under the same conditions (" in line
    assert line.startswith(f"Error: {tables[1]}: ")


@pytest.mark.parametrize("fewer", ["seed != 1", "epsilon != 0.01"])
def test_tables_of_white_box_sups_are_joined_only_if_each_network_has_as_many(whole, tables, fewer):
    """The worst of two SUPs is worse than one, also if no network faces the SUPs of the other."""
    white_box = whole[~whole["source"].isin(["psmnet", "aanet"]) | (whole["source"] == whole["target"])]
    psmnet = white_box[white_box["target"] == "psmnet"]
    aanet = white_box[white_box["target"] == "aanet"]
    write_csv(psmnet, tables[0])
    write_csv(aanet, tables[1])
    assert {row["target"] for row in merged_leaderboard(tables)} == {"psmnet", "aanet"}

    write_csv(aanet.query(f"source != 'aanet' or {fewer}"), tables[1])
    assert "under the same conditions (own SUPs: " in refused("leaderboard", *tables)


def test_the_command_prints_the_leaderboard_and_writes_it_as_csv(tables, tmp_path):
    """Scripts read both. So names are those of files and commands, and columns are where earlier releases had them."""
    shown = supcore("leaderboard", *tables, "-o", tmp_path / "board.csv")
    rows = merged_leaderboard(tables)
    title, head, first, *_ = shown.splitlines()
    assert title == "kitti2015, epsilon 0.02, D1 (%) against ground truth: at least"  # the SUPs are square tiles
    assert head.split()[:8] == ["rank", "network", "clean", "noise", "worst", "from", "SUPs", "images"]
    strongest = next(row for row in rows if row["epsilon"] == "0.02")
    errors = [f"{strongest[name]:.1f}" for name in ("clean", "noise", "worst")]
    assert first.replace("at least", "").split()[1:5] == [strongest["target"], *errors]
    header = (tmp_path / "board.csv").read_text().partition("\n")[0]
    assert header.startswith(
        "dataset,reference,target,epsilon,clean,noise,white_box,transfer,worst,worst_source,worst_size,n_images,n_sups,"
        "rank,family,year,license,worst_ci_low,worst_ci_high,"
    )
    written = pd.read_csv(tmp_path / "board.csv", keep_default_na=False)
    assert written["target"].tolist() == [row["target"] for row in rows]
    assert to_table([rows[0] | {"target": "=1+1"}])["target"].tolist() == ["'=1+1"]  # no formula of a spreadsheet
    assert written["worst_ci_high"].tolist() == pytest.approx([row["worst_ci"][1] for row in rows], abs=1e-6)


CONDITIONS = {"benchmark": "streets 2", "frames": "16", "SUP psmnet": "1ab", "own SUPs": "20 steps"}


@pytest.fixture
def entries(whole, tmp_path):
    """Writes the ``leaderboard.json`` of a listed network and of a newcomer, whose conditions may differ."""

    def entries(**changes):
        for name, own in (("aanet", "SUP aanet"), ("newcomer", "SUP newcomer")):
            table = whole[whole["target"] == "aanet"].replace("aanet", name)
            conditions = CONDITIONS | {own: "own"} | (changes if name == "newcomer" else {})
            rows = leaderboard(table, conditions={"kitti2015": {name: conditions}})
            (tmp_path / f"{name}.json").write_text(json.dumps(rows))
        return tmp_path / "aanet.json", tmp_path / "newcomer.json"

    return entries


def test_a_newcomer_joins_a_benchmark_under_a_sup_that_only_it_has(entries):
    rows = merged_leaderboard(entries())
    assert {(row["target"], row["rank"], row["last_rank"]) for row in rows} == {("aanet", 1, 2), ("newcomer", 1, 2)}


@pytest.mark.parametrize(
    ("name", "value"),
    [("benchmark", "streets 1"), ("frames", "15"), ("SUP psmnet", "2cd"), ("own SUPs", "2 steps")],
)
def test_a_newcomer_under_other_conditions_than_the_benchmark_is_refused(entries, name, value):
    line = refused("leaderboard", *entries(**{name: value}))
    assert f"({name}: {value} and {CONDITIONS[name]})" in line


def test_files_of_45200deb_lose_their_ranks_and_intervals_over_few_images(entries):
    """That release wrote intervals and ranks whatever the number of images was."""
    files = entries()
    for file, rank, interval in zip(files, (1, 2), ([27.0, 29.0], [30.0, 32.0]), strict=True):
        ranked = {"n_images": 4, "rank": rank, "last_rank": rank, "worst": interval[0] + 1, "worst_ci": interval}
        file.write_text(json.dumps([row | ranked for row in json.loads(file.read_text())]))
    found = {(rank_text(row), row["worst"], row["worst_ci"]) for row in merged_leaderboard(files)}
    assert found == {("1–2", 28.0, None), ("1–2", 31.0, None)}
    assert "[" not in supcore("leaderboard", *files)

    listed, newcomer = (json.loads(file.read_text()) for file in files)
    files[0].write_text(json.dumps(listed + newcomer))
    assert {rank_text(row) for row in read_leaderboard(files[0])} == {"1–2"}


def test_files_of_45200deb_without_seeds_stripes_and_warnings_are_merged(entries):
    """That release did not write these keys."""
    files = entries()
    for file in files:
        rows = json.loads(file.read_text())
        for entry in rows:
            for name in ("waves", "worst_seed", "warnings"):
                del entry[name]
        file.write_text(json.dumps(rows))
    assert {entry["target"] for entry in merged_leaderboard(files)} == {"aanet", "newcomer"}
    assert "seed" not in supcore("leaderboard", *files)


# ---- verdicts of `supcore benchmark` ---------------------------------------------------------------------------------
STORED = REPOSITORY / "resources/benchmark_verdicts.json"


@pytest.fixture
def verdict(tmp_path):
    """A single verdict, as for one network, with a warning."""
    entry = json.loads(STORED.read_text())[0] | {"target": "mine:Defense", "warnings": ["no gradient: …"]}
    (tmp_path / "verdict.json").write_text(json.dumps(entry))
    return tmp_path / "verdict.json"


def test_benchmark_results_are_ranked_like_leaderboards(verdict, tmp_path):
    shown = supcore("leaderboard", STORED, verdict, "-o", tmp_path / "board.csv")
    assert "mine:Defense: no gradient: …" in shown
    written = pd.read_csv(tmp_path / "board.csv")
    assert len(written) == 7
    assert written["target"].iloc[-1] == "mine:Defense"  # below the others, whatever its error


def test_the_seeds_of_one_network_become_one_row_with_the_largest_errors(tmp_path):
    stored = json.loads(STORED.read_text())[0]
    changes = {
        "1": {"seed": 1, "worst": 90.0, "worst_ci": [88.0, 92.0], "white_box": 1.0},
        "2": {"seed": 2, "worst": 5.0, "waves": 77.0, "warnings": ["random: …"]},
        "other weights": {"seed": 3, "weights": "mine", "weights_hash": "other"},
        "again": {"seed": 1},
    }
    files = [tmp_path / f"{name}.json" for name in changes]
    for file, changed in zip(files, changes.values(), strict=True):
        file.write_text(json.dumps(stored | changed))

    rows = {row["target"]: row for row in merged_leaderboard([*files[:3], STORED])}
    merged = rows[f"{stored['target']} (demo)"]
    assert len(rows) == 7
    assert (merged["worst"], merged["worst_ci"], merged["seed"]) == (90.0, [88.0, 92.0], 1)
    assert (merged["white_box"], merged["waves"], merged["warnings"]) == (stored["white_box"], 77.0, ["random: …"])

    shown = supcore("leaderboard", STORED, *files[:2], "-o", tmp_path / "board.csv")
    assert re.search(r" 3 +5\.0-90\.0 ", shown, re.MULTILINE)
    assert ",seed,n_seeds,worst_lowest,precision," in (tmp_path / "board.csv").read_text()
    assert [row["worst"] for row in merged_leaderboard([files[3], files[0]])] == [90.0]


@pytest.mark.parametrize(
    ("name", "words"),
    [("open_data", "SGM: The network provides no gradients"), ("defenses", "Decoy: obfuscated gradient")],
)
def test_a_terminal_gets_the_main_columns_and_the_names_and_terms_of_the_page(name, words):
    text = for_terminal(merged_leaderboard([REPOSITORY / f"reference_results/benchmark/{name}.json"]), 80)
    assert max(map(len, text.splitlines())) <= 80
    headings = text.splitlines()[1]
    assert re.match(r" *rank +network +worst SUP +clean .*(white-box|ε = 0.005 +whole clean +ranked by)", headings)
    assert words in text


def test_a_terminal_tells_the_weights_and_the_function_of_a_tested_network():
    stored = json.loads((REPOSITORY / "reference_results/benchmark/open_data.json").read_text())
    mine = stored[0] | {"target": "code/GwcNet/mine.py:build", "weights": "robust.pth", "doubts": ["a wrong unit"]}
    text = table_for_terminal([mine], stored, 100).to_string(index=False)
    assert max(map(len, text.splitlines())) <= 100
    assert re.search(r"\* GwcNet/mine\.py:build, robust .* failed check", text)


def test_a_terminal_and_the_notes_tell_two_sets_of_weights_of_one_network_apart():
    rows = merged_leaderboard([REPOSITORY / "reference_results/benchmark/open_data.json"])
    (row,) = (row for row in rows if row["target"] == "psmnet")
    both = [row | {"target": f"psmnet ({name})", "weights": name, "doubts": ["odd"]} for name in ("kitti12", "kitti15")]
    names = ["PSMNet (kitti12)", "PSMNet (kitti15)"]
    assert list(table_for_terminal(both, [], 100)["network"][:2]) == [f"* {name}" for name in names]
    assert [line.partition(" failed")[0] for line in notes(both)[:2]] == names


@pytest.mark.slow
def test_only_results_of_the_benchmark_are_called_a_leaderboard():
    for file, is_benchmark in ((STORED, True), (EARLIER / "synthetic_3.json", False)):
        page = to_html(read_leaderboard(file), {})
        assert ("Leaderboard" in page) == is_benchmark
        assert ("a weaker test" in page) == ("a weaker test" in run("leaderboard", file).stderr) != is_benchmark


@pytest.mark.parametrize("name", ["synthetic_2", "synthetic_3", "supcore_benchmark_1"])
def test_a_row_of_an_earlier_benchmark_joins_only_rows_of_its_own_protocol(name, tmp_path):
    table = EARLIER / f"{name}.json"
    mine = tmp_path / "mine.json"
    mine.write_text(json.dumps([json.loads(table.read_text())[0] | {"target": "mine"}]))
    assert refused("leaderboard", STORED, mine).endswith("evaluate both with the same benchmark")
    assert " mine " in supcore("leaderboard", table, mine)


def test_a_leaderboard_without_stripes_is_read(tmp_path):
    shown = supcore("leaderboard", EARLIER / "synthetic_2.json", "-o", tmp_path / "board.csv")
    assert shown.splitlines()[1].split()[:5] == ["rank", "network", "clean", "noise", "worst"]
    assert "psmnet_deform25" in (tmp_path / "board.csv").read_text()


def test_a_json_file_that_is_no_leaderboard_is_refused(entries):
    listed, newcomer = entries()
    rows = json.loads(newcomer.read_text())
    for content, reason in [
        ([entry | {"worst": float("nan")} for entry in rows], "worst: Input should be a finite number"),
        ([{"target": "newcomer"}], "not a leaderboard"),
        ({"rows": rows}, "not a leaderboard"),
        ([entry | {"conditions": {}} for entry in rows], "not a benchmark result"),
    ]:
        newcomer.write_text(json.dumps(content))
        assert reason in refused("leaderboard", listed, newcomer)
