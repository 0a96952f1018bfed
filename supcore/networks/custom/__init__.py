"""Support for a user's own network: a subclass of ``StereoNetwork``, or any module that accepts two images.

``builders`` imports and calls the class or function that a network name refers to. ``module_network`` wraps a plain
``nn.Module``, whose conventions ``module_probe`` auto-detects. ``repositories``, ``cuda``, ``eager`` and
``environment`` let such code run unmodified. ``declared_options`` reads the option names without running the code.
"""
