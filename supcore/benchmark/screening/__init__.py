"""The benchmark's universal attacks, which screen many candidates on a few pairs and keep the strongest.

The screening itself and the stripe search are in :mod:`supcore.attack.stripe`. The candidates are SUPs in
``gradient_race``, and sums of waves in ``texture_race``. ``elimination`` evaluates the finalists and the pool of stored
perturbations.
"""
