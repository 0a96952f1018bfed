"""The named experiments ask for the same SUPs, weights, pairs and errors as before, so an upgrade repeats none of them.

To record an experiment in fingerprints.json that was changed or added on purpose:
python -m tests.migrations.test_fingerprints NAME
"""

import json
import re
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest

from tests.workflow.conftest import REPOSITORY, forked_snakemake

PINNED = Path(__file__).with_name("fingerprints.json")
# For each rule that does more than show results: the number of its jobs, and a hash of all that decides them.
SNAKEFILE = """
include: "{repository}/Snakefile"

def print_fingerprints(wildcards):
    import hashlib, json
    from supcore.workflow.fingerprints.planner import Planner
    planner = Planner.of(workflow)
    planner.plan(stamp(), map(CALL.place, DEFAULT_RESULTS))
    jobs = {{}}
    for node in set(planner.run.nodes.values()):
        result = node.result
        if not any(version.startswith(("tables", "figures")) for version in result.params.get("versions", ())):
            inputs = {{name: len(paths) for name, paths in result.inputs.items()}}
            jobs.setdefault(result.rule, []).append(json.dumps([result.name, node.recipe, inputs], sort_keys=True))
    for rule, texts in jobs.items():
        print("\\nfingerprints", rule, len(texts), hashlib.sha256(str(sorted(texts)).encode()).hexdigest()[:16])
    return []

rule fingerprints:
    input: print_fingerprints
"""


def fingerprints(folder, experiment):
    (folder / "Snakefile").write_text(SNAKEFILE.format(repository=REPOSITORY))
    arguments = [
        "fingerprints",
        "--dry-run",
        "--quiet",
        "rules",
        "--cores",
        "1",
        "--config",
        f"experiment={experiment}",
    ]
    done = forked_snakemake(folder, arguments)
    assert done.returncode == 0, done.stdout[-3000:]
    return dict(re.findall(r"^fingerprints (\w+) (.*)$", done.stdout, re.MULTILINE))


def experiments():
    for name in json.loads(PINNED.read_text()):
        # These three have all kinds of results.
        is_typical = name in ("claims/finetuning", "distillation", "demo")
        yield pytest.param(name, marks=pytest.mark.promise if is_typical else pytest.mark.slow)


@pytest.mark.workflow
@pytest.mark.parametrize("experiment", list(experiments()))
def test_the_fingerprints_of_an_experiment_stay(tmp_path, experiment):
    assert fingerprints(tmp_path, experiment) == json.loads(PINNED.read_text())[experiment]


if __name__ == "__main__":
    pinned = json.loads(PINNED.read_text())
    for name in sys.argv[1:]:
        with TemporaryDirectory() as folder:
            pinned[name] = fingerprints(Path(folder), name)
        PINNED.write_text(json.dumps(pinned, indent=1, sort_keys=True) + "\n")
