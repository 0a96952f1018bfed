"""Published numbers and claims beside ours: none lost, none invented, verdicts at the stated tolerance."""

import shutil
from dataclasses import replace
from pathlib import Path

import numpy as np
import pandas as pd
import pytest

from supcore.errors import SupError
from supcore.evaluation.columns import PaperCell
from supcore.evaluation.published.paper_frames import are_paper_frames
from supcore.reporting.reproduction.claims import claims_table, errors_by_design, paper_errors
from supcore.reporting.reproduction.comparison import IMAGE_SIZE, compare
from supcore.reporting.reproduction.missing_numbers import cell_beginnings, missing_reason
from supcore.reporting.reproduction.published import load_published
from supcore.studies import make_study
from tests.unit.studies.rows import finetuning_transfer, frame, row

PUBLISHED = Path(__file__).parents[4] / "resources/published"


def test_published_tables_that_contradict_each_other_or_are_missing_are_refused(tmp_path):
    """The stored tables are read without an error. So the plots of the paper and its README agree."""
    folder = shutil.copytree(PUBLISHED, tmp_path / "published")
    runs = folder / "readme_runs.csv"
    runs.write_text(runs.read_text().replace("87.7183", "88.7183"))
    with pytest.raises(SupError, match=r"87\.7183.*88\.7183"):
        load_published(folder)
    with pytest.raises(SupError, match=r"line_plots\.csv"):
        load_published(tmp_path)


CLEAN = {"source": "none", "size": "", "epsilon": 0.0, "seed": pd.NA}


def transfer(**changes):
    """One row of a transfer table: AANet under its own SUP on KITTI 2015, D1 50 and EPE 5."""
    return row("aanet", "aanet", 50.0, half=5.0) | changes


def numbers(study, *rows):
    """What a study's table says about published numbers."""
    return make_study(study, {}).numbers(pd.DataFrame(rows))


# The authors' own SUPs on the paper's frames, so that nothing is left to chance.
AS_PUBLISHED = {"same_frames": ["kitti2015"], "released": ["aanet", "psmnet"]}


def compared(published, *measured, **options):
    """Rows of the comparison that were measured."""
    table = compare(published, measured, **AS_PUBLISHED | options)
    return table[table["ours"].notna()]


def test_our_error_is_beside_every_place_where_the_paper_has_that_number(published):
    ours = compared(published, numbers("transfer", transfer(), transfer(reference="clean")))
    found = ours.set_index(["origin", "reference", "metric"])
    assert found[["published", "published_std"]].T.to_dict("list") == {
        **{(plot, "ground_truth", "d1"): [48.4298, 16.8842] for plot in ("P04", "P07", "P17", "P21", "README")},
        ("README", "ground_truth", "epe"): [11.5661, 4.7053],
        ("README", "clean", "d1"): [54.6897, 17.6426],
        ("README", "clean", "epe"): [15.2199, 6.0153],
    }
    expected = {"d1": [50.0, 45.0, 55.0, 40], "epe": [5.0, 4.5, 5.5, 40]}
    for line in ours.to_dict("records"):
        measured = [line[name] for name in ("ours", "ours_ci_low", "ours_ci_high", "n_images")]
        assert measured == expected[line["metric"]]
        assert line["difference"] == pytest.approx(line["ours"] - line["published"])


VERDICTS = [
    # Within a tenth: 48.4298 and 87.7183 %.
    ({"d1_mean": 53.27}, "agrees"),
    ({"target": "psmnet", "source": "psmnet", "d1_mean": 96.50}, "differs"),
    # At 0.002 the published error exceeds the clean one by less than the tolerance: doing nothing would agree.
    ({"epsilon": 0.002, "d1_mean": 1.4687}, "undecided"),
    ({"epsilon": 0.01, "d1_mean": 1.4687}, "differs"),
]


def test_verdicts_change_at_the_tolerance(published):
    """All in one comparison; the lower end of the interval tells the rows apart."""
    rows = [transfer(**changes, d1_ci_low=n) for n, (changes, _) in enumerate(VERDICTS)]
    found = compared(published, numbers("transfer", *rows))
    for number, (changes, verdict) in enumerate(VERDICTS):
        same = found[(found["ours_ci_low"] == number) & (found["metric"] == "d1")]
        assert set(same["verdict"]) == {verdict}, changes
        reasons = {"undecided": "the published effect is smaller than the tolerance"}
        assert set(same["reason"]) == {reasons.get(verdict, "")}, changes


