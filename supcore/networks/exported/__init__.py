"""An ONNX file as a network: what is deployed, often quantized and with one fixed size.

:mod:`~supcore.networks.exported.onnx_file` checks and runs a file. :mod:`~supcore.networks.exported.conventions` says
how images go in and disparities come out. :mod:`~supcore.networks.exported.normalization` reads some of that from the
graph, and :mod:`~supcore.networks.exported.probing` finds out the rest.
:mod:`~supcore.networks.exported.gradients` runs the graph in PyTorch, and :mod:`~supcore.networks.exported.network`
joins them.
"""

import os

# Official builds of ONNX Runtime report to their maker unless this is set before they are imported.
os.environ["ORT_DISABLE_TELEMETRY"] = "1"
