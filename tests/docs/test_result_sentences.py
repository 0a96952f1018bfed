"""What the pages conclude holds in the stored tables, however it is worded."""

import numpy as np
import pandas as pd
import pytest
from scipy import stats

from docs.extensions import claim_table, paper_tables, stripe_tables
from docs.extensions.stored_runs import EXPERIMENTS, REPOSITORY, RUNS, STORED, plan_of
from supcore.reporting.reproduction.published import KEY
from supcore.utils.files.tensors import read_tensors
from supcore.workflow.planning.paper import miniatures


@pytest.mark.promise
def test_the_stored_verdicts_and_contrasts_follow_from_the_stored_errors_of_every_image():
    for path, content in claim_table.files().items():
        assert path.read_text(encoding="utf-8") == content, f"{path}: run `make result-tables`"


def test_the_verdicts_on_the_papers_numbers_follow_from_the_stored_errors_of_every_image():
    of_run = pd.read_csv(STORED / "paper_psmnet/paper_comparison.csv")
    ours = paper_tables.comparison("paper_psmnet")
    assert ours["verdict"].tolist() == of_run["verdict"].fillna("").tolist()
    for column in ("ours", "difference_low", "difference_high"):
        np.testing.assert_allclose(ours[column].astype(float), of_run[column], atol=1e-3)

    counts = ours[ours["ours"].notna()].drop_duplicates(KEY)["verdict"].value_counts()
    page = " ".join((REPOSITORY / "docs/explanation/results.md").read_text(encoding="utf-8").split())
    assert f"measured {counts.sum()} of the paper's {len(ours.drop_duplicates(KEY))} numbers" in page
    assert f"{counts['agrees']} agree, {counts['differs']} differ, and {counts['undecided']} are" in page


def test_the_interval_of_the_claim_on_transfer_is_the_one_that_the_manual_describes():
    """Without the library: each network is left out as a source and as a target, then each seed, then each image."""
    errors = pd.read_csv(STORED / "claims/transfer/image_errors.csv").query("dataset == 'kitti2015'")
    noise = errors.query("source == 'noise'")[["target", "seed", "image", "d1"]]
    pairs = errors.query("source != target and source not in ('none', 'noise')").merge(noise, on=list(noise)[:3])
    rise = pairs["d1_x"] - pairs["d1_y"]
    kept = [[(pairs["source"] != name) & (pairs["target"] != name) for name in set(pairs["target"])]]
    kept += [[pairs["image"] != image for image in set(pairs["image"])]]
    for source in set(pairs["source"]):
        # The other seeds of this source stand in for the one that is left out.
        is_own = pairs["source"] == source
        kept += [[1 + is_own * (0.5 - 1.5 * (pairs["seed"] == seed)) for seed in range(3)]]
    freedom = np.array([len(weights) - 1 for weights in kept])
    variances = freedom * [np.var([np.average(rise, weights=each) for each in weights]) for weights in kept]
    low, high = stats.t.interval(
        0.95, variances.sum() ** 2 / (variances**2 / freedom).sum(), rise.mean(), variances.sum() ** 0.5
    )
    stored = pd.read_csv(claim_table.FILE).set_index("number").loc["2"]
    assert stored[["ours", "ours_ci_low", "ours_ci_high"]].tolist() == pytest.approx(
        [rise.mean(), low, high], abs=0.006
    )


def test_the_claim_on_sizes_compares_the_papers_tile_with_the_whole_image():
    errors = pd.read_csv(STORED / "claims/tiles_eps0.02/transfer.csv").query("reference == 'ground_truth'")
    on_other_data = errors[errors["source"].isin(errors["target"]) & (errors["dataset"] != "kitti2015")]
    means = on_other_data.groupby("size")["d1_mean"].mean()
    ours = claim_table.claims().set_index("number").loc["4", "ours"]
    assert ours == pytest.approx(means["tile64"] - means["full"], abs=0.01)


def test_the_papers_table_is_stored_at_all_four_epsilons():
    networks = ["psmnet", "aanet_distilled", "deeppruner_distilled", "design_distilled"]
    stored = pd.read_csv(STORED / "distilled/transfer.csv").query("dataset == 'kitti2015' and n_images == 25")
    cells = stored[stored["source"].isin(networks) & stored["target"].isin(networks)]
    assert cells.groupby(["source", "target", "epsilon"]).ngroups == 4 * 4 * 4


def test_the_narrow_designs_differ_from_the_published_ones_only_in_their_width():
    plan = plan_of("robust_design.yaml", "overlays/robust_design/full_depth.yaml")
    assert [list(miniatures(plan)[network]["options"]) for network in plan.networks] == 9 * [["base_channels"]]


def test_every_experiment_makes_files_that_are_stored():
    made = [STORED / name / file.rpartition("/")[2] for name in RUNS for file in EXPERIMENTS[name]["makes"]]
    tables = [file for file in made if file.suffix not in (".png", ".html")]
    elsewhere = {str(file.parent.relative_to(STORED)) for file in tables if not file.is_file()}
    not_stored = {name for name, entry in EXPERIMENTS.items() if entry["about"].endswith("; not stored")}
    assert elsewhere == {"released/transfer", *not_stored}


OTHER_RESULTS = {
    "compare",
    "worst",
    "guard",
    "defense_kitti",
    "paper_psmnet",
    "paper_psmnet_longer",
    "released_eth3d",
    "claims/step_rule",
}


@pytest.mark.parametrize("folder", sorted(OTHER_RESULTS.union(*claim_table.EVIDENCE.values())))
def test_an_experiment_has_the_networks_and_sups_of_its_stored_table(folder):
    plan = plan_of(*RUNS[folder])
    tables = [STORED / folder / f"{name}.csv" for name in ("transfer", "sampling_efficiency", "image_errors")]
    stored = pd.read_csv(next(table for table in tables if table.exists())).query("target != 'hitnet_int8'")
    networks = {dataset: set(plan.targets(dataset)) for dataset in plan.transfer_datasets}
    assert stored.groupby("dataset")["target"].agg(set).to_dict() == networks
    if "source" in stored:
        key = ["source", "size", "epsilon", "seed"]
        planned_sups = pd.DataFrame(plan.all_sups).astype({"epsilon": float, "seed": int})
        stored_sups = stored.query("source not in ('none', 'noise')")
        assert set(stored_sups.groupby(key).groups) == set(planned_sups.groupby(key).groups)


def test_the_stored_ranking_of_the_guards_has_ranks_only_for_converged_attacks():
    ranking = pd.read_csv(STORED / "guard/ranking.csv").query("metric == 'd1'").set_index("target")
    for source in STORED.glob("guard/run/sups/*_guarded_tall"):
        endings = {read_tensors(file, only_header=True)[1]["convergence"] for file in source.rglob("sup.safetensors")}
        assert pd.notna(ranking["rank"][source.name.removesuffix("_tall")]) == (endings == {"converged"})


def test_the_reported_stripes_have_the_period_that_kitti_raw_has_chosen():
    folder = "claims/horizontal_stripes"
    stored = pd.read_csv(STORED / folder / "transfer.csv").query("dataset == 'kitti2015'")
    assert set(stored["source"]) == {"none", "noise", stripe_tables.chosen(folder)}
