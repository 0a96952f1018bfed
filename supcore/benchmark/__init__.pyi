from .runner import benchmark

__all__ = ["benchmark"]
