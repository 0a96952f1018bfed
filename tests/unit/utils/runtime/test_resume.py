"""An interrupted job resumes from its checkpoint, and gives the same result as if it had run through."""

import shutil
import time
from dataclasses import fields, replace

import numpy as np
import pytest
import torch

from supcore.attack.options import Goal
from supcore.attack.sup.optimization import SupOptions, optimize_sup
from supcore.data.augmentation import AugmentationOptions
from supcore.data.dataset import StereoDataset
from supcore.perturbation import StereoPerturbation
from supcore.training import (
    AdversarialFinetuning,
    AlternatingFinetuning,
    Piecewise,
    TrainingOptions,
    train_stereo,
)
from supcore.utils.runtime.progress import StepProgress, pair_progress
from supcore.utils.runtime.resume import load_checkpoint, save_checkpoint
from tests.toy_network import build_toy

TILES = torch.rand(2, 3, 4, 4)
JOB = {"size": [4, 4], "betas": (0.9, 0.999), 3: None, "mapping": [["a", 1]], "tensor": "0"}
STATE = {
    "job": JOB,
    "best": {"score": float("inf"), "tiles": TILES},
    "tiles": TILES,
    "count": torch.tensor(3),
    "loss": 0.1 + 0.2,
    "empty": {},
}


def plain(value):
    """The state with lists in place of tensors, because tensors compare by element."""
    if isinstance(value, dict):
        return {key: plain(item) for key, item in value.items()}
    return value.tolist() if isinstance(value, torch.Tensor) else value


@pytest.mark.parametrize("save", [save_checkpoint, lambda path, state: torch.save(state, path)])
def test_a_checkpoint_returns_the_values_and_types_that_were_saved(tmp_path, save):
    save(tmp_path / "a.pt", STATE)
    state = load_checkpoint(tmp_path / "a.pt", JOB)
    assert plain(state) == plain(STATE)
    assert state["count"].dtype == torch.int64
    assert state["best"]["tiles"].data_ptr() == state["tiles"].data_ptr()


def test_the_log_names_on_one_line_how_the_job_of_a_checkpoint_differs(tmp_path, caplog):
    save_checkpoint(tmp_path / "job.pt", {"job": {"a\n\x1b[31m": 1, 2: 3, "class": "Net"}})
    assert load_checkpoint(tmp_path / "job.pt", {"alpha": 1, "class": "Net"}) is None
    assert caplog.messages[0].isprintable()
    assert caplog.messages[0].endswith(
        r"job.pt: checkpoint of a job with different 2 3 → (not set), a\n\x1b[31m 1 → (not set), alpha (not set) → 1; "
        "starting over"
    )


# ---- jobs ------------------------------------------------------------------------------------------------------------

OPTIMIZATION = SupOptions(alpha=0.004, step_rule="clip", batch=2, steps=4, seed=3, checkpoint_every=2)
LONG = replace(OPTIMIZATION, steps=6, momentum=0.8, snapshot_steps=(1, 3, 6), selection="best")
TRAINING = TrainingOptions(
    steps=3, batch=2, learning_rate=1e-3, augmentation=AugmentationOptions((32, 64)), seed=1, checkpoint_every=2
)
# Where the schedule and the epochs stand must survive.
PUBLISHED = replace(
    TRAINING,
    steps=None,
    epochs=2,
    learning_rate=Piecewise((1e-3, 1e-4), (1,)),
    gradient_clip=None,
    freeze_batch_norm_from=1,
    checkpoint_every=1,
    augmentation=AugmentationOptions((32, 64), 0, color=0, view_color=0, input_diversity=0.5),
)
SUP = StereoPerturbation.random_signs((8, 16), (32, 64), 0.02, torch.Generator().manual_seed(0))


