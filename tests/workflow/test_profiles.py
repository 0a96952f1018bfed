"""The shipped profiles: they name what there is, and SLURM is asked for what a job needs. No SLURM is needed here."""

import os
import re
import shutil

import pytest
import yaml

from supcore.utils.runtime.resume import save_checkpoint
from tests.unit.cli.command import PAIR, TOY, run
from tests.workflow.conftest import FINETUNING, REPOSITORY, TRAINING

pytestmark = pytest.mark.workflow

PROFILES = {
    path.parent.name: yaml.safe_load(path.read_text()) for path in (REPOSITORY / "profiles").glob("*/profile.yaml")
}
SUP = "results/sups/psmnet/demo/tile32_eps0.02/seed0/sup.safetensors"
TRAINED, FINETUNED = (f"results/weights/student/{name}.safetensors" for name in ("trained", "finetuned"))


@pytest.fixture(scope="module")
def rules():
    """The text of each rule. One that is made from another by ``use rule`` has the text of both."""
    text = "".join(path.read_text() for path in (REPOSITORY / "rules").glob("*.smk"))
    parts = re.split(r"^(?:rule|use rule \w+ as) (\w+)(?: with)?:\n", text, flags=re.MULTILINE)[1:]
    texts = dict(zip(parts[::2], parts[1::2], strict=True))
    for original, name in re.findall(r"^use rule (\w+) as (\w+)", text, flags=re.MULTILINE):
        texts[name] += texts[original]
    return texts


@pytest.mark.parametrize("name", PROFILES)
def test_a_profile_plans_the_workflow_in_few_words(workspace, name):
    said = workspace.make("--dry-run", "--workflow-profile", name)
    assert f"profiles/{name}" in said.splitlines()[0]
    assert "Job 0: All results" in said
    assert "resources: " in said
    assert "reason: " not in said  # which would list every new input


def test_a_workstation_has_the_default_profile_with_more_gpus():
    assert PROFILES["workstation"] == PROFILES["default"] | {"resources": ["gpu=4"]}


@pytest.mark.parametrize("name", PROFILES)
def test_a_profile_fits_the_rules_and_many_jobs(rules, name):
    profile = PROFILES[name]
    assert {*profile.get("set-resources", {}), *profile.get("groups", {})} <= set(rules)
    # Of a rule with more ready jobs than `jobs`, the plugin drops those that do not make up a whole array.
    assert "slurm-array-jobs" not in profile


def test_a_site_says_in_one_place_how_jobs_ask_for_a_gpu(rules):
    text = (REPOSITORY / "profiles/slurm/profile.yaml").read_text().replace("&network {", "&network {qos: long, ")
    resources = yaml.safe_load(text)["set-resources"]
    needy = {name for name, body in rules.items() if re.search(r"^ {8}gpu=", body, re.MULTILINE)}
    assert len(needy) > 5
    assert needy <= set(resources)
    assert all(resource["qos"] == "long" for resource in resources.values())


