"""A user's folder with their own pairs, code and weights, all as small as can be, and the real rules."""

import os
import re
import shutil
from pathlib import Path

import cv2
import numpy as np
import torch
import yaml
from safetensors.torch import save_file
from snakemake import cli

from tests.workflow.conftest import REPOSITORY, Plan, forked_snakemake

NETWORK = """
import os, signal
from pathlib import Path
import torch
import torch.nn.functional as F
from supcore.networks import StereoNetwork

class Matcher(StereoNetwork):
    def __init__(self):
        super().__init__()
        self.filters = torch.nn.Conv2d(3, 2, 3, padding=1, bias=False)
        self.sharpness = FACTOR * float(Path(__file__).with_name("sharpness.txt").read_text())

    def loss(self, output, target):
        return F.smooth_l1_loss(output.disparity, target)

    def estimate(self, left, right, **_):
        if os.environ.get("POWER_FAILS") == ("attack" if left.requires_grad else "prediction"):
            os.kill(int(os.environ["SNAKEMAKE_PROCESS"]), signal.SIGKILL)
            os.kill(os.getpid(), signal.SIGKILL)
        left, right = self.filters(left), F.pad(self.filters(right), (5, 0))
        costs = torch.cat([(left - right[..., 5 - d :][..., : left.shape[3]]).abs().mean(1, True) for d in range(6)], 1)
        likeness = F.softmax(-self.sharpness * F.avg_pool2d(costs, 3, 1, 1), 1)
        rounding = float(os.environ.get("ROUNDING", 0))
        return [(likeness * torch.arange(6.0).view(1, -1, 1, 1)).sum(1, True) * (1 + rounding)]
"""
MODULE = f"""
configfile: "mine.yaml"
module sup:
    snakefile: "{REPOSITORY}/Snakefile"
    config: config
use rule * from sup
"""
# What decides results, with the values that tests choose from. The first ones are the defaults.
CHOICES = {
    "steps": (1, 2),
    "seed": (0, 1),
    "weights": (0, 1),
    "code": (1, 2),
    "sharpness": (3, 5),
    "training_image": (0, 1),
    "truth": (2, 3),
    "test_frames": ("2:3", "2:"),
    "epsilons": ((0.02,), (0.02, 0.05)),
    "dataset": ("mine", "yours"),
}
TABLE = "results/tables/transfer.csv"
SUP = "results/sups/own/mine/tile16_eps0.02/seed0/sup.safetensors"


def replace_quietly(path, content):
    """Write a file in place and keep its age, as `cp -p` may."""
    path.parent.mkdir(parents=True, exist_ok=True)
    if not path.exists() or path.read_bytes() != content:
        path.write_bytes(content)
        os.utime(path, (10**9, 10**9))


