"""CREStereo, built from the layers of the package ``stereo-matching``, with gradients for the right image."""

import torch
import torch.nn.functional as F
from stereo_matching.models.crestereo import modeling_crestereo as package
from torch import Tensor

from supcore.networks.zoo.function_copies import with_names


class Correlation(package.AGCL):
    """Matching costs with gradients for the right image, which the package's version lacks at the finest resolution."""

    def get_correlation(
        self, left: Tensor, right: Tensor, window: tuple[int, int] = (3, 3), _: tuple[int, int] = (1, 1)
    ) -> Tensor:
        """Compare each pixel with a window of the other view.

        Args:
            left: N×C×H×W features.
            right: the right view's features in the same shape, warped by the current disparity.
            window: the height and width of the window; both odd.

        Returns:
            N×(rows·columns)×H×W correlations (feature products averaged over channels), in row-major window order.
        """
        height, width = left.shape[-2:]
        rows, columns = window
        padded = F.pad(right, (columns // 2, columns // 2, rows // 2, rows // 2), "replicate")
        costs = []
        for row in range(rows):
            for column in range(columns):
                other = padded[..., row : row + height, column : column + width]
                costs.append((left * other).mean(1, keepdim=True))
        return torch.cat(costs, dim=1)


class Network(package._CREStereoNet):
    """The complete CREStereo, which maps BGR images in [0, 255] to displacements."""

    # A copy of the package's `forward` that uses `Correlation` instead of the package's `AGCL`.
    forward = with_names(package._CREStereoNet.forward, AGCL=Correlation)