def test_a_distilled_network_agrees_with_no_published_number(published):
    places = (("psmnet", "psmnet"), ("psmnet", "aanet"), ("aanet", "psmnet"))
    rows = [transfer(target=target, source=source) for target, source in places]
    table = compared(published, numbers("transfer", *rows), distilled=["aanet"])
    refused = table[table["verdict"] == "not comparable"]
    assert set(zip(refused["target"], refused["source"], strict=True)) == set(places[1:])


def test_a_fine_tuning_with_another_method_gets_no_verdict_on_the_paper_s_fine_tuning(published):
    """PSMNet was fine-tuned against stripes, AANet against SUPs."""
    rows = []
    for condition in ("finetuned_original", "finetuned_new"):
        for target, source in (("psmnet", "psmnet"), ("psmnet", "aanet"), ("aanet", "psmnet"), ("aanet", "aanet")):
            rows.append(transfer(condition=condition, target=target, source=source))
    original = numbers("transfer", transfer(target="psmnet", source="psmnet"))
    found = compared(published, numbers("finetuning", *rows), original, finetuned_otherwise=["psmnet"])

    refused = found[found["verdict"] == "not comparable"]
    assert set(refused["reason"]) == {"not comparable: fine-tuned with another method than the paper's"}
    assert set(zip(refused["condition"], refused["target"], refused["source"], strict=True)) == {
        ("finetuned_original", "psmnet", "psmnet"),
        ("finetuned_original", "psmnet", "aanet"),
        ("finetuned_new", "psmnet", "psmnet"),
        ("finetuned_new", "psmnet", "aanet"),
        ("finetuned_new", "aanet", "psmnet"),
    }


def test_an_error_over_few_images_is_not_comparable(published):
    found = compared(published, numbers("transfer", transfer(n_images=9)))
    assert set(found["verdict"]) == {"not comparable"}
    assert set(found["reason"]) == {"not comparable: 9 images, the paper has 40"}


def test_other_frames_than_the_paper_s_make_the_difference_uncertain(published):
    """Variances over 21 and 40 images are (9 / 2.09)² and 11.56² / 39, and t is 1.70 or so."""
    own = transfer(target="psmnet", source="psmnet", n_images=21, d1_mean=88.9, d1_ci_low=79.9, d1_ci_high=97.9)
    rows = numbers("transfer", own, own | {"reference": "clean"}, transfer(n_images=10))
    found = compared(published, rows, non_occluded=["kitti2015"])
    found = found[found["metric"] == "d1"].drop_duplicates(["target", "reference"])
    occluded = "ground truth without occluded pixels, the paper's has them"
    found = found.set_index(["target", "reference"])
    assert found[["verdict", "reason"]].T.to_dict("list") == {
        ("psmnet", "ground_truth"): ["undecided", f"21 images, the paper has 40; {occluded}"],
        ("psmnet", "clean"): ["undecided", "21 images, the paper has 40"],
        ("aanet", "ground_truth"): ["undecided", f"10 images, the paper has 40; {occluded}"],
    }
    row = found.loc["psmnet", "ground_truth"]
    assert row["difference_high"] - row["difference"] == pytest.approx(7.99, abs=0.01)


FRAMES_2015 = [f"kitti/training/image_2/{number:06d}_10.png" for number in range(200)]


@pytest.mark.parametrize(
    ("dataset", "frames", "are_the_paper_s"),
    [
        ("kitti2015", FRAMES_2015[160:], True),
        ("kitti2015", FRAMES_2015[:40], False),
        ("kitti2015", FRAMES_2015[161:], False),
        ("kitti2015", FRAMES_2015[159:], False),
        ("kitti2015", FRAMES_2015[160:199] * 2, False),
        ("kitti2012", FRAMES_2015[160:194], True),
        ("kitti2012", FRAMES_2015[161:195], False),
        ("street", FRAMES_2015[160:], False),
    ],
)
def test_the_paper_s_frames_are_known_by_their_names(dataset, frames, are_the_paper_s):
    assert are_paper_frames(dataset, frames) == are_the_paper_s


