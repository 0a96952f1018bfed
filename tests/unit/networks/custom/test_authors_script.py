"""Where the library does something else than the authors' script would on a GPU, it says so."""

import random
import re

import numpy as np
import pytest
import torch
from safetensors.torch import save_file

from supcore import load_pretrained
from supcore.errors import SupError
from supcore.networks import build_network, load_weights, save_weights
from supcore.networks.custom.cuda import redirected
from supcore.networks.determinism import doubt_repetition, repeatable_prediction
from supcore.utils.imports.opened_files import opened_files
from supcore.utils.runtime.resume import network_identity
from supcore.utils.validation.plausibility import DoubtError, noting_doubts
from tests.unit.networks.custom.test_habits import FILE, GIVEN, NAME, Matcher, pairs

PAIR = pairs(1, 64, 96)


def variant(folder, *lines):
    """The name of a subclass of the matcher with this body."""
    body = "".join(f"    {line}\n" for line in lines)
    (folder / "variant.py").write_text(f"{FILE.read_text()}\nimport random, numpy\nclass Mine(Matcher):\n{body}")
    return f"{folder}/variant.py:Mine"


def test_a_built_module_takes_weights_and_gives_changed_ones_back_without_merging_twice(tmp_path):
    plain = Matcher(["merges"])
    plain.update.data = plain.second.weight.data / 2
    torch.save(plain.state_dict(), tmp_path / "trained.pth")
    network = build_network(NAME, habits=["merges"], **GIVEN)
    load_weights(network, tmp_path / "trained.pth")
    torch.testing.assert_close(network.predict(*PAIR), plain.eval()(*PAIR))
    network.net.first.weight.data *= 1.1
    save_weights(network, tmp_path / "tuned.safetensors")
    assert torch.equal(load_pretrained(NAME, tmp_path / "tuned.safetensors").predict(*PAIR), network.predict(*PAIR))


def test_a_file_may_lack_what_the_builder_has_loaded_but_not_what_is_random(tmp_path):
    name = variant(
        tmp_path,
        "def __init__(self, loads):",
        "    from safetensors.torch import load_file",
        "    super().__init__()",
        "    self.prior = nn.Linear(2, 2, bias=False)",
        f"    loads and self.prior.load_state_dict(load_file('{tmp_path}/prior.safetensors'))",
    )
    torch.save(Matcher().state_dict(), tmp_path / "stereo.pth")
    with pytest.raises(DoubtError, match=r"1 missing entries stay random, net\.prior\.weight"):
        load_pretrained(name, tmp_path / "stereo.pth", loads=False, **GIVEN)
    identities = []
    for factor in (1, 2):
        save_file({"weight": factor * torch.eye(2)}, tmp_path / "prior.safetensors")
        with noting_doubts() as doubts:
            network = load_pretrained(name, tmp_path / "stereo.pth", loads=True, **GIVEN)
        assert "keep their initial values: net.prior.weight" in doubts[0]
        identities.append(network_identity(network)["opened_files"])
    assert list(opened_files(name)) == [tmp_path / "prior.safetensors"]
    assert identities[0] != identities[1]


@pytest.mark.parametrize(
    ("place", "reading"),
    [
        (".cache/torch/hub/checkpoints/prior.pth", "torch.hub.load_state_dict_from_url('file:///prior.pth')"),
        (".cache/mine/prior", "torch.load(PATH)"),
        (".config/mine/calibration.txt", "pathlib.Path(PATH).read_bytes()"),
        (".cache/hub/model.safetensors", "safetensors.safe_open(os.path.expanduser('~/' + PLACE), 'pt')"),
        ("site-packages/mine/prior.safetensors", "safetensors.safe_open(PATH, 'pt')"),
    ],
)
def test_weights_that_the_code_reads_are_inputs_wherever_they_are(tmp_path, monkeypatch, place, reading):
    monkeypatch.setenv("HOME", str(tmp_path))
    for variable in ("TORCH_HOME", "XDG_CACHE_HOME"):
        monkeypatch.delenv(variable, raising=False)
    file, fonts = tmp_path / place, tmp_path / ".cache/fonts.json"
    for folder in (file.parent, fonts.parent):
        folder.mkdir(parents=True, exist_ok=True)
    (save_file if file.suffix == ".safetensors" else torch.save)({"weight": torch.eye(2)}, file)
    fonts.write_text("{}")
    name = variant(
        tmp_path,
        "def __init__(self):",
        "    import os, pathlib, safetensors, pandas",
        "    super().__init__()",
        f"    PATH, PLACE = {str(file)!r}, {place!r}" if "PATH" in reading else f"    PLACE = {place!r}",
        f"    {reading}",
        f"    list(map(pandas.read_json, ['{fonts}']))  # as a library reads its own cache",
    )
    build_network(name, **GIVEN)
    assert list(opened_files(name)) == [file]


@pytest.mark.parametrize(
    "reading",
    [
        "cv2.FileStorage(f'{FOLDER}/rig' + '.yml', cv2.FILE_STORAGE_READ)",
        "path = os.path.join(FOLDER, 'rig.yml'); cv2.FileStorage().open(path, cv2.FILE_STORAGE_READ)",
        "subprocess.run(['cat', FOLDER + '/rig.yml'], capture_output=True)",
        "ctypes.CDLL(None).fopen(FOLDER.encode() + b'/rig.yml', b'r')",
    ],
)
def test_a_file_that_the_code_passes_to_compiled_code_is_an_input_but_its_log_is_not(tmp_path, reading):
    (tmp_path / "rig.yml").write_text("%YAML:1.0\n---\ndoffs: 2\n")
    (tmp_path / "log.txt").write_text("earlier")
    name = variant(
        tmp_path,
        "def __init__(self):",
        "    import ctypes, cv2, os, subprocess",
        "    super().__init__()",
        f"    FOLDER = {str(tmp_path)!r}",
        f"    {reading}",
        "    open(FOLDER + '/log.txt', 'a').close()",
        "    len(bytes(2)), len(chr(0xD800)), len(300 * 'x')  # arguments that cannot be paths",
    )
    build_network(name, **GIVEN)
    assert list(opened_files(name)) == [tmp_path / "rig.yml"]


