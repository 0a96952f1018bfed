"""No tensor is on the wrong device, as far as a machine without a GPU can tell."""

import subprocess
from pathlib import Path

import pytest

from tests.workflow.conftest import REPOSITORY, warm_interpreter


@pytest.mark.promise
def test_networks_attacks_evaluations_and_trainings_run_on_a_simulated_gpu():
    command = [warm_interpreter(), Path(__file__).with_name("on_simulated_device.py")]
    finished = subprocess.run(command, cwd=REPOSITORY, capture_output=True, text=True, check=False)
    assert finished.returncode == 0, finished.stdout[-6000:] + finished.stderr
    assert " passed" in finished.stdout
