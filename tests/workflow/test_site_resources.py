"""Follow each of a site's resources from the profile to the sbatch options, including the manual's examples."""

import logging
import os
import re
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest
import snakemake_executor_plugin_slurm as plugin
import snakemake_executor_plugin_slurm_jobstep as step_plugin
import yaml
from snakemake import api, cli
from snakemake.settings import types as settings
from snakemake_executor_plugin_slurm.partitions import read_partition_file

from supcore.workflow.snakemake_internals import Invocation
from tests.configurations import REPOSITORY

pytestmark = pytest.mark.workflow

PAGE = (REPOSITORY / "docs/how-to/cluster.md").read_text(encoding="utf-8")
EXAMPLES = re.search(r"^\| the site sets .*\n.*\n((?:\|.*\n)+)", PAGE, re.MULTILINE)[1]
# The manual states a general rule for the remaining cases. An empty cell means that no option changes.
OTHER_CASES = """\
| `runtime: 5` or `mem_mb: 500` or `gres: gpu:2` | | |
| `mem_mb: 4000` or `mem: 4GB` or `mem_mib: 3815` | `--mem 4000` | |
| `mem_mb_per_cpu: 1800` | `--mem-per-cpu 2000` | `--mem-per-cpu 3000` |
| `cpus_per_task: 2` | `--cpus-per-task=2` | |
| `cpus_per_gpu: 2` | | `--cpus-per-gpu=4` |
| `gpu: 1` | `-p cards --nodes=1 --gpus=1` | |
| `gpu_model: a100` | | `--gpus=a100:1` |
| `gres: ssd:10G` | `--gres=ssd:10G` | `--gres=ssd:10G` |
| `slurm_partition: shared`, with GPUs | `-p shared` | `-p shared` |
| `cluster: far` or `clusters: far` or `slurm_cluster: far` | `--clusters far` | `--clusters far` |
| `slurm_account: lab`, `qos: long`, `constraint: fast` | `-A lab --qos=long -C fast` | `-A lab --qos=long -C fast` |
| `slurm_extra: "'--nice=5'"` | `--nice=5` | `--nice=5` |
| `tmpdir: /scratch` | `TMPDIR=/scratch` | `TMPDIR=/scratch` |
| `nodes: 2` | `--nodes=1` | |
| `tasks`, `tasks_per_gpu`, `tasks_per_node`, `mpi`, `mpi_tasks`, `threads`, `gpus`, `nvidia_gpu`, `node`, `slurm_nodes` | | |
| `disk` or `disk_mb` or `disk_mib` or `shell_exec: bash` | | |
"""  # noqa: E501
TABLE = EXAMPLES + OTHER_CASES
(_, *UNCHANGED), *ROWS = ([cell.strip() for cell in row.split("|")[1:-1]] for row in TABLE.splitlines())
# Each of these options of sbatch takes the place of another.
REPLACES = {"--mem-per-cpu": "--mem", "--cpus-per-gpu": "--cpus-per-task", "--gpus": "--ntasks"}
# Reading all rules for every row would take too long. `test_profiles.py` shows that ours ask for the same as these.
SNAKEFILE = """
from supcore.workflow.snakemake_internals import Invocation
CALL = Invocation(workflow)

rule small:
    output: "small"

rule train_sup:
    output: "sup"
    threads: 4
    resources: gpu=int(config.get("gpus", 1)), mem_mb=lambda wc, attempt: 12000 * attempt, runtime=180

CALL.apply_site_resources(uses_gpus=config.get("gpus") != 0)
"""


def options_in(text):
    """The options of sbatch by name."""
    return dict(re.findall(r"(-[-\w]+|TMPDIR)[= ]([^\s`]+)", text))


def changed(unchanged, changes):
    """The options of the table's first row, with those of another."""
    changes = options_in(changes)
    replaced = {REPLACES.get(name) for name in changes}
    return {name: value for name, value in options_in(unchanged).items() if name not in replaced} | changes


