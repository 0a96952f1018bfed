"""Every row of "The release's commands" in docs/reference/paper-grid.md does what that command does, and no more."""

import re
import subprocess

import pytest

from tests.docs.blocks import REPOSITORY, blocks
from tests.rehearsal.rehearse import OVERLAYS, PAPER
from tests.workflow.conftest import Workspace

pytestmark = pytest.mark.workflow

PAGE = "docs/reference/paper-grid.md"
# Jobs that run a network. SUPs and evaluations take clean predictions, which have a job of their own, and one job draws
# all scenes.
RUNS_NETWORK = r"(train|finetune|predict|evaluate|save)_\w+|draw_scenes"
EVALUATED, ATTACKED = {"evaluate_clean": 1}, {"evaluate_clean": 1, "evaluate_perturbed": 1}
EXPECTED = {
    r"setup/|tools/create_plots": {},
    r"eval_clean_": EVALUATED,
    r"their --save_outputs": {"save_clean_outputs": 1},
    r"eval_perturb_": ATTACKED,
    r"with --save_outputs": {"save_outputs": 1},
    r"train_perturb_": {"train_sup": 1},
    r"finetune\.sh": {"finetune_stereo": 1},
    r"train_psmnet_deform25": {"train_stereo": 2},
    r"eval_defense": EVALUATED | {"evaluate_study": 1},
    r"classwise_error": {"evaluate_clean": 3, "evaluate_study": 3},
    r"visualize_outputs": {"evaluate_clean": 12, "evaluate_perturbed": 12, "draw_scenes": 1},
}


def rows():
    """For each row the release's command, the configurations on top, and the files to make as a shell reads them."""
    text = (REPOSITORY / PAGE).read_text(encoding="utf-8")
    table = re.search(r"^\| their script \| on top \| file \|\n\|[-|]+\n((?:\|.*\n)+)", text, re.MULTILINE)
    for line in table[1].splitlines():
        name, on_top, files = re.split(r" *\| *", line.strip("| "))
        spread = subprocess.run(["bash", "-c", f"echo {files.strip('`')}"], capture_output=True, text=True, check=True)
        yield pytest.param(re.findall(r"`([^`]+)`", on_top), spread.stdout.split(), id=name.replace("`", ""))


ROWS = list(rows())


@pytest.fixture(scope="module")
def workspace(tmp_path_factory):
    """A folder with the configurations that the page has."""
    folder = tmp_path_factory.mktemp("commands")
    for block in blocks("yaml"):
        if block.page == PAGE and (name := re.match(r"# (\w+\.yaml)", block.code)):
            (folder / name[1]).write_text(block.code)
    return Workspace(folder)


@pytest.mark.parametrize(("on_top", "files"), ROWS)
@pytest.mark.slow
def test_nothing_is_computed_that_the_command_does_not_ask_for(request, workspace, on_top, files):
    on_top = [OVERLAYS / name if (OVERLAYS / name).exists() else name for name in on_top]
    planned = workspace.plan(*files, config=[PAPER, *on_top]).rules
    (expected,) = (jobs for name, jobs in EXPECTED.items() if re.search(name, request.node.callspec.id))
    assert {rule: count for rule, count in planned.items() if re.fullmatch(RUNS_NETWORK, rule)} == expected
