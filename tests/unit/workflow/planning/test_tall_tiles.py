"""Which SUPs and controls a run evaluates if it has tall tiles."""

import pytest

from supcore.errors import SupError
from tests.configurations import merged, planned

LARGER = {
    "datasets": {"large": {"layout": "kitti2015", "root": "x", "image_size": [370, 1224], "splits": {"test": "160:"}}},
    "evaluation": {"datasets": {"large": {"split": "test"}}},
}


def template(**changes):
    return planned(merged(["examples/compare.yaml"], **changes))


def shapes(plan, dataset, network):
    return {(source, size) for source, size, _, _ in plan.perturbations(dataset, network) if size != "tile64"}


def test_the_template_adds_tall_sups_only_to_their_network_and_image_size_and_adds_no_noise():
    plan = template(networks={"aanet": {"target_only": True}}, **LARGER)
    assert shapes(plan, "kitti2015", "psmnet") == {("psmnet_tall", "tall64"), ("psmnet_scene_stripes", "full")}
    assert shapes(plan, "kitti2015", "aanet") == {("aanet_scene_stripes", "full")}
    assert not shapes(plan, "large", "psmnet")


def test_tall_tiles_that_transfer_have_a_noise_control_wherever_they_are_evaluated():
    plan = template(sups={"sources": {"psmnet": {"sizes": ["tile64", "tall32"]}}}, **LARGER)
    assert {("psmnet", "tall32"), ("noise", "tall32")} < shapes(plan, "kitti2015", "aanet")
    assert not shapes(plan, "large", "aanet")


@pytest.mark.parametrize(
    ("changes", "message"),
    [
        ({"sups": {"sources": {"each_network_scene_stripes": {"sizes": ["tile64"]}}}}, r"stripes\.sizes: stripes that"),
        ({"sups": {"sources": {"each_network_scene_stripes": {"crop_size": [64, 64]}}}}, r"stripes\.crop_size: str"),
        ({"sups": {"sizes": ["tall700"]}}, "tall700 is larger than the image_size"),
        ({"sups": {"sizes": ["tall64"]}, **LARGER}, r"datasets\.large\.image_size: differs"),
        (
            {"studies": {"geometry": {"datasets": ["large"], "sources": ["aanet_tall"]}}, **LARGER},
            r"studies\.geometry\.sources: the tall SUPs of aanet_tall do not fit",
        ),
    ],
)
def test_settings_that_tall_sups_cannot_follow_are_refused(changes, message):
    with pytest.raises(SupError, match=message):
        template(**changes)
