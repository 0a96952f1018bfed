"""A result is stale exactly if a corrected fault has affected it."""

import pytest

from supcore.utils.cache.record import Record
from supcore.utils.files import write_json
from supcore.workflow.kinds.corrections import mark_corrected_faults


@pytest.mark.parametrize(
    ("release", "device", "architecture", "rule", "is_affected"),
    [
        ("0.14.0", "cuda", "mccnn", "train_sup", True),
        ("0.9.0", "cuda", "raft_stereo_realtime", "sup_train_sup", True),
        ("0.15.0", "cuda", "mccnn", "train_sup", False),
        ("0.14.0", "cpu", "mccnn", "train_sup", False),
        ("0.14.0", "cuda", "raft_small", "train_sup", False),
        ("0.14.0", "cuda", "mccnn", "search_stripes", False),
    ],
)
def test_only_sups_with_wrong_gradients_are_stale(tmp_path, release, device, architecture, rule, is_affected):
    networks = [{"architecture": name, "options": {}, "precision": "float32"} for name in ("psmnet", architecture)]
    settings = {"rule": rule, "params": {"networks": networks}}
    write_json(
        tmp_path / "sup.json", {"versions": {"supcore": release}, "device": {"type": device}, "settings": settings}
    )
    record, accepted = Record({}, {}), Record({}, {}, touched=True)
    mark_corrected_faults(record, tmp_path / "sup.json")
    mark_corrected_faults(accepted, tmp_path / "sup.json")
    assert (bool(record.settings), accepted.settings) == (is_affected, {})
