"""Manifests, and the pairs that they list: splits, exclusion lists and known totals, for any layout."""

import os
from pathlib import Path

import pytest

from supcore.data.indexing import choose, index_pairs
from supcore.data.manifest import FILES, StereoSample, read_manifest, write_manifest
from supcore.errors import SupError
from tests.refusal import check_refusal

HEADER = "left,right,disparity\n"
NO_PATH = "line {} is not a valid path; use UTF-8 without control characters, at most 4095 bytes"


@pytest.fixture
def row(tmp_path):
    """Existing files with awkward names, one for each column."""
    folder = tmp_path / "Daten, 左 und rechts"
    folder.mkdir()
    paths = {name: folder / f'{name} "x".png' for name in FILES}
    for path in paths.values():
        path.touch()
    return {name: str(path) for name, path in paths.items()}


def test_rows_are_read_as_they_were_written(tmp_path, row):
    """A manifest has an optional column only if a row has it."""
    short = {"left": row["right"], "right": row["left"]}
    write_manifest(tmp_path / "m.csv", [short])
    assert (tmp_path / "m.csv").read_text(encoding="utf-8").splitlines()[0] == "left,right,disparity"
    assert read_manifest(tmp_path / "m.csv") == [StereoSample(**short)]
    encodings = ("", "saturated", "scale 100", "scale 0.5", "depth 38623.02597375")
    rows = [row | {"encoding": encoding, "fit": "crop"} for encoding in encodings]
    write_manifest(tmp_path / "m.csv", [short, *rows])
    assert read_manifest(tmp_path / "m.csv") == [StereoSample(**entries) for entries in (short, *rows)]


@pytest.mark.parametrize(
    ("content", "line"),
    [
        (HEADER, "lists no stereo pair; add some"),
        (f"{HEADER}a,b,c\n,b,c\n", "line 3 has no left or right image; add it"),
        (f'{HEADER}"a\nb",c,d\n', NO_PATH.format(r"3: 'a\nb'")),
        (f"{HEADER}{'a' * 5000},b,c\n", NO_PATH.format("2: 'aaa…")),
        ("left,right,disparity,fit\na,b,c,cut\n", "line 2: fit is 'cut'; it must be empty or crop"),
        *(
            (f"left,right,disparity,encoding\na,b,c,{word}", "line 2: encoding is … must be empty, saturated, or scale")
            for word in ("yes", "scale", "scale 0", "scale -1", "scale nan", "depth 1e5", "gray 2")
        ),
    ],
)
def test_the_error_for_an_invalid_manifest_names_its_line(tmp_path, content, line):
    path = tmp_path / "m.csv"
    path.write_text(content)
    check_refusal(lambda: read_manifest(path), tmp_path, f"{path}: {line}")


@pytest.mark.parametrize("column", FILES)
def test_a_listed_file_that_does_not_exist_is_named_and_nothing_written(tmp_path, row, column):
    row[column] = str(tmp_path / "gone.png")
    line = f"{row[column]}: listed as {column} for {tmp_path / 'm.csv'} but not found; check the data root"
    check_refusal(lambda: write_manifest(tmp_path / "m.csv", [row]), tmp_path, line)


def test_a_manifest_without_rows_or_with_an_impossible_path_is_not_written(tmp_path):
    path = tmp_path / "m.csv"
    check_refusal(lambda: write_manifest(path, []), tmp_path, f"{path}: no stereo pairs found; check the data root")
    name = os.fsdecode(os.fsencode(tmp_path) + b"/\xff.png")  # not UTF-8, which a log could not contain
    line = rf"{path}: left: … \udcff.png' is not a valid path; use UTF-8"
    check_refusal(lambda: write_manifest(path, [{"left": name, "right": name}]), tmp_path, line)


REPOSITORY = Path(__file__).parents[3]
DRIVES = tuple(f"2011_09_26/2011_09_26_drive_{number}_sync" for number in ("0001", "0005", "0051"))


