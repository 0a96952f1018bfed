"""Captions are short, and the protocol of a run states what its results have recorded."""

import copy
import json
import re

import pytest
import yaml
from snakemake.utils import update_config

from supcore import StereoPerturbation
from supcore.evaluation import display_names
from supcore.plan.plan import Plan
from supcore.reporting.tabular.printed_protocol import with_protocol
from supcore.reporting.tabular.printed_tables import document, to_markdown
from supcore.studies import find_study, make_study
from supcore.studies.protocol.recorded import recorded_facts
from supcore.studies.transfer import Transfer
from supcore.utils.files import sha256, write_json
from supcore.workflow.planning.overlap import stated_overlaps
from supcore.workflow.planning.paper import claimed_names
from supcore.workflow.planning.pictures import featured_scene
from tests.configurations import REPOSITORY, merged, planned
from tests.unit.studies.rows import frame, row

CONFIG = yaml.safe_load("""
mode: as_published
image_size: [256, 640]
datasets:
  kitti2015: {layout: kitti2015, root: /nowhere, splits: {train: ":152", validation: "152:160", test: "160:"}}
networks:
  raft_small: {weights: {used: {registry: things}}}
  psmnet: {weights: {used: {registry: kitti15}}}
sups:
  training: {dataset: kitti2015, split: train}
  validation: {dataset: kitti2015, split: validation}
  weights: [used, own]
  sizes: [tile64]
  epsilons: [0.02]
  step_rule: spectral
  steps: 64
  batch: 1
evaluation: {datasets: {kitti2015: {split: test, weights: [used, own]}}}
""")
GUARDED = "networks: {mine: {architecture: raft_small, weights: things, guard: %s}}"
RECIPE = """
training:
  recipe:
    {datasets: [{dataset: kitti2015, split: %s}], validation: [{dataset: kitti2015, split: validation}],
     crop_size: [256, 512], steps: 1, batch: 1, learning_rate: 0.001}
networks: {mine: {architecture: anynet, weights: {own: {train: recipe}}}}
datasets: {kitti2015: {splits: {late: ["000199_10"]}}}
"""


def plan_with(overlay):
    config = copy.deepcopy(CONFIG)
    update_config(config, yaml.safe_load(overlay))
    return planned(config)


@pytest.fixture
def printed(monkeypatch, tmp_path):
    """Return ``transfer.md`` for an overlay, from the metadata in ``tmp_path`` and settings that were saved as JSON."""

    def of(overlay="{}", study="transfer"):
        plan = plan_with(overlay)
        monkeypatch.setattr(display_names, "RUN", plan.names)
        rows = []
        for target in plan.networks:
            for source, size, epsilon, seed in plan.perturbations("kitti2015", target):
                rows.append(row(target, source, 30.0, size=size, epsilon=float(epsilon), seed=seed, published_d1=20.0))
        table = frame(rows)
        settings = find_study(study, {}).settings_in(study, plan)
        records = [tmp_path / "kitti2015" / network / "weights/clean.csv" for network in plan.networks]
        settings["recorded"] = recorded_facts(table, settings["methods"], records, [tmp_path / "absent", tmp_path])
        report = make_study(study, json.loads(json.dumps(settings, sort_keys=True)))
        return with_protocol(document(report.all_matrices(table), to_markdown), report._protocol(table))

    return of


def record_sup(folder, source, attack, **settings):
    provenance = {"device": {"type": "cpu", "precision": "bfloat16"}, "versions": {"supcore": "0.14.0"}}
    provenance["settings"] = {"params": {"attack": attack}, **settings}
    file = folder / f"sups/{source}/used/tile64_eps0.02/seed0/sup.json"
    write_json(file, provenance)
    file.with_name("history.csv").write_text("step,start\n0,0\n144,0\n")


