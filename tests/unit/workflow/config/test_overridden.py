"""A user's setting that a more specific key of an earlier file overrides gets a warning."""

import pytest
import yaml

from supcore.workflow.config.configuration import read_plan
from tests.configurations import REPOSITORY, merged

EVERY_SOURCE = {"sups": {"sources": {"each_network": {"steps": 8}, "each_network_tall": {"steps": 8}}}}


@pytest.mark.parametrize(
    ("files", "warning"),
    [
        ([{"sups": {"epsilon_seeds": {0.02: [0, 1]}}}, {"sups": {"seeds": [2]}}], "at epsilon 0.02, because sups.eps"),
        ([{"sups": {"seeds": [2]}}, {"sups": {"epsilon_seeds": {0.02: [0, 1]}}}], None),
        ([{"sups": {"seeds": [2], "epsilon_seeds": {0.02: [0, 1]}}}], None),
        ([{"sups": {"selection": "last"}}], "has no effect, because the optimizer multistart always keeps"),
        ([{"sups": {"sources": {"each_network": {"alpha": 0.01}}}}], "sups.sources.each_network.alpha in "),
        ([{"sups": {"selection": "last", "sources": {"aanet": {"step_rule": "spectral"}}}}], None),
        (
            [
                {
                    "sups": {
                        "selection": "best",
                        "checkpoint_every": 8,
                        "batch": 2,
                        "second_start": True,
                        "snapshots": [8],
                    }
                }
            ],
            None,
        ),
        ([EVERY_SOURCE, {"sups": {"steps": 4}}], "because sups.sources.each_network.steps in "),
        ([{"datasets": {"kitti2015": {"image_size": [256, 512]}}}, {"image_size": [256, 768]}], "kitti2015.image_size"),
        ([{"networks": {"aanet": {"options": {"align_corners": True}}}}], None),
        (
            [{"networks": {"aanet": {"options": {"align_corners": False}, "weights": {"a": {"registry": "kitti15"}}}}}],
            "because weights.aanet.kitti15 in config/weights.yaml overrides it",
        ),
    ],
)
def test_the_warning_names_the_overriding_key(tmp_path, caplog, files, warning):
    paths = [REPOSITORY / "examples/compare.yaml"]
    for number, content in enumerate(files):
        paths.append(tmp_path / f"{number}.yaml")
        paths[-1].write_text(yaml.safe_dump(content))
    read_plan(merged(paths), paths)
    assert [warning in message for message in caplog.messages] == [True] * bool(warning)