def test_jobs_on_gpus_go_to_their_partitions_and_a_training_on_several_is_one_task_on_one_node(
    workspace, tmp_path, monkeypatch
):
    """Stand-ins for SLURM are found first: a sacct that knows of no account and an sbatch that refuses every job."""
    folder = tmp_path / "scheduler"
    folder.mkdir()
    for program, code in (("sacct", 0), ("sbatch", 1)):
        (folder / program).write_text(f"#!/bin/sh\nexit {code}\n")
        (folder / program).chmod(0o755)
    monkeypatch.setenv("PATH", f"{folder}{os.pathsep}{os.environ['PATH']}")
    made = [f"manifests/synthetic_driving/{split}.csv" for split in ("train", "validation")]
    sup = "sups/psmnet/demo/tile16_eps0.02/seed0/sup.safetensors"
    # First, for what is made from them must not be older.
    for split in ("train", "validation"):
        (workspace.folder / f"results/data/synthetic_driving/{split}").mkdir(parents=True)
    for path in (*made, "weights/psmnet/demo.safetensors", sup):
        (workspace.folder / "results" / path).parent.mkdir(parents=True, exist_ok=True)
        (workspace.folder / "results" / path).touch()
    shared, seen = {"processes": 4, "batch": 4}, {"sources": ["psmnet"], "sizes": ["tile16"], "epsilons": [0.02]}
    weights = {"trained": {"train": "shared"}, "finetuned": {"finetune": "shared"}}
    config = workspace.changed_config(
        device="cuda",
        threads=2,
        workers=3,
        networks__student={"architecture": "psmnet", "weights": weights},
        sups__weights=["demo", "trained"],
        evaluation__datasets={"synthetic_driving": {"split": "test", "weights": ["demo", "trained", "finetuned"]}},
        training={"shared": {**TRAINING, **shared}},
        finetuning={"shared": {**FINETUNING, **shared, "sups": seen}},
    )
    options = ("--workflow-profile", "slurm", "--verbose", "--rerun-triggers", "mtime", "--retries", "1")
    wait = ("--slurm-init-seconds-before-status-checks", "1")
    said = workspace.snakemake(SUP, TRAINED, FINETUNED, *options, *wait, config=config, cores=8).stdout
    calls = {}
    for call in re.findall(r"^sbatch call: (.*?) --wrap", said, re.MULTILINE):
        calls.setdefault(re.search(r"rule_(\w+?)(?:_wildcards|/|\b)", call)[1], []).append(call)
    assert {len(attempts) for attempts in calls.values()} == {2}, said[-3000:]
    assert re.search(" -p gpu -t 180 --mem 12000 .*--cpus-per-task=4 .*--gpus=1", calls["train_sup"][0])
    for rule, partition in (("train_stereo", "gpu_long"), ("finetune_stereo", "gpu")):
        first, second = calls[rule]
        assert re.search(rf" -p {partition} .* --mem 32000 --nodes=1 --requeue --cpus-per-task=8 .*--gpus=4$", first)
        assert re.search(rf" -p {partition} .* --mem 64000 --nodes=1 --requeue --cpus-per-task=8 .*--gpus=4$", second)
        assert "ntasks" not in first  # with --ntasks-per-gpu the script would start once a GPU


def test_a_sites_profile_keeps_its_partition_and_only_local_runs_have_one_gpu(workspace):
    (workspace.folder / "site").mkdir()
    (workspace.folder / "site/config.yaml").write_text("default-resources: {slurm_partition: ours}")
    config = workspace.changed_config(device="cuda")
    said = workspace.make("results/weights/psmnet/demo.safetensors", "--profile", "site", config=config)
    assert re.search("resources: .*mem_mb=2000.*slurm_partition=ours", said)
    assert re.search(r"Provided resources: gpu=\D*1\b", said)
    assert "resources" not in PROFILES["default"]


@pytest.fixture
def site(workspace, monkeypatch):
    """The folder of a site's profile. Its stand-ins for SLURM run no job, and list no GPUs in `plain`."""
    folder = workspace.folder / "site"
    folder.mkdir()
    sinfo = 'case "$*" in *=plain) echo "(null)";; *) echo gpu:a100:4;; esac'
    for program, code in (("sinfo", sinfo), ("sacct", "true"), ("sbatch", "false")):
        (folder / program).write_text(f"#!/bin/sh\n{code}\n")
        (folder / program).chmod(0o755)
    monkeypatch.setenv("PATH", f"{folder}{os.pathsep}{os.environ['PATH']}")
    return folder


