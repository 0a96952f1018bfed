"""Load an ONNX file and run it once, with a cap on memory. This is a program, so that a crash ends nothing else.

Its arguments are the file, the cap in bytes, the number of threads, and the shape and type of each input as JSON. It
prints what went wrong, and then exits with 1.
"""

import json
import resource
import sys
from contextlib import suppress
from typing import Any

import numpy as np
import onnxruntime


def new_session(model: str | bytes, threads: int, options: Any = None) -> Any:
    """A quiet session of ONNX Runtime on the CPU, for the path or the content of a file."""
    options = options or onnxruntime.SessionOptions()
    options.intra_op_num_threads = threads
    options.log_severity_level = 4  # errors are raised anyway
    options.add_session_config_entry("session.intra_op.allow_spinning", "0")  # PyTorch needs the cores in between
    return onnxruntime.InferenceSession(model, options, providers=["CPUExecutionProvider"])


def main(path: str, memory: str, threads: str, inputs: str) -> int:
    """The exit status."""
    with suppress(ValueError, OSError):  # macOS refuses the limit
        resource.setrlimit(resource.RLIMIT_DATA, (int(memory), int(memory)))
    try:
        arrays = {name: np.zeros(shape, kind) for name, (shape, kind) in json.loads(inputs).items()}
        new_session(path, int(threads)).run(None, arrays)
    except Exception as error:  # those of ONNX Runtime have no class in common
        print(" ".join(str(error).split()) or type(error).__name__)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