def settings_in(cell):
    """The sites that a cell describes, each with its defaults and the limits of its partitions."""
    sites = []
    for alternative in cell.split(" or "):
        defaults, _, limits = alternative.partition("and lists")
        entries = [entry if ":" in entry else f"{entry}: 99" for entry in re.findall("`(.+?)`", defaults)]
        sites.append((yaml.safe_load("\n".join(entries)) or {}, yaml.safe_load(limits.strip(" `")) or {}))
    return sites


@pytest.fixture
def submitted(tmp_path, monkeypatch):
    """A function from a site's profile to the options of two jobs. SLURM's stand-ins list no GPUs in `short`."""
    sinfo = 'case "$*" in *%P*) echo "fallback*";; *=short) echo "(null)";; *) echo gpu:a100:4;; esac'
    for program, code in (("sinfo", sinfo), ("sacct", "true"), ("sacctmgr", "echo lab")):
        (tmp_path / program).write_text(f"#!/bin/sh\n{code}\n")
        (tmp_path / program).chmod(0o755)
    monkeypatch.setenv("PATH", f"{tmp_path}{os.pathsep}{os.environ['PATH']}")
    monkeypatch.chdir(tmp_path)
    Path("Snakefile").write_text(SNAKEFILE)
    Path("site").mkdir()

    def submit(defaults, limits=None, *, ours="slurm", by_rule=None, gpus=1, attempt=1, more=None):
        limits = {"max_runtime": "24h", **(limits or {})}
        partitions = {"main": limits, "cards": limits | {"max_gpu": 4}, **(more or {})}
        Path("site/theirs.yaml").write_text(yaml.safe_dump({"partitions": partitions}))
        profile = {"slurm-partition-config": "theirs.yaml", "default-resources": defaults, "set-resources": by_rule}
        Path("site/config.yaml").write_text(yaml.safe_dump({key: value for key, value in profile.items() if value}))
        ours = ours if ours == "none" else str(REPOSITORY / "profiles" / ours)
        monkeypatch.setattr(sys, "argv", ["snakemake", "--profile", "site", "--workflow-profile", ours])
        return _submitted(cli.parse_args(sys.argv[1:])[1], gpus, attempt)

    return submit


def _submitted(parsed, gpus, attempt):
    resources = settings.ResourceSettings(
        nodes=9, default_resources=parsed.default_resources, overwrite_resources=parsed.set_resources
    )
    with api.SnakemakeApi() as snakemake:
        workflow = snakemake.workflow(resources, settings.ConfigSettings(config={"gpus": gpus}))._workflow
        workflow.executor_settings = plugin.ExecutorSettings(partition_config=parsed.slurm_partition_config)
        workflow.globals["CALL"].apply_site_partitions()

        # What the plugin's methods need of an executor.
        executor = SimpleNamespace(logger=logging.getLogger(), _fallback_partition=None, _fallback_account_arg="")
        executor._partitions = read_partition_file(workflow.executor_settings.partition_config)
        return [_options_of(rule, executor, attempt) for rule in workflow.rules]


def _options_of(rule, executor, attempt):
    resources = rule.expand_resources({}, rule.input, attempt)
    job = SimpleNamespace(name=rule.name, resources=resources, threads=resources["_cores"])
    params = dict.fromkeys(["run_uuid", "slurm_logfile", "comment_str", "workdir"], "")
    params["account"] = next(plugin.Executor.get_account_arg(executor, job))
    params["partition"] = plugin.Executor.get_partition_arg(executor, job)
    call = plugin.get_submit_command(job, params) + plugin.set_gres_string(job)
    options = options_in(call.partition("--comment ''")[2])
    if resources.tmpdir == "/scratch":
        options["TMPDIR"] = resources.tmpdir
    return options


