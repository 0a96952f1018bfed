"""Keys of the configuration, each changed from one allowed value to another, and what a plan then makes again.

Nothing is computed here: but for the lists of pairs, the files of the finished run are empty, and --touch has marked
them as up to date.
"""

import contextlib
import os
import re
import shutil

import pytest
import yaml

from supcore.cli.main import main as supcore
from supcore.data.manifest import write_manifest
from supcore.plan.configured_files import listed_pairs
from tests.workflow.conftest import REPOSITORY, SMOKE, TRAINING, Workspace, forked_snakemake

pytestmark = pytest.mark.workflow

ALL_PAIRS = {"dataset": "streets", "split": "all"}
SOME_PAIRS = {"dataset": "streets", "split": "some"}
TEACHER = {"network": "psmnet", "weights": "demo"}
ONE_SUP = {"sizes": ["tile32"], "epsilons": [0.02]}

# Keys of a source of SUPs: the values before and after, and whether its SUP is made again. Each has its own source.
SOURCES = {
    "step_rule": ("clip", "spectral", True),
    "alpha": (0.001, 0.002, True),
    "alpha_of_epsilon": (0.1, 0.2, True),
    "epsilon_alpha": ({0.02: 0.001}, {0.02: 0.002}, True),
    "crop_size": ([32, 64], [32, 96], True),
    "momentum": (0.5, 0.6, True),
    "batch": (2, 1, True),
    "steps": (4, 2, True),
    "selection": ("last", "best", True),
    "snapshots": ([2], [1], True),
    "training": (ALL_PAIRS, SOME_PAIRS, True),
    "validation": (ALL_PAIRS, SOME_PAIRS, True),
    "precision": ("float32", "bfloat16", True),
    "target": ({"shift": 5}, {"shift": 4}, True),
    "network": ("psmnet", "aanet", True),
    "stripes": (8, 4, True),
    "second_start": (False, True, True),
    "pattern": ({"period": 8}, {"period": 8, "offset": 1}, True),
    "store_clean": (False, True, True),  # in float32, whatever the precision of the optimization
    "checkpoint_every": (2, 1, False),
    "transfer": (True, False, False),
    "seeds": ([0], [0, 1], False),
    "epsilons": ([0.02], [0.02, 0.01], False),
    "sizes": (["tile32"], ["tile32", "tile16"], False),
    "epsilon_seeds": ({0.02: [0]}, {0.02: [0, 1]}, False),
    "further_steps": (1, 2, True),
    "continued_steps": (64, 128, False),  # a SUP with fixed steps is not continued
    "candidates": (False, True, False),  # for the same reason
    "breadth": (1, 2, False),  # likewise
}
# Keys of a recipe, in the same way.
RECIPES = {
    "epochs": (1, 2, True),
    "batch": (2, 1, True),
    "processes": (1, 2, True),
    "crop_size": ([64, 128], [32, 64], True),
    "image_size": ([64, 128], [96, 192], True),
    "augmentation": ({"color": 0.1}, {"color": 0.2}, True),
    "deformable": ({"layers": ["*firstconv*"]}, {"layers": ["*firstconv*"], "offsets": "fixed"}, True),
    "trainable": (["*firstconv*"], ["dres0"], True),
    "max_target": (20, 30, True),
    "zero_is_truth": (False, True, True),
    "gradient_clip": (5.0, None, True),
    "freeze_batch_norm_from": (0, 1, True),
    "batch_norm_groups": (1, 2, True),
    "checkpoint_every": (2, 1, False),
    "steps": (1, 2, True),
    "optimizer": ("adam", "soap", True),
    "schedule": ("piecewise", "one_cycle", True),
    "learning_rate": (0.001, 0.002, True),
    "learning_rates": ([1e-4, 1e-5], [1e-4, 2e-5], True),
    "change_at": ([1], [2], True),
    "datasets": ([ALL_PAIRS], [SOME_PAIRS], True),
    "validation": ([ALL_PAIRS], [SOME_PAIRS], True),
    "teacher": (TEACHER, TEACHER | {"pairs": 2}, True),
    "features": (TEACHER, TEACHER | {"weights": "other"}, True),
    "feature_rate": (0, 0.1, True),
    "offset_rate": (1, 2, True),
}
# Keys that only a fine-tuning has, in the same way.
FINETUNINGS = {
    "start": ({"network": "psmnet", "weights": "demo"}, {"network": "psmnet", "weights": "other"}, True),
    "sups": (ONE_SUP | {"sources": ["seeds"]}, ONE_SUP | {"sources": ["sizes"]}, True),
    "alternating": ({"attacks": 1}, {"attacks": 0}, True),
    "probability": (0.5, 0.6, True),
    "selection": ("last", "best", True),
}
# What the source or the recipe of a key needs beside it. None takes a key out.
NEEDED = {
    "feature_rate": {"teacher": TEACHER},
    "offset_rate": {"teacher": TEACHER},
    "further_steps": {"epsilons": [0.01, 0.02]},
    "steps": {"epochs": None},
    "learning_rate": {"schedule": "one_cycle", "learning_rates": None, "change_at": None},
    "pattern": {"network": None},
    "second_start": {"validation": {"dataset": "others", "split": "all"}},
    "sups": {"alternating": None},
}

