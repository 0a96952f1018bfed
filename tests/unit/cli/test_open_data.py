"""Data sets at their own size, by their own measures, from archives, and without ground truth."""

import json
import shlex
import shutil
import zipfile

import numpy as np
import pandas as pd
import pytest
import torch
from PIL import Image
from safetensors import safe_open

from supcore import load_pretrained, read_pair
from supcore.benchmark import attacks, open_data
from supcore.benchmark.full_resolution import whole_scene_errors
from supcore.benchmark.pairs import BenchmarkPairs
from supcore.benchmark.pool import PoolEntry
from supcore.data import StereoSample, read_disparity
from supcore.data.indexing import index_pairs
from supcore.metrics import d1_error
from supcore.networks import build_network
from supcore.reporting.leaderboards.benchmark_table import STORED_ON_OPEN_DATA
from tests.configurations import merged
from tests.unit.cli.command import PAIR, PAIRS, STREETS, refused, run, supcore

MATCHER = "examples.semi_global_matching:SemiGlobalMatching"
SGM = ("--network", MATCHER, "--option", "max_disparity=48")
WIDTHS = {"forest_1s": 160, "terrace_2l": 136}


@pytest.fixture(scope="module")
def cache(tmp_path_factory):
    """A folder of downloads in which ETH3D is unpacked: two scenes of different sizes."""
    folder = tmp_path_factory.mktemp("cache")
    for number, (name, width) in enumerate(WIDTHS.items()):
        scene = folder / "eth3d" / name
        scene.mkdir(parents=True)
        for view, file in (("left", "im0.png"), ("right", "im1.png")):
            Image.open(STREETS / view / f"street_{number}.png").crop((0, 64, width, 128)).save(scene / file)
        truth = read_disparity(STREETS / f"disparity/street_{number}.png")[64:, :width]
        (scene / "disp0GT.pfm").write_bytes(f"Pf\n{width} 64\n-1\n".encode() + truth[::-1].astype("<f4").tobytes())
        Image.fromarray(np.where(np.arange(width) > truth, 255, 128).astype(np.uint8)).save(scene / "mask0nocc.png")
    return folder


def test_the_benchmark_s_numbers_are_measured_and_printed_at_the_stored_size(cache, tmp_path, caplog):
    options = ("--image-size", "stored", "--metric", "bad0.5", "--layout-option", "occlusions=split")
    done = run("evaluate", *SGM, "--dataset", "eth3d", "--cache", cache, *options, "-o", tmp_path / "errors.csv")
    assert "resized" not in done.output
    assert "Warning" not in done.output + caplog.text

    shares = []
    for scene in (cache / "eth3d" / name for name in WIDTHS):
        found = load_pretrained(MATCHER, max_disparity=48).predict(*read_pair(scene / "im0.png", scene / "im1.png"))
        truth = read_disparity(scene / "disp0GT.pfm")
        seen = (np.asarray(Image.open(scene / "mask0nocc.png")) == 255) & (truth > 0)
        shares.append(100 * np.mean(np.abs(found[0, 0].numpy() - truth)[seen] > 0.5))
    records = pd.read_csv(tmp_path / "errors.csv")
    assert records.query("reference == 'ground_truth_visible'")["bad0.5"].tolist() == pytest.approx(shares, abs=1e-5)
    means = records.groupby("reference", sort=False)[["d1", "epe", "bad0.5"]].mean()
    assert sorted(done.stdout.splitlines()[-1].split()[2:]) == sorted(f"{mean:.2f}" for mean in means.to_numpy().flat)


def test_resized_pairs_and_ground_truth_beyond_the_range_are_named(cache, caplog):
    done = run("evaluate", *SGM, "--dataset", "eth3d", "--root", cache, "--split", "forest_1s,", "--metric", "bad1")
    assert done.stdout.splitlines()[0].endswith("1 pair")
    assert "bad1 (%)" in done.stdout
    assert (
        "resized to 256x640, and disparities are measured at that size; use --image-size stored to keep" in done.stderr
    )
    assert "raise its option max_disparity" in caplog.text


