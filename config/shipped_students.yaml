# The paper's transfer table on the pretrained PSMNet and the students that we ship. config/distilled.yaml trains them.
#   snakemake --cores all --config experiment=distilled/shipped

mode: corrected
seed: 0
device: cpu
threads: 1
precision: float32
keep_in_memory: true
image_size: [256, 640]

datasets:
  kitti_raw:
    layout: kitti_raw
    root: data/real_frames/kitti_raw
    splits: {train: ":272"}  # the experiment names these pairs
  kitti2015:
    layout: kitti2015
    root: data/real_frames/kitti2015
    layout_options: {disparity: disp_noc_0}
    splits:
      history: ["000002_10"]  # selects nothing
      test: [
        "000004_10", "000005_10", "000007_10", "000008_10", "000010_10", "000011_10", "000013_10", "000014_10",
        "000016_10", "000017_10", "000019_10", "000020_10", "000022_10", "000023_10", "000025_10", "000026_10",
        "000028_10", "000029_10", "000150_10", "000152_10", "000153_10", "000155_10", "000156_10", "000158_10",
        "000159_10",
      ]

networks:
  psmnet:  # with the up-sampling of the paper's code
    weights: {released: {registry: teacher, options: {align_corners: false}}}
  aanet_distilled: {architecture: aanet, weights: {distilled: {registry: distilled}}}
  deeppruner_distilled: {architecture: deeppruner, weights: {distilled: {registry: distilled}}}
  design_distilled: {architecture: psmnet_deform25_patchmatch, weights: {distilled: {registry: distilled}}}
  psmnet_distilled: {architecture: psmnet, weights: {distilled: {registry: distilled}}}  # the design's baseline

sups:
  training: {dataset: kitti_raw, split: train}
  validation: {dataset: kitti2015, split: history}
  weights: [distilled, released]
  sizes: [tile64]
  epsilons: [0.02]
  seeds: [0]
  crop_size: [256, 320]
  step_rule: spectral  # the paper takes thousands of steps of `clip` on whole pairs
  batch: 1
  steps: 64

evaluation:
  datasets:
    kitti2015: {split: test, weights: [distilled, released]}