class Project:
    """`state` has a value for each of CHOICES, and `places` says where the user keeps things."""

    def __init__(self, folder, **state):
        self.folder = Path(folder)
        self.state = {name: values[0] for name, values in CHOICES.items()}
        self.places = {"pairs": "pairs", "code": "code", "weights": "weights", "results": "results"}
        self.more = {}  # keys of the configuration
        self.rounding = 0  # of the network's predictions, as on another kind of processor
        self.change(**state)

    def path(self, place):
        return self.folder / self.places[place]

    def change(self, **state):
        self.state |= state
        state = self.state
        for number in range(4):
            seed = 10 * state["training_image"] if number == 0 else number
            scene = np.random.default_rng(seed).integers(0, 256, (16, 34, 3), np.uint8)
            truth = np.full((16, 32), 256 * (state["truth"] if number == 2 else 2), np.uint16)
            for name, image in {"left": scene[:, :32], "right": scene[:, 2:], "disparity": truth}.items():
                _, content = cv2.imencode(".png", image, [cv2.IMWRITE_PNG_COMPRESSION, 0])  # so sizes stay, too
                replace_quietly(self.path("pairs") / name / f"{number}.png", content.tobytes())
        replace_quietly(self.path("code") / "matcher.py", NETWORK.replace("FACTOR", str(state["code"])).encode())
        shutil.rmtree(self.path("code") / "__pycache__", ignore_errors=True)  # Python itself goes by size and age
        replace_quietly(self.path("code") / "sharpness.txt", str(state["sharpness"]).encode())
        filters = torch.randn(2, 3, 3, 3, generator=torch.Generator().manual_seed(state["weights"]))
        self.path("weights").mkdir(exist_ok=True)
        save_file({"filters.weight": filters / 4}, self.path("weights") / "mine.safetensors")

    def move(self, place):
        self.path(place).rename(self.folder / f"{self.places[place]}_")
        self.places[place] += "_"

    def config(self):
        state, places = self.state, self.places
        train = {"dataset": state["dataset"], "split": "train"}
        pairs = {"layout": "pairs", "root": places["pairs"], "layout_options": {"disparity": "disparity"}}
        weights = {"mine": {"bundled": f"{places['weights']}/mine.safetensors"}}
        grid = {"sizes": ["tile16"], "epsilons": list(state["epsilons"]), "steps": state["steps"]}
        grid["step_rule"] = "spectral"
        return {
            "mode": "corrected",
            "seed": state["seed"],
            "image_size": [16, 32],
            "despite_doubts": True,
            "pathvars": {"results": places["results"]},
            "datasets": {state["dataset"]: pairs | {"splits": {"train": ":2", "test": state["test_frames"]}}},
            "networks": {"own": {"architecture": f"{places['code']}/matcher.py:Matcher", "weights": weights}},
            "sups": {"training": train, "validation": train, "weights": ["mine"], **grid},
            "evaluation": {"datasets": {state["dataset"]: {"split": "test", "weights": ["mine"]}}},
        } | self.more

    def train_in_two_stages(self, first_rate=0.001):
        """From now on, the weights `mine` continue the weights `halfway`."""
        self.more = {}
        networks = self.config()["networks"]
        networks["own"]["weights"] = {"halfway": {"train": "first"}, "mine": {"train": "second"}}
        splits = [{"dataset": self.state["dataset"], "split": "train"}]
        recipe = {"datasets": splits, "validation": splits, "crop_size": [16, 32], "steps": 2, "batch": 1}
        second = recipe | {"learning_rate": 0.001, "start": {"weights": "halfway"}}
        self.more = {
            "networks": networks,
            "training": {"first": recipe | {"learning_rate": first_rate}, "second": second},
        }

    def delete(self, *patterns):
        """Files and folders among the results."""
        for pattern in patterns:
            paths = list(self.path("results").glob(pattern))
            assert paths, pattern
            for path in paths:
                shutil.rmtree(path) if path.is_dir() else path.unlink()

    def placed(self, result):
        return re.sub("^results", self.places["results"], result)

    def read(self, result):
        return (self.folder / self.placed(result)).read_bytes()

    def run(self, *arguments, snakefile=None, power_fails=""):
        """Run our Snakefile, or one with this text. The power may fail in the first `attack` or `prediction`."""

        def main(words):
            os.environ.update(ROUNDING=str(self.rounding), POWER_FAILS=power_fails, SNAKEMAKE_PROCESS=str(os.getpid()))
            cli.main(words)

        (self.folder / "mine.yaml").write_text(yaml.safe_dump(self.config()))
        options = ["--snakefile", str(REPOSITORY / "Snakefile"), "--configfile", "mine.yaml"]
        if snakefile:
            (self.folder / "Snakefile").write_text(snakefile)
            options = ["--rerun-incomplete", "--scheduler", "greedy", "--configfile", "mine.yaml"]
        words = [*map(self.placed, arguments), "--cores", "1", "--nolock", *options]
        return forked_snakemake(self.folder, words, main=main)

    def make(self, *arguments, **options):
        finished = self.run(*arguments, **options)
        assert finished.returncode == 0, finished.stdout[-4000:]
        return finished.stdout

    def plan(self, *arguments, **options):
        return Plan(self.make(*arguments, "--dry-run", **options))


def optimized(said):
    """The epsilons of the SUPs that a run has taken steps for."""
    return set(map(float, re.findall(r"log: \S+_eps(0\.\d+)_seed0.log\n(?:(?!.*log: ).*\n)*?.* clipped ", said)))


def jobs(said):
    """The rules of the jobs that a run has finished."""
    return sorted(re.findall(r"^Finished jobid: \d+ \(Rule: (\w+)\)", said, re.MULTILINE))
