"""Tables and lists are read as spreadsheets and editors save them, or refused with the cause."""

import os

import pytest

from supcore.errors import SupError
from supcore.utils.files.tables import LARGEST, read_lines, read_rows

TABLE = "left,right,disparity\nmüller/1L.png,müller/1R.png,\nb/2L.png,b/2R.png,b/2.pfm\n"
ROWS = [
    {"left": "müller/1L.png", "right": "müller/1R.png", "disparity": ""},
    {"left": "b/2L.png", "right": "b/2R.png", "disparity": "b/2.pfm"},
]


@pytest.fixture
def table(tmp_path):
    def write(content):
        (tmp_path / "table.csv").write_bytes(content if isinstance(content, bytes) else content.encode())
        return tmp_path / "table.csv"

    return write


@pytest.mark.parametrize(
    "content",
    [
        TABLE,
        TABLE.encode("utf-8-sig"),
        TABLE.encode("utf-16"),
        TABLE.replace("\n", "\r\n"),
        TABLE.replace(",", ";"),
        TABLE.replace(",", "\t"),
        TABLE.replace(",", " , "),
        TABLE.replace("left,right,disparity", "Left,RIGHT,Disparity"),
        TABLE.replace("b/2L.png", '"b/2L.png"'),
        TABLE.replace("\n", ",,\n"),
        f",,\n{TABLE}\n,,\n",
        f"sep=;\n{TABLE.replace(',', ';')}",
        f"Pairs of Monday\n\n{TABLE}",
    ],
)
def test_every_spelling_is_the_same_table(table, content):
    assert list(read_rows(table(content), ("left", "right")).values()) == ROWS


def test_rows_are_named_by_their_line(table):
    assert list(read_rows(table("left\n\na\n\nb"), ("left",))) == [3, 5]


@pytest.mark.parametrize(
    ("content", "cause"),
    [
        ("image,right\na,b", "no column left in the first line, which has: image, right"),
        ("Left Image,Right Image\na,b", "no column left, right in the first line, which has: left image, right image"),
        ("", "no column left, right in the first line, which has: nothing"),
        ("left,right,LEFT\na,b,c", "two columns are called left"),
        ("left,right\na,b,c", "line 2 has more cells than there are columns; put text with commas in quotes"),
        (b"PK\x03\x04\x14\0\0\0", "is not a text file in UTF-8; save it again, in a spreadsheet as 'CSV UTF-8'"),
        (b"left\0right", "is not a text file in UTF-8"),
        (TABLE.encode("cp1252"), "is not a text file in UTF-8; save it again, in a spreadsheet as 'CSV UTF-8'"),
        (f"left,right\n{'a' * 200_000}", "line 2 cannot be read .field larger than field limit"),
    ],
)
def test_what_is_no_such_table_names_the_cause(table, content, cause):
    path = table(content)
    with pytest.raises(SupError, match=cause) as caught:
        read_rows(path, ("left", "right"))
    assert str(caught.value).startswith(f"{path}: ")


def test_a_file_that_would_take_minutes_is_refused_at_once(table):
    path = table("")
    os.truncate(path, LARGEST + 1)
    with pytest.raises(SupError, match="256 MiB exceeds the limit of 256 MiB"):
        read_rows(path, ("left",))
    path.unlink()
    os.mkfifo(path)
    with pytest.raises(SupError, match=r"cannot be read \(not a regular file"):
        read_rows(path, ("left",))


def test_lists_may_have_comments(table):
    assert read_lines(table("\ufeffa.png\n# why\n\nb#1.png  # blurred\r\n")) == {1: "a.png", 4: "b#1.png"}


@pytest.mark.parametrize(
    ("text", "value"),
    [
        ("22.5", 22.5),
        ("22,5", 22.5),
        ("0,125", 0.125),
        ("-3,75", -3.75),
        ("1e-4", 1e-4),
        ("n/a", None),
        ("", None),
        ("1.234,5", 1234.5),
        ("1,234,567.8", 1234567.8),
        ("4 370", 4370),
        ("4'370.5", 4370.5),
        ("1\u202f000", 1000),
    ],
)
def test_numbers_may_have_a_decimal_comma_and_thousands(table, text, value):
    assert read_rows(table(f'name,mean\na,"{text}"'), ("mean",)).number(2, "mean") == value


@pytest.mark.parametrize(
    ("content", "value"),
    [
        ("mean;n_images\n30,5;4.370", 4370),  # other numbers tell what a sign means
        ("mean\tn_images\n30.5\t4,370", 4370),
        ("mean;sd\n30,5;4,370", 4.37),
        ("mean;sd\n3;4,370", 4.37),
        ("mean,sd\n3,4.370", 4.37),
        ('mean,sd\n3,"4,370"', "sd is '4,370'; write a number with a decimal point"),
        ("mean;sd;eps\n30,5;4.370;0.02", "sd is '4.370'; write a number"),
        ("mean;n_images\n3;4.370", "n_images is '4.370'; write a whole number without separators"),
        ("mean,sd\n3,inf", "sd is 'inf'; write a number"),
    ],
)
def test_a_sign_that_may_separate_thousands_is_understood_or_refused(table, content, value):
    rows = read_rows(table(content), ("mean",))
    column = [*rows[2]][1]
    if isinstance(value, str):
        with pytest.raises(SupError, match=rf"table\.csv: line 2: {value}"):
            rows.number(2, column)
    else:
        assert rows.number(2, column) == value


@pytest.mark.parametrize("separator", " ,;\t")
def test_the_lines_of_a_list_may_end_with_its_separator(separator, tmp_path):
    (tmp_path / "list.txt").write_text(f"a.png{separator}b.png{separator}\n")
    (row,) = read_rows(tmp_path / "list.txt", ["left", "right"], files=["left", "right"]).values()
    assert row == {"left": "a.png", "right": "b.png"}
