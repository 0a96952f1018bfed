# Adds to config/paper_psmnet.yaml: PSMNet after the fine-tuning of `supcore defend`, under SUPs of the original network and
# under new ones. With a few frames only, put frames.yaml between the two.

pathvars:
  results: results/paper_defense
  shared: results/paper_psmnet  # SUPs of the original network are not made again
  logs: logs/paper_defense
  benchmarks: benchmarks/paper_defense

networks:
  psmnet_robust:
    architecture: psmnet
    weights:
      robust:
        finetune: stripes
        options: {align_corners: true}  # the up-sampling that the original weights were trained with

finetuning:
  stripes:
    start: {network: psmnet, weights: kitti15}
    stripes: {}
    datasets: [{dataset: kitti2015, split: train}]
    validation: {dataset: kitti2015, split: selection}
    selection: last
    image_size: [256, 640]
    crop_size: [256, 320]
    augmentation: {vertical_flip: 0, color: 0, view_color: 0}
    freeze_batch_norm_from: 0  # few steps are too few for new statistics
    steps: 150
    batch: 1
    learning_rate: 0.0002
    checkpoint_every: 50

sups:
  weights: [kitti15, robust]
  sources:
    psmnet: {seeds: [0]}
    psmnet_robust: {epsilon_seeds: {0.005: [0], 0.002: [0]}}

evaluation:
  datasets:
    kitti2015: {networks: [psmnet_robust], weights: [robust]}

studies:
  corruptions: null
  finetuning: {finetuned: {psmnet: psmnet_robust}}
