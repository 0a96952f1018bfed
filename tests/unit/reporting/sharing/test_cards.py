"""Cards and archives: facts are those of the very file, and errors come with those of clean images and noise."""

import hashlib
import json
import zipfile

import numpy as np
import pytest
import torch
import yaml

from supcore.data.image_io import write_image
from supcore.errors import SupError
from supcore.networks import save_weights
from supcore.perturbation import StereoPerturbation
from supcore.reporting.sharing import card, write_bundle
from supcore.reporting.statistics.summary import write_csv
from supcore.utils.files import sha256, write_json
from supcore.utils.files.tensors import write_tensors
from tests.unit.cli.command import refused, supcore
from tests.unit.reporting.conftest import make_records


@pytest.fixture
def sup(tmp_path):
    """A SUP of the workflow."""
    perturbation = StereoPerturbation.random_signs((64, 64), (128, 256), 0.02, torch.Generator().manual_seed(0))
    perturbation.train_step = 1234
    perturbation.save(tmp_path / "sup.safetensors", {"source": "aanet", "weights": "kitti15"})
    return tmp_path / "sup.safetensors"


@pytest.fixture(scope="module")
def table(transfer_table):
    """A transfer table of two networks, two epsilons and two seeds."""
    return transfer_table(make_records())


@pytest.fixture
def transfer(table, tmp_path):
    write_csv(table, tmp_path / "transfer.csv")
    return tmp_path / "transfer.csv"


def write_provenance(file):
    """What the workflow stores next to a SUP of the seed 1."""
    attack = {"alpha": 0.004, "step_rule": "sign", "batch": 3}
    content = {
        "artifacts": {"sup": {"path": "x", "sha256": sha256(file)}},
        "inputs": {
            "training_manifest": {"path": "results/manifests/kitti_raw/train.csv", "sha256": "ab"},
            "weights[0]": {"path": "w/kitti15.safetensors", "sha256": "cd" * 32},
        },
        "settings": {
            "mode": "corrected",
            "params": {"networks": [{"architecture": "aanet"}], "attack": attack},
            "wildcards": {"seed": "1"},
        },
        "versions": {"supcore": "0.1.0", "torch": "2.14.1"},
        "git_commit": "1a2b",
    }
    file.with_suffix(".json").write_text(json.dumps(content))


def facts(text):
    rows = [line.strip("| ").split(" | ") for line in text.splitlines() if line.startswith("| ")]
    return {row[0]: row[1] for row in rows if len(row) == 2}


def test_the_header_says_what_a_file_is_and_provenance_how_it_was_made(sup):
    own = {
        "Attacked networks": "aanet",
        "Weights of the attacked networks": "kitti15",
        "Size": "tiles of 64×64 px, for images of 128×256",
        "Epsilon": "0.02 (5.1 of 255 gray levels)",
        "Steps": "1234",
        "SHA-256 of the file": sha256(sup),
    }
    assert facts(card(sup)) == own
    write_provenance(sup)
    assert facts(card(sup)) == own | {
        "Optimized on": "dataset kitti_raw, split train",
        "Weight files": "kitti15.safetensors (SHA-256 cdcdcdcdcdcd…)",
        "Optimizer": "sign",
        "Optimizer options": "alpha 0.004, batch 3",
        "Seed": "1",
        "Mode": "corrected",
        "Commit": "1a2b",
        "Software versions": "supcore 0.1.0, torch 2.14.1",
    }
    StereoPerturbation((64, 64), (128, 256), 0.02).save(sup, {"source": "aanet"})  # keeps the JSON of the other file
    assert not {"Optimized on", "Seed", "Commit"} & set(facts(card(sup)))


def test_errors_under_the_sup_come_with_clean_images_and_noise_or_the_table_is_refused(sup, table, transfer):
    write_provenance(sup)
    lines = [line for line in card(sup, transfer).splitlines() if "D1 (%)" in line]
    assert len(lines) == 4, "two networks, two references; one epsilon and one seed"
    wanted = table.query("target == 'psmnet' and reference == 'ground_truth'")
    controls_and_sup = [
        wanted.query("source == 'none'"),
        wanted.query("source == 'noise' and epsilon == 0.02"),
        wanted.query("source == 'aanet' and epsilon == 0.02 and seed == 1"),
    ]
    expected = ["KITTI 2015", "PSMNet", "ground truth", "D1 (%)"]
    for rows in controls_and_sup:
        mean, low, high = rows[["d1_mean", "d1_ci_low", "d1_ci_high"]].iloc[0]
        expected.append(f"{mean:.2f} [{low:.2f}, {high:.2f}]")
    assert [column.strip() for column in lines[0].strip("|").split("|")] == expected

    write_csv(table.query("source != 'aanet'"), transfer)
    with pytest.raises(
        SupError, match=r"transfer\.csv: contains no row for .*sup\.safetensors; pass the transfer table"
    ):
        card(sup, transfer)


