"""Does a run show what the paper does?

For single numbers, read ``published``, ``comparison`` and ``missing_numbers``. For the paper's claims, read
``image_errors``, ``claimed_errors`` and ``claims``; ``contrasts`` has further comparisons. ``paper_figures`` draws our
numbers over the paper's, and ``distilled_table`` puts students in place of its networks.
"""
