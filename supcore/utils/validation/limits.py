"""Upper limits, far above real use, for the numbers whose typos would otherwise fill the memory.

``config/config.schema.yaml`` states the same limits for configurations, and one for the number of seeds.
"""

from numbers import Real

from supcore.errors import SupError

MOST_STEPS = 10_000_000
LARGEST_BATCH = 4096
LONGEST_SIDE = 16_384  # of an image, a crop or a tile, in pixels
MOST_EFFORT = 1000  # of the benchmark, whose steps grow with it
MOST_BREADTH = 8  # the crops of a step grow with its square


def check_limit(name: str, value: object, limit: int) -> None:
    """Raise a SupError if a number, or an item of a size, exceeds a limit. Other types are left to the caller."""
    items = value if isinstance(value, tuple | list) else [value]
    if any(isinstance(item, Real) and item > limit for item in items):  # type: ignore[operator]
        raise SupError(f"{name}: {value} exceeds the limit of {limit}; choose a smaller value")
