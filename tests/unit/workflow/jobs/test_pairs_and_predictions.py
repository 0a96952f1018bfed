"""The first SUP of a network stores its clean predictions, and jobs check and label their pairs."""

import logging
import runpy
import shutil
from dataclasses import replace
from types import SimpleNamespace

import cv2
import numpy as np
import pytest
import torch
import yaml
from snakemake.iocontainers import Namedlist

from supcore.data.damage import doubt_damaged_files
from supcore.data.dataset import StereoDataset
from supcore.data.image_io import read_image
from supcore.data.manifest import StereoSample, read_manifest
from supcore.errors import SupError
from supcore.networks import save_weights
from supcore.training.pseudo_labels import labeled
from supcore.utils.validation.plausibility import noting_doubts
from supcore.workflow.jobs.clean_predictions import stored_predictions
from supcore.workflow.jobs.job import Job
from supcore.workflow.jobs.networks import load_network
from supcore.workflow.jobs.pairs import read_pairs
from supcore.workflow.jobs.teacher import taught_pairs
from tests.configurations import REPOSITORY
from tests.conftest import SMALL, build_small

LIST = "results/manifests/streets/some.csv"
VERSIONS = ["images 1"]
WEIGHTS = REPOSITORY / "resources/demo_weights/psmnet.safetensors"
SMOKE = yaml.safe_load((REPOSITORY / "tests/workflow/config/smoke.yaml").read_text())
NETWORK = {"precision": "auto", "architecture": "psmnet", "options": SMOKE["networks"]["psmnet"]["options"]}


@pytest.fixture
def listed(tmp_path, monkeypatch):
    """The entry of a data set on disk whose pairs are listed, by the script of the workflow."""
    monkeypatch.chdir(tmp_path)
    shutil.copytree(REPOSITORY / "resources/streets", "streets")
    entry = {"layout": "pairs", "root": "streets", "splits": {"some": ":2"}}
    snakemake = SimpleNamespace(
        rule="index_dataset",
        input=Namedlist(),
        output=Namedlist(fromdict={"manifest": LIST, "provenance": LIST.replace(".csv", ".json")}),
        params=Namedlist(
            fromdict={"versions": VERSIONS, "pairs": "", "entry": entry, "layout_options": {}, "realigned_at": None}
        ),
        wildcards=Namedlist(fromdict={"dataset": "streets", "split": "some"}),
        log=["log"],
        config={"mode": "corrected", "despite_doubts": False},
    )
    runpy.run_path(str(REPOSITORY / "workflow_scripts/index_dataset.py"), {"snakemake": snakemake})
    return entry


def test_a_renamed_data_set_keeps_its_list(listed):
    pairs = read_pairs(LIST, (64, 128), {"datasets": {"roads": listed}, "keep_in_memory": False})
    assert len(pairs) == 2


def test_clean_predictions_are_made_once_and_again_where_they_were_deleted(listed, tmp_path):
    file = tmp_path / "results/clean/psmnet.npy"
    snakemake = SimpleNamespace(
        input=SimpleNamespace(weights=[str(WEIGHTS)], training_manifest=LIST),
        params=SimpleNamespace(networks=[NETWORK], clean=[str(file)], versions=VERSIONS),
        config={"evaluation": {"batch": 2}, "workers": 0},
    )
    pairs = StereoDataset(read_manifest(LIST), (64, 128))
    (first,) = stored_predictions(snakemake, pairs, "cpu")
    assert first.shape == (2, 1, 64, 128)
    made = file.stat().st_mtime_ns
    stored_predictions(snakemake, pairs, "cpu")
    assert file.stat().st_mtime_ns == made

    file.unlink()
    (again,) = stored_predictions(snakemake, pairs, "cpu")
    assert (again == first).all()
    snakemake.params.clean = []
    assert stored_predictions(snakemake, pairs, "cpu") == []


def test_labels_are_shared_only_under_the_same_teacher_and_image_size(listed, tmp_path):
    def label(seed, size):
        weights = "results/weights/psmnet/teacher.safetensors"
        save_weights(build_small(seed=seed), weights)
        built = {"precision": "float32", "architecture": "psmnet", "options": SMALL}
        params = SimpleNamespace(training={"teacher": {"built": built, "pairs": 1}}, settings={}, versions=VERSIONS)
        snakemake = SimpleNamespace(params=params, input=SimpleNamespace(teacher=weights))
        pairs = StereoDataset([replace(read_manifest(LIST)[0], disparity="")], size)
        taught = taught_pairs(snakemake, Job(logging.getLogger()), pairs, torch.device("cpu"))
        assert torch.equal(taught[0].disparity, labeled(load_network(built, weights, "cpu"), pairs[0]).disparity)
        return len(list(tmp_path.glob("results/labels/*/*")))

    assert [label(0, (32, 64)), label(0, (32, 64)), label(1, (32, 64)), label(1, (32, 96))] == [1, 1, 2, 3]


@pytest.mark.parametrize(
    "harm", [lambda data: data[:-12], lambda data: data[:-13] + bytes([data[-13] ^ 1]) + data[-12:]]
)
@pytest.mark.parametrize(("dtype", "channels"), [(np.uint8, 3), (np.uint16, 1), (np.uint16, 3)])
def test_a_damaged_png_stops_a_run_only_if_the_readers_refuse_it(tmp_path, harm, dtype, channels):
    """It lacks its end mark, or has a wrong checksum. OpenCV, which reads colors of 16 bits, refuses that."""
    file = tmp_path / "a.png"
    cv2.imwrite(str(file), np.random.default_rng(0).integers(0, 256, (8, 8, channels), dtype))
    file.write_bytes(harm(file.read_bytes()))
    samples = [StereoSample(str(file), str(file))]
    if (dtype, channels) == (np.uint16, 3):
        for read in (lambda: read_image(file), lambda: doubt_damaged_files(samples)):
            with pytest.raises(SupError, match="cannot be decoded"):
                read()
        return
    assert read_image(file).shape == (8, 8, 3)
    with noting_doubts() as doubts:
        doubt_damaged_files(samples)
    assert doubts == [f"{file}: can be decoded, but is truncated or has a wrong checksum; inspect the image"]


@pytest.mark.parametrize("suffix", [".png", ".jpg", ".webp", ".ppm", ".pfm"])
def test_every_file_that_is_cut_short_is_named(tmp_path, suffix):
    image = np.random.default_rng(0).integers(0, 256, (64, 64, 3), np.uint8)
    files = [tmp_path / f"{name}{suffix}" for name in ("first", "second")]
    for file in files:
        cv2.imwrite(str(file), image[..., 0].astype(np.float32) if suffix == ".pfm" else image)
    doubt_damaged_files([StereoSample(*map(str, files))])
    for file in files:
        file.write_bytes(file.read_bytes()[:-500])
    with pytest.raises(SupError, match=f"first{suffix}.*second{suffix}"):
        doubt_damaged_files([StereoSample(*map(str, files))])
