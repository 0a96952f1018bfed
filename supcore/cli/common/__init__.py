"""Code shared by several commands.

``options``, ``chosen_pairs``, ``benchmark_pairs`` and ``doubts`` parse the command line. ``streams``, ``terminal`` and
``run_logger`` write the output. ``row_commands`` builds the command lines that reproduce a result.
"""
