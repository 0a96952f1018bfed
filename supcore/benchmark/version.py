"""The version of the benchmark. This module does not import PyTorch, so that workflow planning can use it."""

# Increase the version whenever a change affects the measured errors. Keep the stored results of the previous version in
# reference_results/benchmark/, under the name that `stored_table` returns.
VERSION = "supcore benchmark 3"
# The versions that can be run, by their numbers.
PROTOCOLS = {3: VERSION}


def stored_table(version: str) -> str:
    """Return the repository path where the results of an earlier benchmark version are stored, if they exist.

    Examples:
        >>> stored_table("synthetic 2")
        'reference_results/benchmark/synthetic_2.json'
    """
    return f"reference_results/benchmark/{'_'.join(version.split())}.json"
