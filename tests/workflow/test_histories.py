"""A user edits, moves, copies, deletes and interrupts at random. Tables stay right, and no SUP is optimized in vain.

SUPCORE_TEST_HISTORIES=20 plays twenty histories of ten runs each, in place of one short history.
"""

import os
import random
import shutil
from functools import cache

import pytest

from tests.workflow.project import CHOICES, MODULE, SUP, TABLE, Project, optimized

pytestmark = [pytest.mark.workflow, pytest.mark.promise]

HISTORIES = int(os.environ.get("SUPCORE_TEST_HISTORIES", "0"))
DECIDING_SUPS = ("steps", "seed", "weights", "code", "sharpness", "training_image")
TABLES = (TABLE, TABLE.replace(".csv", ".tex"))


class User:
    def __init__(self, project, seed):
        self.project = project
        self.random = random.Random(seed)
        self.snakefile = MODULE if seed % 2 else None
        self.edited = self.random.sample(sorted(CHOICES), 3)  # few, so that earlier states return
        self.finished = {}  # by epsilon: what its latest SUP was made from

    def act(self):
        actions = [self.edit] * 3 + [self.delete] * 2 + [self.move, self.copy, self.damage, self.interrupt, self.look]
        action = self.random.choice(actions)
        print(action.__name__, action())

    def edit(self):
        name = self.random.choice(self.edited)
        (other,) = set(CHOICES[name]) - {self.project.state[name]}
        self.project.change(**{name: other})
        return name, other

    def move(self):
        place = self.random.choice(sorted(self.project.places))
        self.project.move(place)
        return place

    def copy(self):
        """To another machine, without Snakemake's records, and with any ages."""
        folder = self.project.folder.with_name(f"{self.project.folder.name}_")
        shutil.copytree(self.project.folder, folder, ignore=shutil.ignore_patterns(".snakemake"))
        shutil.rmtree(self.project.folder)
        self.project.folder = folder
        for file in sorted(folder.rglob("*")):
            os.utime(file, (10**9, 10**9 + self.random.randrange(10**6)))

    def delete(self):
        name = self.random.choice(["../.snakemake", "../logs", "weights", "manifests", "evaluations", "cells", "sups"])
        shutil.rmtree(self.project.path("results") / name, ignore_errors=True)
        if name == "sups":
            self.finished.clear()
        return name

    def damage(self):
        pattern = self.random.choice(["weights/*/*.safetensors", "evaluations/**/*.csv", "**/*.npy", "tables/*.csv"])
        deletes = self.random.random() < 0.5
        for file in self.project.path("results").glob(pattern):
            if deletes:
                file.unlink()
            else:
                file.write_bytes(file.read_bytes()[:-9])
        return pattern, deletes

    def look(self):
        self.project.plan(TABLE, snakefile=self.snakefile)

    def interrupt(self):
        moment = self.random.choice(["attack", "prediction"])
        edit = self.edit()
        return edit, moment, self.project.run(TABLE, snakefile=self.snakefile, power_fails=moment).returncode

    def run(self):
        options = self.random.choice([[], [], [], ["--forcerun", "index_dataset"], ["--forcerun", "bundled_weights"]])
        print("run", options)
        said = self.project.make(*TABLES, *options, snakefile=self.snakefile)
        origin = [self.project.state[name] for name in DECIDING_SUPS]
        for epsilon in optimized(said):
            assert self.finished.get(epsilon) != origin, said
        self.finished |= dict.fromkeys(self.project.state["epsilons"], origin)


@pytest.fixture(scope="module")
def fresh(tmp_path_factory):
    @cache
    def run(**state):
        project = Project(tmp_path_factory.mktemp("fresh"), **state)
        assert optimized(project.make(TABLE)) == set(state["epsilons"])
        return project

    return run


@pytest.mark.parametrize("seed", range(HISTORIES or 1))
def test_every_run_gives_the_tables_of_a_fresh_folder(tmp_path, fresh, seed):
    project = Project(tmp_path / "project")
    shutil.copytree(fresh(**project.state).folder, project.folder, dirs_exist_ok=True)
    user = User(project, seed)
    user.finished[0.02] = [project.state[name] for name in DECIDING_SUPS]
    for _ in range(10 if HISTORIES else 3):
        for _ in range(user.random.randint(1, 3)):
            user.act()
        user.run()
        for result in (*TABLES, SUP):
            assert project.read(result) == fresh(**project.state).read(result)
    assert project.plan(TABLE, snakefile=user.snakefile).rules == {}
