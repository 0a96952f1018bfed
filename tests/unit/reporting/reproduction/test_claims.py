"""From the errors of every image to verdicts: like is compared with like, and only enough evidence decides."""

from itertools import product

import numpy as np
import pandas as pd
import pytest

from supcore.reporting.reproduction.claimed_errors import Run, errors_of_run
from supcore.reporting.reproduction.claims import claims_table, paper_errors, printed_claims
from supcore.reporting.reproduction.image_errors import COLUMNS, WORST, image_errors
from supcore.reporting.reproduction.published import load_published
from supcore.workflow.planning.paper import claimed_run
from tests.configurations import REPOSITORY, merged, planned

PAPER = paper_errors(load_published(REPOSITORY / "resources/published"))
CLAIMS = "config/claims.yaml"


def errors(means, dataset="street", size="tile64", epsilon=0.02, reference="ground_truth", seeds=(0, 1, 2)):
    """Twelve images of growing difficulty for each target and source, with these mean errors."""
    rows = []
    for ((target, source), mean), seed, image in product(means.items(), seeds, range(12)):
        d1 = mean * (1 + (image - 5.5) / 50)
        rows.append([dataset, target, source, size, epsilon, seed, str(image), d1, reference])
    return pd.DataFrame(rows, columns=COLUMNS)


def claims(*tables, networks=("a",), **fields):
    table = pd.concat(tables)
    sources = {name: name for name in table["target"]}
    run = Run(**{"networks": {name: name for name in networks}, "sources": sources, "seen": ["street"]} | fields)
    return claims_table(PAPER, errors_of_run(table, run)).set_index("number")


ATTACKED = {("a", "a"): 50, ("a", "noise"): 5}


@pytest.mark.parametrize(
    ("epsilons", "published", "lies"),
    [([0.02], 9.41, "above"), ([0.01], 2.20, "inside"), ([0.01, 0.03], 2.20, "inside")],
)
def test_the_paper_s_number_at_the_same_epsilon_stands_beside_the_verdict(epsilons, published, lies):
    tables = []
    for epsilon, (size, seed) in product(epsilons, product(("tile64", "full"), range(3))):
        d1 = 50 + 2 * (seed - 1) * (size == "full")
        tables.append(errors({("a", "a"): d1}, "things", size, epsilon, seeds=[seed]))
    row = claims(*tables).loc["4"]
    assert (row["published"], row["published_lies"]) == (pytest.approx(published, abs=0.01), lies)
    assert row["verdict"] == "inconclusive"
    assert row["reason"].startswith("limited by the number of seeds")
    assert "for things only" in row["reason"]
    assert row["published_evidence"] == "PSMNet, DeepPruner and AANet on FlyingThings3D, under SUPs of AANet"


@pytest.mark.parametrize(
    ("d1", "cells"),
    [(85, ["no, smaller", "reproduced"]), (60, ["yes", "reproduced"]), (2, ["no, larger", "not reproduced"])],
)
def test_pages_have_the_size_beside_the_verdict(d1, cells):
    table = claims(errors(ATTACKED | {("a", "a"): d1}))
    assert printed_claims(table.reset_index()).loc[0, ["the paper's size inside", "verdict"]].tolist() == cells


@pytest.mark.parametrize(
    ("targets", "sources", "reason"),
    [
        ("abcdef", "abcde", ""),
        ("abcdef", "a", "for SUPs of a only"),
        ("abcdef", "abcd", "for SUPs of a, b, c and d only"),
        ("f", "abcde", "for f only; for SUPs of a, b, c, d and e only"),
    ],
)
def test_a_verdict_on_transfer_names_the_networks_that_its_interval_is_not_over(targets, sources, reason):
    means = dict.fromkeys(product(targets, sources), 50) | dict.fromkeys(product(targets, ["noise"]), 5)
    names = list("abcdef")
    table = claims(errors(means), networks=names, released=names, sources={name: name for name in sources})
    assert table.loc["2", ["verdict", "reason"]].tolist() == ["seen", reason]


def test_a_verdict_names_single_seeds_and_trainings():
    single = errors({("b", "b"): 50, ("b", "noise"): 5}, seeds=[0])
    reason = claims(errors(ATTACKED), single, networks=["a", "b"], released=["a"]).loc["1", "reason"]
    assert reason.endswith("fewer than 3 trainings of b; one seed in 1 of 2 comparisons")


