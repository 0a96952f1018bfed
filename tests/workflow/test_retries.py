"""A failed job is tried again, but not one whose GPU is too small for it. No GPU is needed here."""

import pytest

pytestmark = pytest.mark.workflow

# It notes the process of each prediction, and fails as on a GPU.
NETWORK = """
import os
import torch
from examples.own_network import TinyCorrelation, TinyCorrelationOptions as FailingOptions

class Failing(TinyCorrelation):
    def estimate(self, left, right, **options):
        with open("predictions", "a") as file:
            print(os.getpid(), file=file)
        raise {error}
"""


@pytest.mark.parametrize(
    ("error", "attempts"),
    [('torch.OutOfMemoryError("CUDA out of memory.")', 1), ('OSError("unreachable")', 2)],
)
def test_on_one_machine_a_full_gpu_ends_a_job(workspace, error, attempts):
    (workspace.folder / "failing.py").write_text(NETWORK.format(error=error))
    config = workspace.changed_config(
        networks={"own": {"architecture": "failing:Failing", "weights": {"random": {"untrained": True}}}},
        sups__weights=["random"],
        evaluation__datasets={"synthetic_driving": {"split": "test", "weights": ["random"]}},
    )
    target = "results/evaluations/synthetic_driving/own/random/clean.csv"
    ended = workspace.snakemake(target, "--retries", "1", config=config)
    assert ended.returncode == 1
    assert ended.stdout.count("Trying to restart job") == 1
    # A lack of memory is not retried, unlike another error.
    assert len(set(workspace.read("predictions").split())) == attempts
    log = workspace.read("logs/evaluate_clean/synthetic_driving/own/random.log").decode()
    assert ("lower evaluation.batch or image_size" in log) == ("OutOfMemory" in error)
