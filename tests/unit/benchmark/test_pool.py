"""The bundled pool contains the strongest SUPs against the guard."""

from supcore.benchmark import pool
from supcore.utils.files.package_files import SHIPPED


def test_the_pool_has_every_long_attack_on_a_guarded_network_with_its_seen_pairs(monkeypatch):
    files = SHIPPED.glob("reference_results/guard/run/sups/*_guarded_tall/*/*/*/sup.safetensors")
    stored = [f"{file.parts[-5]}_{file.parent.name}" for file in files]
    assert len(stored) >= 3

    monkeypatch.setattr(pool, "FOLDERS", [folder for folder in pool.FOLDERS if "/guard/" in folder])
    entries = [entry for entry in pool.shipped_entries() if "pattern" not in entry.header]
    assert sorted(entry.name for entry in entries) == sorted(stored)
    for entry in entries:
        assert entry.count_seen(entry.header["seen_pairs"]) >= 206
        assert entry.sup((96, 192)).size == (96, 64)