def test_of_several_sets_of_weights_one_must_be_chosen(tmp_path):
    last = Matcher().state_dict()
    average = last | {"first.weight": 2 * last["first.weight"]}
    torch.save({"model": last, "ema": average}, tmp_path / "nested.pth")
    torch.save({"state_dict": last | {f"ema.{name}": value for name, value in average.items()}}, tmp_path / "flat.pth")
    for file, usual in (("nested.pth", "model"), ("flat.pth", "state_dict")):
        with pytest.raises(SupError, match=f"several sets of weights, {usual}, .*ema"):
            load_pretrained(NAME, tmp_path / file)
        assert load_pretrained(NAME, tmp_path / file, key=usual).net.first.weight.max() == 1
        assert load_pretrained(NAME, tmp_path / file, key="ema").net.first.weight.max() == 2


@pytest.mark.parametrize(
    "move",
    [
        lambda values, image: values.cuda(),
        lambda values, image: values.to("cuda:1"),
        lambda values, image: values.to(device=image.device),
        lambda values, image: values.to(image),
        lambda values, image: values.type_as(image + 1),
        lambda values, image: values.type("torch.cuda.FloatTensor"),
        lambda values, image: torch.as_tensor(values, device="cuda"),
    ],
)
def test_a_move_copies_exactly_if_it_would_change_the_device(move):
    constant = torch.zeros(2)
    with redirected(torch.device("cpu"), names_cuda=True):
        image = torch.zeros(2, device="cuda")
        moved = move(constant, image).add_(1)
        move(moved[:1], image).add_(1)
        moved.cpu().add_(10)
    assert (constant.tolist(), moved.tolist()) == ([0, 0], [2, 1])


@pytest.mark.parametrize(
    ("added", "cause"),
    [("0", None), ("random.random()", "draws"), ("numpy.random.rand()", "draws"), ("self.last / 2", "keeps a state")],
)
def test_memory_and_chance_are_told_apart(tmp_path, added, cause):
    name = variant(
        tmp_path,
        "last = 0",
        "def forward(self, left, right):",
        f"    disparity = super().forward(left, right) + {added}",
        "    self.last = float(disparity[..., 0, :].mean())",
        "    return disparity",
    )
    network = load_pretrained(name, **GIVEN)
    states = random.getstate(), str(np.random.get_state())  # noqa: NPY002
    repeatable_prediction(network, *PAIR)
    with noting_doubts() as doubts:
        doubt_repetition(network, *PAIR)
    assert [cause in doubt for doubt in doubts] == ([True] if cause else [])
    assert (random.getstate(), str(np.random.get_state())) == states  # noqa: NPY002


def test_saved_conventions_hold_only_under_their_arguments(tmp_path):
    save_weights(load_pretrained(NAME, **GIVEN), tmp_path / "mine.safetensors")
    network = load_pretrained(NAME, tmp_path / "mine.safetensors", unit="share")
    torch.testing.assert_close(network.predict(*PAIR), Matcher()(*PAIR))


def test_images_that_give_nan_for_their_size_are_padded(tmp_path, caplog):
    body = "def forward(self, *views): return super().forward(*views) + 0 / torch.tensor(views[0].shape[2] - 64.0)"
    assert load_pretrained(variant(tmp_path, body), **GIVEN).predict(*PAIR).isfinite().all()
    assert "fails on images of 64x96" in caplog.text


def test_a_folder_src_is_no_package_for_a_file_that_imports_its_neighbor(tmp_path):
    (tmp_path / "src/their_package").mkdir(parents=True)
    (tmp_path / "src/__init__.py").touch()
    (tmp_path / "src/their_package/__init__.py").write_text(FILE.read_text())
    (tmp_path / "src/in_src.py").write_text("from their_package import Matcher")
    assert torch.equal(load_pretrained(f"{tmp_path}/src/in_src.py:Matcher", **GIVEN).predict(*PAIR), Matcher()(*PAIR))


@pytest.mark.skipif(torch.__version__ < "2.16", reason="this PyTorch has TorchScript")
@pytest.mark.parametrize(
    "line",
    ["softened = torch.jit.script(torch.sigmoid)", "from torch.jit import interface", "torch.jit.trace(abs, -1)"],
)
def test_code_with_torchscript_runs_after_the_remedy_in_its_error(tmp_path, monkeypatch, line):
    name = variant(tmp_path, line)
    with pytest.raises(SupError, match=r"variant\.py, line \d+, uses torch\.jit\.\w+, but PyTorch") as refused:
        build_network(name, **GIVEN)
    remedy = str(refused.value).rpartition("with: ")[2]
    for function in re.findall(r"torch\.jit\.(\w+)", remedy):  # so that the remedy reaches no other test
        monkeypatch.setattr(torch.jit, function, None, raising=False)
    file = tmp_path / "variant.py"
    file.write_text(f"{remedy}\n{file.read_text()}")
    assert build_network(name, **GIVEN).predict(*PAIR).isfinite().all()
