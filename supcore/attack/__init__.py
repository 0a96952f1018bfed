"""Attacks on stereo networks.

``sup/`` contains the paper's universal attack, ``stripe/`` a gradient-free universal attack, and ``image_specific/``
the attacks that perturb each pair separately. Start reading at ``sup/universal.py``. These packages share the modules
``options``, ``attacked_networks``, ``batch_size``, ``crops`` and ``search_utils``. ``screening`` compares many
candidate perturbations on a few pairs.
"""

import lazy_loader

_attribute, __dir__, __all__ = lazy_loader.attach_stub(__name__, __file__)

_REPLACEMENTS = {"StripeSearch": "search_stripes", "TwoStageAttack": "make_sup"}


def __getattr__(name: str) -> object:
    if name in _REPLACEMENTS:  # an import statement would replace the message of an AttributeError
        raise ImportError(f"{name} was removed; use supcore.attack.{_REPLACEMENTS[name]}, or supcore 0.14.0")
    return _attribute(name)
