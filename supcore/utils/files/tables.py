"""Read text tables and lists in the various formats that editors and spreadsheets produce."""

import csv
import math
import re
from collections.abc import Collection, Sequence
from contextlib import suppress
from functools import cached_property
from io import StringIO
from json import detect_encoding
from pathlib import Path

from supcore.errors import SupError, file_errors, sanitized
from supcore.utils.files import require_regular

LARGEST = 256 * 2**20  # bytes; enough for a table of a million pairs
_SEPARATORS = {",": "commas", ";": "semicolons", "\t": "tabs", " ": "spaces"}
_LATEST_HEADING = 10  # the number of non-empty lines that are searched for the header
_FILE_SUFFIX = re.compile(r"\.[a-z]\w*$")

_MISSING = {"", "-", "–", "—", "n/a", "na", "nan", "none", "null"}
_COUNTS = ("n_images", "training_samples", "seed", "step")  # columns that must contain integers
# A number whose commas or points may be thousands separators: 4,370 or 1.234.567 or 1,234.5. The groups capture the
# thousands separator and, if present, the decimal separator.
_GROUPED = re.compile(r"[-+]?[1-9]\d{0,2}([.,])\d{3}(?:\1\d{3})*(?:(?!\1)([.,])\d+)?")
# A number whose comma or point must be a decimal separator: 30,5 or 0.125 or 3,1416. The group captures the separator.
_DECIMAL = re.compile(r"[-+]?(?:0?|\d+(?=[.,](?:\d\d?|\d{4,})$))([.,])\d+")


# ---- text ------------------------------------------------------------------------------------------------------------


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

    with suppress(UnicodeDecodeError):
        text = content.decode(detect_encoding(content))
        if "\0" not in text:
            return text
    raise SupError(f"{path}: is not a text file in UTF-8; save it again, in a spreadsheet as 'CSV UTF-8'")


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


# ---- tables ----------------------------------------------------------------------------------------------------------


class Table(dict[int, dict[str, str]]):
    """The rows of a table, keyed by line number. Each row maps lowercase column names to cells.

    Args:
        path: path of the file, for messages.
        separator: the character between the cells.
    """

    def __init__(self, path: str | Path, separator: str) -> None:
        super().__init__()
        self.path = path
        self.separator = separator

    def number(self, line: int, column: str) -> float | None:
        """Parse the number in a cell, accepting common locale formats. Return None for an empty or "n/a" cell.

        Raises:
            SupError: the cell is not a number, or its comma or point could be a thousands or a decimal separator.
        """
        cell = self[line][column]
        if cell.lower() in _MISSING:
            return None

        # Remove spaces and apostrophes that serve as thousands separators.
        without_spaces = re.sub("(?<=[0-9])[ '’\xa0\u202f](?=[0-9]{3})", "", cell)
        is_count = column in _COUNTS
        with suppress(ValueError):
            number = float(self._with_decimal_point(without_spaces))
            if math.isfinite(number) and (number.is_integer() or not is_count):
                return number

        expected = "a whole number without separators" if is_count else "a number with a decimal point"
        raise SupError(f"{self.path}: line {line}: {column} is {cell!r}; write {expected}")

    def _with_decimal_point(self, number: str) -> str:
        """Convert a number to Python syntax, or return an empty string if its comma or point is ambiguous."""
        grouped = _GROUPED.fullmatch(number)
        if grouped is None:
            return number.replace(",", ".")

        sign, decimal_sign = grouped.groups()
        if decimal_sign or number.count(sign) > 1:
            return number.replace(sign, "").replace(",", ".")

        # A single separator before three digits, as in 4,370, is ambiguous. Infer its meaning from the other cells.
        decimal_signs = self._decimal_signs
        if len(decimal_signs) > 1:
            return ""
        if not decimal_signs and sign == self.separator:
            return ""
        if decimal_signs and sign not in decimal_signs:
            return number.replace(sign, "")
        return number.replace(",", ".")

    @cached_property
    def _decimal_signs(self) -> set[str]:
        """The decimal separators that the table uses in unambiguous numbers, such as 30,5 and 0.125."""
        signs = set()
        for row in self.values():
            for cell in row.values():
                decimal = _DECIMAL.fullmatch(cell)
                if decimal:
                    signs.add(decimal[1])
        return signs


