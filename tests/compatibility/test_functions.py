"""Functions that are gone still give what they gave in their releases, where these numbers are from."""

import importlib
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
import yaml
from dataclasses import asdict, replace
from supcore.data.indexing import index_pairs
from supcore.attack import PER_IMAGE_ATTACKS, PerImageOptions
from supcore.attack.per_image import step_length
from supcore.workflow.configuration import read_plan
from tests.configurations import REPOSITORY
import torch
from PIL import Image

from supcore.data.augmentation import AugmentationOptions
from supcore.data.dataset import StereoPair
from supcore.perturbation import StereoPerturbation
from supcore.reporting.published import load_published
from supcore.training import TrainingOptions
from supcore.training.distributed import SINGLE_PROCESS

TABLES = Path(__file__).parents[2] / "reference_results"
DESIGNS = {"matching": [f"psmnet_deform25_patchmatch_seed{n}" for n in (0, 1)], "plain": ["psmnet_seed0"]}
IMAGE = torch.arange(48.0).view(1, 2, 4, 6)
PUBLISHED = TABLES.parent / "resources/published"
ONE = "reference == 'ground_truth' and dataset == 'synthetic_driving'"
MISSING = pd.DataFrame(
    [["kitti2015", "aanet", "none", "", 0.0, "", "d1"]],
    columns=["dataset", "target", "source", "size", "epsilon", "condition", "metric"],
)
PAIR = StereoPair(*(torch.full((channels, 4, 6), 51, dtype=torch.uint8) for channels in (3, 3, 1, 1)))
OPTIONS = TrainingOptions(2, 1e-3, AugmentationOptions(crop_size=None), steps=3)
RECORDS = pd.DataFrame({"image": [0, 1, 2], "d1": [1.0, 2.0, 6.0], "epe": [0.5, 0.5, 2.0], "n_valid": 9}).assign(
    dataset="streets", target="psmnet", source="none", size="", epsilon=0.0, seed=None, reference="ground_truth"
)
SCORES = pd.DataFrame(
    [("a", "fog", 1, 10.0, 2.0), ("a", "fog", 2, 20.0, 2.0), ("b", "fog", 1, 12.0, 4.0), ("b", "fog", 2, 33.0, 4.0)],
    columns=["network", "corruption", "severity", "error", "clean_error"],
)


def table(name):
    """A table of a run, as the workflow reads it."""
    folder = Path(__file__).with_name("tables") if name.startswith(("real/", "robust_design/")) else TABLES
    read = pd.read_csv(folder / f"{name}.csv", dtype={"source": str, "size": str, "seed": "Int64"}, na_values=[""])
    return read.fillna({"source": "none", "size": ""})


def gray(name, values):
    """The path of a 16-bit image with a row of values."""
    Image.fromarray(np.array([values], np.uint16)).save(name)
    return name


def content_after(lock):
    """Of a file that is locked."""
    Path("weights.pth").write_text("kept")
    with lock(Path("weights.pth")):
        return Path("weights.pth").read_text()


def read_again(read):
    """Bound and image size of a perturbation in the authors' format."""
    StereoPerturbation((2, 4), (4, 8), 0.02).save("sup.pth")
    return [read("sup.pth").epsilon, *read("sup.pth").image_size]


def mean_d1(found):
    """The number of rows, and their mean D1."""
    return [len(found), found["d1_mean"].mean()]


def titles(figure):
    """The title of a figure, and those of its first two panels."""
    return f"{figure.get_suptitle()}: {', '.join(axes.get_title() for axes in figure.axes[:2])}"


