"""Attacks that optimize a separate perturbation for every stereo pair, such as PGD and Auto-PGD.

``per_image`` maximizes an ``objective`` within one of the ``bounds``. ``apgd`` and ``cospgd`` implement the parts that
are specific to Auto-PGD and CosPGD. ``per_image_stripes`` is a gradient-free attack.
"""
