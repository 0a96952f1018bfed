"""DINOv2's vision transformer, which is part of FoundationStereo and is included in its pretrained weights."""

from collections.abc import Sequence

import torch
import torch.nn.functional as F
from timm.models.vision_transformer import VisionTransformer
from torch import Tensor, nn

SIZES = {  # numbers of channels, blocks and attention heads for each model size
    "dinov2_vits14": (384, 12, 6),
    "dinov2_vitb14": (768, 12, 12),
    "dinov2_vitl14": (1024, 24, 16),
}
PATCH = 14  # pixels along a side of a patch
GRID = 37  # patches along each side of DINOv2's training images


class DINOv2(VisionTransformer):
    """DINOv2's vision transformer (Oquab et al., TMLR 2024) with the names and the interface of its authors' code.

    This is timm's implementation, except that position embeddings are interpolated without antialiasing, as in the
    authors' code.
    """

    def __init__(self, name: str) -> None:
        channels, blocks, heads = SIZES[name]
        super().__init__(
            img_size=GRID * PATCH,
            patch_size=PATCH,
            embed_dim=channels,
            depth=blocks,
            num_heads=heads,
            init_values=1e-5,
            num_classes=0,
            dynamic_img_size=True,
        )
        self.patch_size = PATCH
        self.mask_token = nn.Parameter(torch.zeros(1, channels))  # unused, but present in the pretrained weights

    def get_intermediate_layers(
        self, images: Tensor, layers: Sequence[int], return_class_token: bool = True
    ) -> tuple[tuple[Tensor, Tensor], ...]:
        """Return the normalized patch tokens (N×P×C) and class token (N×C) of each block in ``layers``."""
        patches = self.patch_embed(images)
        size = patches.shape[1:3]
        tokens = torch.cat((self.cls_token.expand(len(images), -1, -1), patches.flatten(1, 2)), dim=1)
        tokens = tokens + self._positions(*size)
        outputs = []
        for number, block in enumerate(self.blocks):
            tokens = block(tokens)
            if number in layers:
                normalized = self.norm(tokens)
                outputs.append((normalized[:, 1:], normalized[:, 0]))
        return tuple(outputs)

    def _positions(self, rows: int, columns: int) -> Tensor:
        """Return the position embeddings of the class token and of a grid of patches, 1×(1 + rows·columns)×C."""
        if rows == columns == GRID:
            return self.pos_embed
        token = self.pos_embed[:, :1]
        grid = self.pos_embed[:, 1:]
        grid = grid.unflatten(1, (GRID, GRID)).permute(0, 3, 1, 2)
        # The authors add 0.1 to avoid rounding errors. This offset also shifts the positions slightly.
        scale = ((rows + 0.1) / GRID, (columns + 0.1) / GRID)
        grid = F.interpolate(grid, scale_factor=scale, mode="bicubic")
        return torch.cat((token, grid.flatten(2).transpose(1, 2)), dim=1)
