"""Configure glibc to reuse the memory of freed tensors instead of returning it to the operating system."""

import ctypes
import os
import platform

# The `mallopt` parameter numbers, from glibc's malloc.h.
_TRIM_THRESHOLD = -1
_MMAP_THRESHOLD = -3
_MMAP_MAX = -4
_USER_SETTINGS = ("MALLOC_MMAP_MAX_", "MALLOC_MMAP_THRESHOLD_", "MALLOC_TRIM_THRESHOLD_")


def keep_freed_memory(*, of_any_size: bool) -> None:
    """Stop glibc from returning freed memory to the system, which would have to zero and map the pages again.

    Does nothing if environment variables already configure ``malloc``.

    Args:
        of_any_size: also keep blocks larger than 32 MB. With backpropagation, this fragments the heap and raises peak
            memory by a third.
    """
    if "glibc.malloc" in os.environ.get("GLIBC_TUNABLES", "") or any(name in os.environ for name in _USER_SETTINGS):
        return
    if platform.libc_ver()[0] != "glibc":
        return
    library = ctypes.CDLL(None)
    library.mallopt(_TRIM_THRESHOLD, -1)  # never trim the heap
    library.mallopt(_MMAP_THRESHOLD, 32 << 20)
    if of_any_size:
        library.mallopt(_MMAP_MAX, 0)
