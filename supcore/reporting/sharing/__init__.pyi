from .bundles import write_bundle
from .cards import card

__all__ = ["card", "write_bundle"]
