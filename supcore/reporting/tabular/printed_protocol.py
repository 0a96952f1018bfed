"""Print the protocol of a run after its tables, in Markdown or LaTeX."""

import zlib
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass

from supcore.reporting.tabular.escaping import latex_text, markdown_text
from supcore.reporting.tabular.printed_tables import is_latex

Row = dict[str, str]  # the text of each column

_BEGIN_ROW = r"\smallskip\noindent{\footnotesize\begin{tabular}{@{}p{0.22\linewidth}@{~~}p{0.74\linewidth}@{}}"


@dataclass(frozen=True)
class Protocol:
    """A paragraph of plain text, and tables of plain text by their titles."""

    paragraph: str
    rows: Mapping[str, Sequence[Row]]

    def tables(self) -> Iterator[tuple[str, list[str], list[list[str]]]]:
        """Yield the title, the headings and the cells of each table that has rows, without its empty columns."""
        for title, rows in self.rows.items():
            if not rows:
                continue
            headings = [heading for heading in rows[0] if _is_filled(heading, rows)]
            cells = []
            for row in rows:
                cells.append([row[heading] for heading in headings])
            yield title, headings, cells


def _is_filled(heading: str, rows: Sequence[Row]) -> bool:
    return any(row[heading] for row in rows)


def with_protocol(document: str, protocol: Protocol | None) -> str:
    """Append the protocol to a document of tables in LaTeX or Markdown."""
    if protocol is None or not document.strip():
        return document
    if not is_latex(document):
        return f"{document}\n## Protocol\n\n{_markdown(protocol)}\n"

    # Several files of one run end with the protocol. A paper that includes more than one prints it only once.
    text = _latex(protocol)
    seen = f"\\csname supcore@protocol@{zlib.crc32(text.encode()):x}\\endcsname"
    return f"{document}\n\\expandafter\\ifx{seen}\\relax\\expandafter\\gdef{seen}{{}}%\n{text}\n\\fi\n"


def _markdown(protocol: Protocol) -> str:
    parts = [markdown_text(protocol.paragraph)]
    for title, headings, rows in protocol.tables():
        lines = [f"| {' | '.join(map(markdown_text, cells))} |" for cells in (headings, *rows)]
        lines.insert(1, f"|{'---|' * len(headings)}")
        parts += [f"### {title}", "\n".join(lines)]
    return "\n\n".join(parts)


def _latex(protocol: Protocol) -> str:
    """A page is too narrow for all columns, so they share one. Each row is a table, so that pages can break."""
    parts = [f"\\paragraph{{Protocol.}}\n{latex_text(protocol.paragraph)}"]
    for title, headings, rows in protocol.tables():
        parts.append(f"\\medskip\\noindent\\textbf{{{title}}}")
        for name, *cells in rows:
            filled = [map(latex_text, entry) for entry in zip(headings[1:], cells, strict=True) if entry[1]]
            entries = " ".join(f"\\emph{{{heading}:}} {cell}." for heading, cell in filled)
            parts.append(f"{_BEGIN_ROW}\n\\raggedright {latex_text(name)} &\n{entries}\n\\end{{tabular}}}}")
    return "\n\n".join(parts)
