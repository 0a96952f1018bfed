"""The guard, which keeps a network's disparities where the images confirm them, and uses a robust fallback elsewhere.

``check`` compares disparities with the images, and ``network`` combines the two networks. The fallback's architecture
is ``architectures.fallback``, and ``loading.guarding`` provides :func:`supcore.guard`.
"""

FALLBACK_WEIGHTS = "resources/fallback/fallback.safetensors"
INCLUDED = "included"  # the value of `--guard` that selects these weights
# Part of the fingerprints of guarded networks. Increase it if a change of the check alters their disparities.
VERSION = 1
