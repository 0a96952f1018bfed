"""The columns and titles that identify an attack, which :mod:`supcore.reporting` provides to studies."""

from supcore.evaluation.columns import ATTACK, SETTING
from supcore.evaluation.display_names import attack_title, attack_words, ordered

__all__ = ["ATTACK", "SETTING", "attack_title", "attack_words", "ordered"]
