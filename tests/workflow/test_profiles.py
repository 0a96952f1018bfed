"""The shipped profiles: they name what there is, and SLURM is asked for what a job needs. No SLURM is needed here."""

import os
import re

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
    assert PROFILES["workstation"] == PROFILES["default"] | {"resources": ["gpu=4", "gpu_jobs=32"]}


@pytest.mark.parametrize("name", PROFILES)
def test_a_profile_fits_the_rules_and_many_jobs(rules, name):
    profile = PROFILES[name]
    assert {*profile.get("set-resources", {}), *profile.get("groups", {})} <= set(rules)
    # Of a rule with more ready jobs than `jobs`, the plugin drops those that do not make up a whole array.
    assert "slurm-array-jobs" not in profile


def test_a_site_says_in_one_place_how_jobs_ask_for_a_gpu(rules):
    text = (REPOSITORY / "profiles/slurm/profile.yaml").read_text().replace("&network {", "&network {qos: long, ")
    resources = yaml.safe_load(text)["set-resources"]
    needy = {name for name, body in rules.items() if re.search(r"^ {8}(gpu=|\*\*NETWORK_JOB)", body, re.MULTILINE)}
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


@pytest.mark.parametrize("profile", ["slurm", "default"])
def test_a_sites_defaults_apply_where_a_rule_declares_nothing(workspace, site, profile):
    defaults = {"slurm_partition": "plain", "qos": "lab", "mem_mb": 100, "runtime": 1}
    (site / "config.yaml").write_text(yaml.safe_dump({"default-resources": defaults}))
    options = ("--dry-run", "--profile", "site", "--workflow-profile", profile, "--quiet", "host")
    said = workspace.make(*options, config=workspace.changed_config(device="cuda"))
    lines = dict(re.findall(r"^rule (\w+):$.*?resources: (.*?)$", said, re.MULTILINE | re.DOTALL))
    assert len(lines) > 10
    for rule, line in lines.items():
        resources = dict(re.findall(r"(\w+)=([^,]*)", line))
        assert resources.items() >= {"slurm_partition": "plain", "qos": "lab"}.items(), rule
        assert (int(resources["mem_mb"]) >= 2000, int(resources["runtime"]) >= 10) == (True, True), rule
        assert resources.get("gpu_jobs", "0") == "0", "the limit of local runs must not apply"
    assert " gpu=1" in lines["train_sup"]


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
def test_the_jobs_of_a_local_run_take_turns_on_its_gpus(workspace):
    config = workspace.changed_config(device="cuda")
    said = workspace.snakemake(SUP, "--keep-going", config=config).stdout
    assert re.search(r"Provided resources: gpu_jobs=\D*8\b", said)
    assert set(re.findall(r"resources: .* gpu=(\d), gpu_jobs=(\d)", said)) == {("0", "1")}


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
