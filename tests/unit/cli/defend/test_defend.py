"""``supcore defend`` fine-tunes a network, checks the result, and writes weights that other commands take."""

import re
from types import SimpleNamespace

import numpy as np
import pytest
import torch
import torch.nn.functional as F

from supcore.data import read_disparity
from supcore.data.manifest import StereoSample
from supcore.errors import SupError
from supcore.evaluation.pair_hashes import pair_hash
from supcore.networks import load_pretrained, save_weights
from supcore.training.defense import reserved
from supcore.utils.files.tensors import read_tensors
from supcore.utils.runtime.progress import StepProgress
from tests.toy_network import Toy, build_toy
from tests.unit.benchmark.defenses import Plain
from tests.unit.cli.command import DEMO, PAIRS, STREETS, TOY, refused, run, supcore

pytestmark = pytest.mark.thorough

TRUTH = ("--disparity", STREETS / "disparity")
SMALL = (*PAIRS, "--image-size", "64x128", "--crop-size", "64x64")
DEFEND = ("defend", *DEMO, *SMALL, *TRUTH, "--steps", 3)
ON_TOY = ("defend", *TOY, *SMALL, *TRUTH, "--steps", 31, "--batch", 1)  # one step more than a checkpoint has


@pytest.fixture(scope="module")
def weights(tmp_path_factory):
    """After three steps on small crops."""
    path = tmp_path_factory.mktemp("weights") / "robust.safetensors"
    supcore(*DEFEND, "-o", path)
    return path


def test_the_weights_are_loaded_by_other_commands_and_batch_norm_stays(weights):
    assert [file.name for file in weights.parent.iterdir()] == [weights.name]
    before, after = (load_pretrained("psmnet", source) for source in ("demo", weights))
    assert before.options == after.options
    trained = after.state_dict()
    for name, value in before.state_dict().items():
        is_statistic = name.endswith(("running_mean", "running_var", "num_batches_tracked"))
        assert torch.equal(value, trained[name]) or not is_statistic
    changed = [name for name, value in before.named_parameters() if not torch.equal(value, trained[name])]
    assert len(changed) == len(list(before.parameters()))
    assert "ground truth" in supcore("evaluate", *DEMO[:2], "--weights", weights, *PAIRS, *TRUTH)


def test_other_options_give_other_weights(tmp_path):
    sums = []
    for changed in ((), ("--seed", 1), ("--epsilon", 0.02), ("--learning-rate", 0.001)):
        supcore(*ON_TOY, "--steps", 3, "-o", tmp_path / "made.safetensors", *changed)
        tensors, _ = read_tensors(tmp_path / "made.safetensors")
        sums.append(sum(float(tensor.double().sum()) for tensor in tensors.values()))
    assert len(set(sums)) == 4


class Interrupting(StepProgress):
    """Stops the training at its first checkpoint."""

    def __call__(self, *_):
        raise KeyboardInterrupt


def test_an_interrupted_run_gives_the_same_bytes(tmp_path, tmp_path_factory, monkeypatch):
    weights = tmp_path_factory.mktemp("uninterrupted") / "made.safetensors"
    supcore(*ON_TOY, "-o", weights)
    made = tmp_path / "made.safetensors"
    with monkeypatch.context() as patch:
        patch.setattr("supcore.training.defense.StepProgress", Interrupting)
        assert run(*ON_TOY, "-o", made).exit_code == 1
    assert [file.name for file in tmp_path.iterdir()] == [".made.safetensors.unfinished"]
    assert "resuming from step 30" in run(*ON_TOY, "-o", made).stderr
    assert made.read_bytes() == weights.read_bytes()
    assert [file.name for file in tmp_path.iterdir()] == ["made.safetensors"]


def test_wrong_input_is_one_line(tmp_path):
    output = tmp_path / "made.safetensors"
    assert "--method must be alternating" in refused(*DEFEND, "--method", "best", "-o", output)
    line = refused(*DEFEND, "-o", output, "--crop-size", "512x512")
    assert "training crop 512x512 is larger than the images, 64x128; choose a smaller crop" in line
    matcher = ("--network", "supcore.networks.external:ExternalNetwork", "--option", 'command=["true"]')
    assert "has no weights to train" in refused("defend", *matcher, *PAIRS, *TRUTH, "-o", output)
    assert "add --guard" in refused("defend", "--network", "a.onnx", *PAIRS, *TRUTH, "-o", output)
    assert not list(tmp_path.iterdir())


# ---- it checks its own work ------------------------------------------------------------------------------------------
SHORT = (*SMALL, "--steps", 4)


def changed_truth(folder, change):
    for number in range(4):
        np.save(
            folder / f"street_{number}.npy", change(read_disparity(STREETS / f"disparity/street_{number}.png"), number)
        )
    return ("--disparity", folder)


