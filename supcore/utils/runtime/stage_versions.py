"""Stage versions, which are part of the fingerprint of every result and checkpoint.

If a code change alters the results of a stage, increase the stage's version. Its jobs then rerun, along with all jobs
that depend on them. Keep the version for changes that preserve the results, such as speedups.
``tests/unit/workflow/test_stage_versions.py`` fails if results change without a new version.
"""

VERSIONS = {
    "images": 1,  # covers scene rendering, and how pairs are read, resized and cropped
    "networks": 1,  # covers the networks' predictions and gradients
    "training": 1,
    "attack": 1,
    "evaluation": 1,  # covers the per-image error metrics
    "studies": 1,  # covers per-image attacks, corruptions and other test conditions
    "rig": 2,  # covers the faults of the right camera, and affects only studies that include them
    "overlap": 1,  # covers the overlap table, which is the only table that reads images
    "tables": 16,
    "figures": 15,  # covers figures and HTML pages
    "benchmark": 1,  # covers how the benchmark's steps are computed, within one protocol version
    "rows": 4,  # covers which steps and checks a benchmark result includes; finished steps remain valid
    # The next three versions cover how third-party networks are run, and affect only the results of such networks.
    "modules": 1,  # covers networks that are defined in user code
    "onnx": 1,
    "zoo": 3,  # covers networks from the package stereo-matching
}


def versions_of(*stages: str) -> list[str]:
    """Return the ``versions`` entry of a job that depends on these stages, such as ``["images 1", "attack 1"]``."""
    return [f"{stage} {VERSIONS[stage]}" for stage in stages]
