"""From a registry entry to a checkpoint: sources, mirrors, files of the user, trust on first use, and archives."""

import io
import json
import re
import socket
import tarfile
import zipfile
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path

import pytest
import requests
import torch
import yaml
from huggingface_hub import constants, file_download

from supcore.data.download import Origin, RemoteFile, Retry, extract_member, fetch, load_registry, unpack
from supcore.data.download.registry import DriveSource, HubSource, PypiSource
from supcore.errors import SupError
from supcore.networks.loading.state_dicts import read_state_dict
from supcore.utils.files.package_files import shipped_file
from tests.refusal import check_refusal
from tests.unit.data.download.conftest import CHECKPOINT, digest, entry, obtained, remote, served, visible, zipped

PAGE = b"<!-- x --><html>Quota exceeded"


def with_mirror(server):
    return entry(Origin(remote(server), "psmnet/kitti.tar"), Origin(remote(server, "mirror.tar")))


# ---- from the web ----------------------------------------------------------------------------------------------------


def test_a_server_that_takes_no_connection_is_explained_in_a_few_words(tmp_path):
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        with pytest.raises(SupError, match=r"^file: no connection to the server or the proxy: Connection refused; try"):
            fetch(f"http://127.0.0.1:{closed.getsockname()[1]}/file", tmp_path / "file", retry=Retry(1))


def test_a_busy_server_and_a_broken_connection_are_tried_again(server, tmp_path):
    content = CHECKPOINT * 100
    cut = 200, {"Content-Length": str(len(content)), "ETag": '"1"'}, content[:1_000_000]
    url = server.serve("/file", content, before=[(503, {}, b""), cut], ETag='"1"')
    fetch(url, tmp_path / "file", retry=Retry(3, 0.01))
    assert (tmp_path / "file").read_bytes() == content
    assert [headers.get("range") for _, headers in server.requests] == [None, None, "bytes=524288-"]


@pytest.mark.parametrize(
    ("content", "known", "reason"),
    [
        (PAGE, {}, "it is a web page, not the file: <!-- x --><html>Quota exceeded"),
        (b'{"error": "rate limit"}', {}, 'it is a web page, not the file: {"error": "rate limit"}'),
        (b"", {}, "it has 0 bytes"),
        (b"abc", {"size": 5}, "it has 3 bytes instead of 5"),
        (b"abc", {"sha256": "0" * 64}, f"its sha256 is {digest(b'abc')} instead of {'0' * 64}"),
        (None, {}, "404 Not Found"),
    ],
)
def test_the_error_says_what_is_wrong_with_a_download_and_the_next_attempt_succeeds(
    server, downloads, content, known, reason
):
    """Downloaded or put there by hand; by the message's first remedy."""
    file = remote(server, **known)
    if content is not None:
        server.serve("/a.zip", content)
        (downloads / "a.zip").write_bytes(content)
        with pytest.raises(SupError, match=f"/a.zip: {re.escape(reason)}.*; delete it to download it again"):
            obtained(file, downloads)
        (downloads / "a.zip").unlink()
    with pytest.raises(SupError) as caught:
        obtained(file, downloads)
    assert str(caught.value).startswith(f"a.zip: {reason}")
    assert str(caught.value).endswith(f"save the file as {downloads}/a.zip yourself, from {server.address}/a.zip")
    assert visible(downloads) == []
    server.serve("/a.zip", CHECKPOINT)
    assert obtained(remote(server, sha256=digest(CHECKPOINT)), downloads).read_bytes() == CHECKPOINT


def test_a_password_in_an_address_is_not_shown(server, tmp_path):
    url = server.address.replace("//", "//me:secret@")
    check_refusal(lambda: fetch(url, tmp_path / "file"), tmp_path, "file: 404 …")
    with pytest.raises(SupError) as caught:
        fetch(url, tmp_path / "file")
    assert "secret" not in str(caught.value)


@pytest.fixture
def drive(server, monkeypatch):
    """The test's server in the place of Google Drive. Returns the path at which it answers for the file ``abc``."""
    send = requests.adapters.HTTPAdapter.send

    def redirected(adapter, request, **options):
        assert request.url.startswith("https://drive.google.com/")
        request.url = request.url.replace("https://drive.google.com", server.address)
        return send(adapter, request, **options | {"proxies": {}})

    monkeypatch.setattr(requests.adapters.HTTPAdapter, "send", redirected)
    return "/uc?id=abc"


