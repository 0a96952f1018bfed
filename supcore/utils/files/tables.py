"""Read text tables and lists, or name the cause if a file is none."""

import csv
import math
import re
from collections.abc import Collection, Sequence
from contextlib import suppress
from io import StringIO
from pathlib import Path

from supcore.errors import SupError, file_errors, sanitized
from supcore.utils.files import require_regular

LARGEST = 256 * 2**20  # bytes; enough for a table of a million pairs
_SEPARATORS = {",": "commas", ";": "semicolons", "\t": "tabs", " ": "spaces"}
_FILE_SUFFIX = re.compile(r"\.[A-Za-z]\w*$")

_MISSING = {"", "-", "–", "—", "n/a", "na", "nan", "none", "null"}
_COUNTS = ("n_images", "training_samples", "seed", "step")  # columns that must contain integers
_GROUPED = re.compile(r"[-+]?[1-9]\d{0,2}[.,]\d{3}")  # such as 4,370, whose comma may separate thousands


def read_text(path: str | Path) -> str:
    """Read a text file in UTF-8, with or without a byte-order mark, or in UTF-16.

    Raises:
        SupError: the file cannot be read, is larger than :data:`LARGEST`, or is not a text file.
    """
    with file_errors(f"{path}: cannot be read", "correct the path or the permissions"):
        require_regular(path)
        size = Path(path).stat().st_size
        if size > LARGEST:
            raise SupError(
                f"{path}: {size / 2**20:.0f} MiB exceeds the limit of {LARGEST / 2**20:.0f} MiB; split the file"
            )
        content = Path(path).read_bytes()

    is_utf16 = content.startswith((b"\xff\xfe", b"\xfe\xff"))
    with suppress(UnicodeDecodeError):
        text = content.decode("utf-16" if is_utf16 else "utf-8-sig")
        if "\0" not in text:
            return text
    raise SupError(f"{path}: is not text in UTF-8; save it again, in a spreadsheet as 'CSV UTF-8'")


def read_lines(path: str | Path) -> dict[int, str]:
    """Read the lines of a file, keyed by line number, skipping empty lines and ``#`` comments."""
    lines = {}
    for number, line in enumerate(read_text(path).splitlines(), 1):
        content = re.sub(r"(^|\s)#.*", "", line).strip()
        if content:
            lines[number] = content
    return lines


def spreadsheet_text(text: str) -> str:
    """Escape a string so that spreadsheets do not interpret it as a formula.

    Examples:
        >>> spreadsheet_text("=1+1.png"), spreadsheet_text("1.png")
        ("'=1+1.png", '1.png')
    """
    return f"'{text}" if text.startswith(("=", "+", "-", "@", "\t")) else text


class Table(dict[int, dict[str, str]]):
    """The rows of a table, keyed by line number. Each row maps lowercase column names to cells.

    Args:
        path: path of the file, for messages.
    """

    def __init__(self, path: str | Path) -> None:
        super().__init__()
        self.path = path

    def number(self, line: int, column: str) -> float | None:
        """Parse the number in a cell, which may have a decimal comma. Return None for an empty or "n/a" cell.

        Raises:
            SupError: the cell is not a number, or may have a separator of thousands.
        """
        cell = self[line][column]
        if cell.lower() in _MISSING:
            return None

        is_count = column in _COUNTS
        has_commas = any(re.fullmatch(r"[-+]?\d+,\d+", other) for other in self[line].values())
        is_ambiguous = _GROUPED.fullmatch(cell) and (is_count or has_commas)
        with suppress(ValueError):
            number = float(cell.replace(",", "."))
            if math.isfinite(number) and not is_ambiguous and (number.is_integer() or not is_count):
                return number

        expected = "a whole number" if is_count else "a number with a decimal point"
        raise SupError(f"{self.path}: line {line}: {column} is {cell!r}; write {expected}, without separators")


def read_rows(path: str | Path, required: Collection[str], files: Sequence[str] = ()) -> Table:
    """Read a table whose first line contains the names of its columns.

    Separators are commas, semicolons, tabs or spaces. Column names are case-insensitive. Spaces around cells, empty
    rows and empty columns are ignored.

    Args:
        path: a text file, see :func:`read_text`.
        required: the names of the required columns, in lower case.
        files: the column names to assume if the file has no header and its first line already lists file paths.

    Raises:
        SupError: the file is not a valid table. The message states the missing column or the invalid line.
    """
    text = read_text(path)
    first_line = text.lstrip(" ,;\t\r\n").partition("\n")[0]
    separator = max(",;\t", key=first_line.count)
    if separator not in first_line:
        separator = " "
    rows = _read_csv(path, text, separator)

    first_cells = next(iter(rows.values()), [])
    if files and first_cells and all(_FILE_SUFFIX.search(cell) for cell in first_cells if cell):
        columns = list(files[: sum(map(bool, first_cells))])
    else:
        columns = [cell.lower() for cell in first_cells]
        rows.pop(min(rows, default=0), None)
    _check_columns(path, columns, required)

    table = Table(path)
    for line, cells in rows.items():
        if any(cells[len(columns) :]):
            kind = _SEPARATORS[separator]
            raise SupError(f"{path}: line {line} has more cells than there are columns; put text with {kind} in quotes")
        cells += [""] * (len(columns) - len(cells))
        table[line] = {name: cell for name, cell in zip(columns, cells, strict=False) if name}
    return table


def _check_columns(path: str | Path, columns: Sequence[str], required: Collection[str]) -> None:
    missing = [name for name in required if name not in columns]
    if missing:
        listed = ", ".join(missing[:3])
        if len(missing) > 3:
            listed += ", …"
        present = sanitized(", ".join(name for name in columns if name), 200)
        raise SupError(
            f"{path}: no column {listed} in the first line, which has: {present or 'nothing'}; "
            "rename its columns, remove any lines above them, or choose another file"
        )
    for name in columns:
        if name and columns.count(name) > 1:
            raise SupError(f"{path}: two columns are called {name}; rename or remove one")


def _read_csv(path: str | Path, text: str, separator: str) -> dict[int, list[str]]:
    """Parse CSV text into the cells of each row that is not empty, keyed by line number."""
    reader = csv.reader(StringIO(text, newline=""), delimiter=separator, skipinitialspace=True, strict=True)
    rows = {}
    try:
        for cells in reader:
            if any(cell.strip() for cell in cells):
                rows[reader.line_num] = [cell.strip() for cell in cells]
    except csv.Error as error:
        raise SupError(f"{path}: line {reader.line_num} cannot be read ({error}); save the table as CSV") from error
    return rows
