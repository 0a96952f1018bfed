"""The HTML pages of a run and of a leaderboard. ``rendering`` fills in the Jinja templates in this folder."""
