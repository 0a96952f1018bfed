"""Stereo pairs: finding, reading, caching, augmenting and rendering them.

``indexing`` finds the pairs of a dataset in one of the ``layouts/``, a ``manifest`` lists the pairs, and ``dataset``
reads them with ``image_io``. ``synthetic/`` renders scenes, and ``download/`` obtains published files and datasets.
Invalid files and options raise a :class:`~supcore.errors.SupError` that states the file and the remedy.
"""

import lazy_loader

__getattr__, __dir__, __all__ = lazy_loader.attach_stub(__name__, __file__)
