from . import bars, curves, style

__all__ = ["bars", "curves", "style"]