def test_the_paper_s_frames_of_flyingthings3d_are_the_whole_test_set():
    frames = [f"frames_finalpass/TEST/{'ABC'[n % 3]}/{n // 10:04d}/left/{n % 10:04d}.png" for n in range(4370)]
    assert are_paper_frames("flyingthings3d", frames)
    assert not are_paper_frames("flyingthings3d", frames[1:])
    assert not are_paper_frames("flyingthings3d", [frame.replace("TEST", "TRAIN") for frame in frames])


def test_as_many_frames_as_the_paper_s_may_be_others(published):
    """Over other frames, the mean is uncertain. So a difference of 4.8 points may be within the tolerance or beyond."""
    found = compared(published, numbers("transfer", transfer(d1_mean=53.2)), same_frames=[])
    found = found[found["metric"] == "d1"]
    assert set(found["verdict"]) == {"undecided"}
    assert set(found["reason"]) == {"other frames than the paper's"}


@pytest.mark.parametrize(
    ("seeds", "expected"),
    [(1, {"undecided: one SUP": 100}), (3, {"undecided": 90, "agrees": 5, "differs": 5})],
)
def test_sups_of_several_seeds_decide_and_a_single_one_does_not(published, seeds, expected):
    """A difference as large as the tolerance is neither the same nor another result: each may be said in 5 %.

    The paper has 5 % D1 and we have 6 %, on average over all SUPs, which differ by 0.3 points. The tolerance is one.
    """
    generator = np.random.default_rng(0)
    networks = [f"network{number}" for number in range(1000)]
    cells = pd.DataFrame({"dataset": "kitti2015", "target": networks, "source": networks, "size": "tile64"})
    cells = cells.assign(epsilon=0.02, condition="", metric="d1")

    plots = cells.assign(plot_id="P01", mean=generator.normal(5, 0.3, 1000), std=10.0)
    others = ("readme_runs", "readme_classwise", "sampling_efficiency", "corruptions")
    nothing = {name: getattr(published, name).iloc[:0] for name in others}
    errors = generator.normal(6, 0.3, (1000, seeds))
    spread = pd.DataFrame(errors).std(axis=1)
    ours = cells.assign(reference="ground_truth", ours=errors.mean(axis=1), seed_std=spread, n_seeds=seeds)
    ours = ours.assign(ours_ci_low=4.0, ours_ci_high=8.0, n_images=40)

    found = compared(replace(published, line_plots=plots, **nothing), ours)
    verdicts = found["verdict"].value_counts(normalize=True) * 100
    assert verdicts.to_dict() == pytest.approx(expected, abs=2)


def test_another_mode_or_image_size_is_not_comparable(published):
    found = compared(published, numbers("transfer", transfer(d1_mean=48.4)), as_published=False)
    assert set(found["verdict"]) == {"not comparable"}
    assert set(found["reason"]) == {"not comparable: another mode or image size than the paper's"}
    assert IMAGE_SIZE == (256, 640)


CHANGES = {  # of D1 in percent, within five points or a tenth of the published change
    ("psmnet", "gaussian"): (31.5302, "agrees"),  # 26.5302
    ("psmnet_deform25_patchmatch", "contrast"): (4.9174, "differs"),  # 9.9175
    ("psmnet", "shot_noise"): (55.167, "agrees"),  # 50.1519
    ("psmnet", "jpeg"): (4.0, "undecided"),  # 3.96: less than five points
}


def test_changes_under_corruptions_agree_within_five_points_or_a_tenth(published):
    rows = [
        transfer(**CLEAN, target=target, corruption=name, severity=1, epe_change=0.0, d1_change=change)
        for (target, name), (change, _) in CHANGES.items()
    ]
    found = compared(published, numbers("corruptions", *rows))
    verdicts = found[found["metric"] == "percent_change"].set_index("ours")["verdict"]
    assert verdicts.to_dict() == dict(CHANGES.values())


def test_an_effect_is_counted_from_what_the_error_is_without_the_attack(published):
    """Without an attack, the error against the clean prediction is 0, and AANet's against ground truth is 1.4687 %."""
    runs, samples = published.readme_runs, published.sampling_efficiency
    published = replace(
        published, readme_runs=runs.assign(clean_d1_mean=1.2), sampling_efficiency=samples.assign(d1_mean=2.4)
    )
    against_clean = numbers("transfer", transfer(reference="clean", d1_mean=1.2))
    few = numbers("sampling_efficiency", transfer(samples=10000, d1_mean=2.4))
    found = compared(published, against_clean, few)
    verdicts = found[found["metric"] == "d1"].set_index("origin")["verdict"]
    assert verdicts.to_dict() == {"README": "agrees", "sampling efficiency": "undecided"}


