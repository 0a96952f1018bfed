"""Stereo networks, which map pairs of N×3×H×W images in [0, 1] to disparity in pixels.

``base`` defines the base class, ``options`` the option classes, and ``registry`` the network names. Implementations are
in ``architectures/`` (built in), ``zoo/`` (other packages), ``external`` (external programs), ``custom/`` (a user's
code) and ``onnx/`` (ONNX files). For the last two, ``autodetect/`` auto-detects the input and output conventions.
``loading/`` builds a network and loads its weights, and ``acceleration/`` speeds it up. ``layers/`` and ``fast/``
contain components that the architectures share, and ``guard/`` protects any network against perturbations.
``third_party``, ``determinism`` and ``output_checks`` protect against side effects of code outside supcore.
"""

import lazy_loader

__getattr__, __dir__, __all__ = lazy_loader.attach_stub(__name__, __file__)
