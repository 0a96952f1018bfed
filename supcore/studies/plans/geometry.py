"""The settings, jobs and figures of the study of the scene's geometry."""

from supcore.studies.plans._under_own_sups import SOURCES, UnderOwnSups
from supcore.studies.plans.base import COMMON_KEYS


class GeometryPlan(UnderOwnSups):
    """Which pixels come nearer and which move away, and the distribution of disparities before and after."""

    keys = {
        **COMMON_KEYS,
        "sources": SOURCES,
        "edges": {
            "description": "the disparities in pixels that separate the ranges of the table",
            "type": "array",
            "minItems": 1,
            "uniqueItems": True,
            "items": {"type": "number", "exclusiveMinimum": 0},
            "default": [4, 8, 12, 16, 24, 32, 48, 64],
        },
        "disparity_at_one_meter": {
            "description": "focal length in pixels of `image_size` times baseline in meters; gives each range its "
            "distances. It is about 200 for KITTI at a width of 640 px",
            "type": "number",
            "exclusiveMinimum": 0,
        },
    }
    caption = (
        "Pixels (%) that come nearer or move away by more than 3 px and 5 % of their clean disparity, by their true "
        "disparity; and the share of pixels in each range of predicted disparities. Points mark the lower ends."
    )
