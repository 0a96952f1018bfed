"""``supcore defend`` trains a guard, checks the result, and writes a file that other commands take."""

import re
from types import SimpleNamespace

import pytest
import torch

from supcore.data.manifest import StereoSample
from supcore.errors import SupError
from supcore.evaluation.pair_hashes import pair_hash
from supcore.networks import save_weights
from supcore.networks.guard import FALLBACK_WEIGHTS
from supcore.training.defense import reserved
from supcore.utils.files.package_files import shipped_file
from supcore.utils.files.tensors import read_tensors
from supcore.utils.runtime.progress import StepProgress
from tests.toy_network import Toy
from tests.unit.cli.command import DEMO, PAIRS, STREETS, TOY, refused, run, supcore

pytestmark = pytest.mark.thorough

TRUTH = ("--disparity", STREETS / "disparity")
SMALL = ("--guard", *PAIRS, "--image-size", "64x128", "--crop-size", "64x64", "--batch", 2)
DEFEND = ("defend", *DEMO, *SMALL, *TRUTH, "--steps", 3)
TINY = ("--guard", *PAIRS, "--image-size", "32x64", "--batch", 1, "--despite-doubts")
ON_TOY = ("defend", *TOY, *TINY, *TRUTH, "--steps", 3)


@pytest.fixture(scope="module")
def trained(tmp_path_factory):
    path = tmp_path_factory.mktemp("weights") / "fallback.safetensors"
    return path, run(*DEFEND, "-o", path)


def test_other_commands_accept_the_fallback(trained):
    file, _ = trained
    assert list(file.parent.iterdir()) == [file]
    (included, _), (tensors, header) = read_tensors(shipped_file(FALLBACK_WEIGHTS)), read_tensors(file)
    assert tensors.keys() == included.keys()
    assert not tensors["filters"].equal(included["filters"])
    assert "non-commercial" in header["terms"]
    evaluate = ("evaluate", *DEMO, *PAIRS, *TRUTH, "--image-size", "64x128", "--guard")
    assert "fallback was trained on" in supcore(*evaluate, file)
    assert "none.safetensors" in refused(*evaluate, file.with_name("none.safetensors"))


def test_other_options_give_other_weights(tmp_path):
    sums = []
    for changed in ((), ("--seed", 1), ("--epsilon", 0.02), ("--learning-rate", 0.0003)):
        supcore(*ON_TOY, "-o", tmp_path / "made.safetensors", *changed)
        tensors, _ = read_tensors(tmp_path / "made.safetensors")
        sums.append(sum(float(tensor.double().sum()) for tensor in tensors.values()))
    assert len(set(sums)) == 4


class Interrupting(StepProgress):
    """Stops the training at its first checkpoint."""

    def __call__(self, *_):
        raise KeyboardInterrupt


def test_an_interrupted_run_gives_the_same_bytes(tmp_path, tmp_path_factory, monkeypatch):
    weights = tmp_path_factory.mktemp("uninterrupted") / "made.safetensors"
    monkeypatch.setattr("supcore.training.defense.CHECKPOINT_EVERY", 2)
    supcore(*ON_TOY, "-o", weights)
    made = tmp_path / "made.safetensors"
    with monkeypatch.context() as patch:
        patch.setattr("supcore.training.defense.StepProgress", Interrupting)
        assert run(*ON_TOY, "-o", made).exit_code == 1
    assert [file.name for file in tmp_path.iterdir()] == [".made.safetensors.unfinished"]
    assert "resuming from step 2" in run(*ON_TOY, "-o", made).stderr
    assert made.read_bytes() == weights.read_bytes()
    assert [file.name for file in tmp_path.iterdir()] == ["made.safetensors"]


def test_wrong_input_is_one_line(tmp_path):
    output = tmp_path / "made.safetensors"
    line = refused("defend", *DEMO, *PAIRS, "-o", output)
    assert re.search("--guard: is required.* use a recipe with `alternating`", line)
    assert "use a number from 0 to 3" in refused(*DEFEND, "-o", output, "--held-out", 4)
    assert not list(tmp_path.iterdir())


# ---- it checks its own work ------------------------------------------------------------------------------------------
SHORT = (*SMALL, "--steps", 4)


def test_the_errors_of_held_out_pairs_are_printed(trained):
    _, done = trained
    assert "3 pairs, crops" in done.stderr
    assert re.match(
        r"On 1 pair, held out: errors against ground truth\n.*\n  D1 on clean images +[\d.]+ %", done.stdout
    )
    assert re.search(r"D1 covers the \d+ % of the pixels that have ground truth", done.stdout)
    assert "WARNING the attacks were shortened, so the attacked error may be far too low" in done.stderr


