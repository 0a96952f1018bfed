"""Networks of the optional package ``stereo-matching``, with gradients.

``stereo_matching`` defines one class per network. The other modules replace parts of the package that cannot be used
unchanged.
"""
