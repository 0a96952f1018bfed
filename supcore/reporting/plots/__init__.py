"""Plotting: ``bars`` and ``curves`` draw errors, ``pictures`` draws SUPs and scenes, and ``style`` defines the look."""

import lazy_loader

__getattr__, __dir__, __all__ = lazy_loader.attach_stub(__name__, __file__)
