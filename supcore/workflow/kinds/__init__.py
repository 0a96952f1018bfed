"""Stereo-specific subclasses of ``Kind``, the result type that specifies how the cache hashes and archives files.

- ``base``: the base class, which adds the files that a network's code reads to the fingerprint.
- ``manifests``: lists of stereo pairs, which are hashed by the contents of these pairs.
- ``sups_and_weights``: SUPs and weights, which are expensive to compute and are therefore archived when they are
  replaced.
- ``unverified_weights``: finds the converted weights from version 0.10.0 that must be converted again.
- ``evaluations``: evaluation results, which are cached separately for each perturbation.

``fingerprints/kinds.py`` creates the named kinds from these classes.
"""
