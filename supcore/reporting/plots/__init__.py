"""Plotting: ``bars`` and ``curves`` draw errors, ``pictures`` draws SUPs and scenes, and ``style`` defines the look."""