CASES = {
    "data.layouts.known_total": (lambda f: f("flyingthings3d", subset="TRAIN"), 22390),
    "data.spring.spring_total": (lambda f: f(subset="test"), 1000),
    "data.driving_stereo.driving_stereo_encoding": (lambda f: f(size="full"), "scale 128"),
    "data.image_io.read_png16": (lambda f: f(gray("d.png", [0, 7, 65535]))[0].tolist(), [0, 7, 65535]),
    "data.overlap.shared_images": (lambda f: f([], [], looks=()), []),
    "download.locks.locked": (content_after, "kept"),
    "device.prepare_device": (lambda f: str(f("cpu", 1, deterministic=False)), "cpu"),
    "resume.fingerprint": (lambda f: f(torch.nn.BatchNorm1d(2))[:12], "6385e1d979c6"),
    "perturbation_files.read_perturbation": (read_again, [0.02, 4, 8]),
    "networks.recurrent_update.halved": (lambda f: f(IMAGE).sum(), 202.44444),
    "networks.recurrent_update.resized": (lambda f: f(IMAGE, IMAGE[..., :3]).std(), 14.197367),
    "networks.disparity_samples.matching_volume": (lambda f: f(IMAGE, IMAGE, IMAGE.long() % 3, IMAGE).sum(), 6720),
    "networks.layers.residual_features.PyramidFeatures": (
        lambda f: list(f(4, [1, 1, 1, 1], [4, 2], [], False).eval()(torch.zeros(1, 3, 16, 32))[0].shape[-3:]),
        [4, 4, 8],
    ),
    "evaluation.classes.mean_error": (lambda f: f(IMAGE + 2, IMAGE, IMAGE > 9), [2]),
    "reporting.robustness.corruption_errors": (lambda f: f(SCORES, "a")["fog"].tolist(), [100, 150]),
    "reporting.robustness.relative_corruption_errors": (lambda f: f(SCORES, "a")["fog"].tolist(), [100, 142.30769]),
    "reporting.robustness.resilience_rates": (lambda f: f(SCORES)["fog"].tolist(), [86.734694, 80.729167]),
    "reporting.robustness.error_increases": (lambda f: f(SCORES)["fog"].tolist(), [650, 462.5]),
    "reporting.bootstrap.bootstrap_interval": (
        lambda f: f(np.array([[1.0], [2.0], [6.0]]), np.random.default_rng(0)).ravel().tolist(),
        [1, 6],
    ),
    "reporting.summary.further_statistics": (
        lambda f: f(pd.DataFrame(columns=["d1_mean", "bad3_mean"]))[0],
        "bad3_mean",
    ),
    "reporting.transfer_matrix.transfer_matrices": (
        lambda f: f(table("real/transfer"), "epe")[0].label,
        "transfer-tile64-0.01-flyingthings3d-frames-ground-truth-epe",
    ),
    "reporting.comparison.measured_transfer": (lambda f: f(table("paper_psmnet/transfer"))["ours"].sum(), 436.07709),
    "reporting.comparison.paper_rows": (lambda f: mean_d1(f("classes", table("demo/classes"))), [22, 19.176681]),
    "reporting.comparison.published_numbers": (lambda f: len(list(f(load_published(PUBLISHED)))), 638),
    "reporting.comparison.missing_reasons": (
        lambda f: f(MISSING, [("", "kitti2015", "psmnet")])[0],
        "not asked for here: AANet on KITTI 2015",
    ),
    "reporting.transfer.transfer_table": (
        lambda f: f(RECORDS, None, seed=1).iloc[0, 7:10].tolist(),
        [3, 3, 2.1602469],  # without the interval, which three images do not give
    ),
    "reporting.pictures.qualitative_panel": (
        # The perturbed views, the perturbation, three maps and the largest disparity.
        lambda f: titles(f(*[IMAGE[:, :1].expand(-1, 3, -1, -1)[0] / 48] * 3, *[IMAGE[0, 0]] * 3, 9.0, "scene")),
        "scene: left image, left image, perturbed",
    ),
    "reporting.leaderboard.leaderboard": (
        lambda f: f(table("real/transfer"), {}, {"psmnet": "3-D"}, {"psmnet": {"year": 2018}})[0]["family"],
        "3-D",
    ),
    "reporting.published.load_published": (
        lambda f: f(PUBLISHED).cells["kitti2015", "psmnet", "psmnet", "tile64", 0.02, "ground_truth", "d1"],
        87.7183,
    ),
    "reporting.study_bars.class_bars": (lambda f: len(f(table("demo/classes").query(ONE)).axes), 4),
    "attack.optimization.kept_steps": (lambda f: sorted(f([5, 20, 30], 15)), [5, 15]),
    "data.virtual_kitti.DEPTH": (str, "depth 38623.02597075"),
    "networks.base.crop": (lambda f: f(torch.arange(64.0).view(8, 8), 10, 12, 6, 16).sum(), 1275),
    "training.batch_norm.GroupedBatchNorm": (
        lambda f: f.of(torch.nn.BatchNorm1d(1), 2)(torch.tensor([[1.0], [5], [3], [0]])).ravel().tolist(),
        [-1, 1, 1, -1],
    ),
    "reporting.story.headline": (
        lambda f: f(table("demo/transfer"), "synthetic_driving", "psmnet", {"psmnet": ["psmnet"]}, ("tile48", 0.02))[
            "own"
        ]["mean"],
        38.743082,
    ),
    "reporting.studies.with_change": (lambda f: f(table("demo/corruptions"))["epe_change"].mean(), 228.37993),
    "training.stereo.Extension": (
        lambda f: [f().lowest, f().extra_block, f().assess(None), f().identity()] == [None, False, {}, {}],
        True,
    ),
    "training.batches.draw_batch": (lambda f: f([PAIR] * 3, OPTIONS, 1, share=SINGLE_PROCESS)[0].sum(), 21.283251),
    "training.batches.TrainingBatches": (lambda f: f([PAIR] * 3, OPTIONS)[1][0].sum(), 21.283251),
    "studies.base.on_truth": (lambda f: mean_d1(f(table("demo/transfer"), "synthetic_driving")), [434, 16.690121]),
    "studies.finetuning.finetuning": (
        lambda f: mean_d1(f(table("demo/transfer"), {"psmnet": "psmnet_finetuned"})),
        [318, 9.0667149],
    ),
    "studies.robust_design.robust_design": (
        lambda f: mean_d1(f(table("robust_design/transfer"), DESIGNS)),
        [14, 22.313933],
    ),
    "studies.robust_design.by_network": (
        lambda f: mean_d1(f(table("robust_design/transfer"), DESIGNS)),
        [21, 22.274304],
    ),
    "studies.per_image.beside_universal": (
        lambda f: mean_d1(f(table("demo/per_image").assign(n_seeds=1), table("demo/transfer"))),
        [105, 23.987473],
    ),
}


