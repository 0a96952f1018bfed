"""Where the package lies decides nothing."""

from pathlib import Path

import pytest

from supcore.plan.configured_files import file_content, find_places
from supcore.plan.plan import Plan
from supcore.utils.files.package_files import SHIPPED, portable_path, resolve_path

WEIGHTS = "resources/demo_weights/psmnet.safetensors"


@pytest.fixture(autouse=True)
def elsewhere(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize("path", ["resources/streets/left", "resources/streets/left/*_{frame}.png", WEIGHTS])
def test_a_shipped_file_stands_in_for_one_that_is_missing(path):
    assert resolve_path(path) == str(SHIPPED / path)
    assert resolve_path(Path(path)) == SHIPPED / path
    assert portable_path(resolve_path(path)) == path
    Path(path).parent.mkdir(parents=True)
    Path(path.replace("*", "1")).touch()
    assert resolve_path(path) == path


@pytest.mark.parametrize(
    "path", ["resources/none.png", f"resources/{'long' * 99}", "supcore/errors.py", "pyproject.toml", "demo", ""]
)
def test_other_paths_stay_as_they_are(path):
    assert resolve_path(path) == path
    assert portable_path(path) == path
    assert portable_path(str(SHIPPED / "results/x.csv")) == str(SHIPPED / "results/x.csv")


def test_a_file_counts_by_its_content_wherever_it_lies():
    shipped = file_content(WEIGHTS)
    Path("copy").write_bytes(Path(SHIPPED / WEIGHTS).read_bytes())
    assert file_content("copy") == shipped is not None
    assert file_content("absent") is file_content(None) is None


def test_no_folder_supplies_the_files_of_another(tmp_path, monkeypatch):
    config = {"published": "docs", "networks": {}, "datasets": {}}
    find_places(config)
    assert config["published"] == "docs", "the clone has it, but it does not ship"

    Path("file").write_text("here")
    assert file_content("file") is not None
    monkeypatch.chdir(tmp_path.parent)
    assert file_content("file") is None


def test_a_network_has_the_options_of_its_bundled_file_and_the_contents_of_its_declared_files(tmp_path):
    def built(**keys):
        network = {"weights": {"demo": {"bundled": "resources/demo_weights/psmnet.safetensors"}}, **keys}
        config = {"precision": "float32", "weights_registry": "config/weights.yaml", "networks": {"psmnet": network}}
        return Plan(config).built("psmnet", "demo")

    options = built(options={"max_disparity": 48})["options"]
    assert (options["base_channels"], options["max_disparity"]) == (8, 48)
    assert "align_corners" not in options, "a default would make finished results stale"

    contents = []
    for folder, text in (("first", "1"), ("moved", "1"), ("edited", "2")):
        (tmp_path / folder).mkdir()
        (tmp_path / folder / "table.bin").write_text(text)
        contents.append(built(files=[str(tmp_path / folder)]))
    assert contents[0] == contents[1] != contents[2]