@pytest.fixture(scope="module")
def jobs(make_samples):
    """Functions that optimize a SUP and train a network, with changes to the usual options, and return all results."""
    samples = {seed: make_samples(4, size=(64, 128), seed=seed) for seed in (1, 2, 3)}

    def network_and_pairs(size, *seeds, precision="float32", **network):
        made = build_toy(**network)
        made.precision = precision
        return made, *(StereoDataset(samples[seed], size, keep_in_memory=True) for seed in seeds)

    def optimize(checkpoint, options=OPTIMIZATION, size=(32, 64), tile=(8, 16), epsilon=0.02, pairs=(1, 2), network=(),
                 **more):  # fmt: skip
        sup = StereoPerturbation(tile, size, epsilon)
        attacked, *pairs = network_and_pairs(size, *pairs, **dict(network))
        result = optimize_sup(attacked, sup, *pairs, options, checkpoint=checkpoint, **more)
        tiles = [(each.left.tolist(), each.right.tolist()) for each in (sup, *result.snapshots.values())]
        return tiles, sup.train_step, result.history, list(result.snapshots)

    def train(checkpoint, options=TRAINING, size=None, pairs=1, network=(), validated=False, **more):
        trained, pairs = network_and_pairs(size, pairs, **dict(network))
        if validated:
            more["extension"] = AdversarialFinetuning([SUP], pairs, selection="best")
        history = train_stereo(trained, pairs, options, checkpoint=checkpoint, **more)
        return history, {name: value.tolist() for name, value in trained.state_dict().items()}

    return {"optimize": optimize, "train": train}


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("job", "killed_after", "change"),
    [
        ("optimize", 1, {"options": LONG}),  # before the first checkpoint
        ("optimize", 3, {"options": replace(LONG, step_rule="spectral")}),
        ("optimize", 6, {"options": LONG}),  # at the end
        ("train", 3, {"network": {"precision": "bfloat16"}}),
        ("train", 3, {"options": PUBLISHED}),
        ("train", 4, {"options": replace(TRAINING, steps=6), "validated": True}),
        ("train", 4, {"options": replace(TRAINING, steps=6), "extension": AlternatingFinetuning(attacks=0)}),
    ],
)
def test_a_resumed_job_gives_the_same_bytes(jobs, tmp_path, kill_after, job, killed_after, change):
    """Also if the resumed job loads its images with another number of workers."""
    kill_after(killed_after, jobs[job], tmp_path / "job.pt", **change)
    steps, options = [], change.get("options", TRAINING)
    helped = change | {"options": replace(options, workers=1), "progress": lambda step, row: steps.append(step)}
    assert jobs[job](tmp_path / "job.pt", **helped) == jobs[job](tmp_path / "undisturbed.pt", **change)
    assert all(step > killed_after - options.checkpoint_every for step in steps)


OTHER_OPTIONS = {
    "alpha": 0.002,
    "step_rule": "spectral",
    "momentum": 0.5,
    "batch": 1,
    "steps": 5,
    "seed": 4,
    "checkpoint_every": 1,
    "snapshot_steps": (1,),
    "selection": "best",
    "target": Goal(shift=2.0),
    "crop_size": (32, 48),
    "continued_steps": 64,
    "breadth": 2,
}
# The last SUP is kept here, and is the same whatever was stored on the way.
DECIDES_NOTHING = {"checkpoint_every", "continued_steps", "breadth"}  # the last two concern the long rounds
CHANGED_OPTIONS = []
for name, value in OTHER_OPTIONS.items():
    if name not in DECIDES_NOTHING:
        CHANGED_OPTIONS.append(("optimize", {"options": replace(OPTIMIZATION, **{name: value})}))
CHANGES = [
    *CHANGED_OPTIONS,
    ("optimize", {"size": (64, 128)}),
    ("optimize", {"tile": (16, 16)}),
    ("optimize", {"epsilon": 0.003}),
    ("optimize", {"pairs": (3, 2)}),
    ("optimize", {"pairs": (1, 3)}),
    ("optimize", {"clean": [np.full((4, 1, 32, 64), 8, np.float32)]}),
    ("train", {"options": replace(TRAINING, steps=None, epochs=2)}),
    ("train", {"size": (32, 64)}),
    ("train", {"pairs": 2}),
    ("train", {"extension": AdversarialFinetuning([SUP], probability=1)}),
    ("train", {"extension": AlternatingFinetuning(attacks=0)}),
    *((job, {"identity": {"code": "another version"}}) for job in ("optimize", "train")),
    *((job, {"network": {"precision": "bfloat16"}}) for job in ("optimize", "train")),
    *(("train", {"network": network}) for network in ({"align_corners": True}, {"channels": 6}, {"seed": 1})),
]


def test_the_changes_below_cover_every_option():
    assert set(OTHER_OPTIONS) | {"workers"} == {field.name for field in fields(SupOptions)}


@pytest.fixture(scope="module")
def killed(jobs, kill_after, tmp_path_factory):
    """The checkpoint of each job after two steps."""
    folder = tmp_path_factory.mktemp("killed")
    for name, job in jobs.items():
        kill_after(3 if name == "optimize" else 2, job, folder / name)
    return folder