def test_a_scale_applies_to_a_data_set(cache):
    command = ("evaluate", *SGM, "--dataset", "eth3d", "--cache", cache, "--image-size", "stored")
    assert "only if it is multiplied by 2;" in refused(*command, "--disparity-scale", 2)
    own = ["--dataset", "pairs", "--root", STREETS, "--layout-option", "disparity=disparity"]
    own += ["--layout-option", "disparity_scale=256", "--disparity-scale", 128]
    assert "differs from --layout-option disparity_scale" in refused("evaluate", *SGM, *own)


def test_images_alone_are_attacked_from_their_archive_and_evaluated_on_request(cache, tmp_path):
    with zipfile.ZipFile(tmp_path / "images.zip", "w") as archive:
        for file in cache.glob("eth3d/*/im?.png"):
            archive.write(file, file.relative_to(cache))
    images = ("--dataset", "eth3d", "--root", tmp_path / "images.zip", "--cache", tmp_path, "--image-size", "stored")
    sup = tmp_path / "sup.safetensors"
    supcore("attack", *SGM, *images, "--tile", 32, "--stripes", 2, "-o", sup)
    with safe_open(sup, "np") as file:
        assert "[64, 128]" in str(file.metadata()), "whole tiles of the smaller pair"
    assert "unpack two_view_training_gt.7z" in refused("evaluate", *SGM, *images, "--sup", sup)
    command = ("evaluate", *SGM, *images, "--sup", sup, "--layout-option", "disparity=")
    assert "was optimized on 2 of these 2 pairs" in refused(*command)
    assert "clean prediction" in supcore(*command, "--despite-doubts")


def test_a_copy_in_the_working_directory_is_used(cache, tmp_path, monkeypatch):
    shutil.copytree(cache / "eth3d/forest_1s", tmp_path / "forest_1s")
    monkeypatch.chdir(tmp_path)
    assert "1 pair" in supcore("evaluate", *SGM, "--dataset", "eth3d", "--cache", cache, "--image-size", "stored")


def test_a_part_that_the_download_lacks_needs_a_root(tmp_path):
    (tmp_path / "middeval3/trainingQ/Teddy").mkdir(parents=True)
    (tmp_path / "middeval3/trainingQ/Teddy/im0.png").touch()
    half = ("--dataset", "middeval3", "--cache", tmp_path, "--layout-option", "resolution=H")
    assert "resolution=H: is not in the download; pass your own copy with --root" in refused("evaluate", *SGM, *half)


def test_options_of_data_sets_are_not_ignored_in_silence_beside_own_pairs():
    options = {"--root": "data", "--split": ":2", "--layout-option": "gray=true"}
    done = run(
        "evaluate",
        *SGM,
        *PAIR,
        "--corruption",
        "defocus_blur",
        *(word for option in options.items() for word in option),
    )
    assert done.exit_code == 0
    for flag in options:
        assert f"Warning: {flag} has no effect without --dataset" in done.stderr


def test_each_whole_scene_faces_the_winner_of_its_fold_and_a_size_that_fails_is_left_out(cache):
    samples = [StereoSample(**row) for row in index_pairs("eth3d", cache / "eth3d", occlusions="noc").rows]
    pairs = BenchmarkPairs("eth3d", (), (), folds=[[1], [0]], tested_samples=samples)
    tiles = 0.02 * torch.randn(2, 2, 3, 24, 24, generator=torch.Generator().manual_seed(0)).sign()
    winners = [PoolEntry("", "pool", {"left": left, "right": right}, {"epsilon": 0.02}) for left, right in tiles]
    network = load_pretrained(MATCHER, max_disparity=48)
    expected = []
    for sample, of_fold in zip(samples, tiles.flip(0), strict=True):
        views = torch.stack(read_pair(sample.left, sample.right))
        attacked = (views + of_fold.tile(3, 7)[:, None, :, :64, : views.shape[-1]]).clamp(0, 1)
        truth = torch.from_numpy(read_disparity(sample.disparity))[None, None]
        expected.append([float(d1_error(network.predict(*each), truth)) for each in (views, attacked)])
    assert list(whole_scene_errors(network, pairs, winners).values()) == pytest.approx(np.mean(expected, axis=0))

    lines = []
    errors = whole_scene_errors(build_network("psmnet"), pairs, winners, lines.append)  # which needs larger images
    assert errors == {"whole_clean": None, "whole_attacked": None}
    assert "fails at 64x136" in lines[0]