@pytest.mark.parametrize(
    ("recipe", "reduction"),
    [
        ({"seeds": [0, 1]}, 80),
        ({"seeds": [0]}, 50),
        ({"epsilons": [0.005]}, 25),
        ({"epsilons": [0.002]}, np.nan),
        ({"sizes": ["tile32"]}, np.nan),
        ({"sources": ["b"]}, np.nan),
    ],
)
def test_before_and_after_fine_tuning_only_the_sups_of_the_recipe_count(recipe, reduction):
    tables = [
        errors({("a", "a"): 20, ("tuned", "a"): 10}, seeds=[0]),
        errors({("a", "a"): 80, ("tuned", "a"): 10}, seeds=[1]),
        errors({("a", "a"): 8, ("tuned", "a"): 6}, epsilon=0.005),
    ]
    table = claims(*tables, tuned={"tuned": {"original": "a", **recipe}})
    assert table.loc["7a", "ours"] == pytest.approx(reduction, nan_ok=True)


def test_other_weights_of_its_architecture_are_no_baseline_of_a_fine_tuned_network():
    under_sups = errors({("a", "a"): 50, ("b", "b"): 80, ("tuned", "a"): 5, ("tuned", "tuned"): 25})
    worst = errors({("a", WORST): 60, ("b", WORST): 85, ("tuned", WORST): 45}, size="", seeds=[None])
    sources = {name: name for name in under_sups["target"]}
    run = Run({"a": "anynet", "b": "anynet"}, sources, ["street"], tuned={"tuned": {"original": "a"}})
    table = claims_table(PAPER, errors_of_run(pd.concat([under_sups, worst]), run)).set_index("number")
    assert table.loc[["7a", "7b", "7c"], "ours"].tolist() == pytest.approx([90, 50, 25])


@pytest.mark.parametrize(
    ("table", "fields", "reason"),
    [
        (errors(ATTACKED, epsilon=0.03), {}, "the paper has no such effect at this epsilon and size"),
        (
            errors(ATTACKED, reference="clean"),
            {},
            "the paper's errors are against ground truth, which these pairs lack",
        ),
        (errors(ATTACKED), {"sequences": ["street"]}, "the pairs are one sequence"),
    ],
)
def test_other_evidence_than_the_paper_s_gives_a_number_but_no_verdict(table, fields, reason):
    row = claims(table, **fields).loc["1"]
    assert (row["ours"], row["verdict"], row["reason"]) == (pytest.approx(45), "not tested", reason)
    assert np.isnan(row["ours_ci_low"]) == bool(fields)


def test_neither_a_sequence_nor_the_pairs_of_the_optimization_count_beside_other_pairs():
    stronger = {("a", "a"): 95, ("a", "noise"): 5}
    tables = [errors(ATTACKED), errors(stronger, "train"), errors(ATTACKED, "things"), errors(stronger, "drive")]
    table = claims(*tables, seen=["street", "train"], fitted={"a": ["train"]}, sequences=["drive"])
    assert table.loc[["1", "3"], "ours"].tolist() == pytest.approx([45, 45])
    assert not table["reason"].str.contains("shares").any()


def test_claims_say_when_they_share_their_comparisons():
    table = claims(errors(ATTACKED, "things"))
    assert table.loc["1", "reason"].endswith("; shares 1 of its 1 comparisons with claim 3")
    assert table.loc["1", "published"] == table.loc["3", "published"]


@pytest.mark.parametrize(("trainings", "verdicts"), [(2, ["not tested"] * 3), (3, ["seen", "seen", "finding"])])
def test_fine_tuning_is_judged_over_three_trainings_and_by_the_sups_that_it_has_seen(trainings, verdicts):
    names = [f"tuned{number}" for number in range(trainings)]
    tables = [errors(ATTACKED), errors({("a", WORST): 60}, size="", seeds=[None])]
    for name in names:
        tables += [errors({(name, "a"): 5}, seeds=[0]), errors({(name, "a"): 15}, seeds=[1, 2])]
        tables += [errors({(name, name): 25}), errors({(name, WORST): 45}, size="", seeds=[None])]
    table = claims(*tables, tuned={name: {"original": "a", "seeds": [0]} for name in names}).loc[["7a", "7b", "7c"]]
    assert table["ours"].tolist() == pytest.approx([90, 50, 25])
    assert table["verdict"].tolist() == verdicts
    assert printed_claims(table.reset_index())["the paper"].tolist() == ["94.6 %", "40.2 %", "–"]


