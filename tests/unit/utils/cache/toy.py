"""A scheduler of a few lines, and four rules on text files, which drive the store as Snakemake and the workflow do."""

from dataclasses import dataclass, field
from pathlib import Path
from types import SimpleNamespace

from supcore.utils.cache.hashing import digest_of
from supcore.utils.cache.job import Work
from supcore.utils.cache.kind import Kind
from supcore.utils.cache.restore import in_stored_runs
from supcore.utils.cache.result import Result
from supcore.utils.cache.scheduler import Run
from supcore.utils.files import sha256, write_json, write_text


class Converted(Kind):
    def describe(self, result, contents):
        return {"content": contents.of(result.places["places"]["file"])}, {}


class Costly(Kind):
    def archive_location(self, first):
        return Path("results/replaced"), Path("results/replaced", first.stem)


KINDS = {
    "": Kind(),
    "converted": Converted("converted", repeats=True, source="content"),
    "costly": Costly("costly", copies=3),
    "errors": Kind("errors"),
    "table": Kind("table", is_quick=True),
}
TABLE = "results/table.txt"


@dataclass(eq=False)
class Job:
    kind: str
    name: str
    params: dict
    named_inputs: dict = field(default_factory=dict)
    is_asked_for: bool = False
    log = benchmark = None

    def __post_init__(self):
        self.inputs = [path for paths in self.named_inputs.values() for path in paths]
        self.outputs = [f"results/{self.name}.txt", f"results/{self.name}.json"]

    def result(self):
        outputs = {"text": self.outputs[:1], "provenance": self.outputs[1:]}
        return Result(KINDS[self.kind], self.kind, {"name": self.name}, self.params, self.named_inputs, outputs)

    def text(self, read):
        files = [self.params["places"]["file"]] if self.kind == "converted" else self.inputs
        params = {name: value for name, value in self.params.items() if name != "device"}
        return digest_of([self.name, params, list(map(read, files))])


def jobs_of(state):
    jobs = [Job("converted", "weights", {"places": {"file": "weights.txt"}, "unhashed": ["places"]})]
    for seed in state["seeds"]:
        inputs = {"weights": ["results/weights.txt"], "pairs": ["pairs.txt"]}
        jobs.append(
            Job("costly", f"sup{seed}", {"steps": state["steps"], "device": state.get("device", "cpu")}, inputs)
        )
        inputs = {"weights": ["results/weights.txt"], "sup": [f"results/sup{seed}.txt"]}
        jobs.append(Job("errors", f"errors{seed}", {"metric": state["metric"]}, inputs))
    errors = [f"results/errors{seed}.txt" for seed in state["seeds"]]
    return [*jobs, Job("table", "table", {}, {"errors": errors})]


def expected_texts(state):
    """The text of each result, without any file."""
    texts = {"weights.txt": state["weights"], "pairs.txt": state["pairs"]}
    for job in jobs_of(state):
        texts[job.outputs[0]] = job.text(texts.__getitem__)
    return texts


def run(state, *, forced=(), fails="", power_fails="", dry=False, has_weights=True, rounding=""):
    """Make the table in the working directory; returns the names of the jobs that have computed something."""
    Path("weights.txt").write_text(state["weights"])
    if not has_weights:
        Path("weights.txt").unlink()
    Path("pairs.txt").write_text(state["pairs"])
    mode = SimpleNamespace(makes_results=not dry, only_touches=False)
    store = Run(mode, print, settings_count=True)
    stored = {"results": [Path("stored"), Path("shipped")]}
    jobs = jobs_of(state)
    for job in jobs:
        job.is_asked_for = job.name in forced
    steps = [store.add(job, job.result(), in_stored_runs(job.result(), stored)) for job in jobs]
    store.decide(steps, [TABLE])
    planned = [step for step in steps if step in store.unfinished]
    if dry:
        return [step.job.name for step in planned]

    for step in planned:
        store.start(step, {})
    computed = []
    for step in planned:
        job = step.job
        for path in job.outputs:
            Path(path).unlink(missing_ok=True)
        if job.name == fails:
            break
        work = Work(job.result(), "", KINDS.__getitem__)
        if not work.take_kept():
            if job.name == power_fails:
                write_text(job.result().unfinished_mark, "")
                return computed
            with work.unfinished():
                text = job.text(lambda path: Path(path).read_text())
                write_text(job.outputs[0], text if job.kind == "converted" else text + rounding)
                write_json(job.outputs[1], {"fingerprint": work.fingerprint(), "made": sha256(job.outputs[0])})
            computed.append(job.name)
    store.end()
    return computed
