"""Attacks on stereo networks."""

from typing import TYPE_CHECKING

from supcore.attack.options import PER_IMAGE_ATTACKS, Goal, PerImageOptions, SupOptions
from supcore.imports import lazy_names

if TYPE_CHECKING:
    from supcore.attack.optimization import SupResult, optimize_sup
    from supcore.attack.per_image import PerImageAttack
    from supcore.attack.stripe_search import StripeSearch
    from supcore.attack.two_stages import TwoStageAttack
    from supcore.attack.universal import UniversalAttack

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
    "optimize_sup",
]

__getattr__ = lazy_names(__name__)
