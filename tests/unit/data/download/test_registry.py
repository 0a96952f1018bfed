"""The list of released files: its content, errors in it, and that the shipped one fits the networks."""

import ast
import re
from pathlib import Path

import pytest
import torch

from supcore.data.download import load_registry
from supcore.data.download.datasets import OPEN_DATASETS
from supcore.data.download.registry import DriveSource, HubSource, PypiSource, UrlSource
from supcore.errors import SupError
from supcore.networks import NETWORKS, build_network
from tests.refusal import check_refusal

PUBLISHED = [name for name in NETWORKS if name != "fallback"]  # the guard's fallback is not downloaded
SHIPPED = load_registry(Path(__file__).parents[4] / "config" / "weights.yaml")
FILES = """
files:
  a: &a {license: MIT, url: 'http://x/a'}
  b: {license: MIT, drive: 0123456789abc}
  c: {license: MIT, pypi: {project: net, version: '1.0'}, size: 5}
  d: {license: MIT, hub: me/it, file: d.pth, revision: v1}
  e: {<<: *a, url: 'http://x/e'}
"""


def load(folder, text):
    (folder / "weights.yaml").write_text(text)
    return load_registry(folder / "weights.yaml")


def test_a_file_has_one_of_four_kinds_of_sources(tmp_path):
    drive, pypi, hub = DriveSource("0123456789abc"), PypiSource("net", "1.0"), HubSource("me/it", "d.pth", "v1")
    sources = [file.source for file in load(tmp_path, FILES).files.values()]
    assert sources == [UrlSource("http://x/a"), drive, pypi, hub, UrlSource("http://x/e")]


def test_weights_have_a_file_with_mirrors_or_a_path(tmp_path, monkeypatch):
    monkeypatch.setenv("HOME", "/home/me")
    entry = "file: a, member: m.tar, mirrors: [{file: b}], options: {bias: false}, corrected: {bias: true}"
    registry = load(
        tmp_path, f"{FILES}\nweights: {{psmnet: {{released: &x {{{entry}}}, mine: {{path: ~/w.tar}}, same: *x}}}}"
    )
    released, mine = registry.entry("psmnet", "released"), registry.entry("psmnet", "mine")
    assert [(origin.file.name, origin.member) for origin in released.origins] == [("a", "m.tar"), ("b", None)]
    assert released.network_options() == {"bias": False}
    assert released.network_options(as_published=False) == {"bias": True}
    assert (mine.path, mine.origins, mine.parameters) == (Path("/home/me/w.tar"), (), None)
    assert [entry.label for entry in registry.weights["psmnet"].values()] == [
        "psmnet/released",
        "psmnet/mine",
        "psmnet/same",
    ]
    with pytest.raises(SupError, match=r"weights.psmnet.kitti: not listed; choose from released, mine, same"):
        registry.entry("psmnet", "kitti")


def test_the_plain_values_of_a_checkpoint_are_those_of_earlier_releases(tmp_path):
    """Snakemake runs a job again where they change."""
    entries = "a: {file: a, member: m, sha256: '12345678'}, b: {file: b}, c: {file: c}, d: {file: d, %s}"
    entries %= "mirrors: [{file: e, same_bytes: true}]"
    weights = load(tmp_path, f"{FILES}\nweights: {{n: {{{entries}}}}}").weights["n"].values()
    plain = [entry.plain() for entry in weights]
    assert ast.literal_eval(repr(plain)) == plain
    assert [origin for entry in plain for origin in entry["origins"]] == [
        ("a", "UrlSource(url='http://x/a')", "m"),
        ("b", "DriveSource(id='0123456789abc')", None),
        ("c", "PypiSource(project='net', version='1.0')", None),
        ("d", "hf://me/it@v1/d.pth", None),
    ]


@pytest.mark.parametrize(
    ("size", "epsilon", "folder"), [("tile64", 0.02, "tile64_norm002"), ("full", 0.0002, "full_norm00002")]
)
def test_a_released_perturbation_is_found_by_network_size_and_epsilon(tmp_path, size, epsilon, folder):
    checkpoint = SHIPPED.collection("authors").checkpoint("aanet", size, epsilon)
    assert checkpoint.origins[0].file.name == "pretrained_perturbations.zip"
    assert checkpoint.origins[0].member == f"pretrained_perturbations/aanet/{folder}/sups_aanet_{folder}.pth"
    own = load(tmp_path, "perturbations: {mine: {path: '{network}_{size}_{norm}.pth'}}").collection("mine")
    assert own.checkpoint("aanet", size, epsilon).path == Path(f"aanet_{folder}.pth")


