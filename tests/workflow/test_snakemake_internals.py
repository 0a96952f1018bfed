"""Each assumption about Snakemake, on a workflow of two rules. Run this file with every version that is admitted."""

import json
import logging
import re
import tomllib
from pathlib import Path

import pytest
from snakemake import cli
from snakemake.benchmark import BenchmarkRecord

from supcore.workflow import snakemake_internals as internals
from tests.configurations import REPOSITORY
from tests.workflow.conftest import forked_snakemake

pytestmark = pytest.mark.workflow

SNAKEFILE = """
import json
from pathlib import Path
from supcore.workflow.snakemake_internals import Invocation

CALL = Invocation(workflow)

def note(**facts):
    with open("facts.jsonl", "a") as file:
        print(json.dumps(facts, default=str), file=file)

pathvars:
    kept="<results>/kept",

rule last:
    input: "<kept>/a.txt"
    output: "last.txt"
    run:
        note(job_is_main=CALL.is_main)
        Path(output[0]).touch()

rule first:
    input: config.get("source", "source.txt")
    output: "<kept>/{name}.txt"
    threads: 1
    resources: gpu=1
    params: settings={"steps": config.get("steps", 2)}, versions=["attack 1"]
    shell: "cp {input} {output}; echo {threads} {resources.gpu} > given.txt"

if CALL.is_main:
    note(
        place=CALL.place("<kept>"), rules=CALL.rule_names(),
        has_rules=[CALL.has_rule_for(path) for path in ("last.txt", "no.txt")],
        arguments=CALL.arguments, has_configfile=CALL.has_configfile_option, files=CALL.config_files,
        option=CALL.config_option, will_only_look=CALL.will_only_look, is_from_git=CALL.is_from_local_git,
    )

CALL.after_planning(lambda: note(makes_results=CALL.makes_results, touches=CALL.only_touches))
CALL.after_each_job(lambda job: note(**{job.rule_name: [job.is_asked_for, job.named_lists()[0].get("versions")]}))
CALL.after_planning(lambda: note(planned=sorted(job.rule_name for job in CALL.jobs())))

onstart:
    note(cores=CALL.local_limit("_cores"), keeps_going=CALL.keeps_going)
    note(inputs={job.rule_name: job.inputs for job in CALL.jobs()})
    note(gpus=CALL.local_limit("gpu"), jobs={
        job.rule_name: [job.wildcards, job.outputs, job.is_asked_for, [later.rule_name for later in job.dependents()]]
        for job in CALL.jobs()
    })
"""
FIRST = "results/kept/a.txt"


class Folder:
    def __init__(self, path):
        self.path = path
        (path / "Snakefile").write_text(SNAKEFILE)
        (path / "source.txt").write_text("one")

    def call(self, *arguments, main=cli.main):
        """What the Snakefile has noted; `said` is the output."""
        facts = self.path / "facts.jsonl"
        facts.write_text("")
        finished = forked_snakemake(self.path, ["--cores", "2", *arguments], main=main)
        assert finished.returncode == 0, finished.stdout
        noted = {"said": finished.stdout}
        for line in facts.read_text().splitlines():
            assert noted.keys().isdisjoint(json.loads(line)), "noted twice"
            noted |= json.loads(line)
        return noted

    def logged(self, *arguments):
        """The jobs of a dry run as its log has them, and whether it says that there are none."""

        def main(arguments):
            def note(record):
                job = internals.logged_job(record)
                if job is not None:
                    print("\nJOB", json.dumps([job[0], job[1], job[2].get("gpu")]))
                if internals.says_nothing_to_do(record):
                    print("\nJOB", json.dumps(["nothing", "", None]))
                return True

            internals.LOGGER.addFilter(note)
            raise SystemExit(internals.run_command(arguments))

        said = self.call("--dry-run", *arguments, main=main)["said"]
        return {rule: (reason, gpu) for rule, reason, gpu in map(json.loads, re.findall("^JOB (.*)", said, re.M))}


@pytest.fixture
def folder(tmp_path):
    return Folder(tmp_path)


@pytest.fixture
def finished(folder):
    folder.call(FIRST)
    return folder


def test_no_newer_version_is_admitted_than_the_tested_one():
    project = tomllib.loads((REPOSITORY / "pyproject.toml").read_text())["project"]
    major, minor = internals.NEWEST_TESTED
    assert project["optional-dependencies"]["workflow"][0].endswith(f",<{major}.{minor + 1}")