def test_a_ruined_guard_is_rejected_and_replaces_no_file(tmp_path):
    file, rejected = tmp_path / "made.safetensors", tmp_path / "made.rejected.safetensors"
    file.write_text("earlier")
    line = refused(*DEFEND, "-o", file, "--learning-rate", 100, "--steps", 1)
    assert re.search(f"raised .* are in {re.escape(str(rejected))}; .* keep the present fallback", line)
    assert sorted(tmp_path.iterdir()) == [rejected, file]
    assert file.read_text() == "earlier"


def test_the_checkpoint_of_other_settings_does_not_decide_which_pairs_are_held_out(tmp_path, monkeypatch):
    made = tmp_path / "made.safetensors"
    with monkeypatch.context() as patch:
        patch.setattr("supcore.training.defense.StepProgress", Interrupting)
        run(*ON_TOY, "--steps", 3, "--held-out", 0, "-o", made)
    assert supcore(*ON_TOY, "--steps", 3, "-o", made).startswith("On 1 pair, held out")


def test_a_second_run_cannot_write_the_output_of_a_running_one(tmp_path):
    with reserved(tmp_path / ".made.safetensors.unfinished"):
        assert "with the same output" in refused(*ON_TOY, "-o", tmp_path / "made.safetensors")
    assert not list(tmp_path.iterdir())


def test_weights_that_are_not_finite_replace_no_file(small_network, tmp_path):
    file = tmp_path / "robust.safetensors"
    file.write_text("earlier")
    next(small_network.parameters()).data[0] = torch.nan
    with pytest.raises(SupError, match=r"not written, because .* is not finite"):
        save_weights(small_network, file)
    assert file.read_text() == "earlier"


class OnlyForCrops(Toy):
    def estimate(self, left, right, **options):
        if left.requires_grad and left.shape[-1] > 96:
            raise MemoryError
        return super().estimate(left, right, **options)


def test_the_weights_outlive_a_check_that_fails(tmp_path):
    made = tmp_path / "made.safetensors"
    done = run("defend", "--network", f"{__name__}:OnlyForCrops", *SHORT, *TRUTH, "-o", made)
    assert done.exit_code != 0
    *_, line = done.stderr.splitlines()
    assert line.startswith(f"Error: {made} was written, but attacking it failed: out of memory")
    assert "--batch" not in line
    assert sorted(tmp_path.iterdir()) == [tmp_path / ".made.safetensors.unfinished", made]


def test_every_stage_shows_its_progress_and_the_suggested_benchmark_runs_on_such_pairs(tmp_path, monkeypatch):
    small = (*TOY, *TINY)
    done = run("defend", *small, "--steps", 1, "-o", tmp_path / "made.safetensors")
    stages = r"occupy 67\.6kB in .*supcore-.*pair 3 of 3.*step 1 of 1.*Attacking the new.*Attacking the original"
    assert re.search(stages, done.stderr, re.DOTALL), done.stderr
    command = done.stderr.splitlines()[-1].partition(": supcore ")[2]
    assert "--left OTHER_LEFT --right OTHER_RIGHT --image-size 32x64" in command
    words = command.replace("OTHER_LEFT", str(STREETS / "left")).replace("OTHER_RIGHT", str(STREETS / "right")).split()
    monkeypatch.setattr("supcore.benchmark.pool.FOLDERS", ())
    assert "on 2 of 4 pairs of 32x64" in supcore(*words, "--effort", 0.002, "--despite-doubts")


def test_a_full_temporary_folder_gets_one_line(tmp_path, monkeypatch):
    monkeypatch.setattr("shutil.disk_usage", lambda folder: SimpleNamespace(free=1000))
    line = refused("defend", *TOY, "--guard", *PAIRS, "--despite-doubts", "-o", tmp_path / "made.safetensors")
    assert re.search("cannot store .*B of labeled pairs; set TMPDIR", line)


def test_of_too_many_pairs_the_header_records_those_that_were_trained_on(tmp_path, monkeypatch):
    for module in ("pseudo_labels", "defense"):
        monkeypatch.setattr(f"supcore.training.{module}.MOST_PAIRS", 2)
    made = tmp_path / "made.safetensors"
    supcore(*ON_TOY, "--held-out", 0, "-o", made)
    names = ["street_0.png", "street_2.png"]
    samples = [StereoSample(STREETS / "left" / name, STREETS / "right" / name) for name in names]
    assert read_tensors(made)[1]["seen_pairs"][:2] == list(map(pair_hash, samples))