@pytest.mark.parametrize("study", ["transfer", "ranking"])
def test_the_papers_protocol_has_short_captions_and_a_row_for_each_network(printed, study):
    tables, protocol = printed("sups: {epsilons: [0.02, 0.01]}", study).split("## Protocol\n\n")
    captions = [line for line in tables.splitlines() if line.startswith(("D1 error", "EPE"))]
    assert len(captions) == {"transfer": 6, "ranking": 4}[study]
    for caption in captions:
        assert len(caption.split()) <= 60
        assert all(words in caption for words in ("KITTI 2015", "256 × 640", "including occluded", "L∞ bound"))
    assert (
        "| PSMNet | frames 160 to 199 of KITTI 2015, resized to 256 × 640 pixels | all pixels with ground truth, "
        "including occluded ones | as in the original code of Berger et al. (CVPR 2022) | yes | not recorded |"
    ) in protocol


def test_the_protocol_states_how_a_kept_sup_was_made_and_not_what_is_configured(printed, tmp_path):
    record_sup(tmp_path, "psmnet", {"step_rule": "multistart", "steps": 144, "batch": 1, "target": {"shift": 5}})
    effort = {"steps": 900, "starts": 8, "batch": 1}
    record_sup(tmp_path, "raft_small", {"step_rule": "multistart"}, convergence="converged", effort=effort)
    text = printed("sups: {step_rule: multistart, steps: null}").split("### Perturbations")[1]
    pairs = "whole pairs: frames 0 to 151 of KITTI 2015 | frames 152 to 159 of KITTI 2015 | seed 0"
    assert f"(batch 1, target shift 5) | {pairs} | 144 | a fixed number of steps | bfloat16 | CPU | 0.14.0 |" in text
    assert f"| multistart (batch 1, starts 8) | {pairs} | 900 | converged |" in text


@pytest.mark.parametrize(
    "overlay",
    [
        "networks: {psmnet: {options: {max_disparity: 96}}}",
        "networks: {psmnet: {architecture: anynet}}",
        "networks: {psmnet: {weights: {used: {registry: distilled}}}}",
    ],
)
def test_the_papers_code_is_named_only_for_its_own_networks_and_options(printed, overlay):
    assert "original code" not in printed(overlay)


def test_the_overlay_for_square_tiles_removes_only_the_tall_sources_of_the_template():
    complete = planned(merged(["examples/compare.yaml"]))
    square = planned(merged(["examples/compare.yaml", "config/overlays/compare/square_tiles.yaml"]))
    assert square.all_sups == [sup for sup in complete.all_sups if sup["size"] == "tile64"]
    assert {sup["size"] for sup in complete.all_sups} == {"tile64", "tall64", "full"}


def test_the_mode_selects_options_only_for_the_networks_of_the_paper():
    plan = plan_with("networks: {nvresnet2d: {weights: {used: {registry: kitti_raw}}}}")
    assert plan.network_options("nvresnet2d", "used")["disparity_factor"] == 605
    assert plan.network_options("psmnet", "used")["align_corners"] is False


@pytest.mark.parametrize(
    ("overlay", "words"),
    [
        ("mode: corrected", "without the known errors"),
        ("datasets: {kitti2015: {fit: crop, image_size: [320, 1024]}}", "cropped to 320 × 1024 pixels"),
        ("datasets: {kitti2015: {fit: crop}}", "(CVPR 2022), with different image size."),
        ("datasets: {kitti2015: {layout_options: {disparity: disp_noc_0}}}", "| non-occluded pixels only"),
        ("datasets: {kitti2015: {splits: {test: ['000170_10', '000171_10', '000180_10']}}}", "frames 170–171, 180 "),
        ("datasets: {kitti2015: {layout: eth3d, layout_options: {occlusions: noc}}}", "| non-occluded pixels only"),
        ("datasets: {kitti2015: {layout: flyingthings3d}}", "pairs 161 to the last of the test subset"),
        ("datasets: {kitti2015: {splits: {train: ':170'}}}", "0 to 169 of KITTI 2015, which include test frames"),
        ("sups: {crop_size: [300, 320]}", "| 256 × 320 crops: frames"),
        ("sups: {crop_size: [256, 320], sizes: [full]}", "| whole pairs: frames 0 to 151"),
        ("sups: {seeds: [3], epsilon_seeds: {0.02: [3, 7]}}", "| seeds 3 and 7 |"),
        ("sups: {sources: {each_network: {}, psmnet: {seeds: [1, 2]}}}", "seed 0 (RAFT small); seeds 1 and 2 (PSMNet)"),
        ("sups: {sources: {each_network_stripes: {stripes: quick, transfer: false}}}", "| searched stripes "),
        ("networks: {mccnn: {weights: {own: {untrained: true}}}}", "| converted to gray |"),
        (
            "networks: {psmnet: {weights: {own: {untrained: true}}}}\nsups: {weights: [own, used]}",
            "| other than those attacked |",
        ),
        (GUARDED % "true", "guard; its fallback was trained on KITTI"),
    ],
)
def test_the_protocol_follows_the_configuration(printed, overlay, words):
    assert words in printed(overlay)


