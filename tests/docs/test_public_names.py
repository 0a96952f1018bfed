"""The names that the manual shows are promised to users, so none of them changes by accident."""

from tests.docs.public_names import LIST, listed_lines


def test_the_list_matches_the_manual_and_the_code():
    advice = "add an upgrade step to CHANGELOG.md for each removal, and run python -m tests.docs.public_names"
    assert listed_lines() == LIST.read_text(encoding="utf-8").splitlines(), advice
