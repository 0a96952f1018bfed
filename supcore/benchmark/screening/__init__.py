"""The benchmark's universal attacks, which screen many candidates on a few pairs and keep the strongest.

The screening itself is in :mod:`supcore.attack.screening`. ``matching_costs`` provides further starts, and
``elimination`` evaluates the finalists and the pool of stored perturbations.
"""