def test_the_shipped_registry_has_what_the_paper_used():
    assert set(PUBLISHED) == {name for name in SHIPPED.weights if "/" not in name and not name.endswith(".onnx")}
    used = set()
    for entries in SHIPPED.weights.values():
        for entry in entries.values():
            used.update(origin.file.name for origin in entry.origins)
    for collection in SHIPPED.perturbations.values():
        if collection.origin:
            used.add(collection.origin.file.name)
    for dataset in OPEN_DATASETS.values():
        used.update(dataset.archives)
    assert set(SHIPPED.files) - used == {"kitti_segmentation.zip", "stereodemo-0.7.tar.gz"}

    for name, file in SHIPPED.files.items():
        if "s2m2" in name:
            assert re.fullmatch("[0-9a-f]{40}", file.source.revision), "only the hash of a commit never changes"


@pytest.mark.parametrize("network", PUBLISHED)
def test_every_shipped_entry_builds_its_network(network):
    """A misspelt option or a wrong parameter count would only show after the download."""
    counts = {}
    for weights, entry in SHIPPED.weights[network].items():
        for as_published in (True, False):
            options = entry.network_options(as_published=as_published)
            key = repr(options)
            if key not in counts:
                with torch.device("meta"):  # without memory for the parameters
                    built = build_network(network, **options)
                counts[key] = sum(parameter.numel() for parameter in built.parameters())
            assert counts[key] == entry.parameters, weights


# What the file holds, and how the line goes on behind its name.
BROKEN = {
    "missing": (None, "cannot be read: No such file or directory; correct the path (weights_registry) or the file"),
    "empty": ("", "cannot be read: "),
    "unfinished": ("files: [", "cannot be read: … line 1, column 9; correct the path"),
    "latin": ("# für dich", "cannot be read: is not saved as UTF-8"),
    "unknown table": (f"{FILES}\nextra: {{}}", "extra: unknown key; known: files, weights, perturbations"),
    "unknown key": ("files: {a: {license: MIT, url: 'http://x', extra: 1}}", "files.a.extra: "),
    "no mapping": ("weights: {n: {w: [1]}}", "weights.n.w: "),
    "short hash": ("weights: {n: {w: {path: x, sha256: abc}}}", "weights.n.w.sha256: "),
    "red license": (r'files: {a: {url: "http://x/b", license: "\e[31m"}}', "files.a.license: "),
    "folder above": ("files: {../evil: {url: 'http://x/b', license: MIT}}", "files.../evil.name: "),
    "local file": ("files: {a: {url: 'file:///etc/passwd', license: MIT}}", "files.a.url: "),
    "password": ("files: {a: {url: 'https://me:secret@x/b', license: MIT}}", "files.a.url: "),
    "two sources": ("files: {a: {url: 'http://x', drive: abc}}", "files.a: give exactly one of drive, pypi, url, hub"),
    "hub without a file": ("files: {a: {license: MIT, hub: me/it}}", "files.a.file: "),
    "no repository": ("files: {a: {license: MIT, hub: me, file: b}}", "files.a.hub: "),
    "revision of a page": ("files: {a: {license: MIT, url: 'http://x/b', revision: v1}}", "files.a.revision: "),
    "mirror without a file": (
        f"{FILES}\nweights: {{n: {{w: {{file: a, mirrors: [{{member: m}}]}}}}}}",
        "weights.n.w: a mirror needs file",
    ),
    "unknown file": (
        f"{FILES}\nweights: {{n: {{w: {{path: x, mirrors: [{{file: z}}]}}}}}}",
        "files.z: not listed; choose from a, b",
    ),
    "nothing": ("weights: {n: {w: {}}}", "weights.n.w: give file (and member, if it is an archive) or path"),
}


@pytest.mark.parametrize("case", BROKEN)
def test_an_error_in_the_registry_names_the_key(tmp_path, case):
    text, line = BROKEN[case]
    path = tmp_path / "weights.yaml"
    if text is not None:
        path.write_text(text, encoding="latin-1")
    check_refusal(lambda: load_registry(path), tmp_path, f"{path}: {line}")
    with pytest.raises(SupError) as caught:
        load_registry(path)
    assert "secret" not in str(caught.value)


@pytest.mark.parametrize(
    "address",
    ["hf://model.safetensors", "hf://me/stereo", "hf://me/ste reo/w.pth", "hf://me/stereo/\n", "hf://a/b@%0a/c"],
)
def test_a_wrong_address_on_the_hub_is_one_line(address):
    with pytest.raises(SupError, match=r"^hf://[^\n]*write hf://owner/name/file$"):
        HubSource.parse(address)
