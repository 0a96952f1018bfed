"""Every kind of proof is the same perturbation for a user as for the benchmark, at any size."""

import pandas as pd
import pytest
import torch
from PIL import Image

from supcore import StereoPerturbation
from supcore.benchmark.pool import POOL, PoolEntry, shipped_entries
from supcore.errors import SupError
from supcore.perturbation.compact import Wave, packed
from tests.unit.cli.command import STREETS, supcore

MADE_AT = (48, 96)
HEADER = {"epsilon": 0.02, "image_size": list(MADE_AT)}
WAVES = [Wave(0.11, 0.07, 0.6, color=1), Wave(-0.05, 0.13, 0.2)]


def compact(name, pattern):
    tensors, header = packed(pattern)
    return PoolEntry(name, POOL, tensors, HEADER | header)


def signs(*size):
    return 0.02 * torch.randn(2, 3, *size, generator=torch.Generator().manual_seed(0)).sign()


def of_pool(name, *size):
    left, right = signs(*size) / 2
    return PoolEntry(name, POOL, {"left": left, "right": right}, HEADER)


@pytest.fixture(scope="module")
def entries():
    kinds = [compact("stripes", WAVES[:1]), compact("waves", WAVES)]
    kinds += [compact("tall", signs(48, 20)), compact("whole", signs(*MADE_AT))]
    kinds += [of_pool("tile", 44, 44), of_pool("full", *MADE_AT), shipped_entries()[-1]]
    return [*kinds, *(entry.at(0.005) for entry in kinds)]


@pytest.mark.parametrize("size", [MADE_AT, (96, 192), (50, 131), (30, 100), (60, 17)], ids=str)
def test_a_loaded_proof_changes_images_as_the_benchmark_does(entries, size, tmp_path):
    views = torch.full((2, 1, 3, *size), 0.5)
    for entry in entries:
        entry.save(tmp_path)
        expected = torch.stack(entry.sup(size)(*views))
        for image_size in (None, size):
            loaded = StereoPerturbation.load(tmp_path / entry.file_name, image_size=image_size)
            assert torch.stack(loaded(*views)).equal(expected), entry.name


def test_changed_stripes_and_other_whole_images_still_fit_their_own_size_only(entries, tmp_path):
    entries[0].save(tmp_path)
    halved = StereoPerturbation.load(tmp_path / entries[0].file_name)
    halved.left = halved.left / 2
    halved.save(tmp_path / "sup-0123456789.safetensors")
    for sup in (halved, StereoPerturbation.load(tmp_path / "sup-0123456789.safetensors")):
        with pytest.raises(SupError, match="whole images of 48x96 does not fit"):
            sup(*torch.zeros(2, 1, 3, 50, 131))


def test_evaluate_and_apply_draw_stripes_at_the_size_of_each_pair(entries, tmp_path):
    sizes = [(40, 130), (56, 150)]
    for view in ("left", "right"):
        (tmp_path / view).mkdir()
        for number, (height, width) in enumerate(sizes):
            image = Image.open(STREETS / view / f"street_{number}.png").crop((0, 64, width, 64 + height))
            image.save(tmp_path / view / f"{number}.png")

    def errors(sup, pattern):
        matcher = ("--network", "examples.semi_global_matching:SemiGlobalMatching", "--option", "max_disparity=32")
        pairs = ("--left", tmp_path / "left" / pattern, "--right", tmp_path / "right" / pattern)
        supcore("evaluate", *matcher, *pairs, "--sup", sup, "-o", tmp_path / "errors.csv")
        return pd.read_csv(tmp_path / "errors.csv")["epe"].dropna().tolist()

    expected = []
    for number, size in enumerate(sizes):
        entries[0].sup(size).save(tmp_path / "drawn.safetensors")
        expected += errors(tmp_path / "drawn.safetensors", f"{number}.png")
    entries[0].save(tmp_path)
    proof = tmp_path / entries[0].file_name
    assert errors(proof, "*.png") == expected

    supcore("apply", proof, "--left", tmp_path / "left", "--right", tmp_path / "right", "-o", tmp_path / "applied")
    assert [Image.open(tmp_path / f"applied/left/{number}.png").size[::-1] for number in (0, 1)] == sizes