def test_the_open_leaderboard_has_the_scenes_of_make_released():
    datasets = merged(["config/released.yaml", "config/overlays/released/open_data.yaml"])["datasets"]
    scenes = {"middeval3": datasets["middeval3"]["splits"]["scenes"], "eth3d": datasets["eth3d"]["splits"]["test"]}
    assert scenes["eth3d"] == open_data.SCENES


@pytest.mark.promise
def test_one_option_puts_a_network_among_the_released_ones_with_the_command_that_repeats_it(
    cache, tmp_path, monkeypatch
):
    """With small images and few stripes, so its errors mean nothing beside the stored ones."""
    monkeypatch.setattr(open_data, "IMAGE_SIZE", (48, 128))
    monkeypatch.setattr(attacks, "PATTERNS", 1)
    for number, scene in enumerate(open_data.SCENES):
        source = "forest_1s" if scene.startswith(("forest", "facade")) else "terrace_2l"
        shutil.copytree(cache / "eth3d" / source, tmp_path / "eth3d" / scene)
        left = np.array(Image.open(tmp_path / "eth3d" / scene / "im0.png"))
        left[0, 0] = number  # the folds must not contain the same images
        Image.fromarray(left).save(tmp_path / "eth3d" / scene / "im0.png")
    assert "uses fixed pairs" in run("benchmark", "--open-data", *SGM, *PAIRS).stderr

    monkeypatch.chdir(tmp_path)  # a stored command has placeholders for other folders
    (tmp_path / "cache").symlink_to(cache)
    mine = ("--network", MATCHER, "--option", "max_disparity=32", "--root", "eth3d", "--effort", "0.002")
    mine += ("--recipe", "my training")
    done = run("benchmark", "--open-data", *mine, "--seed", 2, "--cache", "cache", "-o", tmp_path / "mine.json")
    assert "on 15 scenes of ETH3D of 48x128, with perturbations optimized on the other fold" in done.stdout
    lines = [line.strip() for line in done.stdout.splitlines()]
    (hitnet,) = (line for line in lines if line.startswith("HITNet ") and "int8" not in line)
    assert "ETH3D" in hitnet.split()
    assert sum(line.startswith("AnyNet ") for line in lines) == 1
    row = json.loads((tmp_path / "mine.json").read_text())
    settings = ["--seed", "2", "--device", "cpu", "--breadth", "1"]
    assert shlex.split(row["command"]) == ["supcore", "benchmark", "--open-data", *mine, *settings]
    assert (row["dataset"], row["trained_on"], row["recipe"]) == ("eth3d", "unknown", "my training")
    for proof, count in zip(row["proofs"], (7, 8), strict=True):
        confirmed = supcore(*shlex.split(proof["command"])[1:])
        assert f"{count} pairs" in confirmed
        assert f"{proof['d1']:.2f}" in confirmed.split()
    whole = supcore("evaluate", *mine[:6], "--dataset", "eth3d", "--image-size", "stored")
    assert f"{row['whole_clean']:.2f}" in whole.split()
    attacked = []
    for proof in row["proofs"]:
        supcore(*shlex.split(proof["command"])[1:], "--image-size", "stored", "-o", tmp_path / "whole.csv")
        attacked += list(
            pd.read_csv(tmp_path / "whole.csv").query("source == 'sup' and reference == 'ground_truth'").d1
        )
    assert np.mean(attacked) == pytest.approx(row["whole_attacked"])

    (tmp_path / "mine.json").write_text(json.dumps(row | {"target": "mine:$<b>^$", "command": "<script>"}))
    supcore("leaderboard", STORED_ON_OPEN_DATA, tmp_path / "mine.json", "-o", tmp_path / "page.html")
    page = (tmp_path / "page.html").read_text(encoding="utf-8")
    assert page.count("data:image/png") == 4  # bars and curves, wide and narrow
    assert "$&lt;b&gt;^$</h3>\n<p><code>&lt;script&gt;</code>" in page
    assert "index.html" not in page


def test_a_data_set_is_enough_to_defend_a_network(cache, tmp_path):
    command = ("defend", "--network", "psmnet", "--weights", "demo", "--steps", 1, "-o", tmp_path / "tuned.safetensors")
    done = run(*command, "--dataset", "eth3d", "--cache", cache, "--image-size", "stored")
    assert "1 pair, crops of 64x136" in done.stderr
