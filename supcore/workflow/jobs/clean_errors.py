"""Report a network's metrics on clean images, and compare them with the paper's if the setup is the same.

A contradiction stops the run before hours are spent on attacking wrong weights. The comparison reads the configuration
instead of the rule's params, so that it does not affect the fingerprint.
"""

import json
import math
from collections.abc import Sequence
from dataclasses import dataclass

import pandas as pd

from supcore.evaluation.columns import CLEAN
from supcore.evaluation.published.paper_frames import are_paper_frames
from supcore.networks.spec.resolution import default_options
from supcore.plan.plan import Plan
from supcore.reporting.reproduction.comparison import FLOORS, IMAGE_SIZE, RELATIVE_TOLERANCE
from supcore.reporting.reproduction.published import load_published
from supcore.workflow.planning.paper import published_folder

# For each dataset layout, the registry names of the weights that the paper evaluated. `teacher` and `smdai_kitti15` are
# copies of PSMNet's checkpoint for KITTI 2015.
_PAPER_WEIGHTS = {
    "kitti2015": ("kitti15", "teacher", "smdai_kitti15"),
    "kitti2012": ("kitti12",),
    "flyingthings3d": ("sceneflow",),
}
# For each dataset layout, the options that select the paper's images and ground truth. All values are the defaults.
_PAPER_OPTIONS: dict[str, dict[str, object]] = {
    "kitti2015": {"disparity": "disp_occ_0"},
    "kitti2012": {"disparity": "disp_occ", "gray": False},
    "flyingthings3d": {"disparity": "disparity", "rendering": "finalpass"},
}


@dataclass(frozen=True)
class CleanEvaluation:
    """The evaluation of one network on the clean pairs of a dataset.

    Attributes:
        plan: the plan of the run.
        dataset: the dataset name in the configuration.
        network: the network name in the configuration.
        weights: the name of the weights in the configuration.
        left_images: the paths of the evaluated left images.
    """

    plan: Plan
    dataset: str
    network: str
    weights: str
    left_images: Sequence[str]

    def report(self, records: pd.DataFrame) -> tuple[str, str | None]:
        """Summarize the per-image records, which contain D1 in percent and EPE in pixels.

        Returns:
            A line with the mean and published errors, and the problem if D1 contradicts the paper (else None).
        """
        d1 = float(records["d1"].mean())
        epe = float(records["epe"].mean())
        if math.isnan(d1):
            return f"{len(self.left_images)} clean pairs without ground truth", None
        published_d1, published_epe = self._published()
        d1_text = f"D1 {d1:.2f} %"
        if published_d1 is not None:
            d1_text += f" (published: {published_d1:.2f} %)"
        epe_text = f"EPE {epe:.3f} px"
        if published_epe is not None:
            epe_text += f" (published: {published_epe:.3f} px)"
        line = f"clean {d1_text}, {epe_text} on {len(self.left_images)} pairs"
        if published_d1 is None:
            return line, None

        # With the same frames and weights, only rounding and DeepPruner's random search can change the mean. The
        # tolerance is the same as in paper_comparison.csv, so this check never contradicts that table.
        tolerance = max(RELATIVE_TOLERANCE * published_d1, FLOORS["d1"])
        is_lower = d1 < published_d1
        if abs(d1 - published_d1) <= tolerance:
            return line, None
        if is_lower and self._is_corrected():
            return f"{line}; a lower error is expected, since the run corrects the paper's settings", None
        problem = (
            f"the clean D1 error is {d1:.2f} %, but the paper reports {published_d1:.2f} % for the same frames and "
            f"weights; check that the checkpoint in {self.plan.config['downloads']} is the authors' file, and check "
            f"the options in networks.{self.network} and the files in datasets.{self.dataset}.root"
        )
        return line, problem

    @property
    def _layout(self) -> str:
        return str(self.plan.config["datasets"][self.dataset]["layout"])

    def _published(self) -> tuple[float | None, float | None]:
        """Return the paper's clean D1 (percent) and EPE (pixels), with None for a value that it does not report."""
        if not self._has_paper_pairs() or not self._has_paper_weights():
            return None, None
        published = load_published(published_folder(self.plan.config))
        return published.transfer_cell(self._layout, self.plan.architecture(self.network), CLEAN, "", 0)

    def _has_paper_pairs(self) -> bool:
        """Return whether the frames, image size and ground truth match the paper's, regardless of the dataset name."""
        if not are_paper_frames(self._layout, self.left_images):
            return False
        options = self.plan.layout_options(self.dataset)
        has_paper_options = all(
            options.get(name, value) == value for name, value in _PAPER_OPTIONS[self._layout].items()
        )
        return has_paper_options and tuple(self.plan.image_size(self.dataset)) == IMAGE_SIZE

    def _has_paper_weights(self) -> bool:
        """Return whether the weights are the paper's, and run unguarded with its options or with their corrections."""
        released = self.plan._pretrained(self.network, self.weights)
        if released is None or released.unlike_paper is not None:
            return False
        if released.label.rpartition("/")[2] not in _PAPER_WEIGHTS[self._layout]:
            return False
        built = self.plan.built(self.network, self.weights)
        defaults = default_options(self.plan._architecture(self.network))
        # Lists and tuples are equal in JSON.
        known = [json.dumps(defaults | released.network_options(as_published=flag)) for flag in (True, False)]
        is_unchanged = json.dumps(defaults | built["options"]) in known
        return is_unchanged and "guard" not in built and built["precision"] == "float32"

    def _is_corrected(self) -> bool:
        """Return whether the run corrects the network options or the clipped ground truth of the paper's code."""
        options = self.plan.network_options(self.network, self.weights)
        released = self.plan._pretrained(self.network, self.weights)
        corrections = released.corrected if released else {}
        if any(options.get(name) == value for name, value in corrections.items()):
            return True
        # The paper's code clips the ground truth of FlyingThings3D.
        return self._layout == "flyingthings3d" and not self.plan.layout_options(self.dataset).get("saturated")
