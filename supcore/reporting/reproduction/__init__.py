"""Compare the results of a run with the numbers and claims of the paper.

``published``, ``comparison`` and ``missing_numbers`` compare individual numbers. ``image_errors``, ``claimed_errors``
and ``claims`` test the paper's claims, and ``contrasts`` adds other comparisons. ``paper_figures`` overlays our results
on the paper's plots. ``distilled_table`` substitutes distilled networks for the paper's networks.
"""