SUP = "results/sups/{}/demo/tile32_eps0.02/seed0/sup.safetensors"
WEIGHTS = "results/weights/{}/trained.safetensors"
FINETUNED = "results/weights/tuned_{}/tuned.safetensors"
TABLE = "results/tables/transfer.csv"

# Rules that run a network, and those behind them.
OPTIMIZE = {"train_sup", "search_stripes"}
EVALUATE = {"evaluate_clean", "evaluate_perturbed"}
TRAIN = {"train_stereo", "finetune_stereo"}
ALL = {*TRAIN, *OPTIMIZE, *EVALUATE, "study_table"}


# Enough for a job of every rule, and a fine-tuning of each kind: keys of sources, of recipes and of fine-tunings.
FEW = (("steps", "stripes", "seeds", "selection"), ("epochs",), ("alternating", "sups"))
EVERY = (SOURCES, RECIPES, FINETUNINGS)


def configuration(position, keys):
    """The configuration with the values before (0) or after (1) a change of these sources and recipes."""
    of_sources, of_recipes, of_finetunings = keys
    config = yaml.safe_load(SMOKE.read_text())
    config |= {"seed": 1, "threads": 1}  # which other settings have, too
    config["evaluation"] = {"batch": 2, "datasets": {"streets": {"split": "all", "weights": ["demo"]}}}
    config["evaluation"]["datasets"]["streets"] |= {"networks": ["psmnet"], "sources": ["steps", "stripes"]}
    config["despite_doubts"] = True  # the SUPs are optimized on the reported pairs
    splits = {"all": ":", "some": ":2"}
    config["datasets"] = {"streets": {"layout": "pairs", "root": "streets", "splits": splits}}
    if "second_start" in of_sources:  # which reported pairs may not choose
        config["datasets"]["others"] = {"layout": "pairs", "root": "others", "splits": {"all": ":"}}
    psmnet = config["networks"]["psmnet"]
    psmnet["weights"]["other"] = psmnet["weights"]["demo"].copy()

    sources = {}
    for key in of_sources:
        sources[key] = with_key({"network": "psmnet"}, key, SOURCES[key][position])
    config["sups"] |= {"training": ALL_PAIRS, "validation": ALL_PAIRS, "sources": sources}

    network = psmnet | {"architecture": "psmnet", "target_only": True}
    training = TRAINING | {"datasets": [ALL_PAIRS], "validation": [ALL_PAIRS]}
    config["training"] = {}
    for key in of_recipes:
        config["training"][key] = with_key(training, key, RECIPES[key][position])
        config["networks"][key] = network | {"weights": {"trained": {"train": key}}}

    finetuning = training | {"validation": ALL_PAIRS, "start": FINETUNINGS["start"][0]}
    finetuning |= {"alternating": {"attacks": 0}, "crop_size": [32, 64]}
    config["finetuning"] = {}
    for key in of_finetunings:
        config["finetuning"][key] = with_key(finetuning, key, FINETUNINGS[key][position])
        config["networks"][f"tuned_{key}"] = network | {"weights": {"tuned": {"finetune": key}}}
    return config


def result(path, key):
    """The file that a key's source or recipe makes. A fixed pattern has no weights."""
    return path.format(key).replace("pattern/demo", "pattern/fixed")


def with_key(section, key, value):
    """A source or a recipe with a value of a key, and with what this key needs."""
    section = dict(section)
    needed = NEEDED.get(key, {})
    if value == "one_cycle":
        needed = NEEDED["learning_rate"] | {"learning_rate": 0.001}
    for name, needed_value in needed.items():
        if needed_value is None:
            section.pop(name, None)
        else:
            section[name] = needed_value
    section[key] = value
    return section


def changed(config, changes):
    """A copy of a configuration with changes, as ``evaluation__batch=1``, and its keys in another order.

    Networks and sources keep their order, since printed tables follow it.
    """
    networks, sources = list(config["networks"]), list(config["sups"]["sources"])
    config = yaml.safe_load(yaml.safe_dump(config))
    config["networks"] = {name: config["networks"][name] for name in networks}
    config["sups"]["sources"] = {name: config["sups"]["sources"][name] for name in sources}
    for key, value in changes.items():
        *parents, last = key.split("__")
        place = config
        for parent in parents:
            place = place[parent]
        place[last] = value
    return config


