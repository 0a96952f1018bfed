"""Stage versions, which are part of the fingerprint of every result and checkpoint.

If a code change alters the results of a stage, increase the stage's version. Its jobs then rerun, along with all jobs
that depend on them. Keep the version for changes that preserve the results, such as speedups.
``tests/unit/workflow/test_stage_versions.py`` fails if results change without a new version.
"""

VERSIONS = {
    "images": 1,  # rendered scenes; how pairs are read, resized and cropped
    "networks": 1,  # predictions and gradients
    "training": 1,
    "attack": 1,
    "evaluation": 1,  # errors of every image
    "studies": 1,  # per-image attacks, corruptions and other conditions
    "overlap": 1,  # the overlap table, which is the only table that reads images
    "tables": 11,
    "figures": 11,  # figures and HTML pages
    "benchmark": 1,  # the benchmark's steps, within one protocol version
    "rows": 2,  # the steps and checks included in a benchmark result; finished steps remain valid
    # How networks from outside the library are run. Only results of such networks depend on these three.
    "modules": 1,  # networks defined in user code
    "onnx": 1,
    "zoo": 3,  # the package stereo-matching
}


def versions_of(*stages: str) -> list[str]:
    """Return the ``versions`` entry of a job that depends on these stages, such as ``["images 1", "attack 1"]``."""
    return [f"{stage} {VERSIONS[stage]}" for stage in stages]