def test_a_sites_defaults_give_no_job_less_than_it_needs(workspace, site):
    defaults = {"slurm_partition": "plain", "qos": "lab", "mem_mb_per_cpu": 3000, "cpus_per_task": 1, "tasks": 1}
    defaults |= {"gpu_model": "a100", "gres": "gpu:1"}
    profile = {"default-resources": defaults, "set-resources": {"train_sup": {"constraint": "fast", "nodes": 2}}}
    (site / "config.yaml").write_text(yaml.safe_dump(profile))

    def resources(profile):
        options = ("--dry-run", "--profile", "site", "--workflow-profile", profile, "--quiet", "host")
        said = workspace.make(SUP, *options, config=workspace.changed_config(device="cuda", threads=2))
        lines = dict(re.findall(r"^rule (\w+):$.*?resources: (.*?)$", said, re.MULTILINE | re.DOTALL))
        return [dict(re.findall(r"(\w+)=([^,]*)", lines[rule])) for rule in ("bundled_weights", "train_sup")]

    small, large = resources("slurm")
    assert small.items() >= {"slurm_partition": "plain", "mem_mb_per_cpu": "3000", "cpus_per_task": "1"}.items()
    assert large.items() >= {"qos": "lab", "mem_mb_per_cpu": "6000", "cpus_per_task": "2", "gpu_model": "a100"}.items()
    assert (large["constraint"], large["nodes"]) == ("fast", "1")
    assert not small.keys() & {"gpu_model", "gres", "tasks"}
    assert not large.keys() & {"slurm_partition", "gres", "tasks"}

    # Partitions that the user has entered choose for every job.
    shutil.copytree(REPOSITORY / "profiles/slurm", workspace.folder / "edited")
    (workspace.folder / "edited/partitions.yaml").write_text("partitions: {ours: {max_runtime: 24h}}")
    assert "slurm_partition" not in resources("edited")[0]


@pytest.mark.promise
def test_a_job_has_the_sites_tmpdir_and_all_its_cpus_on_the_node(workspace, site):
    """The stand-in for sbatch runs the job, and that for srun its step. Then they refuse it, so that nothing waits."""
    sbatch = """#!/bin/sh
    for word; do
        case $word in
            --mem-per-cpu) export SLURM_MEM_PER_CPU=800;;
            --cpus-per-task=*) export SLURM_CPUS_PER_TASK="${word#*=}";;
            --wrap=*) sh -c "${word#*=}" > node.log 2>&1;;
        esac
    done
    false
    """
    (site / "sbatch").write_text(sbatch)
    (site / "srun").write_text('#!/bin/sh\necho "$*" > step\nwhile [ "${1#-}" != "$1" ]; do shift; done\nexec "$@"\n')
    (site / "srun").chmod(0o755)
    (site / "theirs.yaml").write_text("partitions: {theirs: {max_mem_mb_per_cpu: 800}}")
    defaults = {"tmpdir": str(site / "scratch"), "mem_mb_per_cpu": 800}
    profile = {"slurm-partition-config": "theirs.yaml", "default-resources": defaults}
    (site / "config.yaml").write_text(yaml.safe_dump(profile))
    options = ("--profile", "site", "--workflow-profile", "slurm", "--retries", "0")
    wait = ("--slurm-init-seconds-before-status-checks", "1")
    workspace.snakemake("results/weights/psmnet/demo.safetensors", *options, *wait)
    assert " --cpus-per-task=3 " in workspace.read("step").decode()  # 2000 MB
    assert set(re.findall(r"tmpdir=(/[^,\s]*)", workspace.read("node.log").decode())) == {defaults["tmpdir"]}


@pytest.mark.promise
@pytest.mark.parametrize("by_variable", [False, True])
def test_a_sites_list_of_partitions_replaces_our_example(workspace, site, by_variable, monkeypatch):
    (site / "config.yaml").write_text("jobs: 9" if by_variable else "slurm-partition-config: theirs.yaml")
    (site / "theirs.yaml").write_text("partitions: {theirs: {max_runtime: 24h}}")
    if by_variable:
        monkeypatch.setenv("SNAKEMAKE_SLURM_PARTITIONS", str(site / "theirs.yaml"))
    options = ("--profile", "site", "--workflow-profile", "slurm", "--verbose", "--retries", "0")
    said = workspace.snakemake(SUP, *options, "--slurm-init-seconds-before-status-checks", "1").stdout
    assert set(re.findall(r"^sbatch call: .*? -p (\w+)", said, re.MULTILINE)) == {"theirs"}, said[-3000:]
    assert "computes on the CPU, although a GPU is available" in said


