"""The earlier paths of names for type checkers, which do not run the finder of ``import_hook.py``.

A wheel has a stub at every earlier path. A clone has only the stubs of the modules that a reference has shown, so that
its folders stay readable; ``make names`` writes them. ``setup.py`` runs this file without the rest of the package.
"""

import json
from pathlib import Path
from runpy import run_path

_HERE = Path(__file__).parent
_MOVED: dict[str, str] = run_path(str(_HERE / "moved.py"))["MOVED"]
_IN_CLONES = tuple(f"supcore.reporting.{name}" for name in ("bars", "curves", "style", "summary"))


def write_stubs(folder: Path, *, of_wheel: bool = False) -> None:
    """Write the stubs into the package in a folder. In a wheel, modules also get back their lost names."""
    lines = {old: [f"from {new} import *"] for old, new in _MOVED.items() if of_wheel or old in _IN_CLONES}
    for module, names in json.loads((_HERE / "names.json").read_text(encoding="utf-8"))["moved"].items():
        if of_wheel or module in lines:
            lines.setdefault(module, []).extend(_line(name, today) for name, today in names.items())

    for module, imports in lines.items():
        source = _source(module)
        if source is not None:
            block = "".join(f"    {line}\n" for line in imports)
            text = (_HERE.parents[1] / source).read_text(encoding="utf-8")
            text += f"\n\nimport typing as _typing\n\nif _typing.TYPE_CHECKING:  # names of earlier releases\n{block}"
            (folder / source).write_text(text, encoding="utf-8")
            continue
        place = folder.joinpath(*module.split("."))
        is_package = any(other.startswith(f"{module}.") for other in lines)
        stub = place / "__init__.pyi" if is_package else place.with_suffix(".pyi")
        stub.parent.mkdir(parents=True, exist_ok=True)
        stub.write_text(
            "\n".join(["# An earlier path, see supcore/compat/_stubs.py.", *imports]) + "\n", encoding="utf-8"
        )


def _line(name: str, today: str) -> str:
    """A statement that exports an earlier name."""
    module, _, todays_name = today.rpartition(".")
    if not module or module == "supcore.compat.constants":
        return f"from typing import Any as _Any; {name}: _Any"
    if name == todays_name:
        return f"from {module} import {name} as {name}"
    return f"from {module} import {todays_name} as _earlier_{name}; {name} = _earlier_{name}"


def _source(module: str) -> Path | None:
    """The file of a module that exists today, from the folder of the package."""
    path = Path(*module.split("."))
    files = (path.with_suffix(".py"), path / "__init__.py")
    return next((file for file in files if (_HERE.parents[1] / file).is_file()), None)
