"""A wheel has all that the library, its command and the workflow need outside of a clone."""

import os
import shutil
import subprocess
import sys
import sysconfig
from importlib import metadata
from pathlib import Path

import pytest
from packaging.requirements import Requirement
from packaging.utils import canonicalize_name

from tests.docs.blocks import blocks
from tests.rehearsal.trees import write_kitti
from tests.workflow.conftest import REPOSITORY, SMOKE

pytestmark = pytest.mark.slow

TABLE = "results/tables/transfer.csv"


def files_of_the_repository():
    """Paths of its files, those that are not committed yet too."""
    command = ["git", "-C", REPOSITORY, "ls-files", "-z", "--cached", "--others", "--exclude-standard"]
    listed = subprocess.run(command, capture_output=True, text=True, check=True).stdout.split("\0")
    return sorted(file for file in filter(None, listed) if (REPOSITORY / file).is_file())


@pytest.fixture(scope="module")
def environment(tmp_path_factory):
    """An environment with the wheel, made from the source distribution, and with the other packages of this one."""
    folder = tmp_path_factory.mktemp("wheel")
    for file in files_of_the_repository():
        copy = folder / "source" / file
        copy.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(REPOSITORY / file, copy)
    python, options = [sys.executable, "-m"], ["--quiet", "--no-deps", "--no-index"]
    run([sys.executable, "-c", "from setuptools import build_meta; build_meta.build_sdist('..')"], folder / "source")
    (source,) = folder.glob("supcore-*.tar.gz")
    run([*python, "pip", "wheel", *options, "--no-build-isolation", "-w", folder, source], folder)
    run([*python, "venv", "--without-pip", folder / "environment"], folder)
    (wheel,) = folder.glob("supcore-*.whl")
    run([*python, "pip", "--python", folder / "environment/bin/python", "install", *options, wheel], folder)
    (packages,) = folder.glob("environment/lib/python*/site-packages")
    (packages / "shared.pth").write_text(sysconfig.get_path("purelib"))
    return folder / "environment/bin"


@pytest.fixture
def shipped(environment):
    """The folder of the workflow in the installed package."""
    (folder,) = environment.parent.glob("lib/python*/site-packages/supcore/shipped_files")
    return folder


def run(command, folder):
    """What a command prints; it must succeed, and sees nothing of the clone."""
    environment = {name: value for name, value in os.environ.items() if name != "PYTHONPATH"} | {"OMP_NUM_THREADS": "1"}
    done = subprocess.run(
        list(map(str, command)), cwd=folder, env=environment, capture_output=True, text=True, check=False
    )
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout + done.stderr


@pytest.mark.promise
def test_it_holds_every_file_of_the_folders_that_it_ships(shipped):
    found = {str(file.relative_to(shipped)) for file in shipped.rglob("*") if file.is_file() and file.suffix != ".pyc"}
    parts = {Path(file).parts[0] for file in found}
    wanted = {file for file in files_of_the_repository() if Path(file).parts[0] in parts}
    wanted = {file for file in wanted if not file.startswith("envs/")}
    assert found == wanted | {"envs/jobs.yaml", "envs/planning.yaml"}  # the environments that rules name


def test_it_makes_what_a_clone_makes(environment, smoke, tmp_path):
    """Here every job imports for itself what it needs; those of the clone are forks, see warm_python.py."""
    shutil.copy(SMOKE, tmp_path / "mine.yaml")
    run([environment / "supcore", "run", "--configfile", "mine.yaml", "--cores", "2"], tmp_path)
    assert (tmp_path / TABLE).read_bytes() == smoke.read(TABLE)
    figures = sorted(figure.relative_to(tmp_path) for figure in tmp_path.glob("results/figures/*.png"))
    assert figures
    assert [figure for figure in figures if (tmp_path / figure).read_bytes() != smoke.read(figure)] == []
    assert "transfer_heatmap" in (tmp_path / "results/report.html").read_text()


def test_it_finds_the_results_of_a_clone_finished(environment, shipped, smoke, tmp_path):
    smoke.copy(tmp_path)
    command = [environment / "python", "-m", "snakemake", "--snakefile", shipped / "Snakefile", "--dry-run"]
    assert "Nothing to be done" in run([*command, "--configfile", SMOKE, "--", "all", "results/bundle.zip"], tmp_path)


def test_the_readme_s_snippet_runs(environment, tmp_path):
    code = "\n".join(block.code for block in blocks("python") if block.page == "README.md")
    found = run([environment / "python", "-c", f"{code}\nimport supcore\nprint('from', supcore.__file__)"], tmp_path)
    assert "% of the pixels moved" in found
    assert f"from {environment.parent}/" in found
    assert (tmp_path / "sup.safetensors").is_file()


def hidden_modules(extras):
    """The modules of this environment that pip would not install with these extras."""
    installed = set()
    waiting = [("supcore", extra) for extra in ["", *extras]]
    while waiting:
        name, extra = waiting.pop()
        if (name, extra) not in installed:
            installed.add((name, extra))
            for needed in map(Requirement, metadata.requires(name) or ()):
                if needed.marker is None or needed.marker.evaluate({"extra": extra}):
                    waiting += [(canonicalize_name(needed.name), part) for part in ["", *needed.extras]]
    names = {name for name, _ in installed}
    modules = metadata.packages_distributions()
    return [module for module in modules if names.isdisjoint(map(canonicalize_name, modules[module]))]


@pytest.mark.parametrize(
    ("extras", "command", "said"),
    [
        ([], "leaderboard reference_results/benchmark/open_data.json", "hitnet"),
        (["onnx"], "benchmark --network psmnet --weights demo --effort 0.01 -o row.json", "Wrote row.json"),
        (["workflow", "cluster"], "run -n --configfile released.yaml overlays/released/open_data.yaml", "train_sup"),
    ],
)
def test_each_set_of_extras_runs_its_commands(environment, tmp_path, extras, command, said):
    hidden = dict.fromkeys(hidden_modules(extras))
    assert "pytest" in hidden
    code = f"import sys; sys.modules.update({hidden}); from supcore.cli.main import main; main()"
    assert said in run([environment / "python", "-c", code, *command.split()], tmp_path)


def test_the_command_has_its_files(environment, tmp_path):
    assert "attack" in run([environment / "supcore", "--help"], tmp_path)
    assert "demo, kitti15" in run([environment / "supcore", "networks"], tmp_path)
    report = run([environment / "supcore", "doctor", "raft_stereo_realtime", "--size", "256x256"], tmp_path)
    assert "demo weights, psmnet: intact" in report
    assert "everything works" in report.splitlines()  # messages about compiling the kernels may follow
    write_kitti(tmp_path, (160,), ("image_2", "image_3"), ("disp_occ_0", "disp_noc_0"), seed=0)
    pairs = ["--dataset", "kitti2015", "--root", tmp_path, "--image-size", "64x128"]
    shown = run([environment / "supcore", "evaluate", "--network", "psmnet", "--weights", "demo", *pairs], tmp_path)
    assert "4.2461      2.4059           -           -  published" in shown