def test_two_tables_with_the_same_measurement_are_refused(published):
    with pytest.raises(pd.errors.MergeError):
        compare(published, [numbers("transfer", transfer())] * 2)


@pytest.mark.parametrize(("clean", "verdict"), [(1.334, "not comparable"), (1.4687, "agrees")])
def test_fgsm_is_compared_with_the_paper_s_per_image_attack_if_the_clean_errors_agree(published, clean, verdict):
    """The clean error of AANet is 1.334 % in that series and 1.4687 % in the other plots, so it was measured elsewhere.

    An attack on every single image is no SUP, so one seed is enough.
    """
    plots = published.line_plots
    own = (plots["condition"] == "per_image") & (plots["source"] == "none") & (plots["target"] == "aanet")
    published = replace(published, line_plots=plots.assign(mean=plots["mean"].mask(own, clean)))
    attacks = [transfer(attack=a, size="full", d1_mean=d) for a, d in (("ifgsm", 9.0), ("fgsm", 40.0))]
    found = compared(published, numbers("per_image", *attacks), released=[])
    assert found[["origin", "published", "ours", "verdict"]].to_numpy().tolist() == [["P07", 42.0942, 40.0, verdict]]
    assert found["reason"].str.startswith("not comparable: the paper's series has clean").all() == (clean == 1.334)


def test_fine_tuning_samples_and_classes_are_compared_with_their_published_numbers(published):
    states = (("before", 50.0), ("finetuned_original", 4.0), ("finetuned_new", 25.0))
    tuned = [transfer(condition=condition, d1_mean=d1) for condition, d1 in states]
    road = {"class_id": 0, "class": "road", "reference": "clean", "dataset": "kitti2015_classes"}
    found = compared(
        published,
        numbers("finetuning", *tuned),
        numbers("sampling_efficiency", transfer(samples=10000)),
        numbers("classes", transfer(**road), transfer(**road, source="psmnet")),
    )
    assert set(found[["condition", "published", "ours"]].itertuples(index=False, name=None)) == {
        ("finetuned_original", 3.6208, 4.0),
        ("finetuned_new", 25.539, 25.0),
        ("10000 training samples", 47.3633, 50.0),
        ("class road", 15.5129, 50.0),
        ("class road", 2.9016, 5.0),
    }
    reasons = found.loc[found["condition"] == "class road", "reason"]
    assert set(reasons) == {"not comparable: the paper does not say which SUP it is"}


def test_corruptions_are_compared_with_the_published_change_and_the_readme_s_run(published):
    """The published change is that of D1, and the blur that of its code, with sigma 1. Real frames show both."""
    clean = transfer(**CLEAN, target="psmnet", epe_change=9.0)
    rows = []
    for name, severities in (("gaussian", (1, 2, 3)), ("shot_noise", (1, 2))):
        for severity in severities:
            rows.append(clean | {"corruption": name, "severity": severity, "d1_change": 20.0 + severity})
    # The paper has no number for corrupted images under a SUP.
    rows.append(transfer(corruption="gaussian", severity=1, d1_change=9.0, epe_change=9.0))
    assert set(numbers("corruptions", *rows)["source"]) == {"none"}
    found = compared(published, numbers("corruptions", *rows))
    change = found["metric"] == "percent_change"
    assert set(found.loc[change, ["condition", "published", "ours"]].itertuples(index=False, name=None)) == {
        ("corruption gaussian_blur", 26.53022774, 21.0),
        ("corruption shot_noise", 50.1519041, 21.0),
    }
    assert found.loc[~change, ["origin", "published"]].to_numpy().tolist() == [["README", 6.7159], ["README", 1.9279]]