def test_the_clean_error_of_held_out_pairs_is_printed_and_a_ruin_is_rejected(tmp_path):
    output = ("-o", tmp_path / "made.safetensors")
    gentle = run("defend", *DEMO, *SHORT, *TRUTH, *output)
    assert "3 pairs, crops" in gentle.stderr
    assert re.match(
        r"On 1 pair, held out: errors against ground truth\n.*\n  D1 on clean images +[\d.]+ %", gentle.stdout
    )
    assert re.search(r"D1 covers the \d+ % of the pixels that have ground truth", gentle.stdout)
    assert "WARNING the attacks were shortened, so the attacked error may be far too low" in gentle.stderr
    earlier = output[1].read_bytes()

    rough = ("defend", *DEMO, *SHORT, *TRUTH, *output, "--learning-rate")
    assert "the training diverged" in refused(*rough, 1)
    line = refused(*rough, 100, "--steps", 1)
    rejected = tmp_path / "made.rejected.safetensors"
    assert re.search(f"raised the clean D1 to .* are in {re.escape(str(rejected))}; .* use --guard", line)
    assert sorted(tmp_path.iterdir()) == [rejected, output[1]]
    assert output[1].read_bytes() == earlier
    line = refused("defend", *DEMO, "--finished", rejected, "--original-share", 0.5, *output)
    assert "failed the check up to an original share of 0.97" in line


def test_the_checkpoint_of_other_settings_does_not_decide_which_pairs_are_held_out(tmp_path, monkeypatch):
    made = tmp_path / "made.safetensors"
    with monkeypatch.context() as patch:
        patch.setattr("supcore.training.defense.StepProgress", Interrupting)
        run(*ON_TOY, "--steps", 3, "--held-out", 0, "-o", made)
    assert supcore(*ON_TOY, "--steps", 3, "-o", made).startswith("On 1 pair, held out")


def test_a_second_run_cannot_write_the_output_of_a_running_one(weights, tmp_path):
    made = tmp_path / "made.safetensors"
    with reserved(tmp_path / ".made.safetensors.unfinished"):
        assert "with the same output" in refused(*ON_TOY, "-o", made)
        assert "with the same output" in refused(
            "defend", *DEMO, "--finished", weights, "--original-share", 0.9, "-o", made
        )
    assert not list(tmp_path.iterdir())


def test_weights_of_an_unknown_blend_are_not_blended_again(tmp_path):
    save_weights(build_toy(seed=1), tmp_path / "tuned.safetensors")
    command = ("defend", *TOY, "--finished", tmp_path / "tuned.safetensors", "--original-share", 0.5)
    assert "does not record its original weights" in refused(*command, "-o", tmp_path / "mixed.safetensors")
    supcore(*command, "--despite-doubts", "-o", tmp_path / "mixed.safetensors")


def test_weights_that_are_not_finite_replace_no_file(small_network, tmp_path):
    file = tmp_path / "robust.safetensors"
    file.write_text("earlier")
    next(small_network.parameters()).data[0] = torch.nan
    with pytest.raises(SupError, match=r"not written, because .* is not finite"):
        save_weights(small_network, file)
    assert file.read_text() == "earlier"


class AsPeopleWriteIt(Plain):
    """With dropout, frozen weights, and a map that only the training mode has."""

    def __init__(self):
        super().__init__()
        self.network = build_toy()
        self.requires_grad_(False)

    def estimate(self, left, right, *, finest_only, **options):
        disparity = self.network(F.dropout(left, 0.01, self.training), right).disparity
        return [disparity, disparity] if self.training else [disparity]


class Indifferent(Toy):
    def __init__(self, options):
        super().__init__(options)
        for weight in self.parameters():
            weight.register_hook(torch.zeros_like)


@pytest.mark.slow
def test_a_network_as_people_write_it_is_trained_the_same_way_twice(tmp_path):
    truth = changed_truth(tmp_path, lambda truth, number: truth * (number != 1))
    files = [tmp_path / "a.safetensors", tmp_path / "b.safetensors"]
    for file in files:
        torch.seed()
        done = run("defend", "--network", f"{__name__}:AsPeopleWriteIt", *SHORT, "--steps", 10, *truth, "-o", file)
        assert done.exit_code == 0, done.output
    assert files[0].read_bytes() == files[1].read_bytes()


