"""What decides a result makes it again, and nothing else does: edits of a copy of a finished run, planned."""

import os
import re
import shutil

import pytest
import yaml

from supcore.evaluation import display_names
from tests.unit.cli.command import supcore
from tests.workflow.conftest import SMOKE, copy_repository

pytestmark = pytest.mark.workflow


@pytest.fixture(scope="module")
def finished(smoke, tmp_path_factory):
    """A finished run and the repository that made it, both copied and so free to edit."""
    repository = tmp_path_factory.mktemp("repository")
    copy_repository(repository)
    return smoke.copy(tmp_path_factory.mktemp("run"), repository=repository)


def first(run, **changes):
    """The rules whose jobs run for reasons of their own, not because their inputs are made again."""
    text = run.plan(config=run.changed_config(**changes)).text
    return set(re.findall(r"^Changed for (\w+):", text, re.MULTILINE))


@pytest.mark.parametrize(
    ("file", "edit", "rules"),
    [
        ("supcore/attack/sup/universal.py", "\nEDITED = True\n", set()),  # a refactoring, say
        ("workflow_scripts/train_sup.py", "\nEDITED = True\n", set()),
        (
            "resources/published/line_plots.csv",
            "\n",
            {"study_table", "draw_transfer", "paper_comparison", "paper_figures", "landing_page"},
        ),
        # The scene is rendered again, and gets the bytes that all results were made from.
        ("results/data/synthetic_driving/test/semantic/000000_10.png", "\n", {"render_scenes"}),
    ],
)
def test_an_edit_makes_again_what_depends_on_it(finished, file, edit, rules):
    path = next(place / file for place in (finished.folder, finished.repository) if (place / file).exists())
    content, status = path.read_bytes(), path.stat()
    path.write_bytes(content + edit.encode())
    os.utime(path, (0, 0))  # content decides, not age
    try:
        assert first(finished) == rules
    finally:
        path.write_bytes(content)
        os.utime(path, ns=(status.st_atime_ns, status.st_mtime_ns))


def test_a_new_version_of_a_stage_makes_its_results_again(finished):
    rules = finished.repository / "supcore/utils/runtime/stage_versions.py"
    content = rules.read_text()
    rules.write_text(content.replace('"attack": ', '"attack": 9'))
    try:
        assert first(finished) == {"train_sup"}
    finally:
        rules.write_text(content)


def test_only_what_decides_a_result_counts_in_a_configuration(finished):
    datasets = yaml.safe_load(SMOKE.read_text())["datasets"]
    datasets["synthetic_driving"]["cache"] = True
    assert first(finished, datasets=datasets, workers=1, keep_in_memory=False) == set()
    assert first(finished, sups__alpha_of_epsilon=0.2) == {"train_sup"}
    assert first(finished, threads=2) >= {"train_sup", "evaluate_clean"}


@pytest.mark.promise
def test_a_changed_grid_measures_only_what_it_adds(smoke, tmp_path):
    """The order of its lists decides nothing, and the bytes are those of a run that measures all of it."""
    run, evaluation = smoke.copy(tmp_path), "evaluations/synthetic_things/psmnet/demo"
    records = f"results/{evaluation}/perturbed.csv"

    def measure(epsilons, kept):
        run.make(records, config=run.changed_config(sups__epsilons=epsilons))
        log = run.read("logs/evaluate_perturbed/synthetic_things/psmnet/demo.log").decode()
        assert re.findall(r"(\w+): (\d+) perturbations, (\d+) of them measured before", log) == [
            (source, str(len(epsilons)), str(kept)) for source in ("psmnet", "aanet", "noise")
        ]
        return run.read(records)

    alone = run.read(records)
    grown = measure([0.01, 0.02], 1)
    assert measure([0.02], 1) == alone
    shutil.rmtree(tmp_path / "results/cells")
    (tmp_path / records).unlink()
    assert measure([0.02, 0.01], 0) == grown


def test_a_forced_evaluation_measures_every_perturbation_again(smoke, tmp_path):
    """The user has changed something that the workflow cannot see, such as the code of their own metric."""
    run = smoke.copy(tmp_path)
    run.make("results/evaluations/synthetic_things/psmnet/demo/perturbed.csv", "--forcerun", "evaluate_perturbed")
    log = run.read("logs/evaluate_perturbed/synthetic_things/psmnet/demo.log").decode()
    assert re.findall(r"(\d+) of them measured before", log) == ["0", "0", "0"]


def test_a_table_with_printed_names_is_made_once_and_commands_print_the_same_names(smoke, tmp_path, monkeypatch):
    run = smoke.copy(tmp_path)
    named = run.changed_config(names={"psmnet": "Chang's | network"})
    assert "Changed for study_table" in run.make("results/tables/transfer.csv", config=named)
    assert run.plan("results/tables/transfer.csv", config=named).rules == {}

    table = run.folder / "results/tables/transfer.csv"
    sup = run.folder / "results/sups/aanet/demo/tile32_eps0.02/seed0/sup.safetensors"
    for command, file, name in [
        (["table", table], "table.tex", "Chang's $|$ network"),
        (["leaderboard", table], "leaderboard.html", "s | network"),
        (["export-card", sup, "--transfer", table], "card.md", "Chang's \\| network"),
    ]:
        monkeypatch.setattr(display_names, "RUN", {})
        monkeypatch.setattr(display_names, "CHOSEN", {})
        supcore(*command, "-o", tmp_path / file)
        printed = (tmp_path / file).read_text()
        assert name in printed
        assert "mini AANet" in printed
