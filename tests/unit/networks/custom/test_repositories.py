"""Code with the habits of researchers' repositories runs as it is, by a function that builds it."""

import shutil
import sys
from importlib import import_module
from pathlib import Path

import pytest
import torch
from safetensors.torch import load_file

from supcore import load_pretrained, read_pair
from supcore.errors import SupError
from supcore.networks import save_weights
from supcore.networks.custom.builders import check_conventions
from supcore.networks.loading.building import check_network_options
from supcore.utils.imports.source_files import planned_code
from supcore.utils.runtime.resume import load_checkpoint, network_identity, save_checkpoint
from supcore.utils.validation.plausibility import noting_doubts

# It takes 0 to 255 and sides of 4, names CUDA in four ways, and returns flows, the finest last; in training, one more.
MODEL = """
import torch
import torch.nn.functional as F

class Net(torch.nn.Module):
    def __init__(self):
        super().__init__()
        self.gain = torch.nn.Parameter(torch.rand(()))
        self.steps = torch.arange(16.0).cuda().view(1, -1, 1, 1)

    def forward(self, left, right):
        from models.settings import BIAS
        left, right = (F.avg_pool2d(view.type(torch.cuda.FloatTensor), 2) for view in (left, right))
        shifted = F.pad(right, (15, 0)).unfold(3, left.shape[3], 1).flip(3)
        costs = (left[:, :, :, None] - shifted).abs().mean(1).transpose(1, 2)
        weights = F.softmax(-self.gain * F.avg_pool2d(F.avg_pool2d(costs, 2), 3, 1, 1), 1)
        fine = -2 * (weights * self.steps).sum(1, keepdim=True).to("cuda:0") - torch.tensor(BIAS, device="cuda")
        flows = [F.interpolate(flow, scale_factor=4.0) for flow in (fine + 0.01, fine.clone().clone())]
        return {"flows": [costs] * self.training + flows}
"""
BUILD = "from models.net import Net\n\ndef build(width: int = 1):\n    return Net()\n"
GIVEN = {"values": "0..255", "output": -1, "factor": -1, "padding_unit": 4}
PAIR = [view[..., :30, :63] for view in read_pair(*(f"resources/streets/{v}/street_0.png" for v in ("left", "right")))]


def repository(folder, bias=0.0, build=BUILD):
    Path(folder, "models").mkdir(parents=True)
    Path(folder, "models/net.py").write_text(MODEL)
    Path(folder, "models/settings.py").write_text(f"BIAS = {bias}")
    Path(folder, "entry.py").write_text(build)
    return f"./{folder}/entry.py:build"


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    torch.save({"gain": torch.tensor(1.0)}, "trained.pth")


def test_conventions_are_probed_once_and_weights_keep_the_authors_names(caplog):
    name = repository("theirs")
    Path("theirs/models/net.py").write_text(MODEL.replace("fine = ", "if left.is_cuda: fine = "))  # without an else
    stored = {"module.model._orig_mod.gain": torch.tensor(1.0), "module.model.head.weight": torch.ones(1)}
    torch.save({"state_dict": stored}, "wrapped.pth")
    with pytest.raises(SupError, match=r"do not rule out 0..255-mean; .* pass values='0..255'$"):
        load_pretrained(name, "trained.pth").predict(*PAIR)
    with noting_doubts() as doubts:
        network = load_pretrained(name, "wrapped.pth", values="0..255")
    assert "head.weight" in doubts[0]
    disparity = network.predict(*PAIR)
    assert "output=1 channel=0 is_depth=false factor=-1 padding_unit=4\n  guessed: bgr=false" in caplog.text
    assert torch.equal(network.train()(*PAIR).disparity, disparity)

    save_weights(network, "tuned.safetensors")
    assert list(load_file("tuned.safetensors")) == ["gain"]
    caplog.clear()
    assert torch.equal(load_pretrained(name[2:], "tuned.safetensors").predict(*PAIR), disparity)
    assert not caplog.text


@pytest.mark.parametrize("adding", ["", "insert(0, ", "append("])
def test_two_repositories_keep_their_own_packages(adding):
    names = [repository("original"), repository("fork", bias=5.0)]
    if adding:
        for folder in ("original", "fork"):
            Path(f"of_{folder}.py").write_text(f"import sys\nsys.path.{adding}{str(Path.cwd() / folder)!r})\n{BUILD}")
        names = ["of_original.py:build", "of_fork.py:build"]
    original, fork = (load_pretrained(name, "trained.pth", **GIVEN) for name in names)
    for _ in range(2):
        torch.testing.assert_close(original.predict(*PAIR) + 5, fork.predict(*PAIR))
    before = planned_code(names[1])
    Path("fork/models/settings.py").write_text("BIAS = 6")
    assert planned_code(names[1]) != before


def test_the_identity_has_the_imported_files_but_not_their_path():
    names = [repository("original"), "copy/entry.py:build", repository("fork", bias=5.0)]
    shutil.copytree("original", "copy")
    original, copy, fork = (network_identity(load_pretrained(name, "trained.pth", **GIVEN)) for name in names)
    assert original == copy != fork
    released = {key: original[key] for key in ("class", "options", "precision", "weights")}
    for stored, resumes in ((released, True), (fork, False)):
        save_checkpoint("unfinished", {"job": {"network": stored}})
        assert bool(load_checkpoint("unfinished", {"network": original})) == resumes


