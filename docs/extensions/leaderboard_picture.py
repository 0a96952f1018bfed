"""Draw the open leaderboard, docs/images/leaderboard.png, for ``make result-tables``."""

from docs.extensions.stored_runs import REPOSITORY, STORED
from supcore.reporting.leaderboards.merging import merged_leaderboard
from supcore.reporting.leaderboards.picture import bars_from_clean_to_worst
from supcore.reporting.plots.style import STYLE, save_figure

if __name__ == "__main__":
    STYLE["savefig.dpi"] = 200
    rows = merged_leaderboard([STORED / "benchmark/open_data.json"])
    save_figure(bars_from_clean_to_worst(rows), [REPOSITORY / "docs/images/leaderboard.png"])
