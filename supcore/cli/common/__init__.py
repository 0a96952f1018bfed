"""What several commands share.

``options``, ``chosen_pairs``, ``benchmark_pairs`` and ``doubts`` read a command line. ``streams``, ``terminal`` and
``run_logger`` write the output. ``row_commands`` spells out the commands that make a result again.
"""