def test_the_card_of_weights_lists_the_errors_under_every_sup(small_network, transfer, tmp_path):
    save_weights(small_network, tmp_path / "mine.safetensors")
    text = card(tmp_path / "mine.safetensors", transfer, "MIT")
    found = facts(text)
    assert found["Network"] == "psmnet"
    assert "max_disparity 16" in found["Options"]
    assert "of PSMNet, with base_channels" in found["Differences from the published network"]
    numbers = sum(value.numel() for value in small_network.state_dict().values())
    assert found["Parameters and buffers"] == f"{numbers:,}"
    lines = [line for line in text.splitlines() if "EPE (px)" in line]
    assert len(lines) == 2 * 2 * 2, "sources, epsilons, references; seeds are averaged"
    assert all("PSMNet" in line.split("|")[2] for line in lines)
    assert "\n## License\n\nMIT\n" in text


def test_the_program_on_a_card_runs(small_network, tmp_path, monkeypatch):
    """With images of any size, and weights of a network that has a name of its own in the configuration."""
    monkeypatch.chdir(tmp_path)
    for view in ("left", "right"):
        write_image(f"{view}.png", np.zeros((48, 80, 3), np.uint8))
    StereoPerturbation("full", (32, 64), 0.02).save("sup.safetensors")
    save_weights(small_network, "weights.safetensors")
    made = {
        "artifacts": {"": {"sha256": sha256("weights.safetensors")}},
        "settings": {"wildcards": {"network": "mine"}},
    }
    write_json("weights.json", made)
    for file, result in (("sup.safetensors", "left"), ("weights.safetensors", "network")):
        names = {}
        exec(card(file).partition("```python\n")[2].partition("```")[0], names)
        assert result in names


def test_a_header_cannot_break_the_table(tmp_path):
    sup = StereoPerturbation("full", (32, 64), 0.02)
    sup.save(tmp_path / "odd.safetensors", {"source": "a|b\n\n# c", "seed": "x"})
    assert "| Attacked networks | a\\|b # c |" in card(tmp_path / "odd.safetensors")


def test_a_license_stays_text(sup):
    assert r"\<b>mine\</b> \*" in card(sup, terms="<b>mine</b> *")


def test_a_sup_of_the_authors_has_a_card_and_other_tensors_are_refused(tmp_path):
    StereoPerturbation((32, 32), (32, 64), 0.01).save(tmp_path / "sup.pth")
    assert facts(card(tmp_path / "sup.pth"))["Epsilon"] == "0.01 (2.6 of 255 gray levels)"
    write_tensors(tmp_path / "t.safetensors", {"x": torch.zeros(1)}, {})
    line = refused("export-card", tmp_path / "t.safetensors")
    assert line.endswith("neither a SUP nor a weights file whose header specifies the network; pass one of these")


def test_the_command_prints_the_card_or_writes_it(sup, tmp_path):
    shown = supcore("export-card", sup)
    assert shown == card(sup)
    assert "Not stated. Add a license before you share the file." in shown
    supcore("export-card", sup, "--license", "CC0", "-o", tmp_path / "card.md")
    assert (tmp_path / "card.md").read_text() == card(sup, terms="CC0")


def test_an_archive_describes_every_file_and_the_same_files_give_the_same_bytes(tmp_path):
    """Sections 'RO-Crate structure' and 'Root data entity' of version 1.1 say what the metadata have."""
    results, sup = tmp_path / "results", tmp_path / "shared/sups/sup.safetensors"
    table = results / "tables/transfer.csv"
    for file, content in ((table, b"a,b\n1,2\n"), (sup, b"tiles")):
        file.parent.mkdir(parents=True)
        file.write_bytes(content)
    folders = {"shared": str(tmp_path / "shared")}
    assert write_bundle(results / "a.zip", [table, sup], results, {"pathvars": folders, "image_size": (64, 128)}) == 2
    write_bundle(results / "b.zip", [sup, table], results, {"image_size": (64, 128), "pathvars": folders})
    assert (results / "a.zip").read_bytes() == (results / "b.zip").read_bytes()

    with zipfile.ZipFile(results / "a.zip") as archive:
        contents = {name: archive.read(name) for name in archive.namelist()}
    metadata = json.loads(contents.pop("ro-crate-metadata.json"))["@graph"]
    graph = {entity["@id"]: entity for entity in metadata}
    assert len(graph) == len(metadata)
    assert yaml.safe_load(contents["configuration.yaml"]) == {"pathvars": {"shared": "shared"}, "image_size": [64, 128]}
    assert set(contents) == {"configuration.yaml", "tables/transfer.csv", "shared/sups/sup.safetensors"}
    assert {part["@id"] for part in graph["./"]["hasPart"]} == set(contents)
    assert {part["@id"] for part in graph["#run"]["result"]} == set(contents) - {"configuration.yaml"}
    described = graph["tables/transfer.csv"]
    assert described["sha256"] == hashlib.sha256(contents["tables/transfer.csv"]).hexdigest()
    assert (described["encodingFormat"], described["contentSize"]) == ("text/csv", "8")
    descriptor = graph["ro-crate-metadata.json"]
    assert descriptor["@type"] == "CreativeWork"
    assert descriptor["about"] == {"@id": "./"}
    assert descriptor["conformsTo"]["@id"] == "https://w3id.org/ro/crate/1.1"
    assert {"name", "description", "datePublished", "hasPart"} <= graph["./"].keys()
    assert graph["./"]["license"]["@id"] in graph
