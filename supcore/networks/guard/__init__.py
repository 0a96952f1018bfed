"""The guard, which realigns the views, and replaces disparities that they contradict with those of a robust fallback.

``alignment`` removes a vertical offset between the views, ``check`` compares disparities with the images, and
``network`` combines these steps with the two networks. ``building`` provides :func:`supcore.guard`, and ``export``
writes an ONNX file. The fallback's architecture is ``architectures.fallback``.
"""

FALLBACK_WEIGHTS = "resources/fallback/fallback.safetensors"
FALLBACK_TERMS = "for non-commercial use only (CC BY-NC-SA 3.0), because it was trained on KITTI"
INCLUDED = "included"  # the value of `--guard` that selects these weights
# Part of the fingerprints of guarded networks. Increase it if a change of the check alters their disparities.
VERSION = 3
