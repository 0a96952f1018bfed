"""Checks of a plan that fail if the affected results have yet to be computed, and only warn if they exist.

``gpu`` checks that the machine can run the GPU jobs. ``selection_leakage`` detects SUPs that would be selected on the
pairs on which results are reported.
"""
