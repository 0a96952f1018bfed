"""The inner parts that the first references showed still do their work."""

import copy
import hashlib
import sys
import warnings
from importlib.util import find_spec
from types import SimpleNamespace

import numpy as np
import pandas as pd
import pytest
import requests
import torch
from PIL import Image
from torch import nn

from supcore import StereoPerturbation
from supcore.attack import SupOptions
from supcore.attack.sup.validation import SupValidator
from supcore.data.dataset import StereoDataset, find_pairs
from supcore.data.download.obtain import Retry
from supcore.networks import load_pretrained
from supcore.workflow.planning.sup_sources import named_sources
from supcore.compat import parts
from supcore.compat import summaries
from supcore.errors import SupError
from supcore.reporting.pictures import Scene
from supcore.reporting.published import load_published
from tests.compatibility.test_functions import PUBLISHED, RECORDS, TABLES, table
from tests.configurations import REPOSITORY


def test_parts_of_data_and_evaluations():
    assert list(parts.load_items([5, 6, 7], [2, 0])) == [7, 5]
    with pytest.raises(SupError, match="values of mine"):
        parts.check_values("mine", torch.full((2, 2), 255.0))
    with pytest.raises(SupError, match="mine"):
        parts.check_tensor_map("mine", "no tensor")

    batch = SimpleNamespace(images=[3])
    once = parts.remembered(lambda batch: object())
    assert once(batch) is once(batch) is not once(SimpleNamespace(images=[4]))
    columns = {"source": "a", "size": "full", "epsilon": 0.02, "seed": 1}
    condition = SimpleNamespace(**columns, labels={"step": 2})
    assert parts.condition_columns(condition) == columns | {"step": 2}
    prediction = SimpleNamespace(batch=batch, condition=condition, disparity=torch.tensor([[[[10.0, 20.0]]]]))
    (row,) = parts.measured_images(prediction, "clean", torch.full((1, 1, 1, 2), 10.0))
    assert [row[key] for key in ("image", "d1", "epe", "n_valid")] == [3, 50, 5, 2]


def test_parts_of_downloads(tmp_path):
    (tmp_path / "file").write_bytes(b"<html>")
    assert parts.is_web_page(tmp_path / "file")
    assert parts.pinned_hash(tmp_path, "file") is None
    parts.pin_hash(tmp_path, "file")
    assert parts.pinned_hash(tmp_path, "file") == hashlib.sha256(b"<html>").hexdigest()
    assert parts.explain_failure(OSError("first\nsecond"), "") == "OSError: first"
    assert parts.patient_session(requests.Session(), Retry(3)).adapters["https://"].max_retries.total == 2
    source = SimpleNamespace(hub="datasets/a/b", file="c", revision="d")
    assert parts.hub_address(source).endswith("/datasets/a/b/resolve/d/c")


def test_parts_of_networks(tmp_path, monkeypatch):
    (tmp_path / "a_family").mkdir()
    (tmp_path / "a_family/options.py").write_text("ItsOptions = 7")
    monkeypatch.syspath_prepend(tmp_path)
    assert parts.lazy_family("a_family")("ItsOptions") == 7
    assert parts.crop_map(torch.arange(16).view(4, 4), 4, 2, 4, 8).tolist() == [[8], [12]]
    wide = torch.zeros(1, 1, 1, 1, parts.SLOW_UP_TO + 1)
    assert (parts.is_slow(wide), parts.worth_turning(wide), parts.is_slow(parts.turned(wide))) == (True, True, False)

    program = parts.Program([sys.executable, str(REPOSITORY / "examples/block_matching.py"), "8"], 60)
    left = np.random.default_rng(0).random((24, 48, 3), np.float32)
    assert np.median(program.disparity(left, np.roll(left, -3, axis=1))) == 3
    assert program.alive


def test_parts_of_the_package_of_networks():
    with pytest.raises(SupError, match="pip install"), parts.package_errors():
        raise ImportError
    assert bool(parts.installed_version()) == bool(parts.package_variants()) == bool(find_spec("stereo_matching"))
    for variant in parts.package_variants()[:1]:
        assert isinstance(parts.variant_config(variant), parts.package_registry().get_config_cls(variant))


def test_replaced_batch_norms_keep_their_entries():
    network = nn.Sequential(nn.BatchNorm2d(2)).eval()
    network[0].running_mean += 1
    images = torch.rand(2, 2, 3, 3)
    expected = copy.deepcopy(network)(images)
    with parts.replaced_batch_norm(network, lambda layer: nn.Identity()):
        assert torch.equal(network(images), images)
    parts.synchronise_batch_norm(network)
    assert isinstance(network[0], parts.SynchronizedBatchNorm)
    assert torch.equal(network(images), expected)