ASKED = [
    PaperCell("", "kitti2015", "psmnet"),
    PaperCell("", "kitti2015", "psmnet", "aanet", "tile64", "0.02"),
    PaperCell("corruption jpeg", "kitti2015", "psmnet"),
    PaperCell("class road", "kitti2015_classes", "aanet", "", "", ""),
]
REASONS = {
    PaperCell("", "kitti2015", "aanet"): "not asked for here: AANet on KITTI 2015",
    PaperCell("", "kitti2015", "psmnet", "aanet", "tile16", "0.02"): "not in the grid here: tile16 SUPs of AANet",
    PaperCell("", "kitti2015", "psmnet", "aanet", "tile64", "0.002"): "not in the grid here: tile64 SUPs of AANet with",
    PaperCell("finetuned_new", "kitti2015", "psmnet"): "not asked for here: set studies.finetuning",
    PaperCell("corruption jpeg", "kitti2015", "aanet"): "not asked for here: AANet on KITTI 2015 (corruption jpeg)",
    PaperCell("", "kitti2015", "aanet_without_deform"): "neither the weights nor the definition of this network",
    PaperCell("per_image", "kitti2015", "psmnet"): "not comparable: the predecessor measured its clean images in",
    ASKED[1]: "asked for, but not in the table",
    ASKED[3]: "asked for, but not in the table",  # a class that no image shows, say
}


@pytest.mark.parametrize("cell", REASONS)
def test_the_reason_names_the_first_thing_that_the_configuration_lacks(cell):
    epsilon = 3 * float(cell.epsilon or "nan") / 3  # with the rounding errors of a computed number
    row = cell._asdict() | {"epsilon": epsilon}
    assert missing_reason(row, cell_beginnings(ASKED)).startswith(REASONS[cell])


# The places of the claims in the table of claims.
ONE, ARCHITECTURES, DATASETS, TILES, DESIGN, CORRUPTIONS, TUNED, TUNED_ANEW = range(8)
ARCHITECTURE = {"psmnet": "psmnet", "psmnet_again": "psmnet", "aanet": "aanet"}
TWO_NETWORKS = "for PSMNet and AANet only; for SUPs of PSMNet and AANet only"
SEEN = ["street", "kitti2015"]
VALUES = ["published", "ours", "ours_ci_low", "ours_ci_high", "comparisons"]


def claims(published, networks=ARCHITECTURE, miniatures=None, **tables):
    """The claims of a run with these tables of studies, whose SUPs were made from the data sets ``SEEN``."""
    measured = [make_study(name, {}).numbers(table) for name, table in tables.items()]
    sources = {name: name for name in networks}
    ours = errors_by_design(measured, networks=networks, sources=sources, seen=SEEN, miniatures=miniatures)
    return claims_table(paper_errors(published), ours)


def run(dataset, own=50.0, other=20.0, **labels):
    """Three networks under noise and each other's SUPs; two are of one architecture, so their 99 % is no transfer."""
    rows = []
    for target, architecture in ARCHITECTURE.items():
        rows += [row(target, dataset=dataset, **labels), row(target, "noise", 3.0, dataset=dataset, **labels)]
        for source in ARCHITECTURE:
            if source == target:
                d1 = own
            elif ARCHITECTURE[source] == architecture:
                d1 = 99.0
            else:
                d1 = other
            rows.append(row(target, source, d1, dataset=dataset, **labels))
    return frame(rows)


def test_the_paper_s_own_numbers_give_what_it_claims(published):
    """The paper's text says 63 and 70 %."""
    table = claims(published)
    assert table["published"].round(1).tolist() == pytest.approx(
        [55.4, 39.2, 49.6, 9.4, 63.6, 69.9, 94.6, 40.2, (40.6 + 25.2 + 10.8) / 3, np.nan], abs=0.05, nan_ok=True
    )
    assert set(table["verdict"]) == {"not measured"}
    assert table.loc[CORRUPTIONS, "reason"].startswith("needs studies.corruptions with the networks psmnet and")


def test_claims_measure_by_how_much_sups_do_more_than_noise(published):
    """The numbers are means over architectures. Errors are known to ± 1, their difference to ± 1.41."""
    table = claims(published, transfer=pd.concat([run("street"), run("things", own=30.0, other=10.0)]))
    found = table[VALUES[1:]].astype(float).round(2)
    assert found.loc[ONE].tolist() == [47.0, 45.59, 48.41, 2]
    assert found.loc[ARCHITECTURES].tolist() == [17.0, 15.59, 18.41, 2]
    assert found.loc[DATASETS].tolist() == [27.0, 25.59, 28.41, 2]


