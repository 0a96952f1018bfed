"""Stereo-specific subclasses of ``Kind``, the result type that specifies how the cache hashes and archives files.

- ``networks``: the base class, which adds the files that a network's code reads to the fingerprint.
- ``pairs``: manifests, which are hashed by the stereo pairs that they list.
- ``work``: SUPs and weights, which are expensive to compute and are therefore archived when they are replaced.
- ``unverified``: finds the converted weights from version 0.10.0 that must be converted again.
- ``cells``: evaluation results, which are cached separately for each perturbation.

``fingerprints/kinds.py`` creates the named kinds from these classes.
"""
