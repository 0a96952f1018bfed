"""Code shared by several commands.

``options``, ``chosen_pairs``, ``benchmark_pairs`` and ``doubts`` parse the command line. ``streams`` and ``encoding``
write the output. ``reproduction_commands`` builds the command lines that reproduce a result.
"""
