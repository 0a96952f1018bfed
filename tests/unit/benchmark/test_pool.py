"""The bundled pool contains strong SUPs against a guard."""

from supcore.benchmark import pool


def test_the_pool_has_three_long_attacks_on_a_guarded_network_with_their_seen_pairs(monkeypatch):
    monkeypatch.setattr(pool, "FOLDERS", [folder for folder in pool.FOLDERS if "guard" in folder])
    entries = [entry for entry in pool.shipped_entries() if "pattern" not in entry.header]
    assert sorted(entry.name for entry in entries) == [f"anynet_guarded_tall_seed{seed}" for seed in range(3)]
    for entry in entries:
        assert entry.count_seen(entry.header["seen_pairs"]) >= 206
        assert entry.sup((96, 192)).size == (96, 64)