@pytest.mark.parametrize("name", CASES)
@pytest.mark.filterwarnings("ignore:supcore:DeprecationWarning")
def test_functions_of_releases_give_what_they_gave(name, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    call, expected = CASES[name]
    module, _, function = name.rpartition(".")
    found = call(getattr(importlib.import_module(f"supcore.{module}"), function))
    assert found == (expected if isinstance(expected, str) else pytest.approx(expected, rel=1e-5))


def test_the_options_of_per_image_attacks_can_be_replaced_as_before():
    lengths = {}
    for name in ("ifgsm", "pgd"):
        lengths[name] = [step_length(replace(PER_IMAGE_ATTACKS[name], steps=steps), 0.02) for steps in (20, 40, 200)]
    assert lengths == {"ifgsm": [0.004, 0.002, 0.002], "pgd": pytest.approx([0.0025, 0.00125, 0.00125])}
    pgd = PER_IMAGE_ATTACKS["pgd"]
    assert step_length(replace(pgd, alpha_of_epsilon=0.01), 0.02) == pytest.approx(0.0002)
    assert step_length(replace(pgd, path_of_epsilon=4), 0.02) == pytest.approx(0.002)
    assert step_length(replace(pgd, path_of_epsilon=5, steps=100), 0.02) == pytest.approx(0.001)
    assert step_length(replace(pgd, path_of_epsilon=None, steps=10), 0.02) == pytest.approx(0.00125)
    for options in PER_IMAGE_ATTACKS.values():
        short = replace(options, steps=10)
        stored = PerImageOptions(**yaml.safe_load(yaml.safe_dump(asdict(short))))
        assert step_length(stored, 0.02) == step_length(short, 0.02)
    assert replace(pgd, adaptive=True, alpha_of_epsilon=None).adaptive
    assert all(replace(options, restarts=2).restarts == 2 for options in PER_IMAGE_ATTACKS.values())


def test_a_plan_answers_what_own_studies_have_asked():
    config = yaml.safe_load((REPOSITORY / "tests/workflow/config/smoke.yaml").read_text(encoding="utf-8"))
    network = next(iter(config["networks"]))
    config["sups"].setdefault("sources", {"each_network": {}})["each_network_of_mine"] = {"network": network}
    plan = read_plan(config)
    assert "each_network_of_mine" in plan.made_sources(released=False)
    assert (plan.non_occluded, plan.missing_files(), plan.made_sources(released=True)) == ([], {}, [])
    assert plan.featured()[0] in plan.scenes()
    assert "transfer" in plan.studies
    assert plan.study_jobs("transfer") == plan.study_epsilons("transfer") == []
    assert type(plan).of(plan.config).figures.keys() == plan.studies.keys()
    assert [study for study, _ in plan.resisting().values()] == ["transfer"]
    assert (plan.own_code("transfer"), plan.benchmark_conditions()) == ([], {})
    assert plan.layout_code("synthetic_driving") == ""
    assert any("psmnet" in cell for cell in plan.paper_cells())
    with pytest.warns(DeprecationWarning, match="wanted is now names"):
        assert plan.weights(network, wanted=["demo"], key="mine") == "demo"


def test_an_own_study_keeps_a_name_that_the_library_has_taken_since():
    config = yaml.safe_load((REPOSITORY / "config/config.yaml").read_text(encoding="utf-8"))
    own = yaml.safe_load((REPOSITORY / "examples/own_study.yaml").read_text(encoding="utf-8"))["studies"]["tile_shift"]
    config["studies"] = {"stripes": own}
    assert type(read_plan(config).studies["stripes"]).__module__ == "examples.tile_shift"


def test_an_option_of_an_own_layout_keeps_its_meaning(tmp_path, monkeypatch):
    """The layout `pairs` has had an option of the same name since 0.4.0."""
    source = (REPOSITORY / "examples/two_cameras.py").read_text(encoding="utf-8")
    (tmp_path / "by_bits.py").write_text(
        source.replace('*, left: str = "left",', '*, bits: int = 8, left: str = "left",')
    )
    monkeypatch.syspath_prepend(tmp_path)
    pairs = index_pairs("by_bits:TWO_CAMERAS", REPOSITORY / "resources/streets", bits=32, disparity=None)
    assert [row.get("bits") for row in pairs.rows] == [None] * 4
