"""Checks of a plan whose findings are errors or warnings, depending on what a run has to compute."""
