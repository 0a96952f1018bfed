"""Layers that several network families share.

In the order of a forward pass, the general modules are ``blocks`` and ``residual_features``, ``cost_volume``,
``regression`` and ``losses``. ``deformed`` makes the convolutions of a trained network deformable. The other modules
serve one network family each.
"""
