"""The bundled pool contains the strongest SUPs against the guard."""

import pandas as pd

from supcore.benchmark import pool
from supcore.utils.files.package_files import SHIPPED


def test_the_pool_has_the_worst_sup_of_each_guarded_network_with_its_seen_pairs(monkeypatch):
    ranking = pd.read_csv(SHIPPED / "reference_results/guard/ranking.csv").query("metric == 'd1'")
    guarded = ranking[ranking["target"].str.endswith("_guarded")]
    worst = {f"{row.worst_source}_seed{row.worst_seed}" for row in guarded.itertuples()}
    worst |= {f"anynet_guarded_seed{seed}" for seed in range(3)}  # against the present guard

    monkeypatch.setattr(pool, "FOLDERS", [folder for folder in pool.FOLDERS if "/guard/" in folder])
    entries = [entry for entry in pool.shipped_entries() if "pattern" not in entry.header]
    assert sorted(entry.name for entry in entries) == sorted(worst)
    for entry in entries:
        assert entry.count_seen(entry.header["seen_pairs"]) >= 206
        assert entry.sup((96, 192)).size == (96, 64)