def test_only_a_users_module_asks_the_cluster_for_a_gpu_to_store_its_weights(workspace):
    own = {"architecture": "examples.defense:Rounded", "weights": {"fixed": {"untrained": True}}}
    library = {"architecture": "anynet", "weights": own["weights"]}
    config = workspace.changed_config(
        device="cuda",
        networks__own=own,
        networks__library=library,
        sups__weights=["demo", "fixed"],
        evaluation__datasets={"synthetic_driving": {"split": "test", "weights": ["demo", "fixed"]}},
    )
    targets = [f"results/weights/{name}/fixed.safetensors" for name in ("own", "library")]
    (workspace.folder / "copy").mkdir()
    (workspace.folder / "copy/profile.yaml").write_text("set-resources: {gpu_untrained_weights: {qos: cards}}")
    said = workspace.make(*targets, "--dry-run", "--workflow-profile", "copy", config=config)
    resources = dict(re.findall(r"wildcards: network=(\w+).*\n(?: +reason: .*\n)? +resources: (.*)", said))
    assert {name: re.findall("gpu=1|qos=cards", line) for name, line in resources.items()} == {
        "own": ["gpu=1", "qos=cards"],
        "library": [],
    }


@pytest.fixture
def listed_gpu(tmp_path, monkeypatch):
    """A stand-in for nvidia-smi lists a GPU with 24 GB, which PyTorch does not find."""
    listing = 'case "$*" in *memory*) echo "24000, Default, [N/A]";; --list-gpus) echo "GPU 0: Card";; esac'
    (tmp_path / "nvidia-smi").write_text(f"#!/bin/sh\n{listing}\n")
    (tmp_path / "nvidia-smi").chmod(0o755)
    monkeypatch.setenv("PATH", f"{tmp_path}{os.pathsep}{os.environ['PATH']}")
    monkeypatch.setenv("CUDA_VISIBLE_DEVICES", "99")


@pytest.fixture
def auto(workspace, monkeypatch):
    """A configuration that leaves the choice of the device to the workflow."""
    monkeypatch.delenv("SUPCORE_AUTO_DEVICE")
    return workspace.changed_config(device="auto")


@pytest.mark.usefixtures("listed_gpu")
def test_a_run_and_a_command_name_a_gpu_that_they_leave_idle(workspace, auto, monkeypatch):
    reason = "computes on the CPU, because the installed PyTorch does not find the GPU"
    for visible, count in {"-1": 0, "99": 1}.items():
        monkeypatch.setenv("CUDA_VISIBLE_DEVICES", visible)
        assert run("evaluate", *TOY, *PAIR, "--corruption", "jpeg").stderr.count(reason) == count
    assert reason in workspace.make(SUP, "--dry-run", config=auto)


@pytest.mark.promise
def test_auto_asks_a_cluster_for_gpus_unless_the_work_was_begun_on_a_cpu(workspace, site, auto):
    def plan():
        return workspace.make(SUP, "--dry-run", "--workflow-profile", "slurm", config=auto)

    assert " gpu=1" in plan()
    checkpoint = workspace.folder / "results/checkpoints/train_sup/psmnet/demo/tile32_eps0.02_seed0.pt"
    save_checkpoint(checkpoint, {"job": {"identity": {"params": {"device": "cpu"}}}})
    assert " gpu=1" not in plan()


@pytest.mark.promise
@pytest.mark.usefixtures("listed_gpu")
def test_a_small_job_of_a_local_run_gets_one_slot_and_its_retry_the_whole_gpu(workspace):
    options = ("--keep-going", "--resources", "gpu=2")
    said = workspace.snakemake(SUP, *options, config=workspace.changed_config(device="cuda")).stdout
    assert re.search(r"Provided resources: .*gpu_slots=\D*16\b", said)
    attempts = re.findall(r"resources: .* gpu=(\d), .* gpu_slots=(\d)", said)
    assert list(dict.fromkeys(attempts)) == [("0", "1"), ("1", "8")]


@pytest.mark.promise
def test_a_local_run_without_a_usable_gpu_stops_before_its_first_job(workspace, monkeypatch):
    monkeypatch.setenv("CUDA_VISIBLE_DEVICES", "")
    config = workspace.changed_config(device="cuda")
    problem = "config key device: is 'cuda', but PyTorch finds no GPU"
    refused = workspace.snakemake(SUP, config=config)
    assert refused.returncode == 1
    assert problem in refused.stdout
    assert not (workspace.folder / "logs").exists()

    plan = workspace.plan(SUP, config=config)
    assert problem in plan.text
    assert plan.rules["train_sup"] == 1
    assert problem not in workspace.make(SUP, "--dry-run", "--workflow-profile", "slurm", config=config)
