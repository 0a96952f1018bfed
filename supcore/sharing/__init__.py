"""Share results as model cards (``cards``), archives (``bundles``) or reusable stored runs (``stored_run``)."""

from typing import TYPE_CHECKING

from supcore.imports import lazy_names

if TYPE_CHECKING:
    from supcore.sharing.bundles import write_bundle
    from supcore.sharing.cards import card

__all__ = ["card", "write_bundle"]

__getattr__ = lazy_names(__name__)
