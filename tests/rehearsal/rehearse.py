"""Run the paper's configurations on miniatures, and check what they leave."""

import functools
import json
import os
import re
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pandas as pd

from tests.configurations import REPOSITORY, merged
from tests.rehearsal.overlay import PUBLISHED, REGISTRY, miniature, part
from tests.rehearsal.releases import write_published, write_registry, write_releases
from tests.rehearsal.trees import write_trees
from tests.workflow.conftest import Workspace

PAPER = REPOSITORY / "config/paper.yaml"
OVERLAYS = REPOSITORY / "config/overlays/paper"
# The paper itself and its overlays, from quick to slow. psmnet.yaml names frames that the miniatures lack.
CONFIGURATIONS = ("paper", *sorted(path.stem for path in OVERLAYS.glob("*.yaml") if "psmnet" not in path.stem))

# A user who has never had a file of the SUP authors, and gets none.
WITHOUT_DRIVE = {
    "weights_registry": "weights_without_drive.yaml",
    "downloads": "downloads/without_drive",
    "pathvars": {folder: f"{folder}/without_drive" for folder in ("results", "logs", "benchmarks")},
}


@contextmanager
def prepared(
    folder: Path, *, device: str = "cpu", in_part: bool = False, port: int = 0
) -> Iterator[dict[str, list[Path]]]:
    """Write the miniatures into a folder, and serve the released files while the block runs.

    Args:
        folder: what is there already is kept.
        device: ``cpu`` or ``cuda``.
        in_part: only a part of the grid.
        port: of the server; 0 for any that is free.

    Yields:
        For each configuration, the files to run it with: the paper's and an overlay, or one file for a part.
    """
    if not (folder / "ready").exists():
        write_trees(folder / "data")
        write_releases(folder / "releases")
        write_published(folder / PUBLISHED)
        (folder / "ready").touch()
    with _served(folder / "releases", port) as address:
        os.environ["NO_PROXY"] = "127.0.0.1"
        write_registry(folder / REGISTRY, folder / "releases", address)
        write_registry(folder / WITHOUT_DRIVE["weights_registry"], folder / "releases", address, dead_drive=True)
        runs = {}
        for name in CONFIGURATIONS:
            files = [PAPER] if name == "paper" else [PAPER, OVERLAYS / f"{name}.yaml"]
            overlay = folder / f"miniature_{name}.yaml"
            changes = miniature(merged(files), device=device)
            if name == "upstream":
                changes |= WITHOUT_DRIVE
            overlay.write_text(json.dumps(changes, indent=1))
            runs[name] = [*files, overlay]
            if in_part:
                whole, runs[name] = merged(runs[name]), [folder / f"part_{name}.yaml"]
                runs[name][0].write_text(json.dumps(part(whole), indent=1))
        yield runs


class _Silent(SimpleHTTPRequestHandler):
    def log_message(self, *arguments: object) -> None:
        pass


@contextmanager
def _served(folder: Path, port: int) -> Iterator[str]:
    """Serve a folder on this machine; yields the address."""
    with ThreadingHTTPServer(("127.0.0.1", port), functools.partial(_Silent, directory=str(folder))) as server:
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()


def rehearse(workspace: Workspace, name: str, config: list[Path], cores: int) -> tuple[list[str], pd.DataFrame]:
    """Run one configuration, and print a summary.

    Returns:
        What is wrong, a line each, and the table ``paper_comparison.csv``, empty if it was not made.
    """
    started = time.monotonic()
    results = workspace.folder / merged(config).get("pathvars", {}).get("results", "results")
    log = workspace.folder / f"{name}.log"
    report = ("--report", str(results / "report.html"), "--report-after-run")
    workspace.snakemake("--keep-going", *report, config=config, cores=cores, log=log)
    minutes = (time.monotonic() - started) / 60
    problems, comparison = [], pd.DataFrame()
    if "Nothing to be done" not in workspace.snakemake("--dry-run", config=config).stdout:
        problems.append("not every file of the rule all is there; see the log")
    files = ("index.html", "leaderboard.html", "report.html", "tables/paper_comparison.csv")
    problems += [f"{results / file} is missing" for file in files if not (results / file).is_file()]
    if (table := results / files[-1]).is_file():
        comparison = pd.read_csv(table, keep_default_na=False, na_values={"ours": [""]})
        unexplained = comparison["ours"].isna() & (comparison["reason"] == "")
        if unexplained.any():
            problems.append(f"{unexplained.sum()} published numbers have neither ours nor a reason")
    jobs = sum(map(int, re.findall(r"^total +(\d+)", log.read_text(), re.MULTILINE)[:1]))
    plots = len(list((results / "figures/paper").glob("*.png")))
    summary = f"{name}: {jobs} jobs, {plots} plots, {minutes:.1f} min; {log}"
    print(summary, *problems, sep="\n  ", flush=True)
    return problems, comparison
