"""``config/README.md`` describes every entry of its folder, and its reference-style links resolve."""

import re

from tests.configurations import REPOSITORY
from tests.docs.test_links import anchors

FOLDER = REPOSITORY / "config"
PAGE = (FOLDER / "README.md").read_text(encoding="utf-8")
LINK_DEFINITION = re.compile(r"^\[([\w-]+)\]: ([^#\s]+)#?(\S*)$", re.MULTILINE)


def rows(heading):
    """The rows of the table whose first column has this heading, as ``{name: [other cells]}``."""
    table = re.search(rf"^\| {heading} \|.*\n\|[-|]+\n((?:\|.*\n)+)", PAGE, re.MULTILINE)[1]
    cells = [line.strip("| ").split(" | ") for line in table.splitlines()]
    return {name.strip("`"): others for name, *others in cells}


def entries(folder):
    """The visible entries of a folder, relative to ``config/``. The names of folders end in a slash."""
    paths = [path for path in folder.iterdir() if not path.name.startswith(".")]
    return {path.relative_to(FOLDER).as_posix() + ("/" if path.is_dir() else "") for path in paths}


def link_targets(page):
    """The file and the anchor of each link that a page defines, by its label."""
    definitions = LINK_DEFINITION.findall(page.read_text(encoding="utf-8"))
    return {label: ((page.parent / file).resolve(), anchor) for label, file, anchor in definitions}


def test_every_entry_of_the_folder_is_described():
    assert set(rows("file")) == entries(FOLDER)
    named_after_a_file = {f"overlays/{path.stem}/" for path in FOLDER.glob("*.yaml")} | {"overlays/demo/"}
    assert set(rows("folder")) == entries(FOLDER / "overlays") - named_after_a_file


def test_the_defined_links_resolve():
    targets = link_targets(FOLDER / "README.md")
    assert set(targets) == set(re.findall(r"\]\[([\w-]+)\]", PAGE))
    for file, anchor in targets.values():
        assert anchor in {"", *anchors(file)}
    # The site includes the page from another folder. Its later definitions take precedence there.
    assert link_targets(REPOSITORY / "docs/reference/configuration.md") == targets