def test_parts_of_studies():
    published = load_published(PUBLISHED)
    transfer = summaries.read_study("transfer", TABLES / "paper_psmnet/transfer.csv")
    ours = transfer.drop(columns=["published_d1", "published_epe"])
    assert 87.7 in set(summaries.with_published_numbers("transfer", ours, published)["published_d1"].round(1))
    assert list(summaries.by_metric(ours.assign(condition=""), {"d1": "d1"})["ours"]) == list(ours["d1_mean"])

    tiles = table("released_tiles/transfer").query("dataset == 'eth3d' and target == 'anynet'")
    assert {rows["size"].nunique() for rows in summaries.sizes_of_sources(tiles)} == {5}
    assert len(summaries.size_matrices(tiles)) == len(summaries.study_matrices("", None, tiles, published)) > 0
    for figure in (summaries.size_curves(tiles, "eth3d"), summaries.study_figure("", None, tiles, None, "eth3d", {})):
        assert figure.axes[0].has_data()
    assert summaries.attack_note(tiles, "tile64", 0.02).startswith("tile64 perturbations, ε = 0.02")

    classes = pd.DataFrame({"dataset": "a", "class_id": range(7), "d1_mean": np.arange(7.0), "n_images": [9] * 6 + [1]})
    assert list(summaries.shown_classes(classes, 2)["class_id"]) == [0, 1, 2, 3, 4, 5]
    assert list(summaries.drawn_classes(classes, 2)["class_id"]) == [5, 4]
    clean = pd.concat([RECORDS] * 4).assign(image=range(12), corruption="none", severity=0)
    records = pd.concat([clean, clean.assign(corruption="fog", severity=1, d1=2 * clean["d1"])], ignore_index=True)
    changes = summaries.change_intervals(records, ["corruption", "severity"], seed=0).set_index("corruption")
    assert changes.loc["fog", "d1_change_ci_low"] == pytest.approx(100)


def test_differences_and_reductions():
    pairs = pd.DataFrame({"mean": [10, 30], "low": [7, 27], "high": [13, 33], "mean_less": [5, 3]})
    pairs = pairs.assign(low_less=pairs["mean_less"] - 4, high_less=pairs["mean_less"] + 4)
    assert summaries.mean_difference(pairs) == (16, 11, 21)
    assert (summaries.mean_reduction(pairs)[0], summaries.reduction_of_mean(pairs)[0]) == pytest.approx((70, 80))


def test_bars_and_run_times(tmp_path):
    figure, grid = summaries.bar_panels(2, 2, 1, 1)
    grid[0].barh([0, 1], [50, np.nan])
    summaries.share_limits(grid)
    summaries.mark_absent(grid[0])
    summaries.bar_legend(figure, {"psmnet": "red"}, 1)
    assert grid[1].get_xlim()[1] >= 50
    assert list(grid[0].lines[0].get_ydata()) == [1]
    assert [text.get_text() for text in figure.legends[0].texts] == ["PSMNet"]

    (tmp_path / "train").mkdir()
    (tmp_path / "train/a.tsv").write_text("s\tcpu_time\tmax_rss\n2\t1\t30\n4\t3\t50\n")
    times = summaries.stage_times(tmp_path, ["train", "absent"])
    summaries.write_run_times(times, tmp_path / "times.csv")
    assert (tmp_path / "times.csv").read_text().splitlines()[1:] == ["train,2,6.00,3.00,4.00,4,50"]
    assert summaries.run_time_bars(times).axes[0].patches[0].get_width() == 6


def test_parts_of_the_page(tmp_path):
    transfer = table("demo/transfer")
    attacked = {network: [network] for network in transfer["target"]}
    ranges = summaries.transfer_range(transfer, attacked)
    assert ranges["own"]["high"] > ranges["clean"]["high"]
    extremes = summaries.resistance(transfer, attacked)[0]
    assert extremes["best"]["worst"] < extremes["least"]["worst"]

    comparison = pd.DataFrame({"dataset": "kitti2015", "ours": [1.0, None], "verdict": ["agrees", ""]})
    assert [summaries.agreement(comparison)[key] for key in ("n_published", "n_measured")] == [2, 1]
    picture = tmp_path / "picture.png"
    Image.new("RGB", (2, 2)).save(picture)
    page = summaries.page_of_table(
        transfer,
        comparison,
        attacked=attacked,
        featured=summaries.Featured("psmnet", "synthetic_driving", "tile64", 0.02, "a.png", "b.csv", "c.png"),
        scenes=dict.fromkeys(["median", "worst"], Scene(0, "clean", None, 50.0)),
        pictures=summaries.Pictures(picture, picture, picture, [], picture),
        files={"tables": [], "figures": [], "folder": "results"},
        about={"Mode": "a mode of mine"},
    )
    assert "a mode of mine" in page


def test_members_and_functions_that_later_releases_lacked(tmp_path):
    assert list(Retry(3, 0).tries()) == [0, 1, 2]
    network = load_pretrained("psmnet", "demo")
    pairs = StereoDataset(find_pairs(*(REPOSITORY / "resources/streets" / side for side in ("left", "right")))[:1])
    validator = SupValidator([network], pairs)
    assert validator.device == network.device
    torch.testing.assert_close(validator.clean, [[network.predict(*pairs[0].views(network.device))]])

    with pytest.warns(DeprecationWarning, match="named_sources"):
        assert named_sources({"b": {}, "each_network": {"steps": 1}}, ["a", "b"]) == {"a": {"steps": 1}, "b": {}}
    with warnings.catch_warnings(action="ignore"):  # said once in a process; test_names.py checks it
        from supcore.cli.attack import default_step_rule
    options = SupOptions(alpha=0.004, step_rule="sign", steps=1)
    sup = StereoPerturbation((8, 8), (16, 32), 0.02)
    assert default_step_rule(options, sup, tmp_path / "sup.safetensors").step_rule == "spectral"

    from supcore.compat.records import INCOMPLETE, SNAKEMAKE
    from supcore.compat.rule_names import chosen_jobs

    assert chosen_jobs(["--forcerun", "train_sup"])["forcerun"] == {"train_sup"}
    assert INCOMPLETE == SNAKEMAKE / "incomplete"
