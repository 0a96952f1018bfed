# Adds to config/overlays/real/frames.yaml: a third SUP, optimized on PSMNet with the up-sampling of the paper's code.

sups:
  sources:
    psmnet_as_published_on_kitti: {network: psmnet_as_published, training: {dataset: kitti2015_frames, split: train}}