@pytest.mark.thorough
@pytest.mark.parametrize(("job", "change"), CHANGES, ids=lambda value: str(value)[:60])
def test_a_changed_job_starts_over_and_logs_it(jobs, killed, tmp_path, kill_after, caplog, job, change):
    shutil.copy(killed / job, tmp_path / "job.pt")
    (first,) = kill_after(1, jobs[job], tmp_path / "job.pt", **change)
    assert first == (1 if job == "optimize" else 2)
    assert "job.pt: checkpoint of a job with different " in caplog.text


@pytest.mark.thorough
def test_an_attack_continues_with_another_distance_between_checkpoints(jobs, killed, tmp_path, kill_after):
    shutil.copy(killed / "optimize", tmp_path / "job.pt")
    (first,) = kill_after(1, jobs["optimize"], tmp_path / "job.pt", options=replace(OPTIMIZATION, checkpoint_every=1))
    assert first == 3


# ---- progress --------------------------------------------------------------------------------------------------------


def lines(calls, total, **settings):
    """What is logged by calls of (seconds, step, note)."""
    logged, now = [], [0.0]
    progress = StepProgress(total, "steps", logged.append, clock=lambda: now[0], **settings)
    for now[0], *call in calls:
        progress(*call)
    return logged


def test_lines_come_at_intervals_and_at_the_end():
    steps = [(2.0 * step, step) for step in range(1, 101)]
    assert lines(steps, 100, seconds=60) == [
        "step 30 of 100 (2.0 s/step, 02:20 left)",
        "step 60 of 100 (2.0 s/step, 01:20 left)",
        "step 90 of 100 (2.0 s/step, 00:20 left)",
        "step 100 of 100 (2.0 s/step)",
    ]


def test_a_slow_first_step_does_not_count_for_the_rate():
    steps = [(58.0 + 2 * step, step) for step in range(1, 7)]
    assert lines(steps, 100, seconds=10) == ["step 1 of 100", "step 6 of 100 (2.0 s/step, 03:08 left)"]


def test_a_note_is_logged_at_once():
    assert lines([(0.25, 1), (0.5, 2, "loss 3")], 4) == ["step 2 of 4 (4.00 steps/s, 00:00 left): loss 3"]


def test_resuming_is_logged_once_and_does_not_count_for_the_rate():
    steps = [(1.0 * number, 80 + number) for number in range(1, 21)]
    assert lines(steps, 100, seconds=10) == [
        "resuming from step 80",
        "step 90 of 100 (1.00 steps/s, 00:10 left)",
        "step 100 of 100 (1.00 steps/s)",
    ]


def test_a_fresh_job_may_report_any_number_of_steps_first():
    assert lines([(1.0, 24, "a")], 300, is_fresh=True)[0].startswith("step 24 of 300")


def test_a_job_that_reports_every_250_steps_is_not_taken_for_a_resumed_one():
    assert lines([(50.0, 250, "a"), (100.0, 500, "b")], 500, interval=250) == [
        "step 250 of 500 (5.00 steps/s, 00:50 left): a",
        "step 500 of 500 (5.00 steps/s): b",
    ]
    assert lines([(50.0, 500, "b")], 500, interval=250)[0] == "resuming from step 250"


def test_pairs_are_counted_in_the_log_once_a_minute_in_every_pass():
    lines = []
    times = iter(range(0, 1000, 25))
    report = pair_progress(4, lines.append, clock=lambda: next(times))
    for finished in (1, 2, 3, 4, 1, 2, 3, 4):
        report(finished)
    assert lines == ["pair 3 of 4", "pair 2 of 4"]


def test_the_last_three_replaced_checkpoints_come_back_with_their_settings(tmp_path):
    path = tmp_path / "state.pt"
    for steps in range(5):
        assert load_checkpoint(path, {"steps": steps}) is None
        save_checkpoint(path, {"job": {"steps": steps}, "step": 10 * steps})
        time.sleep(0.01)  # a tick of the file system's clock
    assert [load_checkpoint(path, {"steps": steps})["step"] for steps in (1, 4, 2)] == [10, 40, 20]
    path.unlink()  # this job has finished
    assert [load_checkpoint(path, {"steps": steps}) for steps in (0, 2)] == [None, None]
    assert load_checkpoint(path, {"steps": 3})["step"] == 30
