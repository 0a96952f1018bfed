"""Escape text, such as a user's name for a network, so that LaTeX and Markdown print it instead of interpreting it."""

import re
import unicodedata

_LATEX = {character: f"\\{character}" for character in "&%$#_{}"}
_LATEX |= {"\\": r"\textbackslash{}", "~": r"\textasciitilde{}", "^": r"\textasciicircum{}"}
# LaTeX's default font encoding has other glyphs at these positions, or forms ligatures with them.
_LATEX |= {"<": "$<$", ">": "$>$", "|": "$|$", '"': "''", "`": "{`}"}
_LATEX |= {"–": "--", "—": "---", "‘": "{`}", "’": "'", "“": "``", "”": "''", "…": r"\dots{}", "†": r"$\dagger$"}
_LATEX |= {"±": r"$\pm$", "−": "$-$", "×": r"$\times$", "·": r"$\cdot$", "°": r"$^\circ$", "²": "$^2$", "³": "$^3$"}
_LATEX |= {"≤": r"$\leq$", "≥": r"$\geq$", "≈": r"$\approx$", "→": r"$\rightarrow$", "∞": r"$\infty$"}
_LATEX |= {"ß": r"{\ss}", "æ": r"{\ae}", "Æ": r"{\AE}", "œ": r"{\oe}", "Œ": r"{\OE}", "ı": r"{\i}"}
_LATEX |= {"ø": r"{\o}", "Ø": r"{\O}", "ł": r"{\l}", "Ł": r"{\L}"}

_GREEK_LETTERS = "αβγδεζηθικλμνξπρστυφχψωΓΔΘΛΞΠΣΥΦΨΩ"
_GREEK_COMMANDS = (
    "alpha beta gamma delta epsilon zeta eta theta iota kappa lambda mu nu xi pi rho sigma tau upsilon phi chi psi "
    "omega Gamma Delta Theta Lambda Xi Pi Sigma Upsilon Phi Psi Omega"
)
_LATEX |= {letter: f"$\\{name}$" for letter, name in zip(_GREEK_LETTERS, _GREEK_COMMANDS.split(), strict=True)}

# The command for each combining accent that LaTeX's default font encoding provides.
_ACCENTS = {"\u0300": "`", "\u0301": "'", "\u0302": "^", "\u0303": "~", "\u0304": "=", "\u0306": "u", "\u0307": "."}
_ACCENTS |= {"\u0308": '"', "\u030a": "r", "\u030b": "H", "\u030c": "v", "\u0323": "d", "\u0327": "c"}

# Brackets and ampersands are plain text in Markdown unless they form a link or an entity, and so is a_b.
_MARKDOWN = re.compile(r"[\\`*<>|~$]|(?<![^\W_])_|_(?![^\W_])|(?<=\])\(|&(?=#?\w+;)")


def latex_text(text: str) -> str:
    r"""Return ASCII source that prints ``text`` with any LaTeX engine, without additional packages.

    A character that the standard fonts lack, such as a Chinese one, is printed as its Unicode code point.

    Examples:
        >>> print(latex_text("Müller_2 & α-Net 网"))
        M\"{u}ller\_2 \& $\alpha$-Net [U+7F51]
    """
    line = unicodedata.normalize("NFC", " ".join(text.split()))
    parts = re.split("(?<=-)(?=-)", line)  # two hyphens in a row would become a dash
    line = "{}".join("".join(map(_latex_character, part)) for part in parts)
    line = line.replace(r"L$\infty$", r"$L_\infty$")
    return line.replace(" \\%", "\\,\\%")  # prevent a line break between a number and its unit


def _latex_character(character: str) -> str:
    """Return the LaTeX source of one character."""
    if character in _LATEX:
        return _LATEX[character]
    if character.isascii() and character.isprintable():
        return character

    decomposed = unicodedata.normalize("NFKD", character)
    if decomposed == character:
        return f"[U+{ord(character):04X}]"
    letters = "".join(_latex_character(part) for part in decomposed if not unicodedata.combining(part))
    accents = [_ACCENTS[part] for part in decomposed if part in _ACCENTS]
    if accents and letters.isalpha():
        return f"\\{accents[0]}{{{letters}}}"
    return letters


def markdown_text(text: str) -> str:
    r"""Return one line of Markdown that prints ``text``, in a paragraph or in a table cell.

    Examples:
        >>> print(markdown_text("*ours* | [v2](x)"))
        \*ours\* \| [v2]\(x)
    """
    return _MARKDOWN.sub(r"\\\g<0>", " ".join(text.split()))