def test_google_drive_is_asked_as_a_recent_browser_and_again_after_an_error_page(server, drive, tmp_path):
    page = 200, {"Content-Type": "text/html"}, PAGE
    server.serve(drive, CHECKPOINT, before=[page], Content_Disposition='attachment; filename="a.tar"')
    fetch(DriveSource("abc"), tmp_path / "file", retry=Retry(2, 0))
    assert (tmp_path / "file").read_bytes() == CHECKPOINT
    assert int(re.search(r"Chrome/(\d+)", server.requests[0][1]["user-agent"])[1]) > 100


@pytest.mark.parametrize(
    ("page", "reason"),
    [
        (PAGE, "; the file may be private, deleted or over its quota"),
        (
            b'<p class="uc-error-subcaption">Too many users have viewed it. Try later.</p>',
            ": Too many users have viewed it",
        ),
    ],
)
def test_a_refusal_of_google_drive_is_reduced_to_the_cause_and_the_remedy(server, drive, tmp_path, page, reason):
    server.serve(drive, page, Content_Type="text/html")
    with pytest.raises(SupError) as caught:
        fetch(DriveSource("abc"), tmp_path / "file", retry=Retry(1))
    remedy = f"try again later, or save the file as {tmp_path}/file yourself, from https://drive.google.com{drive}"
    assert str(caught.value) == f"file: Google Drive refused the download{reason}; {remedy}"


def test_a_silent_server_and_a_lost_connection_are_explained_in_a_few_words(server, tmp_path):
    with socket.create_server(("127.0.0.1", 0)) as silent, pytest.raises(SupError) as caught:
        fetch(f"http://127.0.0.1:{silent.getsockname()[1]}/file", tmp_path / "file", retry=Retry(1, 0, 0.05))
    assert caught.value.reason == "the server did not respond in time"
    with pytest.raises(SupError) as caught:
        fetch(server.serve("/file", b"abc", Content_Length="5"), tmp_path / "file", retry=Retry(1))
    assert caught.value.reason == "the connection was lost"


def test_a_source_distribution_is_found_on_pip_s_index(server, downloads, monkeypatch):
    monkeypatch.setenv("PIP_INDEX_URL", f"{server.address}/simple")
    names = "My_Net-1.0-py3-none-any.whl", "My_Net-1.0.tar.gz"
    files = [{"filename": name, "url": f"/{name}", "hashes": {"sha256": digest(CHECKPOINT)}} for name in names]
    page = json.dumps({"meta": {"api-version": "1.0"}, "name": "my-net", "files": files}).encode()
    server.serve("/simple/my-net/", page, Content_Type="application/vnd.pypi.simple.v1+json")
    server.serve("/My_Net-1.0.tar.gz", CHECKPOINT)
    assert obtained(RemoteFile("a", PypiSource("My_Net", "1.0"), "MIT"), downloads).read_bytes() == CHECKPOINT
    server.serve("/My_Net-1.0.tar.gz", b"other")
    with pytest.raises(SupError, match=f"sha256 digest .* instead of expected .{digest(CHECKPOINT)}"):
        obtained(RemoteFile("b", PypiSource("My_Net", "1.0"), "MIT"), downloads)
    with pytest.raises(SupError, match=r"/simple/ does not list PypiSource.*'2\.0'"):
        obtained(RemoteFile("b", PypiSource("My_Net", "2.0"), "MIT"), downloads)


# ---- from the Hugging Face Hub ---------------------------------------------------------------------------------------


@pytest.fixture
def hub(server, monkeypatch, tmp_path):
    """Publishes a file as the hub does. The library reads the environment only when it is imported."""
    monkeypatch.setattr(constants, "ENDPOINT", server.address)
    template = constants.HUGGINGFACE_CO_URL_TEMPLATE.replace("https://huggingface.co", server.address)
    for module in (constants, file_download):  # older versions copy the constant
        monkeypatch.setattr(module, "HUGGINGFACE_CO_URL_TEMPLATE", template, raising=False)
    monkeypatch.setattr(constants, "HF_HUB_CACHE", str(tmp_path / "hub"))
    monkeypatch.setattr(constants, "HF_HUB_ETAG_TIMEOUT", constants.DEFAULT_ETAG_TIMEOUT)
    monkeypatch.setenv("HF_TOKEN", "hf_secret")

    def publish(content, *, stated=None, **more):
        known = {"X_Repo_Commit": "a" * 40, "ETag": f'"{digest(stated or content)}"'}
        server.serve("/me/stereo/resolve/main/w.bin", content, **known, **more)
        return RemoteFile("w.bin", HubSource("me/stereo", "w.bin"), "MIT")

    return publish


