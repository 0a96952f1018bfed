"""What the workflow's result types make of recorded settings."""

import json

import pytest

from supcore.utils.cache.hashing import HashCache
from supcore.utils.cache.restore import Copy
from supcore.utils.cache.result import Result
from supcore.workflow.fingerprints.kinds import kind


@pytest.mark.parametrize(
    ("before", "now", "is_stored", "is_current"),
    [("cpu", "cpu", False, False), ("cuda", "cuda", False, True), ("cpu", "cuda", True, True)],
)
def test_the_batch_of_an_evaluation_counts_only_for_own_results_on_a_cpu(tmp_path, before, now, is_stored, is_current):
    record = tmp_path / "clean.json"
    settings = {"device": before, "batch": 4, "wildcards": {}}
    record.write_text(json.dumps({"fingerprint": {"settings": settings, "inputs": {}}}))
    outputs = {"records": [str(tmp_path / "clean.csv")], "provenance": [str(record)]}
    result = Result(kind("errors"), "evaluate_clean", {}, {"settings": {"device": now, "batch": 8}}, {}, outputs)
    hashes = HashCache(may_write=False)
    copy = Copy(tmp_path, {path: path for path in (str(record), result.name)}, is_foreign=is_stored)
    assert (result.changes(*copy.records(result, result.present(hashes), hashes), hashes) == []) == is_current
