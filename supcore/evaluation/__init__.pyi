from .conditions import Condition, universal
from .metric_registry import METRICS, Metric
from .own_pairs import evaluate_pairs
from .published.released_sups import load_sup
from .study_job import StudyJob

__all__ = ["METRICS", "Condition", "Metric", "StudyJob", "evaluate_pairs", "load_sup", "universal"]