def read_rows(path: str | Path, required: Collection[str], files: Sequence[str] = ()) -> Table:
    """Read a table from a CSV file or a similar text file.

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
    lines = [line for line in text.splitlines() if line.strip(" ,;\t")]
    columns, separator = _find_columns(lines, required)
    has_names = True

    # If no required column was found, the file may be a headerless list whose first line contains file paths.
    if files and not any(name in columns for name in required):
        separator_of_files = _separator_of_files(lines, len(required))
        if separator_of_files:
            separator = separator_of_files
            columns = list(files[: len(_split(lines[0], separator))])
            has_names = False
    _check_columns(path, columns, required)

    table = Table(path, separator)
    is_below_names = not has_names
    for line, cells in _read_csv(path, text, separator):
        if not is_below_names:
            is_below_names = [cell.lower() for cell in cells] == columns
            continue
        if not any(cells):
            continue
        if any(cells[len(columns) :]):
            kind = _SEPARATORS[separator]
            raise SupError(f"{path}: line {line} has more cells than there are columns; put text with {kind} in quotes")
        cells += [""] * (len(columns) - len(cells))
        table[line] = {name: cell for name, cell in zip(columns, cells, strict=False) if name}
    if not is_below_names:
        raise SupError(f"{path}: the names of its columns are not on a line of their own; save the table as CSV")
    return table


def _find_columns(lines: Sequence[str], required: Collection[str]) -> tuple[list[str], str]:
    """Find the header line, and return its column names and its separator.

    Exported tables may have a title or a line such as ``sep=;`` above the header. Therefore, the combination of line
    and separator that yields the most required column names is used.
    """
    best_columns: list[str] = []
    best_separator = ","
    most_required = -1
    for line in lines[:_LATEST_HEADING]:
        for separator in _SEPARATORS:
            if separator == " " and re.search("[,;\t]", line):
                continue  # this line has another separator, so its spaces are part of the column names
            columns = _split(line, separator)
            required_count = len(set(required) & set(columns))
            if required_count > most_required:
                best_columns = columns
                best_separator = separator
                most_required = required_count
    return best_columns, best_separator


def _separator_of_files(lines: Sequence[str], fewest: int) -> str | None:
    """Return the separator that splits the first line into at least ``fewest`` file names, or None if none does."""
    if not lines:
        return None
    for separator in _SEPARATORS:
        cells = _split(lines[0].rstrip(" ,;\t"), separator)
        if len(cells) >= fewest and all(_FILE_SUFFIX.search(cell) for cell in cells):
            return separator
    return None


def _split(line: str, separator: str) -> list[str]:
    beginning = line[:100_000]  # the csv module rejects very long cells, and headers are never that long
    reader = csv.reader([beginning], delimiter=separator, skipinitialspace=True)
    return [cell.strip().lower() for cell in next(reader, [])]


def _check_columns(path: str | Path, columns: Sequence[str], required: Collection[str]) -> None:
    missing = [name for name in required if name not in columns]
    if missing:
        listed = ", ".join(missing[:3])
        if len(missing) > 3:
            listed += ", …"
        present = sanitized(", ".join(name for name in columns if name), 200)
        raise SupError(
            f"{path}: no column {listed} in the first line, which has: {present or 'nothing'}; "
            "rename its columns, or choose another file"
        )
    for name in columns:
        if name and columns.count(name) > 1:
            raise SupError(f"{path}: two columns are called {name}; rename or remove one")


def _read_csv(path: str | Path, text: str, separator: str) -> list[tuple[int, list[str]]]:
    """Parse CSV text into a list of (line number, cells) tuples."""
    reader = csv.reader(StringIO(text, newline=""), delimiter=separator, skipinitialspace=True, strict=True)
    rows = []
    try:
        for cells in reader:
            rows.append((reader.line_num, [cell.strip() for cell in cells]))
    except csv.Error as error:
        raise SupError(f"{path}: line {reader.line_num} cannot be read ({error}); save the table as CSV") from error
    return rows
