"""The commit of this code, also where Git distrusts the clone."""

import re

import pytest

from supcore.utils.files.package_files import SHIPPED
from supcore.utils.runtime import provenance

pytestmark = pytest.mark.skipif(not (SHIPPED / ".git").exists(), reason="this is no clone")


def test_a_clone_of_another_owner_has_its_commit(monkeypatch):
    own = provenance.git_commit()
    assert re.fullmatch(r"[0-9a-f]{40}(\+changes)?", own)
    monkeypatch.setenv("GIT_TEST_ASSUME_DIFFERENT_OWNER", "1")  # Git's own way to test this
    assert provenance.git_commit() == own


def test_a_warning_says_what_to_do_if_git_refuses_a_clone_of_another_owner(monkeypatch, caplog, tmp_path):
    """Versions before 2.38 ignore which folder is trusted; here, that is another one."""
    monkeypatch.setenv("GIT_TEST_ASSUME_DIFFERENT_OWNER", "1")
    (tmp_path / ".git").mkdir()
    monkeypatch.setattr(provenance, "SHIPPED", tmp_path)
    provenance._warn_of_owner.cache_clear()
    assert provenance.git_commit() is None
    assert provenance.git_commit() is None
    (line,) = caplog.messages
    assert "belongs to another user" in line
    assert "git config --global --add safe.directory" in line
