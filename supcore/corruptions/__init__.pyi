from .apply import corrupt, corrupt_pair
from .registry import CORRUPTIONS, GROUPS, Corruption, chosen_corruptions, find_corruption

__all__ = ["CORRUPTIONS", "GROUPS", "Corruption", "chosen_corruptions", "corrupt", "corrupt_pair", "find_corruption"]
