"""Links between pages lead to a page and a heading, references to the library to a name that exists.

``make docs`` checks the same in the site, but needs its own environment and does not see README.
"""

import pkgutil
import re

import pytest

from tests.docs.blocks import PAGES, REPOSITORY

ALL = [
    *PAGES,
    REPOSITORY / "CONTRIBUTING.md",
    REPOSITORY / "CHANGELOG.md",
    REPOSITORY / "resources/README.md",
    *sorted(REPOSITORY.glob("reference_results/**/README.md")),
]


def text_of(page):
    """Its text with that of included pages, without code blocks."""
    text = page.read_text(encoding="utf-8")
    text = re.sub(r'^--8<-- "(.+\.md)"$', lambda m: text_of(REPOSITORY / m[1]), text, flags=re.MULTILINE)
    return re.sub(r"^( *)```.*?^\1```$", "", text, flags=re.MULTILINE | re.DOTALL)


def anchors(page):
    """What the site calls its headings."""
    headings = re.findall(r"^#+ (.+)$", text_of(page), re.MULTILINE)
    named = {re.sub(r"[-\s]+", "-", re.sub(r"[^\w\s-]", "", heading).strip().lower()) for heading in headings}
    return named | set(re.findall(r'<a id="([\w-]+)">', text_of(page)))


@pytest.mark.parametrize("page", ALL, ids=lambda page: str(page.relative_to(REPOSITORY)))
def test_links_of_a_page_lead_somewhere(page):
    broken = []
    for target, _, anchor in re.findall(r"\]\((?!\w+:)([^)#\s]*)(#?)([^)\s]*)\)", text_of(page)):
        file = page.parent / target if target else page
        if not file.exists() or (anchor and anchor not in anchors(file)):
            broken.append(f"{target}#{anchor}")
    names = re.findall(r"(?:^::: |\]\[)(supcore[\w.]*)", text_of(page), re.MULTILINE)
    assert broken + [name for name in names if not exists(name)] == []


def exists(name):
    try:
        return pkgutil.resolve_name(name) is not None
    except ImportError, AttributeError:
        return False
