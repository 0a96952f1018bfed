"""Use an ONNX file as a stereo network. Deployed models are often quantized and have a fixed input size.

``onnx_file`` validates and runs a file. ``normalization`` infers some input conventions from the graph, and
:mod:`supcore.networks.autodetect` auto-detects the others. ``gradients`` runs the graph in PyTorch, and ``network``
combines these parts. ``load_check`` first loads an untrusted file in a subprocess, ``tracing`` records the operators of
a graph, and ``parallel`` distributes a batch over threads.
"""

import os

# Official ONNX Runtime builds send telemetry unless this variable is set before the import.
os.environ["ORT_DISABLE_TELEMETRY"] = "1"
