"""Share results as model cards (``cards``) or archives (``bundles``)."""

from typing import TYPE_CHECKING

from supcore.utils.imports import lazy_names

if TYPE_CHECKING:
    from supcore.reporting.sharing.bundles import write_bundle
    from supcore.reporting.sharing.cards import card

__all__ = ["card", "write_bundle"]

__getattr__ = lazy_names(__name__)
