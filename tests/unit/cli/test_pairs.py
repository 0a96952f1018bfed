"""The commands make a SUP from two folders of images, measure it and apply it."""

import numpy as np
import pandas as pd
import pytest
import torch

from supcore.cli.common.options import chosen_network
from supcore.data import find_pairs, read_pair
from supcore.data.image_io import read_image, write_image
from supcore.evaluation.pair_hashes import pair_hash
from supcore.networks import load_pretrained
from supcore.perturbation import StereoPerturbation
from supcore.reporting.plots.pictures import attack_picture
from supcore.reporting.plots.style import save_figure
from tests.unit.cli.command import DEMO, HELD_OUT, PAIR, PAIRS, STREETS, TOY, refused, run, supcore

pytestmark = pytest.mark.thorough

ATTACK = ("attack", *DEMO, *PAIRS, "--steps", 2, "--epsilon", 0.03, "--step-rule", "spectral")


@pytest.fixture(scope="module")
def sup(tmp_path_factory):
    """Made in two steps on the bundled pairs."""
    path = tmp_path_factory.mktemp("sup") / "sup.safetensors"
    supcore(*ATTACK, "-o", path)
    return path


def corner(folder, height, width):
    """The options for the top left part of the bundled pair."""
    for side in ("left", "right"):
        write_image(folder / f"{side}.png", read_image(STREETS / side / "street_0.png")[:height, :width].copy())
    return ("--left", folder / "left.png", "--right", folder / "right.png")


def test_attack_writes_a_sup_and_nothing_else(sup):
    loaded = StereoPerturbation.load(sup)
    assert (loaded.size, loaded.image_size, loaded.epsilon, loaded.train_step) == ((64, 64), (128, 256), 0.03, 2)
    assert loaded.left.abs().max() == pytest.approx(0.03)
    assert [file.name for file in sup.parent.iterdir()] == ["sup.safetensors"]


def test_the_same_options_give_the_same_bytes_and_others_another_sup(tmp_path):
    def made(name, *changed):
        supcore("attack", *TOY, *PAIRS, "--steps", 2, "--alpha", 0.02, "-o", tmp_path / f"{name}.safetensors", *changed)
        return tmp_path / f"{name}.safetensors"

    first = made("first")
    assert made("again").read_bytes() == first.read_bytes()
    for other in (made("seed", "--seed", 1), made("step", "--alpha", 1e-7)):
        assert not torch.equal(StereoPerturbation.load(other).left, StereoPerturbation.load(first).left)


def test_evaluate_compares_the_sup_with_both_controls(sup, tmp_path):
    shown = supcore(
        "evaluate",
        *DEMO,
        "--sup",
        sup,
        *HELD_OUT,
        "--disparity",
        STREETS / "held_out/disparity",
        "-o",
        tmp_path / "e.csv",
    )
    rows = [line.rsplit(maxsplit=4) for line in shown.splitlines()[3:]]
    assert [row[0] for row in rows] == ["clean images", "random noise", "SUP"]
    assert rows[0][1:3] == ["-", "-"]  # clean images have no error against themselves
    clean, noise, attacked = (float(row[3]) for row in rows)
    assert clean <= noise < attacked
    records = pd.read_csv(tmp_path / "e.csv")
    assert len(records) == 2 * (1 + 2 + 2)
    means = records[records["reference"] == "ground_truth"].groupby("source")["d1"].mean()
    assert means.round(2).to_dict() == {"none": clean, "noise": noise, "sup": attacked}


def test_without_ground_truth_errors_are_against_the_clean_prediction(sup):
    shown = supcore("evaluate", *DEMO, "--sup", sup, *HELD_OUT, "--metric", "bad2")
    assert "bad2 (%)" in shown
    assert "clean prediction" in shown
    assert "ground truth" not in shown


def test_a_fold_leaves_out_pairs_that_the_sup_was_made_on(tmp_path):
    seen = [pair_hash(sample) for sample in find_pairs(STREETS / "left", STREETS / "right")]
    StereoPerturbation.from_tiles(*torch.zeros(2, 3, 8, 8), (64, 128), 0.02).save(
        tmp_path / "sup.safetensors", {"seen_pairs": seen}
    )
    line = refused("evaluate", *TOY, *PAIRS, "--sup", tmp_path / "sup.safetensors", "--fold", 1)
    assert "was optimized on 2 of these 2 pairs" in line


def test_evaluate_leaves_out_pairs_that_the_sup_was_made_on(sup, tmp_path, caplog):
    """Two steps saw two of the four pairs, which have other names now."""
    for side in ("left", "right"):
        for file in (STREETS / side).iterdir():
            write_image(tmp_path / side / f"copy_{file.stem}.bmp", read_image(file))
    shown = supcore("evaluate", *TOY, "--sup", sup, "--left", tmp_path / "left", "--right", tmp_path / "right")
    assert ", 2 pairs, " in shown
    assert "was optimized on 2 of these 4 pairs, which are left out" in caplog.text
    caplog.clear()
    supcore("evaluate", *TOY, "--sup", sup, *HELD_OUT)
    assert "was optimized on" not in caplog.text