def test_a_public_file_of_the_hub_needs_no_valid_token_and_may_come_from_the_cache(hub, server, downloads):
    file = hub(b"weights", before=[(401, {}, b"")])
    assert obtained(file, downloads).read_bytes() == b"weights"
    sent = [headers.get("authorization") for path, headers in server.requests if path.endswith("w.bin")]
    assert sent == ["Bearer hf_secret", None, None]
    for status in (401, 429, 503):
        hub(b"", status=status)
        (downloads / "w.bin").unlink()
        assert obtained(file, downloads).read_bytes() == b"weights"


def test_a_damaged_file_from_the_hub_is_refused_until_it_is_deleted(hub, downloads):
    with pytest.raises(SupError, match=r"is damaged; delete it") as caught:
        obtained(hub(b"damaged", stated=b"weights"), downloads)
    Path(re.search(r"(/\S+) is damaged", str(caught.value))[1]).unlink()
    assert obtained(hub(b"weights"), downloads).read_bytes() == b"weights"


def test_an_error_of_the_hub_is_one_line_without_the_token(hub, server, tmp_path):
    refused = {"X_Error_Code": "GatedRepo", "X_Error_Message": "Access to model me/stereo is restricted."}
    hub(b"", status=403, **refused)
    line = "file: 403 Forbidden: Access to model me/stereo is restricted; try again later, or save the file as"
    check_refusal(lambda: fetch(HubSource("me/stereo", "w.bin"), tmp_path / "file"), tmp_path, line)


# ---- checkpoints -----------------------------------------------------------------------------------------------------


def test_simultaneous_users_share_one_download(server, obtain):
    wanted = served(server)
    with ThreadPoolExecutor(4) as pool:
        paths = list(pool.map(lambda n: obtain(wanted, str(n)), range(4)))
    assert len(server.requests) == 1
    assert all(path.read_bytes() == CHECKPOINT for path in paths)


@pytest.mark.parametrize(("name", "content"), [("a.zip", zipped(kitti=CHECKPOINT)), ("mirror.tar", CHECKPOINT)])
def test_a_checkpoint_may_come_from_an_archive_or_from_its_mirror(server, downloads, obtain, name, content):
    server.serve(f"/{name}", content)
    assert obtain(with_mirror(server)).read_bytes() == CHECKPOINT
    server.requests.clear()
    assert obtain(with_mirror(server), "two").read_bytes() == CHECKPOINT
    assert (visible(downloads), server.requests) == ([name, "pinned.json"], [])


@pytest.mark.parametrize("is_saved", [False, True])
@pytest.mark.parametrize(
    "content",
    [b"<html>quota</html>", zipped(kitti=CHECKPOINT)[:200], zipped(other=CHECKPOINT), zipped(kitti=b"another file")],
    ids=["page", "cut", "without the member", "with another hash"],
)
def test_every_kind_of_failure_moves_on_to_the_next_source(server, downloads, obtain, content, is_saved):
    server.serve("/a.zip", content)
    server.serve("/mirror.tar", CHECKPOINT)
    if is_saved:
        (downloads / "a.zip").write_bytes(content)
    assert obtain(replace(with_mirror(server), sha256=digest(CHECKPOINT))).read_bytes() == CHECKPOINT


@pytest.mark.parametrize(
    ("name", "content"), [("a.zip", zipped(kitti=CHECKPOINT)), ("psmnet/kitti.tar", CHECKPOINT), ("w.tar", CHECKPOINT)]
)
def test_without_a_hash_a_copy_is_found_by_its_authors_name(server, downloads, obtain, name, content):
    (downloads / "mine/psmnet").mkdir(parents=True)
    (downloads / "mine" / name).write_bytes(content)
    wanted = entry(Origin(remote(server), "psmnet/kitti.tar"), Origin(remote(server, "b.tar", published_as="w.tar")))
    assert obtain(wanted).read_bytes() == CHECKPOINT
    assert server.requests == []


def test_the_error_names_every_source_that_failed(server, downloads, obtain):
    line = rf"^psmnet/kitti15: a\.zip \(404 .*, and mirror\.tar \(404 .* yourself, and save it as {downloads}/a\.zip$"
    with pytest.raises(SupError, match=line):
        obtain(with_mirror(server))


def on_server(server, folder, network, weights="kitti15"):
    """A checkpoint of the shipped registry, with every address on the test's server and without hashes."""
    content = yaml.safe_load(shipped_file("config/weights.yaml").read_text())
    for name, file in content["files"].items():
        kept = {key: file[key] for key in ("license", "page", "published_as", "reported_dead") if key in file}
        content["files"][name] = kept | {"url": f"{server.address}/{name}"}
    (folder / "weights.yaml").write_text(yaml.safe_dump(content))
    return entry(*load_registry(folder / "weights.yaml").entry(network, weights).origins)


