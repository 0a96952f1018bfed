"""A user's attack is called with the documented arguments, and its result is checked."""

import pytest
import torch

from supcore import StereoPerturbation, load_pretrained
from supcore.attack.own_attack import run_own_attack
from supcore.data import StereoDataset, find_pairs
from supcore.errors import SupError
from supcore.utils.files.package_files import shipped_file

STREETS = shipped_file("resources/streets")


def run(name, **options):
    pairs = StereoDataset(find_pairs(STREETS / "left", STREETS / "right")[:2], image_size=(64, 128))
    blank = StereoPerturbation((16, 32), (64, 128), 0.02)
    return run_own_attack(name, options, load_pretrained("psmnet", "demo"), (pairs, pairs), blank, 0)


def returning(folder, value):
    file = folder / "attack_of_a_test.py"
    imports = "import torch\nfrom supcore import StereoPerturbation\n"
    file.write_text(f"{imports}def attack(network, training, validation, epsilon, size, seed):\n    return {value}\n")
    return f"{file}:attack"


def test_the_example_moves_its_tiles_within_epsilon_and_knows_its_pairs():
    start, sup = (run("examples.own_attack:optimize", steps=steps) for steps in (0, 1))
    assert not torch.equal(start.left, sup.left)
    assert float(sup.left.abs().max()) == pytest.approx(0.02)
    assert len(sup._header["seen_pairs"]) == 2


@pytest.mark.parametrize(
    ("value", "words"),
    [
        ("torch.full((2, 3, *size), 1.01 * epsilon)", "elements reach 0.0202, beyond its epsilon 0.02; clip"),
        ("torch.full((2, 3, *size), torch.nan)", "elements reach nan"),
        ("StereoPerturbation.random_signs(size, (64, 128), 0.05, None)", "elements reach 0.05"),
        ("StereoPerturbation((8, 8), (64, 128), epsilon)", r"returned a tensor of shape \(3, 8, 8\) and"),
        ("torch.zeros(3, *size)", r"returned a tensor of shape \(3, 16, 32\); return"),
        ("None", "returned NoneType; return a StereoPerturbation"),
    ],
)
def test_a_result_that_is_no_perturbation_within_epsilon_is_refused(tmp_path, value, words):
    with pytest.raises(SupError, match=words):
        run(returning(tmp_path, value))


def test_an_unknown_option_or_function_is_refused(tmp_path):
    name = returning(tmp_path, "None")
    with pytest.raises(SupError, match="unexpected keyword argument 'steps'; it must accept"):
        run(name, steps=1)
    with pytest.raises(SupError, match="has no function of this name"):
        run(f"{name}s")
