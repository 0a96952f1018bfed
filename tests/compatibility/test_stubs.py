"""Type checkers find names at their earlier paths."""

import json
import shutil
import subprocess
import sys

import pytest

from supcore.compat._stubs import write_stubs
from tests.configurations import REPOSITORY


def test_the_stubs_of_the_clone_are_up_to_date(tmp_path):
    def stubs(folder):
        return {file.relative_to(folder): file.read_text() for file in folder.glob("supcore/**/*.pyi")}

    write_stubs(tmp_path)
    assert stubs(tmp_path) == stubs(REPOSITORY), "run `make names`"


@pytest.mark.promise
def test_mypy_finds_every_moved_name_in_a_wheel_with_its_type(tmp_path):
    shutil.copytree(REPOSITORY / "supcore", tmp_path / "site/supcore", ignore=shutil.ignore_patterns("__pycache__"))
    write_stubs(tmp_path / "site", of_wheel=True)
    lines = ["from supcore.doubts import Doubt", "Doubt(1)"]
    for module, names in json.loads((REPOSITORY / "supcore/compat/names.json").read_text())["moved"].items():
        for name in names:
            lines.append(f"from {module} import {name} as name_{len(lines)}")
    (tmp_path / "program.py").write_text("\n".join(lines))
    command = [sys.executable, "-m", "mypy", "--no-site-packages", "--follow-imports=silent", "program.py"]
    said = subprocess.run(command, cwd=tmp_path, env={"MYPYPATH": "site"}, capture_output=True, text=True).stdout
    assert [line.split(":")[1] for line in said.splitlines() if line.startswith("program.py")] == ["2"], said[:3000]
