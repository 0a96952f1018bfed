"""The files in ``config/`` describe themselves, and the reference-style links of its README resolve."""

import re

from tests.configurations import REPOSITORY
from tests.docs.test_links import anchors

FOLDER = REPOSITORY / "config"
PAGE = (FOLDER / "README.md").read_text(encoding="utf-8")
LINK_DEFINITION = re.compile(r"^\[([\w-]+)\]: ([^#\s]+)#?(\S*)$", re.MULTILINE)


def link_targets(page):
    """The file and the anchor of each link that a page defines, by its label."""
    definitions = LINK_DEFINITION.findall(page.read_text(encoding="utf-8"))
    return {label: ((page.parent / file).resolve(), anchor) for label, file, anchor in definitions}


def test_every_configuration_begins_with_its_purpose():
    files = [file for file in FOLDER.rglob("*.yaml") if file.name != "config.schema.yaml"]
    assert [file for file in files if not file.read_text(encoding="utf-8").startswith("# ")] == []


def test_the_defined_links_resolve():
    targets = link_targets(FOLDER / "README.md")
    assert set(targets) == set(re.findall(r"\]\[([\w-]+)\]", PAGE))
    for file, anchor in targets.values():
        assert anchor in {"", *anchors(file)}
    # The site includes the page from another folder. Its later definitions take precedence there.
    assert link_targets(REPOSITORY / "docs/reference/configuration.md") == targets