@pytest.mark.parametrize(
    ("network", "weights", "repository", "authors_name"),
    [
        ("psmnet", "kitti15", "JiaRenChang/PSMNet", "pretrained_model_KITTI2015.tar"),
        ("deeppruner", "kitti15", "uber-research/DeepPruner", "DeepPruner-best-kitti.tar"),
        ("aanet", "kitti15", "haofeixu/aanet", "aanet_kitti15-fb2a0d23.pth"),
        ("aanet", "sceneflow", "haofeixu/aanet", "aanet_sceneflow-5aa5a24e.pth"),  # a third party's copy follows
    ],
)
def test_the_original_authors_are_tried_first_and_repeatedly_and_the_dead_drive_last_and_once(
    server, tmp_path, downloads, obtain, network, weights, repository, authors_name
):
    wanted = on_server(server, tmp_path, network, weights)
    drive, authors, *_ = (origin.file.name for origin in wanted.origins)
    assert wanted.plain()["origins"][0][0] == drive == f"pretrained_{network}.zip"
    for name in (drive, authors):
        server.serve(f"/{name}", b"", status=503)
    with pytest.raises(SupError) as caught:
        obtain(wanted, retry=Retry(3, 0))
    asked = [path[1:] for path, _ in server.requests]
    assert (asked[:3], asked[-1], asked.count(drive)) == ([authors] * 3, drive, 1)
    advice = f"{authors_name} from its authors' page, https://github.com/{repository}, and save it as "
    assert str(caught.value).endswith(f"{advice}{downloads / authors}")
    assert drive not in str(caught.value)
    assert str(caught.value).count(server.address) == 1

    server.requests.clear()
    for name in (authors_name, authors):
        (downloads / name).write_bytes(CHECKPOINT)
        assert obtain(wanted).read_bytes() == CHECKPOINT
        (downloads / name).unlink()
    assert server.requests == []


def test_an_archive_from_the_dead_drive_still_takes_precedence_once_it_is_there(server, downloads, obtain):
    """Otherwise an upgrade could change the weights behind finished results."""
    (downloads / "a.zip").write_bytes(zipped(kitti=CHECKPOINT))
    (downloads / "mirror.tar").write_bytes(b"other bytes")
    wanted = entry(
        Origin(remote(server, _reported_dead=True), "psmnet/kitti.tar"), Origin(remote(server, "mirror.tar"))
    )
    assert obtain(wanted).read_bytes() == CHECKPOINT


def test_an_archive_with_the_right_hash_is_found_under_any_name(server, downloads, obtain):
    archive = zipped(kitti=CHECKPOINT)
    (downloads / "models (1).zip").write_bytes(archive)
    file = remote(server, sha256=digest(archive), size=len(archive))
    assert obtain(entry(Origin(file, "psmnet/kitti.tar"))).read_bytes() == CHECKPOINT


def test_a_checkpoint_at_a_path_of_the_user_needs_no_download(server, tmp_path, obtain):
    own = tmp_path / "mine.tar"
    own.write_bytes(CHECKPOINT)
    wanted = served(server, path=own, sha256=digest(CHECKPOINT)[:8])
    assert obtain(wanted).read_bytes() == CHECKPOINT
    assert server.requests == []
    own.write_bytes(b"other")
    with pytest.raises(SupError, match=r"mine\.tar: not the checkpoint of psmnet/kitti15: its sha256 .*; replace or"):
        obtain(wanted, "two")
    with pytest.raises(SupError, match=r"gone\.tar: .* it cannot be read \(No such file"):
        obtain(replace(wanted, path=tmp_path / "gone.tar"), "two")
    assert not (tmp_path / "two").exists()


def test_without_a_published_hash_the_first_readable_copy_counts_and_may_not_change(server, downloads, obtain):
    stream = io.BytesIO()
    torch.save({"state_dict": {"weight": torch.ones(3)}}, stream)
    content = stream.getvalue()
    checkpoint = entry(Origin(remote(server, "w.tar")))
    file = downloads / "w.tar"
    pins = downloads / "pinned.json"

    server.serve("/w.tar", content[:300])
    with pytest.raises(SupError, match=rf"^{file}: damaged or not a PyTorch file .* delete it$"):
        obtain(checkpoint, read=read_state_dict)
    assert visible(downloads) == ["w.tar"], "no hash is recorded for a damaged file"
    file.unlink()

    server.serve("/w.tar", content)
    obtain(checkpoint, read=read_state_dict)
    assert json.loads(pins.read_text()) == {"w.tar": digest(content)}
    file.write_bytes(b"other")
    with pytest.raises(SupError, match=f"its sha256 is .* delete it to download it again, or delete {pins} to trust"):
        obtain(checkpoint)
    pins.unlink()
    assert obtain(checkpoint).read_bytes() == b"other"


