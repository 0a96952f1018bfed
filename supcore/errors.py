"""Exceptions for problems that the user can fix, and the detection of out-of-memory errors."""

import errno
import re
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from difflib import get_close_matches

# Out-of-memory messages of libraries that have no dedicated exception type for this error.
_NO_MEMORY = re.compile(
    "(alloc\\w*|out of|insufficient|not enough) (GPU |device |host )?memory|bad_alloc|could not create a memory|"
    "STATUS_ALLOC_FAILED|CUFFT_ALLOC_FAILED|paging file is too small",
    re.IGNORECASE,
)
# Messages of NVIDIA libraries that cannot initialize. The cause is usually, but not always, a lack of GPU memory.
_PROBABLY_NO_MEMORY = re.compile(
    "(CUBLAS|CUDNN|CUSOLVER|CUSPARSE)_STATUS_NOT_INITIALIZED|valid cuDNN algorithm|unable to find an engine"
)


class SupError(Exception):
    """A problem with an argument, a file or a setting that the user can fix.

    The message is one line that names the cause (a path, a configuration key) and the remedy. Any function that reads
    files or checks arguments may raise it.
    """


class UnreadableError(SupError):
    """A file or folder cannot be read, usually for lack of permission. It must not be treated as missing."""


class NotFiniteError(SupError):
    """The loss of an attack, or its gradient, is NaN or infinite."""


class NoGradientError(SupError):
    """A network provides no gradients, for example because it is quantized or computes outside PyTorch."""


@contextmanager
def file_errors(problem: str, remedy: str) -> Iterator[None]:
    """Turn an OSError into a SupError: ``problem (the system's reason); remedy``."""
    try:
        yield
    except OSError as error:
        raise SupError(f"{problem} ({error.strerror or error}); {remedy}") from error


def sanitized(text: object, longest: int = 100) -> str:
    r"""Prepare untrusted text for a message: escape line breaks and control characters, and truncate long text.

    Examples:
        >>> sanitized("conv\n\x1b[31m.weight")
        'conv\\n\\x1b[31m.weight'
        >>> sanitized("a" * 1000, 5)
        'aaaaa…'
    """
    whole = str(text)
    escaped = "".join(c if c.isprintable() else repr(c)[1:-1] for c in whole[:longest])
    return f"{escaped[:longest]}…" if max(len(whole), len(escaped)) > longest else escaped


def known_names(name: object, known: Iterable[str]) -> str:
    """Return the end of an error message about an unknown name: the closest match, if any, and all valid names.

    Examples:
        >>> known_names("psmnt", ["psmnet", "raft_stereo"]), known_names("raft", ["psmnet", "raft_stereo"])
        ('did you mean psmnet? Known: psmnet, raft_stereo', 'did you mean raft_stereo? Known: psmnet, raft_stereo')
        >>> known_names("mine", ["psmnet", "raft_stereo"])
        'known: psmnet, raft_stereo'
    """
    names = list(known)
    listed = ", ".join(names) or "none"
    text = str(name)
    similar = get_close_matches(text, names, 1, 0.7)
    if not similar and len(text) > 2:
        similar = [longer for longer in names if longer.startswith(text) or longer.endswith(text)]
    if not similar:
        return f"known: {listed}"
    return f"did you mean {similar[0]}? Known: {listed}"


def without_password(text: str) -> str:
    """Remove user names and passwords from the URLs in a text.

    Examples:
        >>> without_password("https://me:secret@example.org/file: not found")
        'https://example.org/file: not found'
    """
    return re.sub(r"//[^/\s]*@", "//", text)


def lack_of_memory(error: BaseException) -> str | None:
    """Return the out-of-memory message of an exception or of one of its causes, or None if there is no such message.

    Examples:
        >>> lack_of_memory(RuntimeError("DefaultCPUAllocator: can't allocate memory: you tried to allocate 9 bytes."))
        "DefaultCPUAllocator: can't allocate memory: you tried to allocate 9 bytes."
        >>> lack_of_memory(ValueError("no number")) is None
        True
    """
    seen: list[BaseException] = []
    behind: BaseException | None = error
    while behind is not None and behind not in seen:
        if isinstance(behind, MemoryError) or getattr(behind, "errno", None) == errno.ENOMEM:
            return sanitized(behind) or "no more memory"
        if isinstance(behind, Exception):
            certain = _NO_MEMORY.search(str(behind))
            if certain:
                return _line_with(certain[0], behind)
            probable = _PROBABLY_NO_MEMORY.search(str(behind))
            if probable:
                return f"probably, since a full GPU says: {_line_with(probable[0], behind)}"
        seen.append(behind)
        behind = behind.__cause__ or behind.__context__
    return None


def _line_with(text: str, error: Exception) -> str:
    """Return the first line of the error message that contains ``text``."""
    line = next(line for line in str(error).splitlines() if text in line)
    return sanitized(line, 200)
