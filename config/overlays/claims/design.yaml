# Changes config/claims.yaml to a paired test of deformable convolutions. Add the file of one network on top:
#   snakemake --cores all --config experiment=claims/design_rtstereonet
#
# Three arms start from the released weights, and those of one seed see the same batches: plain convolutions, learned
# offsets, and offsets fixed at half a cell, which only blur. Explicit matching is not tested.
#
# The contrasts are 100 (1 - D1 of an arm / D1 of another), paired over seeds and images: learned and fixed against plain,
# and learned against fixed. The last one tests the paper's explanation, that offsets which depend on the input avoid the
# perturbation. Only learned against plain under own SUPs is a contrast of the paper's, and is its claim 8 in claims.csv.
# All others are findings: those with the blur, under the benchmark's worst error, and under corruptions. Arms whose clean
# errors differ by more than half a point, or that have fewer than three trainings, are not tested.

benchmark: supcore benchmark 5

datasets: {eth3d: null, middeval3: null}

training:
  plain: &recipe
    start: {network: original, weights: released}
    datasets: [{dataset: kitti2015, split: train}]
    validation: [{dataset: kitti2015, split: history}]
    image_size: [256, 640]
    crop_size: [128, 320]
    augmentation: {vertical_flip: 0, color: 0, view_color: 0}
    freeze_batch_norm_from: 0
    gradient_clip: 1.0
    steps: 500
    batch: 1
    learning_rate: 0.0001
    checkpoint_every: 50
  learned: {<<: *recipe, deformable: {offsets: learned}}
  fixed: {<<: *recipe, deformable: {offsets: fixed}}

networks: {anynet: null, rtstereonet: null, raft_small: null, nvresnet2d: null, nvtiny: null}

sups:
  sources:
    each_network: {transfer: false}
  weights: [tuned, released]
  step_rule: multistart
  steps: 40
  sizes: [tile256x64]
  epsilons: [0.01]
  seeds: [0]

evaluation:
  datasets:
    kitti2015: {weights: [tuned, released]}

studies:
  robust_design: {paired: true}
  corruptions: {corruptions: published, draws: 3}
  offsets: {}