def test_a_training_that_changes_no_weight_fails(tmp_path):
    line = refused("defend", "--network", f"{__name__}:Indifferent", *SHORT, *TRUTH, "-o", tmp_path / "a.safetensors")
    assert "the training has changed no weight" in line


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
    small = (*TOY, *PAIRS, "--image-size", "32x64", "--despite-doubts")
    done = run("defend", *small, "--steps", 1, "-o", tmp_path / "made.safetensors")
    stages = r"occupy 67\.6kB in .*supcore-.*pair 3 of 3.*step 1 of 1.*Attacking the new.*Attacking the original"
    assert re.search(stages, done.stderr, re.DOTALL), done.stderr
    command = done.stderr.splitlines()[-1].partition(": supcore ")[2]
    assert "--left OTHER_LEFT --right OTHER_RIGHT --image-size 32x64" in command
    words = command.replace("OTHER_LEFT", str(STREETS / "left")).replace("OTHER_RIGHT", str(STREETS / "right")).split()
    monkeypatch.setattr("supcore.benchmark.pool.FOLDERS", ())
    assert "on 2 of 4 pairs of 32x64" in supcore(*words, "--effort", 0.002, "--despite-doubts")


def test_a_finished_file_gives_the_weights_and_the_printed_errors_of_any_other_share(tmp_path):
    train = ("defend", *TOY, *SHORT, *TRUTH, "--learning-rate", 0.1)
    plain, half, mixed = (tmp_path / f"{name}.safetensors" for name in ("plain", "half", "half_mixed"))
    first = run(*train, "-o", plain)
    second = run(*train, "--original-share", 0.5, "-o", half)
    tables = [re.findall(r"^  ([\d.]+) \D*([\d.]+) %", done.stdout, re.MULTILINE) for done in (first, second)]
    assert [share for share, _ in tables[0]] == ["0", "0.25", "0.5", "1"]
    assert len({clean for _, clean in tables[0]}) > 2
    np.testing.assert_allclose(*np.array(tables, dtype=float), atol=0.11)  # the last printed digit

    command = ("defend", *TOY, "--finished", half, "--original-share", 0.5, "-o", mixed)
    supcore(*command, "--original-share", 0)
    torch.testing.assert_close(read_tensors(mixed)[0], read_tensors(plain)[0])
    assert read_tensors(mixed)[1]["seen_pairs"] == read_tensors(plain)[1]["seen_pairs"]
    assert "was not fine-tuned from these --weights" in refused(*command, "--weights", plain)
    assert "--steps applies only to training" in run(*command, "--steps", 3).stderr


def test_a_full_temporary_folder_gets_one_line(tmp_path, monkeypatch):
    monkeypatch.setattr("shutil.disk_usage", lambda folder: SimpleNamespace(free=1000))
    line = refused("defend", *TOY, *PAIRS, "--despite-doubts", "-o", tmp_path / "made.safetensors")
    assert re.search("cannot store .*B of labeled pairs; set TMPDIR", line)


def test_of_too_many_pairs_the_header_records_those_that_were_trained_on(tmp_path, monkeypatch):
    for module in ("pseudo_labels", "defense"):
        monkeypatch.setattr(f"supcore.training.{module}.MOST_PAIRS", 2)
    made = tmp_path / "made.safetensors"
    supcore("defend", *TOY, *SHORT, *TRUTH, "--held-out", 0, "-o", made)
    names = ["street_0.png", "street_2.png"]
    samples = [StereoSample(STREETS / "left" / name, STREETS / "right" / name) for name in names]
    assert read_tensors(made)[1]["seen_pairs"] == list(map(pair_hash, samples))


@pytest.mark.promise
def test_without_ground_truth_it_saves_the_first_blend_that_passes_its_check(tmp_path):
    harmful = ("--image-size", "64x64", "--steps", 3, "--learning-rate", 0.03)
    said = run("defend", *DEMO, *PAIRS, *harmful, "-o", tmp_path / "a.safetensors").output
    before, after = map(float, re.search(r"D1 on clean images +([\d.]+) % +([\d.]+) %", said).groups())
    assert before == 0 <= after <= 10
    failed = dict(re.findall(r"([\d.]+) \(fails the check\) +([\d.]+) %", said))
    assert float(failed["0"]) > 10
    error, limit = re.search(r"because less raises .* to ([\d.]+) %, above its limit of ([\d.]+) %", said).groups()
    assert float(error) > float(limit)
    assert "of the pixels that pass a left-right check" in said
    header = read_tensors(tmp_path / "a.safetensors")[1]
    assert header["original_share"] > header["failed_share"] == max(map(float, failed))
    assert f"{header['original_share']:g} (result)" in said
    assert "Attacking the blend with --original-share 0\n" not in said


@pytest.mark.promise
def test_a_chosen_blend_cannot_be_lowered_to_one_that_fails_the_check(tmp_path):
    chosen = tmp_path / "chosen.safetensors"
    harmful = ("--image-size", "64x64", "--steps", 3, "--learning-rate", 0.03)
    run("defend", *DEMO, *PAIRS, *harmful, "--original-share", 0.99, "-o", chosen)
    line = refused("defend", *DEMO, "--finished", chosen, "--original-share", 0, "-o", tmp_path / "raw.safetensors")
    assert "failed the check up to an original share of" in line