class Finished:
    """A working directory in which everything is up to date for the configuration of some keys."""

    def __init__(self, workspace, keys):
        self.workspace = workspace
        self.config = config = configuration(0, keys)
        self.targets = [TABLE]
        for path, names in zip((SUP, WEIGHTS, FINETUNED), keys, strict=True):
            self.targets += [result(path, name) for name in names]
        for name, dataset in config["datasets"].items():
            shutil.copytree(REPOSITORY / "resources/streets", workspace.folder / name)
            self.list_pairs(dataset, name)
        self.mark(config)

    def list_pairs(self, dataset, name="streets"):
        """Do what the rule index_dataset does."""
        for split in dataset["splits"]:
            path = self.workspace.folder / f"results/manifests/{name}/{split}.csv"
            path.parent.mkdir(parents=True, exist_ok=True)
            with contextlib.chdir(self.workspace.folder):
                write_manifest(path, listed_pairs(dataset, split, {}).rows)

    def write(self, config):
        path = self.workspace.folder / "config.yaml"
        path.write_text(yaml.safe_dump(config, sort_keys=False))
        return str(path)

    def mark(self, config):
        """Mark all files as made with this configuration."""
        for path in self.outputs(config):
            file = self.workspace.folder / path
            file.parent.mkdir(parents=True, exist_ok=True)
            file.touch()
        self.workspace.make(*self.targets, "--touch", "--forceall", "--quiet", "all", config=self.write(config))

    def plan(self, config):
        # Snakemake's own triggers would also plan targets that are then reused.
        return self.workspace.plan(*self.targets, "--rerun-triggers", "mtime", config=self.write(config))

    def outputs(self, config):
        """The files that a run with this configuration would make."""
        lines = re.findall(r"^    output: (.+)$", self.plan(config).text, re.MULTILINE)
        return {path for line in lines for path in line.split(", ")}

    def rules(self, config):
        """The rules whose jobs would run, without those that only summarize."""
        return set(self.plan(config).rules) - {"find_overlap"}


@pytest.fixture(scope="module")
def finished(tmp_path_factory):
    return Finished(Workspace(tmp_path_factory.mktemp("keys")), FEW)


@pytest.mark.slow
def test_each_key_of_a_source_and_of_a_recipe(workspace):
    finished = Finished(workspace, EVERY)
    assert finished.rules(finished.config) == set()
    made = finished.outputs(configuration(1, EVERY))
    for path, table in ((SUP, SOURCES), (WEIGHTS, RECIPES), (FINETUNED, FINETUNINGS)):
        expected = {key for key, (_, _, is_made_again) in table.items() if is_made_again}
        assert {key for key in table if result(path, key) in made} == expected


# Changes of the other keys, and the rules whose jobs then run.
COMMON = [
    ({"seed": 2}, ALL - {"evaluate_clean"}),
    ({"threads": 2}, ALL),
    ({"device": "cuda"}, ALL),
    ({"deterministic": True}, ALL),
    ({"precision": "bfloat16"}, {*ALL, "bundled_weights"}),
    ({"image_size": [96, 128]}, ALL - {"train_stereo"}),
    ({"evaluation__batch": 1}, {*EVALUATE, "study_table"}),
    ({"evaluation__metrics": ["bad2"]}, {*EVALUATE, "study_table"}),
    ({"evaluation__held_out": True}, {"evaluate_perturbed", "study_table"}),
    ({"datasets__streets__image_size": [96, 128]}, ALL - {"train_stereo"}),
    ({"mode": "as_published"}, ALL - {"train_stereo", "search_stripes", "evaluate_clean"}),
    ({"sups__validation": SOME_PAIRS}, ALL - {"train_stereo", "search_stripes", "evaluate_clean"}),
    ({"sups__network_alpha": {"psmnet": 0.001}}, ALL - {"train_stereo", "search_stripes", "evaluate_clean"}),
    ({"networks__psmnet__options__max_disparity": 64}, {*ALL, "bundled_weights"}),
    ({"scenes": "featured"}, set()),
    ({"published": "numbers"}, {"study_table"}),
    ({"names": {"psmnet": "Ours"}}, {"study_table"}),
    ({"datasets__streets__fit": "crop"}, {*ALL, "index_dataset"}),
    ({"datasets__streets__layout_options": {"bits": 12}}, {*ALL, "index_dataset"}),
    ({"datasets__streets__value_range": [0, 200]}, {*ALL, "index_dataset"}),
    ({"datasets__streets__splits__all": ":3"}, {*ALL, "index_dataset"}),
    (
        {
            "benchmark": "mine 1",
            "benchmark_effort": 2,
            "breadth": 2,  # all SUPs here have fixed steps
            "studies": {"corruptions": {"corruptions": ["jpeg"]}},
            "datasets__streets__root": "moved",
            "evaluation__paired_seeds": True,  # no weights here have a seed
            "workers": 1,
            "keep_in_memory": False,
            "despite_doubts": True,
            "downloads": "elsewhere",
            "weights_registry": "copy.yaml",
            "datasets__streets__cache": True,
            "pathvars": {"logs": "elsewhere", "benchmarks": "elsewhere"},
        },
        set(),
    ),
]


