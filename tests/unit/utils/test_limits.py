"""Absurd sizes are refused before any work."""

import pytest

from supcore import defend, load_pretrained, make_sup
from supcore.data import StereoDataset
from supcore.errors import SupError
from supcore.utils.files.package_files import shipped_file
from supcore.utils.files.yaml_files import read_yaml
from supcore.utils.validation import limits


@pytest.mark.parametrize("function", [make_sup, defend])
@pytest.mark.parametrize("setting", [{"steps": 10**12}, {"batch": 10**6}, {"crop_size": (64, 10**6)}])
def test_a_function_refuses_a_huge_setting(function, setting, images):
    with pytest.raises(SupError, match=f"^{next(iter(setting))}: .* exceeds the limit of"):
        function(load_pretrained("psmnet", "demo"), [images, images], **setting)


def test_a_dataset_refuses_a_huge_size():
    with pytest.raises(SupError, match=r"^image_size: .* exceeds the limit of 16384"):
        StereoDataset([], (256, 10**6))


def test_configurations_have_the_same_limits():
    definitions = read_yaml(shipped_file("config/config.schema.yaml"))["$defs"]
    stated = [definitions[name]["maximum"] for name in ("count", "batch", "side")]
    assert stated == [limits.MOST_STEPS, limits.LARGEST_BATCH, limits.LONGEST_SIDE]
