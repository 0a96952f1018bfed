"""Validate user input. Checks raise an error with a remedy, or report an implausibility that the user can override.

Start with ``plausibility``, which reports failed plausibility checks. ``options`` and ``schema_violations`` validate
settings, ``limits`` bounds their size, ``inputs`` validates tensors, and ``correspondence`` tests whether two views and
a disparity map agree.
"""
