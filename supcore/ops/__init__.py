"""Operators that PyTorch lacks, or computes slowly on a CPU. Their kernels are in ``csrc/``.

``deform_conv`` implements the deformable convolution of the paper's networks, and ``deform_conv_fallback`` is its
fallback for machines without a compiler. ``frozen/``, ``compiled_soft_argmin``, ``maps`` and ``row_distances`` are
optional speedups. ``toolchain``, ``compilation``, ``extension`` and ``convolution_kernels`` build and load the kernels,
in this order.
"""

from supcore.ops.deform_conv import backend, deform_conv2d

__all__ = ["backend", "deform_conv2d"]
