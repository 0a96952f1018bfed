"""Describe how the errors of a run were measured.

``facts`` derives the description from the configuration, with the help of ``frames`` and ``fallbacks``. ``recorded``
adds what only the finished jobs know, and ``table`` arranges both.
"""
