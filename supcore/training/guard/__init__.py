"""Train the guard's fallback and its arbiter together, against attacks that run as long as the training.

Start reading at ``training``, the loop. ``scenes`` cuts crops as random ``cameras`` would see them, and ``layers``
renders further scenes. ``attackers`` perturbs the crops. The arbiter judges the disparities of real networks and made
``proposals``, and ``losses`` defines what it and the fallback learn.
"""
