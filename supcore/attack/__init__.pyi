from .image_specific.per_image import PerImageAttack
from .options import PER_IMAGE_ATTACKS, Goal, PerImageOptions, SupOptions
from .stripe.resumable_search import search_stripes
from .sup.make_sup import make_sup
from .sup.optimization import SupResult, optimize_sup
from .sup.universal import UniversalAttack

__all__ = [
    "PER_IMAGE_ATTACKS",
    "Goal",
    "PerImageAttack",
    "PerImageOptions",
    "SupOptions",
    "SupResult",
    "UniversalAttack",
    "make_sup",
    "optimize_sup",
    "search_stripes",
]