def seen_by(network, text):
    """Return a network's cell in the column `trained on test frames`."""
    lines = text.split("### Evaluations\n\n")[1].split("\n\n")[0].splitlines()
    headings, _, *rows = ([cell.strip() for cell in line.strip("|").split("|")] for line in lines)
    return next(cells[headings.index("trained on test frames")] for cells in rows if network in cells[0].split("; "))


@pytest.mark.parametrize(
    ("overlay", "seen"),
    [
        ("networks: {mine: {architecture: anynet, weights: {own: {bundled: a.pth}}}}", "unknown"),
        ("networks: {mine: {architecture: aanet, weights: {used: {registry: distilled}}}}", "by its teacher"),
        ("networks: {mine: {architecture: aanet, weights: demo}}", "not known to be"),
        (GUARDED % "true", "yes"),  # frame 160
        (GUARDED % "true" + "\ndatasets: {kitti2015: {splits: {test: '170:'}}}", "by its teacher"),
        (GUARDED % "resources/fallback/fallback.safetensors", "unknown"),
        (RECIPE % "late", "yes"),
        (RECIPE % "train", "not known to be"),
    ],
)
def test_the_protocol_states_who_was_trained_on_the_test_frames(printed, overlay, seen):
    assert seen_by("mine", printed(overlay)) == seen


@pytest.mark.parametrize("architecture", ["anynet", "examples.foreign_network:build"])
def test_a_file_with_the_hash_of_pretrained_weights_has_their_training_data(printed, tmp_path, architecture):
    file = tmp_path / "renamed.pth"
    file.write_bytes(b"published")
    registry = yaml.safe_load((REPOSITORY / "config/weights.yaml").read_text())
    registry["weights"]["anynet"]["kitti15"] |= {"sha256": sha256(file), "size": file.stat().st_size}
    write_json(tmp_path / "registry.yaml", registry)
    network = {"architecture": architecture, "weights": {"own": {"bundled": str(file)}}}
    overlay = json.dumps({"weights_registry": str(tmp_path / "registry.yaml"), "networks": {"mine": network}})
    overlap = ("training released weights (mine/own)", "kitti2015/test", ":")

    assert seen_by("mine", printed(overlay)) == "yes"
    assert overlap in stated_overlaps(plan_with(overlay))
    file.write_bytes(b"finetuned")
    assert seen_by("mine", printed(overlay)) == "unknown"
    assert overlap not in stated_overlaps(plan_with(overlay))


@pytest.mark.parametrize(
    ("sups", "objectives"),
    [
        ("{step_rule: multistart}", ["D1"]),
        ("{step_rule: clip, alpha_of_epsilon: 0.1}", ["the networks' training losses"]),
        (
            "{sources: {raft_small: {}, psmnet: {step_rule: clip, alpha_of_epsilon: 0.1}}}",
            ["D1 or the networks' training losses"],
        ),
        ("{sources: {psmnet: {target: {shift: 5}}}}", []),
        ("{sources: {psmnet: {released: authors}}}", []),
    ],
)
def test_the_ranking_by_epe_states_what_the_sups_of_the_run_maximize(printed, sups, objectives):
    assert re.findall(r"The SUPs maximize ([^.,]*)", printed(f"sups: {sups}", "ranking")) == objectives