@pytest.fixture
def kitti_raw(root, touch):
    """Three drives of two frames."""
    for drive in DRIVES:
        touch(*(f"{drive}/{camera}/data/{n:010d}.png" for camera in ("image_02", "image_03") for n in (0, 1)))
    return root


@pytest.fixture
def exclusions(tmp_path):
    """Writes an exclusion list."""

    def write(*lines):
        path = tmp_path / "exclusions.txt"
        path.write_text("\n".join(lines), encoding="utf-8")
        return path

    return write


def frames(pairs):
    """Drive and frame of each pair, such as 0005/1."""
    return [f"{row['left'].split('_drive_')[1][:4]}/{row['left'][-5]}" for row in pairs.rows]


NO_ROOT = ": data root not found; set datasets.<name>.root to the folder of the dataset"
NO_FILES = "… no files match training/image_2/*_10.png; check the data root and the layout"


@pytest.mark.parametrize(
    ("make", "line"),
    [
        (lambda folder: None, NO_ROOT),
        (lambda folder: (folder / "root").write_text(""), NO_ROOT),
        (lambda folder: (folder / "root").mkdir(), NO_FILES),
    ],
)
def test_a_data_root_without_pairs_is_named(tmp_path, make, line):
    make(tmp_path)
    check_refusal(lambda: index_pairs("kitti2015", tmp_path / "root"), tmp_path, f"{tmp_path / 'root'}{line}")


@pytest.mark.parametrize(
    ("split", "line"),
    [
        ("160:", "6 pairs found, but none in the split '160:'"),
        (["0000000001"], "frame '0000000001' matches 3 pairs; name exactly one in the split"),
        (["Straße 1"], "matches 0 pairs"),
        ([f"{DRIVES[1]}/image_02/data/0000000001{suffix}" for suffix in ("", ".png")], "is listed twice in the split"),
    ],
)
def test_a_split_that_matches_no_pairs_or_too_many_is_an_error(kitti_raw, split, line):
    with pytest.raises(SupError, match=line):
        index_pairs("kitti_raw", kitti_raw, split)


@pytest.mark.parametrize(("layout", "truth"), [("kitti2015", "disp_occ_0"), ("kitti2012", "disp_occ")])
def test_slices_of_the_benchmarks_go_by_frame_number(root, touch, exclusions, layout, truth):
    """A missing or excluded frame must not move another one from the validation to the training pairs."""
    for folder in ("image_2", "image_3", truth):
        touch(*(f"training/{folder}/{number:06d}_10.png" for number in (0, 1, 4, 5, 6, 9)))

    def numbers(frames, **exclude):
        return [int(row["left"][-8]) for row in index_pairs(layout, root, frames, **exclude).rows]

    assert numbers("5:") == [5, 6, 9]
    assert numbers(":5", exclude=exclusions("training/image_2/000001_10")) == [0, 4]
    assert numbers("1:6") == [1, 4, 5]
    with pytest.raises(SupError, match="6 pairs found, but none in the split '2:4'"):
        numbers("2:4")
    touch(*(f"training/{folder}/street_10.png" for folder in ("image_2", "image_3", truth)))
    with pytest.raises(SupError, match=r"street_10\.png: no frame number in the name"):
        numbers(":5")


@pytest.mark.parametrize(
    ("layout", "options", "message"),
    [
        ("monkaa", {"color": 1}, "layout monkaa: unknown option color; known: rendering, disparity"),
        ("flyingthings3d", {"subset": "VAL"}, "layout flyingthings3d: subset must be one of TRAIN, TEST, got 'VAL'"),
        ("flyingthings3d", {"letters": ["A", "D"]}, "letters must be a list, each item one of A, B, C"),
        ("kitti2012", {"gray": "yes"}, "layout kitti2012: gray must be true or false, got 'yes'"),
        ("kitti2015", {"segmentation": 1}, "layout kitti2015: segmentation must be text or null, got 1"),
        ("driving_stereo", {"subset": "train", "size": "full"}, "the training sequences exist in half size only"),
    ],
)
def test_an_invalid_option_of_a_layout_is_named(root, layout, options, message):
    with pytest.raises(SupError, match=message):
        index_pairs(layout, root, **options)


