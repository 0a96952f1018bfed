"""The versions of the code, by which rules and kept errors know whether a result is stale.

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
    "tables": 7,
    "figures": 7,  # pages, too
}
# The same for supcore/networks/packaged/stereo_matching.py, which only the networks of that package depend on.
ZOO_VERSION = 3
