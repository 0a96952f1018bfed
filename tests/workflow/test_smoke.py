"""The whole workflow, from nothing to tables and figures, on its smallest configuration."""

import csv
import json
import re
import zipfile

import pytest

from supcore.data.dataset import StereoDataset
from supcore.data.manifest import read_manifest
from supcore.errors import SupError
from supcore.evaluation.pair_hashes import unseen_pairs
from supcore.ops.convolution_kernels import convolution_backend
from supcore.perturbation import StereoPerturbation
from tests.workflow.conftest import SMOKE, forked_snakemake, is_record, supcore

pytestmark = pytest.mark.workflow

COLUMNS = (
    "dataset,target,source,size,epsilon,seed,reference,n_images,d1_mean,d1_std,d1_ci_low,d1_ci_high,"
    "epe_mean,epe_std,epe_ci_low,epe_ci_high,published_d1,published_epe"
)
NETWORKS = {"psmnet", "aanet"}
SUP = "sups/psmnet/demo/tile32_eps0.02/seed0/sup"


def test_every_target_stands_beside_its_controls(smoke):
    text = smoke.read("results/tables/transfer.csv").decode()
    assert text.splitlines()[0] == COLUMNS
    table = list(csv.DictReader(text.splitlines()))
    found = {(r["dataset"], r["target"], r["reference"], r["source"]) for r in table}
    assert found == {
        (dataset, target, reference, source)
        for dataset in ("synthetic_driving", "synthetic_things")
        for target in NETWORKS
        for reference, sources in (("ground_truth", {"none", "noise"}), ("clean", {"noise"}))
        for source in NETWORKS | sources
    }
    for row in table:
        assert int(row["n_images"]) == 3
        for metric in ("d1", "epe"):
            assert float(row[f"{metric}_mean"]) >= 0
            assert row[f"{metric}_ci_low"] == row[f"{metric}_ci_high"] == "", "three images have no interval"


def test_a_run_says_nothing_twice_and_ends_with_the_lines_that_matter(smoke):
    said = smoke.output.read_text().splitlines()
    assert said[0] == "Results go to results"
    headline, *numbers, index, leaderboard, report = said[-8:]
    assert "2 datasets" in headline
    assert len(numbers) == 4
    assert [index, leaderboard, report] == [f"Open results/{name}.html" for name in ("index", "leaderboard", "report")]
    warnings = [line.partition("warning: ")[2] for line in said if "warning: " in line]
    assert len(set(warnings)) == len(warnings)
    assert not any(line.startswith("Adding ") for line in said)


def test_a_run_prints_clean_errors_before_it_attacks_a_network_and_then_the_kept_step(smoke):
    said = smoke.output.read_text()
    for network in NETWORKS:
        clean = re.search(rf" evaluate_clean synthetic_driving {network} demo: clean D1 [\d.]+ %, EPE", said, re.M)
        kept = re.search(rf" train_sup {network} demo tile32 0.02 0: kept step 4 of 4 \(last\), (D1 .*)", said, re.M)
        assert clean.start() < kept.start()
        provenance = json.loads(smoke.read(f"results/sups/{network}/demo/tile32_eps0.02/seed0/sup.json"))
        assert "clean.csv" not in str(provenance["inputs"])


def test_a_run_with_nothing_to_do_leaves_its_report(smoke, tmp_path):
    report = smoke.copy(tmp_path).folder / "results/report.html"
    written = report.stat().st_mtime_ns
    done = forked_snakemake(tmp_path, ["run", "--configfile", str(SMOKE)], main=supcore)
    assert (done.returncode, done.stdout.splitlines()[-1]) == (0, "Open results/report.html")
    assert report.stat().st_mtime_ns == written


def test_provenance_names_inputs_code_and_device(smoke):
    table = json.loads(smoke.read("results/tables/transfer.json"))
    assert table["artifacts"]["table"]["sha256"]
    assert table["versions"]["torch"]
    sup = json.loads(smoke.read(f"results/{SUP}.json"))
    assert sup["inputs"]["weights[0]"]["sha256"]
    assert sup["settings"]["params"]["attack"]["alpha"] == pytest.approx(0.002)
    assert sup["device"]["convolution_backend"] == convolution_backend()
    assert sup["device"]["deform_conv_backend"] is None  # PSMNet never calls the operator
    backend = json.loads(smoke.read(f"results/{SUP.replace('psmnet', 'aanet')}.json"))["device"]["deform_conv_backend"]
    assert backend in ("cpp", "torch")
    records = [file for name, file in table["inputs"].items() if "records[" in name and "/aanet/" in file["path"]]
    assert table["settings"]["deform_conv_backends"] == {backend: len(records)}
    collected = json.loads(smoke.read("results/provenance.json"))
    made = {artifact["path"] for record in collected.values() for artifact in record["artifacts"].values()}
    assert {f"results/figures/{figure.name}" for figure in (smoke.folder / "results/figures").glob("*.png")} <= made


def test_a_sup_knows_the_pairs_that_it_was_made_on(smoke, monkeypatch):
    monkeypatch.chdir(smoke.folder)
    sup = StereoPerturbation.load(f"results/{SUP}.safetensors")
    folder = "results/manifests/synthetic_driving"
    test, train = (StereoDataset(read_manifest(f"{folder}/{split}.csv")) for split in ("test", "train"))
    assert len(unseen_pairs(sup, test)) == len(test)
    with pytest.raises(SupError, match="was optimized on 4 of these 4 pairs"):
        unseen_pairs(sup, train)


def test_a_second_run_does_nothing_and_no_unfinished_work_is_left(smoke):
    assert "Nothing to be done" in smoke.plan("all", "results/bundle.zip").text
    assert not list((smoke.folder / "results/checkpoints").glob("**/*.pt"))
    hidden = [p.name for p in (smoke.folder / "results").rglob(".*") if not is_record(p)]
    assert set(hidden) <= {".snakemake_timestamp"}  # Snakemake's own mark in folders


def test_the_pages_hold_their_pictures_and_say_that_nothing_is_comparable(smoke):
    page, report = (smoke.read(f"results/{name}.html").decode() for name in ("index", "report"))
    assert page.count("data:image/png;base64,") == 6
    assert page.index('<table class="transfer">') < page.index("<img")
    assert "Individual numbers are not comparable." in page
    assert page.index("This run uses miniatures") < page.index("<h2")
    assert "mini PSMNet" in smoke.read("results/tables/transfer.md").decode()
    assert ",not tested," in smoke.read("results/tables/claims.csv").decode()
    assert "transfer_heatmap" in report
    assert "Perturbations" in report


def test_a_run_is_bundled_with_all_that_it_says(smoke):
    with zipfile.ZipFile(smoke.folder / "results/bundle.zip") as archive:
        names = set(archive.namelist())
        assert archive.read("tables/transfer.csv") == smoke.read("results/tables/transfer.csv")
    wanted = {"configuration.yaml", "ro-crate-metadata.json", "index.html", "provenance.json"}
    assert wanted | {"figures/paper_summary.pdf", f"{SUP}.safetensors", f"{SUP}.json"} <= names
    assert not [name for name in names if name.startswith(("data/", "weights/")) and not name.endswith(".json")]
