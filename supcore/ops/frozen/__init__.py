"""CPU kernels for frozen convolutions, whose weights do not change, as during an attack.

Read ``convolution`` first, then ``packed_weights`` for the algorithms and their weight layouts. ``planar`` handles
layers with few channels, and ``deformable`` handles deformable convolutions.
"""
