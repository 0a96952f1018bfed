"""The version of the benchmark. Without PyTorch, so that a workflow can be planned with it."""

# Raise the number whenever the errors of a network change. Keep the stored results of the earlier version in
# reference_results/benchmark/, under the name that `stored_table` gives.
VERSION = "supcore benchmark 3"
# The versions that can be run, by their numbers.
PROTOCOLS = {2: "supcore benchmark 2", 3: VERSION}


def stored_table(version: str) -> str:
    """The path in the repository that has the stored results of an earlier version, if there are any.

    Examples:
        >>> stored_table("synthetic 2")
        'reference_results/benchmark/synthetic_2.json'
    """
    return f"reference_results/benchmark/{'_'.join(version.split())}.json"