def test_every_key_of_the_schema_is_changed_here():
    schema = yaml.safe_load((REPOSITORY / "config/config.schema.yaml").read_text(encoding="utf-8"))
    sections = schema["properties"]
    paths = [path.split("__") for changes, _ in COMMON for path in changes]

    def common_keys(section):
        return {path[1] for path in paths if path[0] == section}

    assert sections.keys() <= {path[0] for path in paths} | {"training", "finetuning", "experiment"}
    # The names of weights, sources and evaluated data sets are parts of paths, so that others give other files.
    assert sections["sups"]["properties"].keys() <= {*SOURCES, *common_keys("sups"), "weights", "sources"}
    assert sections["evaluation"]["properties"].keys() <= {*common_keys("evaluation"), "datasets"}
    assert schema["$defs"]["recipe"]["properties"].keys() <= RECIPES.keys()
    for section in ("training", "finetuning"):
        assert sections[section]["additionalProperties"]["properties"].keys() <= {*RECIPES, *FINETUNINGS}


@pytest.mark.promise
@pytest.mark.parametrize(
    ("changes", "rules"),
    COMMON,
    ids=lambda value: ", ".join(value) if isinstance(value, dict) else "",
)
def test_a_common_key(finished, changes, rules):
    folder = finished.workspace.folder
    shutil.copy(REPOSITORY / "config/weights.yaml", folder / "copy.yaml")
    shutil.copytree(folder / "streets", folder / "moved", dirs_exist_ok=True)
    numbers = shutil.copytree(REPOSITORY / "resources/published", folder / "numbers", dirs_exist_ok=True)
    with (numbers / "line_plots.csv").open("a") as table:
        table.write("\n")
    assert finished.rules(changed(finished.config, changes)) == rules


@pytest.mark.promise
def test_a_tile_that_is_larger_than_the_images_is_refused_in_the_plan(finished):
    target = SUP.format("steps").replace("tile32", "tile96")
    refused = finished.workspace.snakemake("--dry-run", target, config=finished.write(finished.config))
    assert refused.returncode != 0
    assert "is larger than the image_size" in refused.stdout


@pytest.mark.promise
def test_the_order_of_networks_and_sources_changes_only_the_printed_tables(finished):
    assert finished.rules(yaml.safe_load(yaml.safe_dump(finished.config))) == {"study_table"}


@pytest.mark.promise
def test_results_of_a_cpu_stay_current_where_auto_would_choose_a_gpu(finished, tmp_path, monkeypatch):
    for program, code in (("sinfo", "echo gpu:a100:4"), ("sacct", "true"), ("sbatch", "false")):
        (tmp_path / program).write_text(f"#!/bin/sh\n{code}\n")
        (tmp_path / program).chmod(0o755)
    monkeypatch.setenv("PATH", f"{tmp_path}{os.pathsep}{os.environ['PATH']}")
    monkeypatch.delenv("SUPCORE_AUTO_DEVICE")
    config = finished.write(changed(finished.config, {"device": "auto"}))
    assert not finished.workspace.plan(*finished.targets, "--workflow-profile", "slurm", config=config).rules


def test_a_dry_run_says_what_has_changed(finished):
    command = ["run", "-n", TABLE, "--configfile", finished.write(changed(finished.config, {"seed": 2}))]
    said = forked_snakemake(finished.workspace.folder, command, main=supcore).stdout
    for rule in OPTIMIZE:
        assert re.search(rf"^Changed for {rule}: seed 1 → 2$", said, re.MULTILINE)
    assert "Changed for study_table: seed 1 → 2" in said
    assert "    input: " not in said


@pytest.mark.slow
def test_keys_that_count_only_beside_others(finished, monkeypatch):
    """Threads and the batch do not on a GPU; the distance of checkpoints does where the best step is kept.

    The last test, because it marks the results as made so.
    """
    other = changed(finished.config, {"device": "cuda", "sups__sources__selection__selection": "best"})
    finished.mark(other)
    assert finished.rules(changed(other, {"threads": 2, "evaluation__batch": 3})) == set()
    assert finished.rules(changed(other, {"sups__checkpoint_every": 1})) == {"train_sup"}
    monkeypatch.delenv("SUPCORE_AUTO_DEVICE")
    assert finished.rules(changed(other, {"device": "auto"})) == set(), "even without a GPU"