def test_unusable_downloads_are_an_error(server, downloads, obtain):
    (downloads / "pinned.json").write_text("{")
    with pytest.raises(SupError, match=r"pinned\.json: cannot be read .*; delete it"):
        obtain(served(server))
    (downloads / "file").write_text("")
    with pytest.raises(SupError, match="choose another downloads folder"):
        obtained(remote(server), downloads / "file")


def make_zip(path, members):
    with zipfile.ZipFile(path, "w", zipfile.ZIP_DEFLATED) as archive:
        for name, content in members.items():
            archive.writestr(name, content)
    return path


def make_tar(path, members, mode="w:gz", **header):
    with tarfile.open(path, mode, format=tarfile.PAX_FORMAT) as archive:
        for name, content in members.items():
            info = tarfile.TarInfo(name)
            info.size = len(content)
            for key, value in header.items():
                setattr(info, key, value)
            archive.addfile(info, io.BytesIO(content))
    return path


MAKERS = pytest.mark.parametrize("make", [make_zip, make_tar])


@MAKERS
def test_files_of_an_archive_are_unpacked_by_name_or_pattern(tmp_path, make):
    members = {"top/psmnet/a.tar": b"first" * 99, "top/psmnet/b.tar": b"second", "top/notes.txt": b"third"}
    archive = make(tmp_path / "x", members)
    for name in ("top/psmnet/a.tar", "psmnet/a.tar"):  # or the end of it
        extract_member(archive, name, tmp_path / "one")
        assert (tmp_path / "one").read_bytes() == b"first" * 99
    paths = unpack(archive, tmp_path / "out", "*.tar")
    assert [str(path.relative_to(tmp_path)) for path in paths] == ["out/top/psmnet/a.tar", "out/top/psmnet/b.tar"]
    assert sorted(path.name for path in tmp_path.iterdir()) == ["one", "out", "x"]
    with pytest.raises(SupError, match=r"not empty.*; choose another folder"):
        unpack(archive, tmp_path / "out")


def test_a_tar_whose_last_member_is_a_zip_is_a_tar(tmp_path):
    inner = make_zip(tmp_path / "inner", {"inside": b"1"}).read_bytes()
    extract_member(make_tar(tmp_path / "x.tar", {"weights.pth": inner}, "w:"), "weights.pth", tmp_path / "out")
    assert (tmp_path / "out").read_bytes() == inner


@pytest.mark.parametrize(("names", "count"), [(["a/v"], "no"), (["a/w", "b/w"], "2 files")])
def test_a_missing_or_ambiguous_member_is_an_error(tmp_path, names, count):
    archive = make_zip(tmp_path / "x", dict.fromkeys(names, b""))
    line = f"{archive}: contains {count} w, but {', '.join(names)}; correct 'member'"
    check_refusal(lambda: extract_member(archive, "w", tmp_path / "out"), tmp_path, line)


@pytest.mark.parametrize("place", ["any name", "mine/as/it/unpacks/any name"])
def test_a_copy_with_the_right_hash_is_found_under_any_name(server, downloads, obtain, place):
    wanted = served(server, sha256=digest(CHECKPOINT), size=len(CHECKPOINT))
    (downloads / "mine/as/it/unpacks").mkdir(parents=True)
    (downloads / "mine/as/circle").symlink_to(downloads)
    (downloads / "another of this size").write_bytes(CHECKPOINT[::-1])
    (downloads / place).write_bytes(CHECKPOINT)
    assert obtain(wanted).read_bytes() == CHECKPOINT
    assert server.requests == []

    (downloads / place).unlink()
    assert obtain(wanted, "two").read_bytes() == CHECKPOINT
    assert server.requests != []


@pytest.mark.parametrize("second", [(503, {}, b"busy"), (203, {}, b"not the requested range")])
def test_the_remaining_attempts_follow_a_failure_to_resume(server, tmp_path, monkeypatch, second):
    monkeypatch.setattr("random.uniform", lambda *_: 0)  # gdown's wait before it resumes
    content = bytes(600_000)
    lost = (200, {"Content-Length": "700000"}, content)
    fetch(server.serve("/file", content, before=[lost, second]), tmp_path / "file", retry=Retry(3, 0))
    assert [(path.name, path.read_bytes()) for path in tmp_path.iterdir()] == [("file", content)]