def test_the_protocol_names_the_exceptions_that_the_jobs_recorded(printed, tmp_path):
    overlay = (
        "{sups: {crop_size: [128, 320]}, networks: {mine: {architecture: '%s', weights: {own: {untrained: true}}}}}"
    )
    overlay %= REPOSITORY / "examples/own_network.py:TinyCorrelation"
    assert "128 × 320 crops, or whole pairs if the input size is fixed" in printed(overlay)

    evaluation = {
        "settings": {"network_input": {"size": [96, 160], "is_gray": True}},
        "device": {"precision": "float32"},
    }
    write_json(tmp_path / "kitti2015/mine/weights/clean.json", evaluation)
    text = printed(overlay)
    assert "mine runs at 96 × 160 pixels." in text
    assert "| resized to 96 × 160 pixels and converted to gray |" in text
    assert re.search(r"^\| mine .*\| whole pairs: frames", text, re.MULTILINE)


@pytest.mark.parametrize("study", ["transfer", "ranking"])
def test_the_note_and_the_protocol_name_the_sups_that_were_still_growing(printed, tmp_path, study):
    for source, convergence in (("psmnet", "growing"), ("raft_small", "converged")):
        record_sup(tmp_path, source, {"step_rule": "multistart", "batch": 1}, convergence=convergence)
    tables, protocol = printed("sups: {step_rule: multistart, steps: null}", study).split("## Protocol")
    assert "SUPs from PSMNet were still growing stronger" in tables
    assert re.search(r"^\| PSMNet .* still growing at the limit", protocol, re.MULTILINE)


@pytest.mark.parametrize("study", ["transfer", "ranking"])
def test_the_note_says_where_stripes_were_kept(printed, tmp_path, study):
    starts = {"psmnet": ["zero", "stripes"], "raft_small": ["refined stripes", "refined stripes"]}
    overlay = "sups: {second_start: true, seeds: [0, 1]}"
    assert "Plain stripes may have been kept as the SUP of RAFT small, PSMNet." in printed(overlay, study)
    for source, of_seeds in starts.items():
        for seed, start in enumerate(of_seeds):
            file = tmp_path / f"sups/{source}/used/tile64_eps0.02/seed{seed}/sup.safetensors"
            StereoPerturbation((64, 64), (256, 640), 0.02).save(file, {"start": start})
    note = printed(overlay, study).split("\n\n")[2]
    assert "were kept as the SUP of PSMNet (seed 1). Refined stripes were kept as the SUP of RAFT small." in note


@pytest.mark.parametrize(
    ("entry", "network", "source"),
    [
        ("weights: {used: {registry: kitti15}}", "raft_small", "raft_small"),
        ("weights: {own: {bundled: a.pth}}", "mine", "mine"),
        ("weights: {own: {bundled: a.pth}}, target_only: true", "mine", "raft_small"),
    ],
)
def test_the_page_shows_the_scene_of_the_users_network(entry, network, source):
    (scene,) = featured_scene(plan_with(f"networks: {{mine: {{architecture: anynet, {entry}}}}}"))
    assert (scene["network"], scene["source"]) == (network, source)


def test_only_distilled_weights_of_the_registry_bring_the_warning_about_stand_ins():
    student = "networks: {mine: {architecture: aanet, weights: {used: {registry: distilled}}}}"
    assert "distilled networks as baselines" in Transfer._caveat(plan_with(student))
    assert Transfer._caveat(plan_with("{}")) == ""


def test_claims_call_a_users_architecture_after_its_first_network():
    networks = {name: {"architecture": "mine.py:build", "weights": {"own": {}}} for name in ("ours", "again")}
    networks["aanet"] = {"architecture": "other.py:build", "weights": {"own": {}}}
    plan = Plan(CONFIG | {"networks": networks, "sups": CONFIG["sups"] | {"weights": ["own"]}})
    assert claimed_names(plan)["networks"] == {"ours": "ours", "again": "ours", "aanet": "aanet_own"}