def test_no_other_file_reaches_into_snakemake():
    reaching = r"sys\.argv|(?<![\w./])workflow\.(?!rst|include)\w|snakemake\.(cli|persistence|settings)\b(?!\.main\")"
    patterns = ("Snakefile", "rules/*.smk", "workflow_scripts/*.py", "supcore/workflow/**/*.py", "supcore/cli/run/*.py")
    files = [file for pattern in patterns for file in REPOSITORY.glob(pattern)]
    found = [file.name for file in files if re.search(reaching, file.read_text(encoding="utf-8"))]
    assert found == ["snakemake_internals.py"]


# ---- the command line ------------------------------------------------------------------------------------------------
@pytest.mark.parametrize(
    "option", ["--summary", "--summ", "-D", "--report=a.html", "--lint", "--list", "--lc", "--dag", "--filegraph"]
)
def test_options_that_only_look(option):
    parsed = internals.argument_parser().parse_args([option, "code"] if option == "--lc" else [option])
    assert internals.options_of(parsed).only_looks


def test_options_come_from_profiles_too(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("Snakefile").touch()
    Path("mine").mkdir()
    Path("mine/config.yaml").write_text("delete-all-output: true\nuntil: [first]")
    options = internals.read_options(["--profile", "mine", "--report", "a.html", "--report-after-run"])
    assert (options.only_looks, options.deletes_outputs, options.chosen_jobs["until"]) == (False, True, {"first"})
    assert not internals.read_options(["--profile", "mine", "-n"]).deletes_outputs
    assert internals.read_options(["--of-another-program"]) == internals.Options()


# ---- the object `workflow` -------------------------------------------------------------------------------------------
def test_what_a_run_knows(folder):
    (folder.path / "mine.yaml").write_text("pathvars: {results: out}")
    options = ["--forcerun", "last", "--resources", "gpu=3", "--config", "steps=5", "--configfile", "mine.yaml"]
    facts = folder.call(*options, "--keep-going", "--set-threads", "first=2", "--set-resources", "first:gpu=2")
    assert facts["arguments"][2:4] == ["--forcerun", "last"]
    assert (facts["has_configfile"], [Path(file).name for file in facts["files"]]) == (True, ["mine.yaml"])
    assert (facts["option"], facts["gpus"], facts["is_from_git"]) == ({"steps": 5}, 3, False)
    assert (facts["place"], facts["rules"], facts["has_rules"]) == ("out/kept", ["last", "first"], [True, False])
    assert (facts["will_only_look"], facts["makes_results"], facts["touches"]) == (False, True, False)
    assert facts["jobs"] == {
        "first": [{"name": "a"}, ["out/kept/a.txt"], False, ["first", "last"]],
        "last": [{}, ["last.txt"], True, ["last"]],
    }
    assert (facts["cores"], facts["keeps_going"], facts["inputs"]["last"]) == (2, True, ["out/kept/a.txt"])
    assert (facts["job_is_main"], facts["planned"]) == (False, ["first", "last"])
    assert (folder.path / "given.txt").read_text().split() == ["2", "2"]


SHARING = """
from supcore.workflow.snakemake_internals import Invocation

CALL = Invocation(workflow)

def share(wildcards):
    CALL.limit_locally("gpu", 1)
    CALL.share_gpus(8, lambda megabytes: megabytes // 1000)
    return []

rule last:
    input: share, "a.small", "b.small", "whole"

# Each first attempt waits until the other has started, and then fails.
rule small:
    output: "{name}.small"
    resources: gpu=1, gpu_mem_mb=lambda wc: 4000
    shell:
        "echo {resources.gpu} {resources.gpu_slots} >> {wildcards.name}; "
        "timeout 60 sh -c 'until [ -e a -a -e b ]; do sleep 0.01; done' || echo alone >> {wildcards.name}; "
        "[ {resources.gpu} = 1 ]; touch {output}"

rule of_user:
    output: "whole"
    resources: gpu=1
    shell: "echo {resources.gpu} {resources.gpu_slots} > whole"
"""


def test_small_jobs_share_a_gpu_and_are_retried_with_all_of_it(folder):
    (folder.path / "Snakefile").write_text(SHARING)
    folder.call()
    assert [(folder.path / name).read_text() for name in ("a", "b", "whole")] == ["0 4\n1 8\n", "0 4\n1 8\n", "1 8\n"]


def test_only_a_run_makes_results(finished):
    for looking in ("--dry-run", "--summary"):
        facts = finished.call(looking)
        assert (facts["will_only_look"], facts.get("makes_results", False), facts["has_configfile"]) == (
            True,
            False,
            False,
        )
    assert "makes_results" not in finished.call("--list"), "nothing is planned"
    facts = finished.call("--touch", "--quiet", "all", "--force", FIRST)
    assert (facts["makes_results"], facts["touches"], facts["gpus"]) == (True, True, None)
    assert facts["planned"] == ["first"], "however quiet it is"


def test_a_module_has_its_prefix_and_is_prepared(folder):
    (folder.path / "Snakefile").write_text(
        'module inner:\n    snakefile: "inner.smk"\n    prefix: "there"\nuse rule * from inner\n'
    )
    rules, _, _ = SNAKEFILE.partition("if CALL.is_main")
    preparation = 'CALL.after_planning(lambda: note(place=CALL.place("<kept>")))\n'
    preparation += "CALL.after_planning(lambda: note(outputs=sorted(job.outputs for job in CALL.jobs())))\n"
    (folder.path / "inner.smk").write_text(rules + preparation)
    (folder.path / "there").mkdir()
    (folder.path / "there/source.txt").touch()
    facts = folder.call("--dry-run", "there/last.txt")
    assert facts["place"] == "there/results/kept"
    assert facts["outputs"] == [["there/last.txt"], ["there/results/kept/a.txt"]]


# ---- the log ---------------------------------------------------------------------------------------------------------
def test_the_jobs_of_a_dry_run(finished):
    assert finished.logged("--config", "steps=3")["first"][1] == 1
    assert "nothing" in finished.logged(FIRST)


def test_a_finished_job_is_told_and_an_interrupted_one_was_not_asked_for(finished):
    assert finished.call("--force", FIRST)["first"] == [True, ["attack 1"]]
    (record,) = (finished.path / ".snakemake/metadata").iterdir()
    (finished.path / ".snakemake/incomplete" / record.name).write_text('{"external_jobid": null}')
    assert finished.call("--rerun-incomplete", FIRST)["first"] == [False, ["attack 1"]]


def test_the_line_about_missing_statistics(caplog):
    record = BenchmarkRecord(running_time=1.0)
    record.errors.append("access denied")
    internals.LOGGER.addHandler(caplog.handler)
    try:
        record.get_benchmarks()
    finally:
        internals.LOGGER.removeHandler(caplog.handler)
    assert any(map(internals.lacks_statistics, caplog.records))


def test_the_lines_about_the_files_of_a_report(folder):
    snakefile = folder.path / "Snakefile"
    snakefile.write_text(SNAKEFILE.replace('output: "<kept>/{name}.txt"', 'output: report("<kept>/{name}.txt")'))
    folder.call(FIRST)
    said = folder.call(FIRST, "--report", "report.html")["said"]
    (line,) = [line for line in said.splitlines() if "a.txt" in line]
    assert internals.names_file_of_report(logging.makeLogRecord({"msg": line}))


def test_a_refusal_is_printed_without_a_place_in_the_rules(tmp_path):
    (tmp_path / "Snakefile").write_text(
        f"from {internals.__name__} import workflow_error\nraise workflow_error('seeds: no list')\n"
    )
    finished = forked_snakemake(tmp_path, ["--cores", "1"])
    assert (finished.returncode, finished.stdout.splitlines()[-2:]) == (1, ["WorkflowError:", "seeds: no list"])


STEERED = """
from supcore.workflow.snakemake_internals import Invocation

CALL = Invocation(workflow)

def stamp(wildcards):
    CALL.steer(lambda jobs, others: {job: job.wildcards["number"] in str(config["stale"]) for job in jobs})
    return []

rule all:  # without a job that Snakemake decides itself, it runs the forced jobs without examining them
    input: "6.txt"

rule link:
    input: previous=lambda wc: [f"{int(wc.number) - 1}.txt"] * (wc.number != "1"), stamp=stamp
    output: "{number}.txt"
    shell: "echo {wildcards.number} >> ran; touch {output}"
"""


def test_a_stale_job_runs_although_a_kept_result_separates_it_from_another_stale_job(tmp_path):
    (tmp_path / "Snakefile").write_text(STEERED)
    for number in range(1, 7):
        (tmp_path / f"{number}.txt").touch()
    done = forked_snakemake(tmp_path, ["--cores", "1", "--config", "stale=1346"])
    assert done.returncode == 0, done.stdout
    ran = (tmp_path / "ran").read_text().split()
    assert sorted(ran) == ["1", "3", "4", "6"]
    assert ran.index("3") < ran.index("4")
