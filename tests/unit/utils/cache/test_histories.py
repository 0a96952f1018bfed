"""A user edits, deletes, forces and interrupts at random, while a stored run changes."""

import os
import random
import shutil
from pathlib import Path

import pytest

from supcore.errors import SupError
from supcore.utils.files import read_json
from tests.unit.utils.cache.toy import TABLE, expected_texts, jobs_of, run

CHOICES = {
    "weights": ("a", "b"),
    "pairs": ("a", "b"),
    "steps": (1, 2),
    "metric": ("d1", "epe"),
    "seeds": ((0,), (0, 1), (1,)),
    "device": ("cpu", "cuda"),
}
DEFAULTS = {name: values[0] for name, values in CHOICES.items()}


def files_in(folder):
    return {file: (file.read_bytes(), file.stat().st_mtime_ns) for file in Path(folder).rglob("*") if file.is_file()}


def store(state, folder="stored"):
    """Another user stores their run, without the weights."""
    here = Path.cwd()
    shutil.rmtree(folder, ignore_errors=True)
    (here / "theirs").mkdir()
    os.chdir("theirs")
    run(state)
    os.chdir(here)
    shutil.copytree("theirs/results", folder, ignore=shutil.ignore_patterns("weights.txt", "replaced"))
    shutil.rmtree("theirs")


class User:
    def __init__(self, seed):
        self.random = random.Random(seed)
        self.state = dict(DEFAULTS)
        self.edited = self.random.sample(sorted(CHOICES), 2)  # few, so that earlier states return

    def other_state(self):
        name = self.random.choice(self.edited)
        return self.state | {name: self.random.choice(CHOICES[name])}

    def any_job(self):
        return self.random.choice(jobs_of(self.state)).name

    def edit(self):
        self.state = self.other_state()

    def update_stored(self):
        store(self.other_state(), self.random.choice(["stored", "shipped"]))

    def delete(self):
        name = self.any_job()
        for suffix in self.random.choice([[".txt"], [".txt", ".json"]]):
            Path("results", name + suffix).unlink(missing_ok=True)

    def delete_folder(self):
        shutil.rmtree(self.random.choice(["results", ".snakemake"]), ignore_errors=True)

    def damage(self):
        file = Path("results", f"{self.any_job()}.txt")
        if file.exists():
            file.write_text("damaged")

    def mistype(self):
        run(self.state | {"steps": 3}, **{self.random.choice(["fails", "power_fails"]): self.any_job()})

    def force(self):
        run(self.state, forced=[self.any_job()], fails=self.random.choice(["", self.any_job()]))

    def look(self):
        before = files_in("results")
        run(self.other_state(), dry=True)
        assert files_in("results") == before

    def finished_work(self):
        """The jobs whose right and whole result is anywhere to be had."""
        texts = set()
        for file in [*Path("results").rglob("*.txt"), *Path("stored").glob("*.txt"), *Path("shipped").glob("*.txt")]:
            is_waiting = file.parent.name.startswith(".")  # for a killed job, whose inputs may be gone
            record = file.with_suffix(".json")
            if record.exists() and not file.with_name(".retired").exists() and not is_waiting:
                # The user's own results belong to one device.
                device = read_json(record)["fingerprint"]["settings"].get("device", self.state["device"])
                if device == self.state["device"] or file.parts[0] != "results":
                    texts.add(file.read_text())
        return {Path(path).stem for path, text in expected_texts(self.state).items() if text in texts}

    def play(self):
        actions = [self.edit, self.edit, self.update_stored, self.delete, self.delete_folder, self.damage]
        for action in self.random.choices([*actions, self.mistype, self.force, self.look], k=self.random.randint(1, 3)):
            print(action.__name__)
            action()
        finished = self.finished_work()
        stored = files_in("stored")
        planned = run(self.state, dry=True)
        computed = run(self.state)
        assert Path(TABLE).read_text() == expected_texts(self.state)[TABLE]
        assert finished.isdisjoint(computed)
        assert set(computed) <= set(planned)
        assert files_in("stored") == stored
        assert run(self.state, dry=True) == []


@pytest.mark.parametrize("seeds", [range(5), pytest.param(range(5, 200), marks=pytest.mark.promise)])
def test_every_run_gives_the_right_table_and_repeats_no_finished_work(tmp_path, monkeypatch, seeds):
    for seed in seeds:
        print("history", seed)
        (tmp_path / str(seed)).mkdir()
        monkeypatch.chdir(tmp_path / str(seed))
        user = User(seed)
        for _ in range(6):
            user.play()


def test_a_stored_run_needs_no_absent_file_and_shares_no_file(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    store(DEFAULTS | {"seeds": (0, 1)})
    assert run(DEFAULTS) == ["table"]
    assert not Path("results/sup0.txt").samefile("stored/sup0.txt")
    assert run(DEFAULTS | {"metric": "epe"}) == ["weights", "errors0", "table"]
    assert run(DEFAULTS, forced=["sup0"]) == ["sup0", "table"]


def delete(*names):
    for name in names:
        for file in Path("results").glob(f"{name}.*"):
            file.unlink()


@pytest.mark.parametrize("deleted", [["weights"], ["weights", "sup0"], ["weights", "sup0", "errors0"]])
def test_a_stored_run_of_other_weights_does_not_stand_in_for_absent_ones(tmp_path, monkeypatch, deleted):
    monkeypatch.chdir(tmp_path)
    state = DEFAULTS | {"weights": "b"}
    run(state)
    store(DEFAULTS)
    delete(*deleted)
    assert run(state, has_weights=False) == []
    assert Path(TABLE).read_text() == expected_texts(state)[TABLE]


def test_a_stored_sup_does_not_replace_the_deleted_one_behind_the_users_errors(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    run(DEFAULTS, rounding="on another processor")
    table = Path(TABLE).read_text()
    store(DEFAULTS)
    delete("sup0")
    assert (run(DEFAULTS), Path(TABLE).read_text()) == ([], table)

    # A job that needs the SUP computes it again, instead of taking the stored one.
    assert "sup0" in run(DEFAULTS | {"metric": "epe"}, rounding="on another processor")


def test_a_measurement_that_a_stored_result_replaces_comes_back(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    run(DEFAULTS | {"metric": "epe"})
    store(DEFAULTS)
    assert run(DEFAULTS) == []
    assert run(DEFAULTS | {"metric": "epe"}) == ["table"]


def test_stored_results_are_valid_on_another_device_and_own_ones_are_not(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    run(DEFAULTS | {"seeds": (0, 1)})
    store(DEFAULTS, "shipped")
    assert run(DEFAULTS | {"seeds": (0, 1), "device": "cuda"}) == ["sup1"]
    shutil.rmtree("shipped")
    assert run(DEFAULTS | {"seeds": (0, 1), "device": "cuda"}, dry=True) == []


def test_a_copy_that_fails_is_an_error_and_no_reason_to_compute(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    store(DEFAULTS)
    Path("results/.sup0.json.begun").mkdir(parents=True)  # which cannot be deleted as a file
    with pytest.raises(SupError, match=r"sup0.txt: cannot be copied from stored \(.+\); free some disk space"):
        run(DEFAULTS)
