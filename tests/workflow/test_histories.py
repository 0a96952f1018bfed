"""A user edits, moves, copies, deletes and interrupts at random. Tables stay right, and no work is done in vain.

SUPCORE_TEST_HISTORIES=20 plays twenty histories of ten runs each, in place of one short history.
"""

import io
import os
import random
import re
import shutil
from functools import cache

import pandas as pd
import pytest

from tests.workflow.project import CHOICES, MODULE, SUP, TABLE, Project, optimized

pytestmark = [pytest.mark.workflow, pytest.mark.promise]

HISTORIES = int(os.environ.get("SUPCORE_TEST_HISTORIES", "0"))
DECIDING = ("seed", "code", "sharpness", "training_image", "weights")
TABLES = (TABLE, TABLE.replace(".csv", ".tex"))
TRAININGS = ("results/weights/own/halfway.safetensors", "results/weights/own/mine.safetensors")


class Trainee(Project):
    """Its weights are trained in two stages, and the choice `weights` is the learning rate of the first."""

    def run(self, *arguments, **options):
        self.train_in_two_stages(first_rate=0.001 * (1 + self.state["weights"]))
        return super().run(*arguments, **options)


def computed(said):
    """The SUPs and trainings that a run has taken steps for."""
    stages = re.findall(r"log: \S+train_stereo/own/(\w+).log\n(?:(?!.*log: ).*\n)*?.* held-out ", said)
    sups = {SUP.replace("0.02", str(epsilon)) for epsilon in optimized(said)}
    return sups | {f"results/weights/own/{stage}.safetensors" for stage in stages}


