"""A user's own network: a subclass of ``StereoNetwork``, or any module of two images.

``builders`` imports and calls what a name points to. ``module_network`` wraps a plain module, whose conventions
``module_probe`` finds. ``repositories``, ``cuda``, ``_eager`` and ``surroundings`` let such code run as it is.
``declared_options`` reads its options without running it.
"""
