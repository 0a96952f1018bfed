"""Attacks on stereo networks.

``sup/`` contains the paper's universal attack, ``stripe/`` a gradient-free universal attack, and ``image_specific/``
the attacks that perturb each pair separately. Start reading at ``sup/universal.py``. These packages share the modules
``options``, ``attacked_networks``, ``batch_size``, ``crops`` and ``search_utils``. ``screening`` compares many
candidate perturbations on a few pairs.
"""

from typing import TYPE_CHECKING

from supcore.attack.options import PER_IMAGE_ATTACKS, Goal, PerImageOptions, SupOptions
from supcore.utils.imports import lazy_names

if TYPE_CHECKING:
    from supcore.attack.image_specific.per_image import PerImageAttack
    from supcore.attack.stripe.stripe_search import StripeSearch
    from supcore.attack.sup.make_sup import make_sup
    from supcore.attack.sup.optimization import SupResult, optimize_sup
    from supcore.attack.sup.two_stages import TwoStageAttack
    from supcore.attack.sup.universal import UniversalAttack

__all__ = [
    "PER_IMAGE_ATTACKS",
    "Goal",
    "PerImageAttack",
    "PerImageOptions",
    "StripeSearch",
    "SupOptions",
    "SupResult",
    "TwoStageAttack",
    "UniversalAttack",
    "make_sup",
    "optimize_sup",
]

__getattr__ = lazy_names(__name__)
