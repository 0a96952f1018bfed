"""Find evaluated frames that were also used to optimize or select SUPs, or to train networks."""

from collections import defaultdict

import pandas as pd

from supcore.data.manifest import read_manifest
from supcore.data.overlap import COLUMNS, overlap_row, stated_overlap
from supcore.utils.files import atomic_path
from supcore.utils.validation.plausibility import FailedCheck, report_failed_checks
from supcore.workflow.jobs.job import job
from supcore.workflow.jobs.overlaps import compared_pairs
from supcore.workflow.planning.overlap import FOR_OTHER_SPLITS, OWN_ATTACKS


def read_manifests(names, paths):
    """Read several manifests, and return their stereo pairs by name."""
    return {name: read_manifest(path) for name, path in zip(names, paths, strict=True)}


def recorded_overlaps(sources, files, reported):
    """Return an overlap row per split and source, using the hashes of the optimization pairs in the SUP headers."""
    # Imported here because both modules load PyTorch, which the rest of this job does not need.
    from supcore.evaluation.pair_hashes import pair_hash, recorded_hashes
    from supcore.utils.files.tensors import is_safetensors, read_tensors

    hashes_by_source = defaultdict(set)
    for source, file in zip(sources, files, strict=True):
        header = read_tensors(file)[1] if is_safetensors(file) else {}
        for seen_hash in recorded_hashes(header):
            hashes_by_source[source].add(seen_hash)
    if not hashes_by_source:
        return []

    rows = []
    for name, samples in reported.items():
        hash_of = {sample.left: pair_hash(sample) for sample in samples}
        for source, hashes in hashes_by_source.items():
            shared = [sample.left for sample in samples if hash_of[sample.left] in hashes]
            role = f"optimizing released SUPs ({source})"
            rows.append(overlap_row(role, name, samples, shared, "hashes in the file of the SUP"))
    return rows


def fallback_overlap(role, name, samples, hashes):
    """Return the overlap row of a guard's fallback, using the hashes of its training pairs."""
    from supcore.evaluation.pair_hashes import pair_hash

    shared = [sample.left for sample in samples if pair_hash(sample) in hashes]
    return overlap_row(role, name, samples, shared, "hashes in the file of the fallback")


with job(snakemake) as running:
    params = snakemake.params

    # Read the pairs for each role (such as optimizing SUPs), and the evaluated pairs of each dataset.
    used = read_manifests(params.roles, snakemake.input.roles)
    reported = read_manifests(params.reported, snakemake.input.reported)

    # Find the frames in both groups. Then add the frames that authors report using for pretrained weights and SUPs.
    rows = compared_pairs(snakemake, running, used, reported)
    rows = [row for row in rows if row["role"] != f"{FOR_OTHER_SPLITS} ({row['reported']})"]
    for role, name, frames in params.stated:
        find = stated_overlap if isinstance(frames, str) else fallback_overlap
        rows.append(find(role, name, reported[name], frames))
    if params.sources:
        rows += recorded_overlaps(params.sources, snakemake.input.sups, reported)

    # A SUP must not be tested on its own pairs, unless the run repeats the paper's setup, which has such an overlap.
    for row in rows:
        if not row["shared"]:
            continue
        finding = f"{row['shared']} frames of {row['reported']} are also used for {row['role']}"
        is_of_sup = row["role"].startswith(("optimizing SUPs (", "optimizing released SUPs ("))
        if row["role"].startswith(OWN_ATTACKS) or (is_of_sup and snakemake.config["mode"] != "as_published"):
            report_failed_checks(FailedCheck(f"{finding}; remove them from one of the splits", is_strong=True))
        else:
            running.log.warning("warning: %s", finding)

    table = pd.DataFrame(rows, columns=COLUMNS).astype({"shared": "Int64", "share": float})
    table["examples"] = [" ".join(row["examples"]) for row in rows]
    with atomic_path(snakemake.output.table) as temporary:
        table.to_csv(temporary, index=False, float_format="%.6f", lineterminator="\n")
