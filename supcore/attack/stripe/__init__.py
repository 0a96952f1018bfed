"""Universal stripes, which are found by predictions alone. They also attack a matcher without gradients.

``stripes`` draws them, ``stripe_patterns`` chooses the next ones to try, ``stripe_search`` keeps the strongest, and
``stripe_run`` searches on a data set. ``plain_stripes`` has single waves, also horizontal ones, as a control and as a
start for gradients.
"""
