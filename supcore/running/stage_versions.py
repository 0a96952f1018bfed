"""The versions of the code, which are a part of the fingerprint of every result and checkpoint.

If a change of the code changes the results of a stage, raise its number. Then the jobs of this stage run again, and all
jobs that need their results. For other changes, such as faster code, the numbers stay.
``tests/unit/workflow/test_stage_versions.py`` fails if numbers move and their version does not.
"""

VERSIONS = {
    "images": 1,  # rendered scenes; how pairs are read, resized and cropped
    "networks": 1,  # predictions and gradients
    "training": 1,
    "attack": 1,
    "evaluation": 1,  # errors of every image
    "studies": 1,  # per-image attacks, corruptions and other conditions
    "overlap": 1,  # the one table that needs the images
    "tables": 11,
    "figures": 11,  # pages, too
    "benchmark": 1,  # the steps within one version of its protocol
    "rows": 2,  # which steps and checks a result of the benchmark has. Finished steps stay valid
    # How networks from outside the library are run. Only results of such networks depend on these three.
    "modules": 1,  # users' code
    "onnx": 1,
    "zoo": 3,  # the package stereo-matching
}


def versions_of(*stages: str) -> list[str]:
    """The entry ``versions`` of a job whose result these stages decide, such as ``["images 1", "attack 1"]``."""
    return [f"{stage} {VERSIONS[stage]}" for stage in stages]
