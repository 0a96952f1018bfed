"""Each attribute that is read from Snakemake, and each assumption about its input flags, on a workflow of two rules."""

import json
import re
from pathlib import Path

import pytest
from snakemake.benchmark import BenchmarkRecord
from snakemake.logging import logger

from supcore.cli.run import _has_news
from tests.configurations import REPOSITORY
from tests.workflow.conftest import forked_snakemake

pytestmark = pytest.mark.workflow

SNAKEFILE = """
import json
from supcore.workflow.snakemake_internals import Invocation, Request, planned_job

CALL = Invocation(workflow)
GRAPHS = []

pathvars:
    kept="<results>/kept",

def note(wildcards):
    request = Request(workflow)
    GRAPHS.append(request.graph)
    first = CALL.place("<kept>/a.txt")
    facts = vars(CALL) | vars(request) | {
        "files": CALL.config_files, "first": first, "job": vars(planned_job(*request.producer(first))),
        "producer": request.producer("no.txt"), "target_files": request.target_files(),
        "outputs": sorted(request.first_outputs(note, {})), "graphs": len(set(map(id, GRAPHS))),
        "forced": sorted(request.forced),
    }
    with open("facts.json", "w") as file:
        json.dump(facts, file, default=lambda value: str(value) if isinstance(value, Path) else None)
    return {"first": "<kept>/a.txt"}

rule last:
    input: unpack(note)
    output: touch("last.txt")

rule other:
    output: touch("<kept>/{name}.txt")

rule first:
    input: [], source=lambda wc: []
    output: text=touch("<kept>/{name}.txt")
    log: "{name}.log"
    benchmark: "{name}.tsv"
    params: name="{name}", steps=lambda wc: 2
    script: "first.py"

ruleorder: first > other
"""


@pytest.fixture
def call(tmp_path):
    """A function that runs the workflow, and returns what its input function has seen."""
    (tmp_path / "Snakefile").write_text(SNAKEFILE)
    (tmp_path / "first.py").touch()

    def call(*arguments):
        finished = forked_snakemake(tmp_path, ["--cores", "2", *arguments])
        assert finished.returncode == 0, finished.stdout
        return json.loads((tmp_path / "facts.json").read_text())

    return call


def test_no_other_file_reaches_into_snakemake():
    reaching = r"sys\.argv|(?<![\w./])workflow\.(?!rst|include)\w|snakemake\.(persistence|settings)\b"
    patterns = ("Snakefile", "rules/*.smk", "workflow_scripts/*.py", "supcore/workflow/**/*.py", "supcore/cli/run/*.py")
    found = []
    for pattern in patterns:
        found += [file.name for file in REPOSITORY.glob(pattern) if re.search(reaching, file.read_text("utf-8"))]
    assert found == ["snakemake_internals.py"]


def test_a_plain_run(call, tmp_path):
    facts = call()
    assert {name for name, value in facts.items() if value is True} == {"is_main", "makes_results", "locks", "is_local"}
    assert (facts["cores"], facts["gpus"], facts["producer"], facts["outputs"]) == (2, None, None, ["last.txt"])
    assert facts["job"] == {
        "rule_name": "first",
        "wildcards": {"name": "a"},
        "params": {"name": "a", "steps": 2},
        "named_inputs": {"source": []},
        "named_outputs": {"text": ["results/kept/a.txt"]},
        "log": "a.log",
        "benchmark": "a.tsv",
        "script": str(tmp_path / "first.py"),
        "is_asked_for": False,
    }


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        ("-n --jobs 9 --sdm apptainer", {"makes_results": False, "limits_jobs": True, "deploys_software": True}),
        ("-n --config ab=1 --configfile b.yaml", {"config_option": {"ab": 1}, "has_configfile_option": True}),
        ("-n -k --nolock --resources gpu=3", {"keeps_going": True, "locks": False, "gpus": 3}),
        ("-n --forceall --until first", {"forces_all": True, "skips_jobs": True}),
        ("./last.txt -n --forcerun first", {"forced": ["first"], "target_files": ["last.txt", "first"]}),
        ("last -n --force", {"forced": ["last"], "target_files": ["last", "last.txt"]}),
        ("-n --rerun-triggers mtime input", {"ignores_settings": True}),
        ("-n --rerun-triggers mtime", {"ignores_settings": False}),
        ("--touch", {"only_touches": True, "makes_results": True}),
        ("--summary", {"shows_jobs": True, "uses_files": False, "makes_results": False}),
        ("--dag", {"shows_jobs": True, "uses_files": False}),
        ("--report r.html", {"shows_jobs": False, "uses_files": True, "graphs": 1}),
        ("--delete-all-output", {"uses_files": True, "makes_results": False}),
        ("--report r.html --report-after-run", {"graphs": 2}),
    ],
)
def test_options(call, tmp_path, options, expected):
    (tmp_path / "b.yaml").write_text("b: 2")
    facts = call(*options.split())
    assert {name: facts[name] for name in expected} == expected
    assert [Path(file).name for file in facts["files"]] == ["b.yaml"] * ("b.yaml" in options)


def test_a_module_has_its_prefix(call, tmp_path):
    (tmp_path / "outer.smk").write_text(
        'module m:\n    snakefile: "Snakefile"\n    prefix: "p"\nuse rule * from m as m_*'
    )
    facts = call("-n", "-s", "outer.smk", "m_last")
    assert (facts["first"], facts["job"]["rule_name"]) == ("p/results/kept/a.txt", "m_first")


@pytest.mark.parametrize(("flag", "jobs"), [("str", "first last"), ("ancient", "first"), ("before_update", "")])
def test_how_far_a_forced_job_reaches(tmp_path, flag, jobs):
    rules = f'rule last:\n input: {flag}("a")\n output: touch("b")\nrule first:\n output: touch("{{name,a}}")\n'
    (tmp_path / "Snakefile").write_text(rules)
    for name in "ab":
        (tmp_path / name).touch()
    said = forked_snakemake(tmp_path, ["-n", "--forcerun", "first"]).stdout
    assert re.findall(r"^rule (\w+):", said, re.MULTILINE) == jobs.split()


def test_the_line_about_missing_statistics(caplog):
    record = BenchmarkRecord(running_time=1.0)
    record.errors.append("access denied")
    logger.addHandler(caplog.handler)
    try:
        record.get_benchmarks()
    finally:
        logger.removeHandler(caplog.handler)
    assert not all(map(_has_news, caplog.records))


@pytest.mark.parametrize(
    ("statement", "line"),
    [
        ("raise workflow_error('seeds: no list')", "seeds: no list"),
        ("rule all:\n input: 'a'\nrule a:\n input: lambda wc: stop('no list')\n output: 'a'", "Error: no list"),
    ],
)
def test_a_refusal_is_one_line_even_if_the_output_exists(tmp_path, statement, line):
    (tmp_path / "a").touch()
    (tmp_path / "Snakefile").write_text(f"from supcore.workflow.console import stop, workflow_error\n{statement}\n")
    finished = forked_snakemake(tmp_path, ["--cores", "1"])
    assert (finished.returncode, finished.stdout.splitlines()[-1]) == (1, line)
    assert "Traceback" not in finished.stdout
