# Adds to config/overlays/paper_psmnet/defense.yaml: per-image attacks, on the fine-tuned PSMNet. It takes the frames of
# frames.yaml. A pair takes minutes without a GPU, so there are only three: 000038 to 000040.

datasets:
  kitti2015_few:
    layout: kitti2015
    root: data/real_frames/kitti2015
    layout_options: {disparity: disp_noc_0}
    splits: {validation: "38:41"}

evaluation:
  datasets:
    kitti2015_few: {split: validation, networks: [psmnet_robust], weights: [robust], studies_only: true}

studies:
  per_image:
    datasets: [kitti2015_few]
    networks: [psmnet_robust]
    sources: [psmnet_robust]
    attacks: [fgsm, apgd, stripes]
    epsilons: [0.02]
    steps: 10
