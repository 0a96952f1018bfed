"""Files that are meant for sharing contain no folder of their user."""

import json
import zipfile

import pytest

from supcore.errors import SupError
from supcore.networks import build_network, load_pretrained, load_weights, save_weights
from supcore.reporting.sharing import write_bundle
from supcore.utils.files.private_paths import without_private_paths
from supcore.utils.validation.plausibility import noting_doubts
from tests.workflow.test_loading import MODULE


@pytest.fixture
def private(tmp_path, monkeypatch):
    """A folder next to the working directory."""
    for folder in ("work", "secret client, 2/secret"):
        (tmp_path / folder).mkdir(parents=True)
    monkeypatch.chdir(tmp_path / "work")
    return tmp_path / "secret client, 2/secret"


@pytest.mark.parametrize(
    ("given", "shared"),
    [
        ("{private}", "FOLDER1"),
        ("{private}/gone/net.py:build", "FOLDER1/net.py:build"),
        ("{private}/net.py:build ({private}/a/w.pth)", "FOLDER1/net.py:build (FOLDER2/w.pth)"),
        ("{work}/left/0.png", "left/0.png"),
        ("../secret/0.png", "FOLDER1/0.png"),
        ("~/secret", "FOLDER1"),
        ("{private}/0.png: is dark, unlike {private}/1.png", "FOLDER1/0.png: is dark, unlike FOLDER1/1.png"),
        (
            "supcore defend --left '/Users/a b/l' --option x=/b/c.yaml",
            "supcore defend --left FOLDER1 --option x=FOLDER2/c.yaml",
        ),
        ("UrlSource(url='https://me:pw@example.org/a/b.zip?token=1')", "UrlSource(url='https://example.org/a/b.zip')"),
        ("8/255 and / or px/frame, </b> (/x/g) a/b.png", "8/255 and / or px/frame, </b> (/x/g) a/b.png"),
    ],
)
def test_a_text_keeps_all_but_its_folders_and_secrets(private, tmp_path, given, shared):
    text = given.format(private=private, work=tmp_path / "work")
    assert without_private_paths({text: [text, 1]}) == {shared: [shared, 1]}


def test_a_bundle_names_a_dataset_instead_of_its_folder(private, tmp_path):
    table, record = tmp_path / "work/overlap.csv", private.parent / "sup.json"
    table.write_text(f'shared,examples\n2,"{private}/left/0.png {private}/left/1.png"\n')
    record.write_text(json.dumps({"path": f"{private}/left/0.png"}))
    write_bundle("bundle.zip", [table, record], ".", {"datasets": {"mine": {"root": str(private)}}})
    with zipfile.ZipFile("bundle.zip") as archive:
        contents = {name: archive.read(name).decode() for name in archive.namelist()}
    assert "secret" not in str(contents)
    assert contents["overlap.csv"] == 'shared,examples\n2,"data/mine/left/0.png data/mine/left/1.png"\n'


def test_an_option_with_a_private_path_must_be_passed_again(private):
    (private / "mine.py").write_text(f"{MODULE}\n\ndef configured(file='default.yaml'):\n    return build()\n")
    name, file = f"{private}/mine.py:configured", str(private / "settings.yaml")
    network = build_network(name, file=file)
    save_weights(network, "mine.safetensors")

    assert b"secret" not in (private.parents[1] / "work/mine.safetensors").read_bytes()
    with pytest.raises(SupError, match="omits the private folder in its option file; specify this option"):
        load_pretrained(name, "mine.safetensors")
    with noting_doubts() as doubts:
        load_pretrained(name, "mine.safetensors", file=file)
        load_weights(network, "mine.safetensors")
    assert not doubts
