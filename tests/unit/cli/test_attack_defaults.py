"""``supcore attack`` converges by default, holds out pairs, and keeps the unfinished work of its earlier defaults."""

import pytest

from supcore.attack.options import SupOptions
from supcore.attack.sup.optimization import optimize_sup
from supcore.cli.common.options import chosen_network
from supcore.data import find_pairs
from supcore.data.dataset import StereoDataset, cropped
from supcore.data.image_io import read_image, write_image
from supcore.evaluation.pair_hashes import pair_hash
from supcore.perturbation import StereoPerturbation
from supcore.utils.files.tensors import read_tensors
from tests.unit.cli.command import STREETS, TOY, supcore

pytestmark = pytest.mark.thorough

SIZE = (16, 32)
EPSILON = 0.5  # which breaks the network within the first 144 steps


@pytest.fixture
def samples(tmp_path):
    """Eight small pairs, the fewest of which some are held out."""
    for side in ("left", "right"):
        image = read_image(STREETS / side / "street_0.png")
        for number in range(8):
            write_image(tmp_path / side / f"{number}.png", image[64:80, 24 * number : 24 * number + 32].copy())
    return cropped(find_pairs(tmp_path / "left", tmp_path / "right"))


def attack(folder, *options):
    """Run the command, and return the header of its SUP."""
    output = folder / "sup.safetensors"
    pairs = ("--left", folder / "left", "--right", folder / "right")
    supcore("attack", *TOY, *pairs, "--tile", 16, "--epsilon", EPSILON, "-o", output, *options)
    return read_tensors(output)[1]


def interrupt(folder, samples, validated, options, last_step):
    """Leave the checkpoint that the command of 0.13.0 wrote with these options."""

    def stop(step, row):
        if step > last_step:
            raise KeyboardInterrupt

    network = chosen_network(TOY[1], None, (), None, None, "cpu")
    sup = StereoPerturbation((16, 16), SIZE, EPSILON)
    pairs = StereoDataset(samples, SIZE), StereoDataset(validated, SIZE)
    with pytest.raises(KeyboardInterrupt):
        optimize_sup(network, sup, *pairs, options, checkpoint=folder / ".sup.safetensors.unfinished", progress=stop)


def test_a_number_of_steps_is_final_and_the_validation_pairs_are_held_out(samples, tmp_path):
    header = attack(tmp_path, "--steps", 6)
    assert header["step_rule"] == "multistart"
    assert "convergence" not in header
    hashes = list(map(pair_hash, samples))
    assert header["seen_pairs"][:2] == [hashes[0], hashes[4]]
    assert sorted(header["seen_pairs"]) == sorted(hashes)  # the six steps drew exactly the six other pairs


def test_an_unfinished_multistart_of_144_steps_resumes_and_converges(samples, tmp_path, caplog):
    options = SupOptions(step_rule="multistart", steps=144, batch=1, checkpoint_every=50)
    interrupt(tmp_path, samples, samples, options, last_step=8)
    assert attack(tmp_path)["convergence"] == "decided"
    assert "starting over" not in caplog.text


def test_an_unfinished_spectral_attack_is_archived_until_that_optimizer_is_selected(samples, tmp_path, caplog):
    options = SupOptions(step_rule="spectral", steps=20, batch=1, checkpoint_every=10)
    interrupt(tmp_path, samples, samples[:4], options, last_step=10)
    attack(tmp_path, "--steps", 1)
    assert "starting over" in caplog.text
    assert list(tmp_path.glob(".*replaced*"))
    attack(tmp_path, "--step-rule", "spectral")
    assert not list(tmp_path.glob(".*replaced*"))
