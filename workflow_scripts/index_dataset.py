"""Write the manifest that lists the stereo pairs in one split of a dataset on disk."""

from contextlib import nullcontext

from supcore.data.damage import doubt_damaged_files
from supcore.data.dataset import stored_pair
from supcore.data.manifest import StereoSample, write_manifest
from supcore.data.plausibility import check_pairs, doubt_depth_of_split, doubt_gray_levels, views_of
from supcore.data.sequences import are_frames_of_a_video
from supcore.networks.guard.drifted_pairs import accepting_drift
from supcore.plan.configured_files import listed_pairs
from supcore.workflow.jobs.job import job

with job(snakemake) as running:
    params = snakemake.params
    root = params.entry["root"]
    pairs = listed_pairs(params.entry, snakemake.wildcards.split, params.layout_options)

    # Run the plausibility checks. Their warnings are repeated by evaluations and shown in tables.
    samples = [StereoSample(**row) for row in pairs.rows]
    doubt_damaged_files(samples)
    doubt_gray_levels(samples)  # check all pairs here, since later jobs may read them from a cache
    doubt_depth_of_split(samples, pairs.recording)
    with accepting_drift(tuple(params.realigned_at)) if params.realigned_at else nullcontext():
        check_pairs(samples, stored_pair)

    # Tables print no confidence intervals for the frames of a video.
    if samples and are_frames_of_a_video(len(samples), lambda index: views_of(samples[index])[0][0], samples[0].left):
        running.settings["is_sequence"] = True

    write_manifest(snakemake.output.manifest, pairs.rows)

    for warning in pairs.warnings:
        running.log.warning("warning: %s: %s", root, warning)
    running.log.info("%d pairs below %s, %d of them in the split", pairs.found, root, len(pairs.rows))
    running.settings["pairs"] = {
        "found": pairs.found,
        "expected": pairs.expected,
        "excluded": pairs.excluded,
        "in_split": len(pairs.rows),
    }
