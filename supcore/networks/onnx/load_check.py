"""Load an ONNX file and run it once under a memory limit. This script runs in a subprocess, to isolate crashes.

The arguments are the file, the limit in bytes, the number of threads, and each input's shape and dtype as JSON. On
failure, the script prints the error and exits with status 1.
"""

import json
import resource
import sys
from contextlib import suppress
from typing import Any

import numpy as np
import onnxruntime


def new_session(model: str | bytes, threads: int, options: Any = None) -> Any:
    """Create an ONNX Runtime CPU session with logging disabled, from a file path or a serialized model."""
    options = options or onnxruntime.SessionOptions()
    options.intra_op_num_threads = threads
    options.log_severity_level = 4  # log only fatal errors; others are raised as exceptions
    options.add_session_config_entry("session.intra_op.allow_spinning", "0")  # leave idle cores to PyTorch
    return onnxruntime.InferenceSession(model, options, providers=["CPUExecutionProvider"])


def main(path: str, memory: str, threads: str, inputs: str) -> int:
    """Load the ONNX file, run it on all-zero inputs, and return the exit status."""
    with suppress(ValueError, OSError):  # macOS rejects this memory limit
        resource.setrlimit(resource.RLIMIT_DATA, (int(memory), int(memory)))
    try:
        arrays = {name: np.zeros(shape, kind) for name, (shape, kind) in json.loads(inputs).items()}
        new_session(path, int(threads)).run(None, arrays)
    except Exception as error:  # ONNX Runtime's exceptions have no common base class
        print(" ".join(str(error).split()) or type(error).__name__)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
