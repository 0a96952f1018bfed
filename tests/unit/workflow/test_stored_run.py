"""A stored run compresses large SUPs, and restores their exact bytes."""

from pathlib import Path

import pytest
import torch

from supcore.perturbation import StereoPerturbation
from supcore.perturbation.compact import Wave
from supcore.utils.cache.hashing import HashCache
from supcore.utils.cache.kind import Kind
from supcore.utils.cache.restore import in_stored_runs
from supcore.utils.cache.result import Result
from supcore.utils.files import sha256, write_json
from supcore.utils.files.compressed import is_compressed
from supcore.workflow.stored_run import StoredRun

SUP = "sups/mine/demo/full_eps0.02/seed0/sup.safetensors"
SOFT_STRIPES = Wave(down=0.25, across=0.125, shift=0.25, amplitude=0.7, is_smooth=True)
TILES = {
    "soft stripes": SOFT_STRIPES.tiles((256, 64), 0.02),
    "small": SOFT_STRIPES.tiles((64, 64), 0.02),
    "noise": 0.02 * torch.rand(2, 3, 256, 64, generator=torch.Generator().manual_seed(0)),
}


@pytest.mark.parametrize(("name", "is_smaller"), [("soft stripes", True), ("small", False), ("noise", False)])
def test_a_stored_sup_is_loadable_and_is_restored_byte_for_byte(tmp_path, monkeypatch, name, is_smaller):
    monkeypatch.chdir(tmp_path)
    original = Path("theirs", SUP)
    left, right = TILES[name]
    StereoPerturbation.from_tiles(left, right, (256, 640), 0.02).save(original)
    write_json(original.with_suffix(".json"), {})
    stored = StoredRun({"experiment": "tiny", "downloads": "downloads", "datasets": {}}, "theirs", "theirs")
    stored.write([])
    assert is_compressed(stored.folder / SUP) == is_smaller
    assert StereoPerturbation.load(stored.folder / SUP).right.equal(right)

    restored = Path("ours", SUP)
    outputs = {"sup": [str(restored)], "provenance": [str(restored.with_suffix(".json"))]}
    result = Result(Kind(), "train_sup", {}, {}, {}, outputs)
    (copy,) = in_stored_runs(result, {"ours": [stored.folder]})
    assert result.output_hashes(HashCache(), copy.places) == {"sup": [sha256(original)]}
    copy.take(result, None)
    assert restored.read_bytes() == original.read_bytes()


def test_storing_again_removes_the_results_that_the_run_no_longer_has(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for folder, path in ("first", SUP), ("second", SUP.replace("eps0.02", "eps0.01")):
        StereoPerturbation((8, 8), (8, 8), 0.02).save(Path(folder, path))
        stored = StoredRun({"experiment": "tiny", "downloads": "downloads", "datasets": {}}, folder, folder)
        stored.write([])
        (stored.folder / "notes.txt").touch()
    assert [each.name for each in stored.folder.glob("sups/*/*/*")] == ["full_eps0.01"]
    assert (stored.folder / path).is_file()
