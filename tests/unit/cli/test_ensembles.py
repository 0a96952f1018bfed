"""``--network`` and ``--weights`` given several times, crops, and images that whole tiles do not cover."""

import pytest
import torch

from supcore.attack.sup.optimization import SupOptions, optimize_sup
from supcore.cli.common.options import chosen_network, unfinished_work
from supcore.data import find_pairs
from supcore.data.dataset import StereoDataset
from supcore.networks import save_weights
from supcore.perturbation import StereoPerturbation
from supcore.utils.cache.compute_once import lock_job
from supcore.utils.files.tensors import read_tensors
from tests.unit.cli.command import DEMO, PAIR, refused, run, supcore
from tests.unit.networks.small import untrained

pytestmark = pytest.mark.thorough

STREETS = ("--left", "resources/streets/left", "--right", "resources/streets/right")
MATCHER = "examples.semi_global_matching:SemiGlobalMatching"


@pytest.fixture
def output(tmp_path):
    return tmp_path / "sup.safetensors"


@pytest.fixture
def nvtiny(tmp_path):
    save_weights(untrained("nvtiny"), tmp_path / "nvtiny.safetensors")
    return str(tmp_path / "nvtiny.safetensors")


@pytest.mark.parametrize(("command", "name"), [("attack", "sup.safetensors"), ("benchmark", "row.json")])
def test_the_output_of_a_running_command_is_refused(command, name, tmp_path):
    with lock_job(unfinished_work(tmp_path / name)):
        result = run(command, *DEMO, *STREETS, "-o", tmp_path / name)
    assert result.exit_code == 1
    assert f"is computing {tmp_path / name}; retry when it has finished" in result.output
    assert not list(tmp_path.iterdir())


def test_several_networks_are_attacked_together_each_with_its_weights(nvtiny, output, tmp_path):
    sizes = ("--image-size", "70x130", "--tile", 32, "--crop-size", "64x80")
    supcore("attack", *DEMO, "--network", "nvtiny", "--weights", nvtiny, *PAIR, *sizes, "--steps", 2, "-o", output)

    networks = []
    for name, weights in (("psmnet", "demo"), ("nvtiny", nvtiny)):
        networks.append(chosen_network(name, weights, (), None, None, "cpu"))
    pairs = StereoDataset(find_pairs(PAIR[1], PAIR[3]), (70, 130))
    expected = StereoPerturbation((32, 32), (70, 130), 0.02)
    options = SupOptions(step_rule="multistart", batch=1, steps=2, crop_size=(64, 80))
    optimize_sup(networks, expected, pairs, pairs, options, checkpoint=tmp_path / "work")

    tiles, header = read_tensors(output)
    assert torch.equal(tiles["left"], expected.left)
    assert header["network"] == "psmnet + nvtiny"
    assert [member["weights"] for member in header["ensemble"]] == ["demo", "FOLDER1/nvtiny.safetensors"]
    assert header["crop_size"] == [64, 80]


def test_an_ensemble_with_a_matcher_without_gradients_is_attacked_by_stripes(output):
    networks = ("--network", MATCHER, "--weights", "", *DEMO, "--option", "block_size=5")
    assert "blocks" in refused("attack", *networks, "--option", "blocks=5", *PAIR, "-o", output)
    assert "not to a stripe search" in run("attack", *networks, *PAIR, "--steps", 1, "-o", output).stderr
    supcore("attack", *networks, *PAIR, "--stripes", 1, "--crop-size", "64x128", "-o", output)
    _, header = read_tensors(output)
    assert header["predictions"] in range(2, 40, 2)  # the smallest race, on both
    assert header["ensemble"][0]["options"]["block_size"] == 5


def test_the_benchmark_says_at_once_that_its_scenes_are_too_small_for_a_network(tmp_path):
    save_weights(untrained("raft_small"), tmp_path / "raft.safetensors")
    line = refused("benchmark", *DEMO, "--network", "raft_small", "--weights", tmp_path / "raft.safetensors")
    assert line.endswith("128 px, but the pairs are 96x192; pass larger images with --left and --right")


def test_pairs_stay_whole_for_a_network_with_sizes_of_its_own(nvtiny, output):
    network = ("--network", "nvtiny", "--weights", nvtiny)
    supcore("attack", *network, *PAIR, "--tile", 48, "--crop-size", "49x65", "--steps", 1, "-o", output)
    assert StereoPerturbation.load(output).image_size == (128, 256)


@pytest.mark.parametrize(
    ("command", "more", "message"),
    [
        ("attack", ("--network", "aanet", "--weights", "a", "--weights", "b"), "given 3 times for 2 networks"),
        ("benchmark", ("--network", "aanet", "--weights", "a", "--weights", "b"), "given 3 times for 2 networks"),
    ],
)
def test_no_network_and_no_weights_are_silently_left_out(command, more, message, output):
    done = run(command, *DEMO, *more, *PAIR, *(("-o", output) if command == "attack" else ()))
    assert done.exit_code == 2
    assert message in done.stderr


def test_a_command_for_one_network_takes_the_last_and_says_so(monkeypatch):
    """And it computes as the jobs of the workflow do, without TensorFloat-32."""
    monkeypatch.setattr(torch.backends.cudnn, "allow_tf32", True)
    overridden = ("--network", "aanet", "--weights", "absent.pth")
    done = run("evaluate", *overridden, *DEMO, *PAIR, "--corruption", "pixelate", "--image-size", "64x64")
    assert done.exit_code == 0, done.stderr
    assert done.stdout.startswith("psmnet (demo)")
    assert "Warning: --weights is given 2 times; using the last value, demo" in done.stderr
    assert not torch.backends.cudnn.allow_tf32