@pytest.mark.parametrize("row", [["nothing", "", ""], *ROWS], ids=lambda row: row[0].replace("`", "")[:50])
def test_jobs_ask_for_what_the_table_says(submitted, row):
    sets, *changes = row
    expected = list(map(changed, UNCHANGED, changes, strict=True))
    for defaults, limits in settings_in(sets):
        assert submitted(defaults, limits) == expected, defaults

        # Without our profile, the site's defaults reach the rules directly. Here they are too low.
        low = {"runtime": 1} if defaults.keys() & {"mem", "mem_mib"} else {"runtime": 1, "mem_mb": 1}
        assert submitted(low | defaults, limits, ours="none") == expected, defaults


def test_the_table_has_every_resource_that_the_plugins_read():
    files = [file for package in (plugin, step_plugin) for file in Path(package.__file__).parent.glob("*.py")]
    source = "".join(file.read_text(encoding="utf-8") for file in files)
    read = set(re.findall(r'resources\.get\(\s*"(\w+)"', source))
    for names in re.findall(r"for key in \((.*)\):|numerical_resources = \{([^}]*)", source):
        read.update(re.findall(r'"(\w+)"', "".join(names)))
    assert {"runtime", "nvidia_gpu", "mpi_tasks"} <= read
    assert read <= set(re.findall(r"`(\w+)[:`]", TABLE))
    assert read <= set(re.findall(r"`(\w+)[:`]", PAGE))


@pytest.mark.parametrize(
    ("defaults", "more", "asks"),
    [
        ({"mem_mb_per_cpu": 1800}, {"attempt": 3}, "--mem-per-cpu 1800 --cpus-per-task=20"),
        ({"mem_mb_per_cpu": 100}, {}, "--mem-per-cpu 1800 --cpus-per-task=7"),
        ({"mem_mb_per_cpu": "4G"}, {}, "--mem-per-cpu 1800 --cpus-per-task=7"),
        ({"mem_mb_per_cpu": 1800, "cpus_per_gpu": 1}, {"gpus": 2}, "--mem-per-cpu 1800 --cpus-per-gpu=4 --gpus=2"),
        ({"slurm_partition": "short", "runtime": "2d"}, {"ours": "default"}, ""),
        ({"runtime": 500}, {"by_rule": {"train_sup": {"runtime": 30}}}, "-t 30"),
        ({"tmpdir": "/other"}, {"by_rule": {"train_sup": {"tmpdir": "/scratch"}}}, "TMPDIR=/scratch"),
    ],
)
def test_a_sup_reaches_the_gpus_within_the_limits_of_their_partition(submitted, defaults, more, asks):
    _, sup = submitted(defaults, {"max_mem_mb_per_cpu": 1800}, **more)
    assert sup == changed(UNCHANGED[1], asks)


def test_no_job_names_a_model_for_no_gpus(submitted):
    _, on_cpu = submitted({"gpu": 1, "gpu_model": "a100"}, gpus=0)
    _, by_gres = submitted({"gpu_model": "a100", "gres": "gpu:1"}, by_rule={"train_sup": {"gpu": 0}})
    assert "--gpus" not in on_cpu | by_gres
    assert (by_gres["-p"], by_gres["--gres"]) == ("cards", "gpu:1")


@pytest.mark.parametrize(("attempt", "partition"), [(1, "brief"), (2, "main")])
def test_a_job_leaves_the_default_partition_if_it_exceeds_its_time_limit(submitted, attempt, partition):
    small, sup = submitted({"slurm_partition": "brief"}, more={"brief": {"max_runtime": 15}}, attempt=attempt, gpus=0)
    assert (small["-p"], sup["-p"]) == (partition, "main")


@pytest.mark.parametrize("forbids", [False, True])
def test_jobs_are_requeued_unless_the_site_forbids_it(forbids):
    executor_settings = plugin.ExecutorSettings(no_requeue=forbids)
    Invocation(SimpleNamespace(executor_settings=executor_settings, modifier=None, rules=[])).apply_site_partitions()
    assert executor_settings.requeue != forbids
    assert "slurm-requeue" not in yaml.safe_load((REPOSITORY / "profiles/slurm/profile.yaml").read_text())
