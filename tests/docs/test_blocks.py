"""The Python and YAML of the documentation works as written, page by page in the order of its blocks."""

import importlib
import shutil
import sys
from pathlib import Path

import pytest
import torch
import yaml

from examples.foreign_network import BlockMatcher
from supcore.data.download.registry import load_registry
from supcore.evaluation import display_names
from supcore.networks import build_network, load_pretrained, save_weights
from supcore.reporting.plots import style
from tests.configurations import REPOSITORY, merged, planned
from tests.docs.blocks import blocks
from tests.unit.cli.command import write_short_transfer_table

BLOCKS = blocks("python", "yaml")
PAGES = sorted({block.page for block in BLOCKS if not block.skipped})
# The authors' code for the examples of own-network.md. Its disparity is its only weight.
AUTHORS_MODEL = """
import torch


class PairModel(torch.nn.Module):
    def __init__(self):
        super().__init__()
        self.disparity = torch.nn.Parameter(torch.ones(()))

    def forward(self, left, right, iters, test_mode=False):
        return self.disparity.expand_as(left[:, :1])


class StereoModel(PairModel):
    def forward(self, batch):
        return {"disp_pred": super().forward(batch["left"], batch["right"], iters=1)}
"""


@pytest.fixture(autouse=True)
def _surroundings(tmp_path, monkeypatch):
    """A working directory with the configuration and the examples; names and styles of a page end with it."""
    monkeypatch.setattr(display_names, "CHOSEN", {})
    monkeypatch.setattr(style, "STYLE", style.STYLE | {"savefig.dpi": 50})  # nobody looks at the figures
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(tmp_path)
    for name in ("config", "examples", "resources"):
        (tmp_path / name).symlink_to(REPOSITORY / name)
    modules = set(sys.modules)
    yield
    for name in set(sys.modules) - modules:
        if name.startswith("my_package"):
            del sys.modules[name]


def results_of_the_demo():
    """The tables as the demo writes them, that of the transfer for two of its networks."""
    shutil.copytree(REPOSITORY / "reference_results/demo", "results/tables")
    write_short_transfer_table(Path("results/tables/transfer.csv"))


def network_of_ones_own():
    """The example with the page's name."""
    source = (REPOSITORY / "examples/own_network.py").read_text().replace("TinyCorrelation", "MyNetwork")
    package = Path("my_package")
    package.mkdir()
    (package / "__init__.py").touch()
    (package / "my_module.py").write_text(source)
    (package / "model.py").write_text(AUTHORS_MODEL)
    Path("mine.py").write_text("from my_package.model import PairModel as build")
    save_weights(build_network("my_package.my_module:MyNetwork", max_disparity=192), "weights.safetensors")


def model_and_dataset():
    # On faint texture, the error soon exceeds 50 %, which ends the attack.
    images = 0.45 + 0.1 * torch.rand(5, 3, 64, 64, generator=torch.Generator().manual_seed(0))
    dataset = [{"left": left, "right": left.roll(-4, 2), "disparity": torch.full((64, 64), 4)} for left in images]
    with torch.random.fork_rng(devices=[]):
        torch.manual_seed(0)
        model = BlockMatcher(32)
    model.filters.weight.data *= 5  # sharpens the matching
    return {"model": model, "dataset": dataset}


# Files that a page's reader has. A function may also return variables.
FILES = {
    "docs/explanation/metrics.md": results_of_the_demo,
    "docs/reference/api/results.md": results_of_the_demo,
    "docs/how-to/own-network.md": network_of_ones_own,
    "docs/how-to/own-script.md": model_and_dataset,
}


@pytest.mark.parametrize("page", PAGES)
def test_blocks_of_a_page_work(page):
    names = FILES.get(page, dict)() or {}
    for block in BLOCKS:
        if block.page == page and not block.skipped:
            try:
                {"python": run, "yaml": plan}[block.language](block, names)
            except Exception as error:
                error.add_note(f"in {block}")
                raise


@pytest.mark.parametrize("marker", ["disp_pred", "weights_only=False"])
def test_the_build_functions_of_the_manual_load_the_authors_files(marker, tmp_path):
    network_of_ones_own()
    (block,) = [block for block in BLOCKS if block.page == "docs/how-to/own-network.md" and marker in block.code]
    Path("mine.py").write_text(block.code)
    trained = importlib.import_module("my_package.model").PairModel()
    trained.disparity.data.fill_(7)
    Path("weights").mkdir()
    torch.save(trained, "weights/model_best_bp2_serialize.pth")
    torch.save(trained.state_dict(), "checkpoint.pth")

    weights = ["checkpoint.pth"] if marker == "disp_pred" else []
    network = load_pretrained(f"{tmp_path}/mine.py:build", *weights, output=0, factor=1, padding_unit=1)
    assert network.predict(*torch.rand(2, 1, 3, 16, 32)).unique().tolist() == [7]


def run(block, names):
    """Run Python with the names of the page so far."""
    exec(compile(block.code, str(block), "exec"), names)


def plan(block, _):
    """Check a configuration on top of its base as Snakemake's start does, or a registry of released files."""
    content = yaml.safe_load(block.code)
    if set(content) <= {"files", "weights", "perturbations"}:
        registry = Path("registry.yaml")
        registry.write_text(block.code)
        load_registry(registry)
        return
    planned(merged(block.base, **content))
