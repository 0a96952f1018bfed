"""A job writes one figure per network, and the list of networks changes."""

from dataclasses import replace
from pathlib import Path

import pytest

from supcore.utils.cache.hashing import HashCache
from supcore.utils.cache.kind import Kind
from supcore.utils.cache.record import hashes_by_path
from supcore.utils.cache.result import Result


@pytest.fixture(autouse=True)
def _figures(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for network in "abc":
        Path(network).write_text(network)


def described(networks):
    result = Result(Kind(), "draw", {}, {"networks": networks}, {}, {"figures": list(networks)})
    contents = HashCache()
    return result, replace(result.present(contents), outputs=result.output_hashes(contents))


def altered(recorded, networks):
    result, present = described(networks)
    return [change.words[0] for change in result.changes(recorded, present, HashCache()) if change.is_damage]


@pytest.mark.parametrize("networks", ["axbc", "xabc", "ac", "bc", "cab", "xab"])
def test_only_an_edited_figure_is_reported_as_altered(networks):
    _, recorded = described("abc")
    assert altered(recorded, networks) == []
    Path(networks[-1]).write_text("edited")
    assert altered(recorded, networks) == [networks[-1]]


def test_a_figure_left_from_an_earlier_run_is_not_altered():
    _, recorded = described("ac")
    assert altered(recorded, "abc") == []


def test_swapped_files_of_a_current_result_are_altered():
    _, recorded = described("abc")
    Path("a").write_text("b")
    Path("b").write_text("a")
    assert altered(recorded, "abc") == ["a", "b"]


def test_later_results_are_not_judged_by_the_hash_of_another_figure():
    _, recorded = described("ac")
    assert hashes_by_path({"figures": ["a", "b", "c"]}, recorded.outputs) == {}