@pytest.mark.parametrize(
    ("other", "images", "verdict", "reason"),
    [
        (4.5, 10, "seen", f"less than half of the paper's effect; {TWO_NETWORKS}"),
        (4.3, 10, "inconclusive", TWO_NETWORKS),
        (1.5, 10, "not seen", TWO_NETWORKS),
        (20.0, 9, "not tested", "fewer than 10 images"),
    ],
)
def test_a_claim_is_seen_where_its_whole_interval_lies_above_0(published, other, images, verdict, reason):
    table = claims(published, transfer=run("street", other=other, n_images=images))
    assert table.loc[ARCHITECTURES, ["verdict", "reason"]].tolist() == [verdict, reason]


def test_claims_leave_out_data_sets_of_few_images_unless_there_are_no_others(published):
    few = run("things", own=90.0, n_images=9)
    assert claims(published, transfer=pd.concat([run("street"), few])).loc[ONE, "ours"] == 47
    assert claims(published, transfer=few).loc[ONE, "ours"] == 87


SHALLOW = {"base_channels": 8, "block_counts": [1, 2, 1, 1]}
NARROW = {"base_channels": 8}


def test_miniatures_test_no_claim_and_count_only_where_there_is_nothing_else(published):
    """The miniature has 90 % under its own SUP. It is neither averaged with the published PSMNet nor a source."""
    table = run("street")
    table.loc[(table["target"] == "psmnet_again") & (table["source"] == "psmnet_again"), "d1_mean"] = 90.0
    table.loc[(table["target"] == "aanet") & (table["source"] == "psmnet_again"), "d1_mean"] = 80.0
    miniature = {"architecture": "psmnet", "options": SHALLOW}
    mixed = claims(published, miniatures={"psmnet_again": miniature}, transfer=table)
    assert mixed.loc[[ONE, ARCHITECTURES], ["ours", "verdict"]].to_numpy().tolist() == [[47, "seen"], [17, "seen"]]

    alone = claims(published, {"psmnet_again": "psmnet"}, {"psmnet_again": miniature}, transfer=table)
    assert alone.loc[ONE, ["ours", "verdict"]].tolist() == [87, "not tested"]
    assert alone.loc[ONE, "reason"].startswith("miniatures")


@pytest.mark.parametrize(
    ("plain", "design", "verdict"),
    [({}, {}, "seen"), (NARROW, NARROW, "not tested"), (SHALLOW, SHALLOW, "not tested"), ({}, NARROW, "not tested")],
)
def test_the_design_is_tested_by_the_published_networks_alone(published, plain, design, verdict):
    options = {"psmnet": plain, "psmnet_deform25_patchmatch": design}
    miniatures = {name: {"architecture": name, "options": options[name]} for name in options}
    rows = []
    for name, d1 in zip(options, (80.0, 20.0), strict=True):
        rows += [row(name, "noise", dataset="street"), row(name, name, d1, dataset="street")]
    table = claims(published, {name: name for name in options}, miniatures, transfer=frame(rows))
    assert table.loc[DESIGN, ["ours", "verdict"]].tolist() == [75, verdict]
    assert ("config/paper.yaml" in table.loc[DESIGN, "reason"]) == (verdict == "not tested")
    assert table.loc[ONE, "verdict"] == ("not tested" if plain else "seen")


def test_claims_compare_only_what_paper_and_run_both_measured(published):
    """The only such error here is that of PSMNet on KITTI 2015."""
    rows = [row("psmnet"), row("psmnet", "noise"), row("psmnet", "psmnet", 85.0)]
    table = claims(published, transfer=pd.concat([frame(rows), run("street")]))
    assert table.loc[ONE, VALUES].tolist() == pytest.approx([87.7183 - 4.2461, 83, 83 - 2**0.5, 83 + 2**0.5, 1])


def test_claims_compare_fine_tuned_networks_with_those_before_fine_tuning(published):
    """Before fine-tuning, D1 is 40 %. After it, D1 is 4 % under the same SUP and 20 % under a new one."""
    transfer = finetuning_transfer()
    study = make_study("finetuning", {"finetuned": {"aanet": "tuned"}})
    tuned = study.table([], {"transfer": transfer}, published, 0)
    table = claims(published, {"aanet": "aanet"}, transfer=transfer, finetuning=tuned)
    assert table.loc[[TUNED, TUNED_ANEW], "ours"].tolist() == [90, 50]
