"""Attacks on stereo networks.

``sup/`` contains the paper's universal attack, ``stripe/`` a gradient-free universal attack, and ``image_specific/``
the attacks that perturb each pair separately. Start reading at ``sup/universal.py``. These packages share the modules
``options``, ``attacked_networks``, ``batch_size``, ``crops`` and ``search_utils``. ``screening`` compares many
candidate perturbations on a few pairs.
"""

import lazy_loader

__getattr__, __dir__, __all__ = lazy_loader.attach_stub(__name__, __file__)
