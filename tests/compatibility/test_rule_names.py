"""Options with names of earlier rules count for today's, or one line says what to write."""

import pytest

from supcore.compat.names import GONE_RULES, RULES
from supcore.compat.rule_names import refuse_choices, todays_rules
from supcore.workflow.snakemake_internals import read_options
from supcore.errors import SupError
from tests.workflow.conftest import Workspace

pytestmark = pytest.mark.workflow


@pytest.fixture
def workspace(tmp_path):
    return Workspace(tmp_path)


def test_resources_count_for_todays_rules(workspace):
    resources = ["draw_sup:mem_mb=12345", "scene_panel:mem_mb=1", "draw_scenes:mem_mb=23456", "cache_images:mem_mb=1"]
    planned = workspace.plan("--set-resources", *resources, "--set-threads", "draw_figure=1")
    assert "mem_mb=12345" in planned.text
    assert "mem_mb=23456" in planned.text  # of today's name, which counts more
    assert "resources of the rule draw_sup apply to its replacement, draw_sups" in planned.text
    assert "resources of the rule cache_images are ignored, because the rule was removed: the first job" in planned.text


NAMES = todays_rules(["draw_transfer", "draw_classes", "draw_sups"], ["transfer", "classes", "targeted"])


@pytest.mark.parametrize(
    ("arguments", "said"),
    [
        (["--forcerun", "all", "draw_figure"], "^forcerun draw_figure, .*; use draw_transfer draw_classes$"),
        (["-n", "--until=draw_sup"], "^until draw_sup, .*; use draw_sups$"),
        (["-O", "cache_images"], "^omit-from cache_images, .* was removed; the first job that reads"),
    ],
)
def test_jobs_are_not_chosen_by_earlier_names(arguments, said):
    with pytest.raises(SupError, match=said):
        refuse_choices(read_options(arguments).chosen_jobs, NAMES)


def test_other_arguments_may_have_such_names():
    refuse_choices(read_options(["--forcerun", "draw_sups", "--directory", "draw_sup"]).chosen_jobs, NAMES)


def test_arguments_of_another_program_choose_nothing():
    assert read_options(["--draw", "draw_sup"]).chosen_jobs == {}


@pytest.mark.parametrize("option", ["--profile", "--workflow-profile"])
def test_a_profile_may_have_earlier_names(workspace, option):
    (workspace.folder / "site").mkdir()
    profile = workspace.folder / "site/profile.yaml"
    profile.write_text("set-resources: {draw_sup: {mem_mb: 12345}}\n")
    assert "mem_mb=12345" in workspace.plan(option, "site").text

    profile.write_text("forcerun: [draw_sup]\n")
    refused = workspace.snakemake("--dry-run", option, "site")
    assert refused.returncode == 1
    assert "forcerun draw_sup, on the command line or in a profile: this rule was renamed; use draw_sups" in (
        refused.stdout
    )


def test_every_earlier_rule_leads_to_one_of_today(workspace):
    rules = workspace.make("--list-rules").split()
    for name, pattern in RULES.items():
        assert pattern.format(study="transfer") in rules, name
    assert not GONE_RULES.keys() & set(rules)
