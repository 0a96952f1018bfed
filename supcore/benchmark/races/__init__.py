"""The benchmark's universal attacks, which screen many candidates on a few pairs and keep the strongest.

``race`` implements the screening. The candidates are stripes in ``stripe_race``, SUPs in ``gradient_race``, and sums of
waves in ``texture_race``. ``elimination`` evaluates the finalists and the pool of stored perturbations.
"""
