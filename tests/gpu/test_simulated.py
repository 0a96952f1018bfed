"""No tensor is on the wrong device, as far as a machine without a GPU can tell."""

import subprocess
import sys
from pathlib import Path

HERE = Path(__file__).parent


def test_networks_attacks_evaluations_and_trainings_run_on_a_simulated_gpu():
    command = [sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", HERE / "on_simulated_device.py"]
    finished = subprocess.run(command, cwd=HERE.parents[1], capture_output=True, text=True, check=False)
    assert finished.returncode == 0, finished.stdout[-6000:]