def test_excluded_drives_and_frames_are_left_out_before_the_split(kitti_raw, exclusions):
    path = exclusions(
        "# a comment",
        "",
        DRIVES[0],
        f"{DRIVES[1]}/image_02/data/0000000001.png",
        f"{DRIVES[2]}/image_02/data/0000000000",
        "2011_09_30/2011_09_30_drive_0018_sync",
    )
    pairs = index_pairs("kitti_raw", kitti_raw, exclude=path)
    assert frames(pairs) == ["0005/0", "0051/1"]
    assert (pairs.found, pairs.excluded) == (6, 4)
    first = index_pairs("kitti_raw", kitti_raw, ":1", exclude=path)
    assert frames(first) == ["0005/0"]
    assert (first.found, first.excluded) == (6, 4)


@pytest.mark.parametrize("layout", ["kitti2015", "pairs"])
@pytest.mark.parametrize("missing", ["image_2", "image_3"])
@pytest.mark.parametrize("listed", ["image_2", "image_3"])
def test_an_excluded_pair_need_not_be_complete(root, touch, exclusions, layout, missing, listed):
    names = [f"00000{number}_10.png" for number in range(3)]
    for folder in ("image_2", "image_3", "disp_occ_0"):
        touch(*(f"training/{folder}/{name}" for name in names))
    (root / f"training/{missing}/{names[1]}").unlink()
    folders = {"left": "training/image_2", "right": "training/image_3"} if layout == "pairs" else {}
    with pytest.raises(SupError):
        index_pairs(layout, root, **folders)
    pairs = index_pairs(layout, root, exclude=exclusions(f"training/{listed}/{names[1]}"), **folders)
    assert [row["left"][-8] for row in pairs.rows] == ["0", "2"]


def test_lines_of_an_exclusion_list_that_match_no_pair_are_a_warning(kitti_raw, exclusions):
    """They are no error, because a partial download lacks most drives of the shipped list.

    A line that is only a part of a name matches nothing.
    """

    def warnings(*lines):
        first, *others = index_pairs("kitti_raw", kitti_raw, exclude=exclusions(*lines)).warnings
        assert first == "6 pairs found, the complete dataset has 47890"
        return others

    assert warnings(DRIVES[0]) == []
    (none,) = warnings("2011_09_26/2011_09_26_drive_0005", f"{DRIVES[2]}/image_02/data/000000000")
    assert none.startswith("the exclusion list matches no pair")
    (some,) = warnings(DRIVES[0], *(f"drive_{number}" for number in (4, 1, 3, 2)), f"{DRIVES[0]}/image_02")
    assert some.startswith("4 lines of the exclusion list match no pair (drive_1, drive_2, drive_3, …); check them")


def test_a_frame_is_named_by_the_end_or_the_beginning_of_its_path(tmp_path):
    rows = [{"left": tmp_path / name} for name in ("a/10.x.png", "a/110.png", "b/10/c.png")]
    named = {"a/10": 0, "10.x": 0, "10.x.png": 0, "110": 1, "b": 2, "10/c": 2, "c.png": 2}
    for name, number in named.items():
        assert choose(rows, [name], tmp_path, numbered=False) == [rows[number]]
    for name in ("10", "1", "0", "a"):
        with pytest.raises(SupError, match=r"matches [02] pairs"):
            choose(rows, [name], tmp_path, numbered=False)


def test_an_exclusion_that_matches_nothing_in_complete_data_is_refused(root, touch, tmp_path):
    touch("left/1.png", "right/1.png", "left/2.png", "right/2.png")
    (tmp_path / "list.txt").write_text("left/1  # blurred\n", encoding="utf-8-sig")
    assert len(index_pairs("pairs", root, exclude=tmp_path / "list.txt").rows) == 1
    (tmp_path / "list.txt").write_text("left/1\nleft/3\n")
    with pytest.raises(SupError, match=r"list.txt: left/3 matches no pair below .*; correct the line or remove it"):
        index_pairs("pairs", root, exclude=tmp_path / "list.txt")
