from . import summary

__all__ = ["summary"]
