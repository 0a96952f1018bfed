"""A real HTTP server on this machine whose answers a test prescribes, and checkpoints in archives that it serves."""

import hashlib
import io
import threading
import zipfile
from collections import defaultdict
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest

from supcore.data.download import Checkpoint, Origin, RemoteFile, obtain_checkpoint, obtained_file
from supcore.data.download.registry import UrlSource


class Server(ThreadingHTTPServer):
    """Answers each path with its next (status, headers, content), the last one for ever, and records the requests."""

    daemon_threads = True

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        self.address = f"http://127.0.0.1:{self.server_port}"
        self.answers = defaultdict(lambda: [(404, {}, b"nothing here")])
        self.requests = []

    def serve(self, path, content, *, status=200, before=(), **headers):
        """Returns the address; ``before`` are answers that come first."""
        headers = {name.replace("_", "-"): value for name, value in headers.items()}
        self.answers[path] = [*before, (status, headers, content)]
        return self.address + path


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        answers = self.server.answers[self.path]
        self.server.requests.append((self.path, {name.lower(): value for name, value in self.headers.items()}))
        status, headers, content = answers.pop(0) if len(answers) > 1 else answers[0]
        requested_range = self.headers.get("Range")  # such as bytes=500-
        if status == 200 and requested_range:
            start = int(requested_range.removeprefix("bytes=")[:-1])
            size = len(content)
            status = 206
            content = content[start:]
            headers = headers | {"Content-Range": f"bytes {start}-{size - 1}/{size}"}
        self.send_response(status)
        for name, value in ({"Content-Length": str(len(content))} | headers).items():
            self.send_header(name, value)
        self.end_headers()
        if self.command == "GET":
            self.wfile.write(content)

    do_HEAD = do_GET  # noqa: N815

    def log_message(self, *arguments):
        pass


@pytest.fixture
def server(monkeypatch):
    monkeypatch.setenv("NO_PROXY", "127.0.0.1")
    with Server() as running:
        threading.Thread(target=running.serve_forever, kwargs={"poll_interval": 0.02}, daemon=True).start()
        yield running
        running.shutdown()


@pytest.fixture
def downloads(tmp_path):
    (tmp_path / "downloads").mkdir()
    return tmp_path / "downloads"


@pytest.fixture
def obtain(tmp_path, downloads):
    """Obtains a checkpoint under a name of one's choice; returns its path."""

    def run(wanted, name="one", **settings):
        return obtain_checkpoint(wanted, tmp_path / name, downloads=downloads, **settings)

    return run


CHECKPOINT = b"\x80\x02 a checkpoint" * 1000


def zipped(**members):
    """The bytes of a zip with these members, ``psmnet/<name>.tar`` each."""
    stream = io.BytesIO()
    with zipfile.ZipFile(stream, "w") as archive:
        for name, content in members.items():
            archive.writestr(f"psmnet/{name}.tar", content)
    return stream.getvalue()


def digest(content):
    return hashlib.sha256(content).hexdigest()


def remote(server, name="a.zip", **known):
    return RemoteFile(name, UrlSource(f"{server.address}/{name}"), "MIT", **known)


def entry(*origins, **settings):
    return Checkpoint(label="psmnet/kitti15", origins=origins, **settings)


def served(server, **settings):
    """The entry of a checkpoint in ``a.zip``, which the server has."""
    server.serve("/a.zip", zipped(kitti=CHECKPOINT))
    return entry(Origin(remote(server), "psmnet/kitti.tar"), **settings)


def obtained(file, downloads):
    """Path of a file that the caller has no complaint about."""
    with obtained_file(file, downloads) as path:
        return path


def visible(folder):
    return sorted(path.name for path in folder.iterdir() if not path.name.startswith("."))