def test_a_targeted_sup_shifts_disparities(tmp_path):
    network = load_pretrained("psmnet", "demo")
    views = read_pair(STREETS / "left" / "street_0.png", STREETS / "right" / "street_0.png")
    moved = {}
    for shift in ("4", "-4"):
        path = tmp_path / f"by{shift}.safetensors"
        supcore("attack", *DEMO, *PAIR, "-o", path, "--steps", 2, "--shift", shift)
        moved[shift] = float((network.predict(*StereoPerturbation.load(path)(*views)) - network.predict(*views)).mean())
        assert "shift" in supcore("show", path)
    assert moved["4"] > 0 > moved["-4"]


@pytest.mark.parametrize(
    ("options", "message"),
    [
        (("--alpha", 0), "Invalid value for '--alpha'"),
        (("--alpha", 0.01, "--step-rule", "spectral"), "--alpha: the optimizer spectral has no step size"),
        (("--steps", 0), "Invalid value for '--steps'"),
        (("--batch", 0), "Invalid value for '--batch'"),
        (("--tile", 0), "Invalid value for '--tile'"),
        (("--shift", 2, "--scale", 2), "--shift, --scale: a target needs either a shift"),
    ],
)
def test_an_invalid_number_is_an_error_that_names_its_option(options, message, tmp_path):
    done = run("attack", *DEMO, *PAIRS, "-o", tmp_path / "s.pth", *options)
    assert done.exit_code == 2
    assert message in done.stderr


def test_apply_changes_no_pixel_by_more_than_epsilon_and_keeps_sizes(sup, tmp_path):
    supcore("apply", sup, *PAIRS, "-o", tmp_path)
    for side in ("left", "right"):
        assert sorted(f.name for f in (tmp_path / side).iterdir()) == [f"street_{n}.png" for n in range(4)]
        clean, perturbed = (read_image(folder / side / "street_1.png").astype(int) for folder in (STREETS, tmp_path))
        assert np.abs(perturbed - clean).max() == 7  # 0.03 · 255 = 7.65
    supcore("apply", sup, *PAIR, "-o", tmp_path / "small", "--image-size", "100x150")
    assert read_image(tmp_path / "small/left/street_0.png").shape == (100, 150, 3)


def test_show_prints_and_draws_a_sup(sup, tmp_path):
    shown = supcore("show", sup, "-o", tmp_path / "preview.png")
    for text in ("64x64", "128x256", "0.03 (7.6 of 255", "psmnet", "demo", "largest 0.03"):
        assert text in shown
    assert read_image(tmp_path / "preview.png").ndim == 3


def test_show_draws_what_a_sup_does_to_a_pair(sup, tmp_path):
    network = chosen_network("psmnet", "demo", (), None, None, "cpu")
    views, loaded = read_pair(*PAIR[1::2]), StereoPerturbation.load(sup)
    figure = attack_picture(network, loaded, *views)
    photograph, before, tile, perturbed, after = (axes.images[0].get_array() for axes in figure.axes)
    np.testing.assert_allclose((2 * tile - 1) * 0.03, loaded.left.permute(1, 2, 0), atol=1e-7)
    assert (after > figure.axes[-1].images[0].get_clim()[1]).mean() <= 0.021
    assert np.abs(perturbed - photograph).max() == pytest.approx(0.03)
    np.testing.assert_allclose(before, network.predict(*views)[0, 0])
    np.testing.assert_allclose(after, network.predict(*loaded(*views))[0, 0])
    save_figure(figure, [tmp_path / "expected.png"])
    for pairs in (PAIR, ("--dataset", "pairs", "--root", STREETS, "--split", ":2", "--image-size", "stored")):
        supcore("show", *DEMO, "--sup", sup, *pairs, "-o", tmp_path / "picture.png")
        assert (tmp_path / "picture.png").read_bytes() == (tmp_path / "expected.png").read_bytes()
    assert "add --right, -o" in run("show", sup, *DEMO, "--left", tmp_path).stderr


def test_attack_crops_pairs_to_whole_tiles(tmp_path):
    for name, pair in (("whole", PAIR), ("cut", corner(tmp_path, 96, 200))):
        supcore("attack", *TOY, *pair, "-o", tmp_path / f"{name}.safetensors", "--steps", 1, "--tile", "48x100")
    whole, cut = (StereoPerturbation.load(tmp_path / f"{name}.safetensors") for name in ("whole", "cut"))
    assert whole.image_size == (96, 200)
    assert torch.equal(whole.left, cut.left)
    assert torch.equal(whole.right, cut.right)


@pytest.mark.parametrize(
    ("options", "message"),
    [
        (("--tile", "512"), "is smaller than a tile of 512x512"),
        (("--device", "tpu"), "--device tpu: unknown; use auto, cpu, cuda or cuda:1"),
    ],
)
def test_errors_are_one_line(options, message, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    assert message in refused("attack", *DEMO, *PAIRS, "-o", "s.pth", *options)
    assert not list(tmp_path.iterdir())
