from .image_specific.per_image import PerImageAttack
from .options import PER_IMAGE_ATTACKS, Goal, PerImageOptions, SupOptions
from .stripe.stripe_search import StripeSearch
from .sup.make_sup import make_sup
from .sup.optimization import SupResult, optimize_sup
from .sup.two_stages import TwoStageAttack
from .sup.universal import UniversalAttack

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
