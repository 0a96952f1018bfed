"""Released weights in one call: fetched once, checked, with the options of the registry."""

import io
import json
import os
import subprocess
import sys
from dataclasses import asdict

import pytest
import torch
import yaml

from supcore.errors import SupError
from supcore.networks import build_network, load_pretrained
from supcore.networks.loading.pretrained import default_cache
from supcore.networks.spec import loader
from supcore.utils.files import read_json, sha256, write_json
from supcore.utils.validation.plausibility import noting_doubts
from tests.conftest import SMALL
from tests.unit.data.download.conftest import digest, zipped

# A registry's options are single values; the rest of the small network comes from the caller.
LISTED = {name: value for name, value in SMALL.items() if not isinstance(value, tuple)}
REST = {name: value for name, value in SMALL.items() if name not in LISTED}


@pytest.fixture
def registry(server, make_small_network, tmp_path):
    """A list of one released checkpoint of a small network, in an archive that the server has."""
    stream = io.BytesIO()
    torch.save({"state_dict": {f"module.{k}": v for k, v in make_small_network().state_dict().items()}}, stream)
    archive = zipped(released=stream.getvalue())
    with_member = {"file": "a.zip", "member": "psmnet/released.tar", "options": LISTED | {"align_corners": False}}
    with_member["corrected"] = {"align_corners": True}
    source = {"url": server.serve("/a.zip", archive), "license": "MIT", "sha256": digest(archive)}
    path = tmp_path / "weights.yaml"
    path.write_text(yaml.safe_dump({"files": {"a.zip": source}, "weights": {"psmnet": {"released": with_member}}}))
    return path


def test_released_weights_are_fetched_once_into_the_user_s_cache(
    registry, server, make_small_network, images, tmp_path, monkeypatch
):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "home"))
    network = load_pretrained("psmnet", "released", registry=registry, **REST)
    assert torch.equal(network.predict(*images), make_small_network(align_corners=True).predict(*images))
    assert not network.training
    assert default_cache() == tmp_path / "home" / "supcore"
    assert (default_cache() / "a.zip").is_file()
    # Given options come before those of the registry.
    again = load_pretrained("psmnet", "released", registry=registry, **REST, align_corners=False)
    assert (network.options.align_corners, again.options.align_corners) == (True, False)
    assert len(server.requests) == 1


def test_corrected_options_are_the_default_and_logged_once(registry, tmp_path, caplog):
    def load(**more):
        caplog.clear()
        network = load_pretrained("psmnet", "released", cache=tmp_path, registry=registry, **REST, **more)
        return network.options.align_corners, [r.message for r in caplog.records if "paper" in r.message]

    loader._warn_once.cache_clear()
    assert load(as_published=True) == (False, [])
    assert load(align_corners=True) == (True, [])
    right, (line,) = load()
    assert right
    assert line.startswith("psmnet/released: runs with align_corners=True, unlike the paper's code; ")
    assert load() == (True, [])


def test_the_unpacked_file_runs_as_its_name_does(registry, tmp_path):
    for as_published in (False, True):
        arguments = {"cache": tmp_path, "registry": registry, "as_published": as_published, **REST}
        named = load_pretrained("psmnet", "released", **arguments)
        with noting_doubts() as doubts:
            unpacked = load_pretrained("psmnet", tmp_path / "checkpoints/psmnet_released.checkpoint", **arguments)
        assert unpacked.options == named.options
        assert not doubts


@pytest.fixture
def unhashed(server, tmp_path):
    """A registry whose weights have no hash. The first source has random ones, and the mirror has trained ones."""
    trained = load_pretrained("psmnet", "demo")
    options = asdict(trained.options)
    files = {}
    for name, network in (("random.tar", build_network("psmnet", **options)), ("trained.tar", trained)):
        torch.save(network.state_dict(), tmp_path / name)
        files[name] = {"url": server.serve(f"/{name}", (tmp_path / name).read_bytes()), "license": "MIT"}
    weights = {
        "random": {"file": "random.tar"},
        "mirrored": {"file": "random.tar", "mirrors": [{"file": "trained.tar"}]},
    }
    path = tmp_path / "unhashed.yaml"
    path.write_text(yaml.safe_dump({"files": files, "weights": {"psmnet": weights}}))
    return {"registry": path, **options}


def test_weights_without_a_hash_must_match_a_stereo_pair(unhashed, downloads):
    refusal = r"random.tar: not the weights of psmnet/random: .* matches only 0 % .*; replace or delete it$"
    with pytest.raises(SupError, match=refusal):
        load_pretrained("psmnet", "random", cache=downloads, **unhashed)
    assert not (downloads / "pinned.json").exists()

    # A hash that was recorded without this test vouches for nothing.
    write_json(downloads / "pinned.json", {"random.tar": sha256(downloads / "random.tar")})
    with pytest.raises(SupError, match=refusal):
        load_pretrained("psmnet", "random", cache=downloads, **unhashed)


def test_the_next_source_replaces_weights_that_do_not_match(unhashed, downloads):
    numbers = []
    for _ in ("with the trial", "without it"):
        torch.manual_seed(0)
        network = load_pretrained("psmnet", "mirrored", cache=downloads, **unhashed)
        numbers.append(torch.rand(1))
    torch.testing.assert_close(network.state_dict(), load_pretrained("psmnet", "demo").state_dict(), atol=0, rtol=0)
    assert numbers[0] == numbers[1]
    assert set(read_json(downloads / "pinned.json")) == {"trained.tar", "psmnet/mirrored"}


LOAD = """
import ctypes, json, os, struct, sys
if os.getuid() == 0:  # permissions hold for root only without capabilities; 0x20080522 is capset's version 3
    assert ctypes.CDLL(None).capset(struct.pack("Ii", 0x20080522, 0), bytes(24)) == 0
from supcore import load_pretrained
load_pretrained("psmnet", "released", cache=sys.argv[1], registry=sys.argv[2], **json.loads(sys.argv[3]))
load_pretrained("aanet", "distilled", cache=sys.argv[1] + "/missing")
"""


def test_a_full_cache_may_be_read_only(registry, downloads, tmp_path):
    """Even if its file has no published hash, and none is pinned."""
    load_pretrained("psmnet", "released", cache=downloads, registry=registry, **REST)
    content = yaml.safe_load(registry.read_text())
    del content["files"]["a.zip"]["sha256"]
    content["weights"]["psmnet"]["released"]["sha256"] = sha256(downloads / "checkpoints/psmnet_released.checkpoint")
    registry.write_text(yaml.safe_dump(content))
    for path in (downloads, *downloads.rglob("*")):
        path.chmod(path.stat().st_mode & 0o555)

    command = [sys.executable, "-c", LOAD, downloads, registry, json.dumps(REST)]
    (tmp_path / "tmp").mkdir()
    done = subprocess.run(command, capture_output=True, text=True, env=os.environ | {"TMPDIR": str(tmp_path / "tmp")})
    for folder in (downloads, downloads / "checkpoints"):
        folder.chmod(0o755)
    assert done.returncode == 0, done.stderr
    assert "pinned.json is read-only" in done.stderr
    assert not list(tmp_path.glob("tmp/supcore-*"))
