"""Names of the library that a release had lead to today's, or to one line that says what to write."""

import importlib
import json
import pkgutil
import subprocess
import sys
import warnings

import pandas as pd
import pytest
import torch

from docs.extensions.earlier_names import PAGE, written
from supcore.compat.import_hook import EarlierModules
from supcore.compat.moved import MOVED as MOVED_MODULES
from supcore.compat.names import NAMES
from supcore.training import Piecewise
from tests.compatibility.find_names import HERE, PACKAGE, TABLE, Package, imported_names, released_names, table
from tests.compatibility.public_names import members

FINDER = EarlierModules()
MOVED, GONE = FINDER.names["moved"], FINDER.names["gone"]
RENAMED = {"grey", "scheduler.optimiser"}  # which the decorator renamed_arguments accepts
OPTIONAL = ("timm", "stereo_matching", "einops")  # packages that some modules always needed

pytestmark = pytest.mark.filterwarnings("ignore:supcore:DeprecationWarning")


def test_every_name_of_a_release_is_found_or_says_what_to_write():
    found = table()
    unknown = [f"{module}.{name}" for module, names in found["gone"].items() for name in names if not names[name]]
    assert unknown == [], "say in supcore/compat/names.py what they are now (NAMES) or what to write (GONE)"
    assert json.loads(TABLE.read_text(encoding="utf-8")) == found, "run `make names` and commit what it writes"


def test_names_can_be_imported_or_the_error_says_what_to_write():
    """Also those that the syntax trees promise without a line in the table."""
    released = released_names()
    assert sum(map(len, released.values())) > 1700
    refused = {}
    for module, names in released.items():
        for name in names:
            try:
                getattr(importlib.import_module(module), name)
            except ImportError as error:
                if error.name not in OPTIONAL:
                    refused[module, name] = str(error)
    gone = {(module, name): instead for module, names in GONE.items() for name, instead in names.items()}
    assert refused == {key: f"{'.'.join(key)} is gone; now use {instead}" for key, instead in gone.items()}


def test_a_module_still_provides_the_names_that_it_imported():
    imported = imported_names()
    assert "supcore.benchmark.run.Doubt" in imported
    for earlier, definition in imported.items():
        assert pkgutil.resolve_name(earlier) is pkgutil.resolve_name(definition), earlier


def test_an_earlier_module_hides_nothing_of_today():
    """Python makes an imported module an attribute of its package, in place of what has the same name there."""
    today = Package().names
    gone = [module.rpartition(".") for module in {*MOVED, *GONE} - today.keys() - MOVED_MODULES.keys()]
    assert len(gone) > 200
    assert [f"{place}.{name}" for place, _, name in gone if name in today.get(place, ())] == []


def test_a_function_can_be_called_after_an_earlier_module_has_taken_its_place():
    """``supcore.reporting.grouped_bars`` was a module first, and then a function."""
    module = importlib.import_module("supcore.reporting.grouped_bars")
    package = importlib.import_module("supcore.reporting")
    assert package.grouped_bars is module
    rows = pd.DataFrame({"target": ["psmnet"], "source": ["sup"], "d1": [0.4]})
    assert module({"one panel": rows}, ("target", ["psmnet"]), ("source", ["sup"])).axes[0].get_title() == "one panel"


@pytest.mark.parametrize("release", sorted(HERE.glob("*/members.txt")), ids=lambda path: path.parent.name)
def test_arguments_attributes_and_methods_are_still_there(release):
    for line in release.read_text(encoding="utf-8").splitlines():
        name, *earlier = line.split()
        module, _, last = name.rpartition(".")
        promised = {member for member in earlier if not member.startswith("_")}
        lost = promised - members(getattr(importlib.import_module(module), last)) - RENAMED
        assert lost == set(), f"{name}: bring them back; for an argument, use a decorator of supcore/compat"


def test_earlier_names_of_arguments_are_accepted():
    optimizer = torch.optim.SGD([torch.nn.Parameter(torch.zeros(1))], lr=1.0)
    with pytest.warns(DeprecationWarning, match=r"^Piecewise\.scheduler: optimiser is now optimizer$"):
        Piecewise((0.5,)).scheduler(optimiser=optimizer, steps=2, unit=1)
    assert optimizer.param_groups[0]["lr"] == 0.5


@pytest.mark.parametrize("earlier", NAMES)
def test_names_that_have_moved_are_todays_and_say_so(earlier):
    module, _, name = earlier.rpartition(".")
    today = MOVED[module][name]
    importlib.import_module(module).__dict__.pop(name, None)  # as if this were its first use
    # A module that has moved several times cannot know by which of its paths it was imported.
    paths = [module, *(path for path, new in MOVED_MODULES.items() if new == MOVED_MODULES.get(module, module))]
    with pytest.warns(DeprecationWarning, match=f"^({'|'.join(paths)}).{name}( is now {today}$|: Now )"):
        found = getattr(importlib.import_module(module), name)
    assert found is pkgutil.resolve_name(today)
    with warnings.catch_warnings(action="error"):
        assert getattr(importlib.import_module(module), name) is found


def test_the_old_path_of_a_module_gives_todays_module_without_a_warning():
    for old, new in MOVED_MODULES.items():
        package, _, name = old.rpartition(".")
        try:
            todays = importlib.import_module(new)
        except ModuleNotFoundError as error:
            if error.name in OPTIONAL:
                continue
            raise
        with warnings.catch_warnings(action="error"):
            assert getattr(importlib.import_module(package), name) is todays
            assert importlib.import_module(old) is todays
        assert todays.__name__ == todays.__spec__.name == new


def test_every_module_below_a_moved_package_has_its_own_line():
    """Without a line, ``import old.module`` would execute the module a second time, and create other classes."""
    forwarded = set(MOVED_MODULES.values())
    packages = [new for new in forwarded if PACKAGE.parent.joinpath(*new.split(".")).is_dir()]
    assert len(packages) > 15
    for package in packages:
        folder = PACKAGE.parent.joinpath(*package.split("."))
        modules = {f"{package}.{module.name}" for module in pkgutil.iter_modules([str(folder)])}
        assert modules - forwarded == set(), "add their paths below the old package to supcore/compat/moved.py"


def test_no_file_hides_behind_the_old_path_of_a_module():
    places = [PACKAGE.parent.joinpath(*old.split(".")) for old in MOVED_MODULES]
    assert [place for place in places if place.with_suffix(".py").exists() or (place / "__init__.py").exists()] == []


def test_modules_that_were_commands_still_are():
    command = [sys.executable, "-m", "supcore.workflow.own_files", "--help"]
    assert "frames" in subprocess.run(command, capture_output=True, text=True, check=True).stdout
    command = [sys.executable, "-m", "supcore.workflow.forks", "--version"]
    assert subprocess.run(command, capture_output=True, text=True, check=True).stdout.startswith("9.")


def test_a_name_that_no_release_had_is_missing_as_everywhere():
    for module in ("supcore.device", "supcore.provenance", "supcore.reporting.figures"):
        with pytest.raises(ImportError, match="cannot import name 'absent'"):
            exec(f"from {module} import absent")
    with pytest.raises(ModuleNotFoundError):
        importlib.import_module("supcore.absent")


def test_the_documentation_has_the_tables():
    page = PAGE.read_text(encoding="utf-8")
    assert written(page) == page, "run `python -m docs.extensions.earlier_names` and commit what it writes"