class User:
    def __init__(self, project, seed):
        self.project = project
        self.random = random.Random(seed)
        self.snakefile = MODULE if seed % 2 else None
        self.edited = self.random.sample(sorted(CHOICES), 3)  # few, so that earlier states return
        self.finished = {}  # what each SUP and training was last made from
        self.has_mixed_rounding = False
        self.note_finished()

    def act(self):
        actions = [self.edit] * 3 + [self.delete] * 2 + [self.move, self.copy, self.damage, self.interrupt, self.look]
        actions += [self.delete_file] * 3 + [self.copy_part, self.mistype, self.change_processor]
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
        return name

    def intermediate_files(self):
        results = self.project.path("results")
        return [file for file in sorted(results.rglob("*")) if file.is_file() and "replaced_" not in str(file)]

    def delete_file(self):
        files = self.intermediate_files()
        chosen = self.random.sample(files, min(2, len(files)))
        for file in chosen:
            file.unlink()
        return [str(file.relative_to(self.project.folder)) for file in chosen]

    def copy_part(self):
        left_behind = self.random.choice([r"\.(npy|cell|contents)$", r"\.(npy|safetensors)$", r"/\.", "^(?!tables)"])
        self.copy()
        for file in self.intermediate_files():
            if re.search(left_behind, str(file.relative_to(self.project.path("results")))):
                file.unlink()
        return left_behind

    def mistype(self):
        name = self.random.choice(["steps", "seed"])
        right = self.project.state[name]
        self.project.change(**{name: 3})
        target = self.random.choice([SUP, TABLE])
        self.forget_incomplete()
        self.project.run(target, snakefile=self.snakefile, power_fails=self.random.choice(["", "attack"]))
        self.project.change(**{name: right})
        return name, target

    def change_processor(self):
        self.project.rounding = 3e-7 - self.project.rounding
        self.has_mixed_rounding = True

    def damage(self):
        pattern = self.random.choice(["weights/*/*.safetensors", "evaluations/**/*.csv", "**/*.npy", "tables/*.csv"])
        deletes = self.random.random() < 0.5
        for file in self.project.path("results").glob(pattern):
            if deletes:
                file.unlink()
            else:
                file.write_bytes(file.read_bytes()[:-9])
                self.last_state = None
                if file.suffix == ".safetensors" and isinstance(self.project, Trainee):
                    self.finished.clear()
        return pattern, deletes

    def look(self):
        self.project.plan(TABLE, snakefile=self.snakefile)

    def interrupt(self):
        moment = self.random.choice(["attack", "prediction"])
        edit = self.edit()
        self.forget_incomplete()
        return edit, moment, self.project.run(TABLE, snakefile=self.snakefile, power_fails=moment).returncode

    def origin(self, result):
        return [self.project.state[name] for name in (DECIDING if result in TRAININGS else (*DECIDING, "steps"))]

    def note_finished(self):
        for result in (*TRAININGS, *(SUP.replace("0.02", str(each)) for each in self.project.state["epsilons"])):
            self.finished[result] = self.origin(result)
        self.last_state = dict(self.project.state)

    def has(self, result):
        return (self.project.folder / self.project.placed(result)).exists()

    def forget_incomplete(self):
        """Work of which the user has deleted a file may have to be done again, if a job needs it."""
        for result in list(self.finished):
            others = (
                [".json", ".csv"] if result in TRAININGS else [".json", "/../history.csv", "/../snapshots.safetensors"]
            )
            files = [os.path.normpath(result.replace(".safetensors", other)) for other in others]
            if not all(map(self.has, [result, *files])):
                del self.finished[result]
        if self.has_mixed_rounding and isinstance(self.project, Trainee) and not self.finished.keys() >= set(TRAININGS):
            self.finished.clear()  # other weights make all that follows stale
        if self.project.state != self.last_state:
            self.last_state = None

    def run(self):
        options = self.random.choice([[], [], [], ["--forcerun", "index_dataset"], ["--forcerun", "bundled_weights"]])
        targets = [*TABLES, *(self.random.choice([[], [SUP]]) if self.has(SUP) else [])]
        print("run", options)
        self.forget_incomplete()
        errors = f"results/evaluations/{self.project.state['dataset']}/own/mine"
        sufficient = [f"{errors}/{name}" for name in ("clean.csv", "clean.json", "perturbed.csv", "perturbed.json")]
        needs_no_work = self.last_state is not None and all(map(self.has, sufficient))

        said = self.project.make(*targets, *options, snakefile=self.snakefile)
        for result in computed(said):
            assert not needs_no_work, said
            assert self.finished.get(result) != self.origin(result), said
        # Of a result that has lost its record, the run says that it cannot vouch for it.
        advice = re.findall(r"add --forcerun results_*(\S+);", said)
        if advice:
            print("follows the advice", advice)
            self.project.make(*TABLES, "--forcerun", *(f"results{path}" for path in advice), snakefile=self.snakefile)
        assert self.project.plan(*targets, snakefile=self.snakefile).rules == {}, "a second run has work to do"
        self.finished = {result: origin for result, origin in self.finished.items() if origin == self.origin(result)}
        self.note_finished()


@pytest.fixture(scope="module")
def fresh(tmp_path_factory):
    @cache
    def run(kind, **state):
        project = kind(tmp_path_factory.mktemp("fresh"), **state)
        assert len(computed(project.make(TABLE))) == len(state["epsilons"]) + 2 * (kind is Trainee)
        return project

    return run


@pytest.mark.parametrize("seed", range(HISTORIES or 1))
def test_every_run_gives_the_tables_of_a_fresh_folder(tmp_path, fresh, seed):
    kind = Trainee if seed % 4 < 2 else Project
    project = kind(tmp_path / "project")
    shutil.copytree(fresh(kind, **project.state).folder, project.folder, dirs_exist_ok=True)
    user = User(project, seed)
    for _ in range(10 if HISTORIES else 3):
        for _ in range(user.random.randint(1, 3)):
            user.act()
        user.run()
        expected = fresh(kind, **project.state)
        if user.has_mixed_rounding:
            ours, theirs = (pd.read_csv(io.BytesIO(each.read(TABLE))) for each in (project, expected))
            pd.testing.assert_frame_equal(ours, theirs, atol=5e-6, rtol=0)
        else:
            for result in filter(user.has, (*TABLES, SUP)):
                assert project.read(result) == expected.read(result)
