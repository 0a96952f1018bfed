"""Faster equivalents of plain PyTorch code.

Every function and layer in this package states its plain formula in its docstring. The formula is all that you need to
understand a network. ``tests/unit/networks/test_fast*.py`` compare each implementation with its formula, and
``tests/unit/ops/test_compiled_networks.py`` tests the layers that use compiled kernels.

Most docstrings also state the savings over the plain formula. These refer to the CPU time and peak memory of one
forward and backward pass with frozen weights, for layers of the published networks, in float32, on one thread of an
AVX2 CPU. Each figure is the smallest saving in several runs of ``python tests/benchmarks/fast_code.py``.
"""
