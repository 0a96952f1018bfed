"""``supcore attack``: a higher limit extends an attack, and removed optimizers name their replacement."""

import pytest

from supcore.attack.options import REMOVED_OPTIMIZERS
from supcore.utils.files.tensors import read_tensors
from supcore.utils.runtime.resume import read_checkpoint
from tests.unit.cli.command import PAIR, TOY, run, supcore

ATTACK = ("attack", *TOY, *PAIR, "--image-size", "16x32", "--tile", 16, "--epsilon", 0.002)


@pytest.mark.promise
def test_a_higher_limit_extends_an_attack_to_the_bytes_of_a_longer_one(tmp_path):
    extended, longer = tmp_path / "extended.safetensors", tmp_path / "longer.safetensors"
    assert "add --continued-steps 128" in run(*ATTACK, "--continued-steps", 64, "-o", extended).output
    assert "resuming from step 208" in run(*ATTACK, "--continued-steps", 192, "-o", extended).output
    supcore(*ATTACK, "--continued-steps", 192, "-o", longer)
    assert extended.read_bytes() == longer.read_bytes()

    # Without a checkpoint, as after 0.14.0, the attack continues from its tiles.
    checkpoint = tmp_path / ".longer.safetensors.unfinished"
    checkpoint.unlink()
    (before,) = read_tensors(longer)[1]["candidates"].values()
    supcore(*ATTACK, "--continued-steps", 256, "-o", longer)
    first_row = read_checkpoint(checkpoint)["ascent"]["history"][0]
    assert (first_row["step"], round(first_row["d1_clean"], 3)) == (0, before)


def test_a_step_size_selects_the_optimizer_of_the_paper(tmp_path):
    supcore(*ATTACK, "--alpha", 0.001, "--steps", 1, "-o", tmp_path / "sup.safetensors")
    assert read_tensors(tmp_path / "sup.safetensors")[1]["step_rule"] == "clip"


@pytest.mark.parametrize(
    ("options", "message"),
    [
        *((["--step-rule", name], f"{name} was removed; use multistart") for name in REMOVED_OPTIMIZERS),
        (["--continued-steps", 64, "--steps", 8], "applies only to multistart without --steps"),
        (["--breadth", 2, "--steps", 8], "--breadth: applies only to multistart without --steps"),
        (["--stripes", 20_001], "1<=x<=20000"),
    ],
)
def test_an_impossible_attack_is_refused(tmp_path, options, message):
    done = run(*ATTACK, *options, "-o", tmp_path / "sup.safetensors")
    assert done.exit_code == 2
    assert message in done.stderr.splitlines()[-1]