@pytest.mark.parametrize(
    ("build", "gain", "message"),
    [
        ("import corr_sampler\n" + BUILD, 1.0, "entry.py, line 1, needs corr_sampler"),
        (BUILD.replace("Net()", "Net"), 1.0, "returns a type; return a torch.nn.Module"),
        (BUILD.replace("width: int = 1", "args"), 1.0, "argument: 'args'; pass it as an option"),
        (BUILD, 0.0, "auto-detection requires trained weights.*values, output and factor"),
    ],
)
def test_what_cannot_run_gets_one_line(build, gain, message):
    torch.save({"gain": torch.tensor(gain)}, "given.pth")
    with pytest.raises(SupError, match=message):
        load_pretrained(repository("theirs", build=build), "given.pth").predict(*PAIR)


AS_A_DEMO = """
import os, sys
{moving}
sys.path.append("models")
from net import *
from settings import *

class Wrapper(torch.nn.Module):
    def __init__(self):
        super().__init__()
        self.model = Net()
        self.model.load_state_dict(torch.load("theirs.pth", map_location="cuda"))

    def forward(self, left, right, offset=0):
        return self.model(left, right)["flows"][-1] - torch.cuda.FloatTensor([offset + int(open("offset.txt").read())])

def build():
    return Wrapper(), dict(values="0..255", output=0, factor=-1, padding_unit=4, offset=2)
"""


@pytest.mark.parametrize("moving", ["assert os.path.isdir('models')", "os.chdir(os.path.dirname(__file__))"])
def test_a_demo_runs_from_any_folder_with_its_paths_and_its_options(moving):
    name = repository("theirs", build=AS_A_DEMO.format(moving=moving))
    shutil.copy("trained.pth", "theirs/theirs.pth")
    Path("theirs/offset.txt").write_text("1")
    Path("theirs/models/settings.py").write_text("import torch\nBIAS = 0.0")
    ours = Path.cwd()
    check_network_options(name, {"offset": 5})
    expected = load_pretrained(repository("plain"), "trained.pth", **GIVEN).predict(*PAIR)
    torch.testing.assert_close(load_pretrained(name).predict(*PAIR), expected + 3)
    network = load_pretrained(name, "trained.pth", offset=5, factor=-2)
    torch.testing.assert_close(network.predict(*PAIR), 2 * (expected + 6))
    assert Path.cwd() == ours
    with pytest.raises(SupError, match="unknown option offzet; did you mean offset"):
        load_pretrained(name, offzet=5)

    save_weights(network, "tuned.safetensors")
    assert list(load_file("tuned.safetensors")) == ["gain"]
    torch.testing.assert_close(load_pretrained(name, "tuned.safetensors").predict(*PAIR), 2 * (expected + 6))


@pytest.mark.parametrize("is_imported_by_user", [False, True])
def test_an_edited_file_is_imported_again(is_imported_by_user, monkeypatch):
    """The first edit keeps the file's size, and usually the second of its time, which Python does not notice."""
    name = repository("theirs", build=BUILD.replace("def build", "import edited_settings\n\ndef build"))
    Path("theirs/models/net.py").write_text(MODEL.replace("models.settings", "edited_settings"))
    settings = Path("theirs/edited_settings.py")
    settings.write_text("BIAS = 0.0")
    if is_imported_by_user:
        monkeypatch.setattr(sys, "dont_write_bytecode", False)
        monkeypatch.syspath_prepend("theirs")
        import_module("edited_settings")
    predictions = []
    for bias in (1.0, 2.0):
        settings.write_text(f"BIAS = {bias}" + "0" * is_imported_by_user)
        predictions.append(load_pretrained(name, "trained.pth", **GIVEN).predict(*PAIR) - bias)
    del sys.modules["edited_settings"]
    torch.testing.assert_close(*predictions)


def test_a_wrong_option_is_found_without_an_import():
    name = repository("theirs", build="import missing\n" + BUILD)
    check_network_options(name, {"width": 2, "values": "0..1"})
    with pytest.raises(SupError, match="unknown option max_disparity"):
        check_network_options(name, {"max_disparity": 2})


SUBCLASS = """
from models.net import Net
from supcore.networks import StereoNetwork

class build(StereoNetwork):
    image_mean, image_std, loss = (0, 0, 0), (1 / {top},) * 3, None

    def __init__(self):
        super().__init__()
        self.net = Net()

    def estimate(self, left, right, **options):
        finest = -self.net(left, right)["flows"][-1]
        return [finest, finest + 2][::{order}]
"""


@pytest.mark.parametrize(("top", "order", "words"), [(255, 1, []), (1, 1, ["image_std"]), (255, -1, ["map first"])])
def test_a_subclass_is_warned_of_wrong_declarations(top, order, words):
    network = load_pretrained(repository("theirs", build=SUBCLASS.format(top=top, order=order)), "trained.pth")
    with noting_doubts(despite_doubts=True) as doubts:
        check_conventions(network)
    assert len(doubts) == len(words)
    assert all(word in doubt for word, doubt in zip(words, doubts, strict=True))