@pytest.mark.parametrize(("released", "verdict"), [(["psmnet", "psmnet_deform25"], "seen"), (["psmnet"], "not tested")])
def test_a_design_needs_its_authors_weights_or_several_trainings(released, verdict):
    means = {("psmnet", "psmnet"): 80, ("psmnet_deform25", "psmnet_deform25"): 40}
    table = claims(errors(means, "kitti2015"), networks=[name for name, _ in means], released=released)
    assert table.loc["8", ["published", "verdict"]].tolist() == [pytest.approx(40.6, abs=0.05), verdict]


@pytest.mark.parametrize(("clean", "verdict"), [(2.4, "seen"), (2.6, "not tested")])
def test_arms_are_paired_by_their_places_and_need_equal_clean_errors(clean, verdict):
    arms = {"plain": {"z": 20, "a": 80, "y": 50}, "deformable": {"b": 10, "c": 40, "d": 25}}
    tables = []
    for name, d1 in sorted((arms["plain"] | arms["deformable"]).items()):
        tables.append(errors({(name, name): d1}))
        tables.append(errors({(name, "none"): 2 if name in arms["plain"] else clean}, size="", epsilon=0, seeds=[None]))
    table = pd.concat(tables)
    names = {name: name for name in table["target"]}
    run = Run(dict.fromkeys(names, "anynet"), names, ["street"], arms={arm: list(arms[arm]) for arm in arms})
    row = claims_table(PAPER, errors_of_run(table, run)).set_index("number").loc["8"]
    assert (row["ours_ci_low"], row["verdict"]) == (pytest.approx(50), verdict)


def test_corruptions_count_by_the_change_of_the_mean_error():
    records = []
    for (name, severity), plain, design in [(("none", 0), 4, 2), (("jpeg", 1), 6, 2.5), (("fog", 1), 90, 2)]:
        means = {("psmnet", "none"): plain, ("psmnet_deform25_patchmatch", "none"): design}
        records.append(errors(means, size="", epsilon=0, seeds=[None]).assign(corruption=name, severity=severity))
    table = image_errors(errors(ATTACKED), pd.concat(records), [], {("jpeg", 1): "corruption jpeg"})
    networks = ["psmnet", "psmnet_deform25_patchmatch"]
    row = claims(table, networks=networks, released=networks).loc["6"]
    assert (row["ours"], row["comparisons"]) == (pytest.approx(50), 1)
    assert row["reason"].endswith("for the released weights only; with 1 of the paper's 9 corruptions")


def test_a_configuration_tells_trainings_arms_and_sequences():
    def described(*overlays, **more):
        return claimed_run(
            planned(merged([CLAIMS, *(f"config/overlays/claims/{name}.yaml" for name in overlays)], **more))
        )

    tuned = described("finetuning")["tuned"]
    assert [entry["original"] for entry in tuned.values()] == 3 * ["anynet"] + 3 * ["rtstereonet"]
    seen_sups = [tuned["anynet_on_sups"][key] for key in ("sources", "sizes", "epsilons", "seeds")]
    assert seen_sups == [["anynet"], ["tile64"], [0.02, 0.01, 0.005, 0.002], [0, 1, 2]]
    assert described("design", "design_psmnet")["arms"] == {"plain": ["plain0"], "deformable": ["learned0"]}
    run = described("transfer", sups={"validation": {"dataset": "kitti_raw", "split": "train"}})
    assert (run["seen"], run["sequences"]) == (["kitti2015", "kitti_raw"], ["driving_stereo"])
    assert described(evaluation={"datasets": {"kitti2015": {"split": "train"}}})["fitted"]["anynet"] == ["kitti2015"]
    assert "anynet" not in described(sups={"sources": {"anynet": {"stripes": 400}}})["sources"]
