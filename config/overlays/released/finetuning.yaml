# Changes config/released.yaml with kitti2015.yaml on top to two defenses of AnyNet and RTStereoNet: fine-tuning on their
# SUPs, as in the paper, and on stripes, as `supcore defend` does. Each result faces the SUPs of the released weights and new ones.
#   snakemake --cores all --config experiment=released_finetuning

pathvars:
  results: results/released_finetuning
  shared: results/released_finetuning  # sensor_waves.yaml and sensor.yaml take the weights from here
  logs: logs/released_finetuning
  benchmarks: benchmarks/released_finetuning

precision: float32  # in bfloat16, these would be other weights than those of the stored tables

datasets: {synthetic_driving: null, motorcycle: null, oak_d: null}

names:
  anynet_on_sups: AnyNet, tuned on SUPs
  rtstereonet_on_sups: RTStereoNet, tuned on SUPs
  anynet_defended: AnyNet, defended
  rtstereonet_defended: RTStereoNet, defended

networks:
  raft_small: null
  nvresnet2d: null
  nvtiny: null
  psmnet: null
  mccnn: null
  semi_global_matching: null
  anynet_on_sups: {architecture: anynet, weights: {tuned: {finetune: anynet_on_sups}}}
  rtstereonet_on_sups: {architecture: rtstereonet, weights: {tuned: {finetune: rtstereonet_on_sups}}}
  anynet_defended: {architecture: anynet, weights: {tuned: {finetune: anynet_defended}}}
  rtstereonet_defended: {architecture: rtstereonet, weights: {tuned: {finetune: rtstereonet_defended}}}

finetuning:
  # The steps of `supcore defend --learning-rate 0.002`.
  anynet_defended: &defend
    <<: &crops
      datasets: [{dataset: kitti2015, split: train}]
      validation: {dataset: kitti2015, split: selection}
      image_size: [256, 640]
      crop_size: [256, 320]
      augmentation: {vertical_flip: 0, color: 0, view_color: 0}
      max_target: 192
      freeze_batch_norm_from: 0  # few steps are too few for new statistics
      steps: 150
      batch: 1
      learning_rate: 0.002
      checkpoint_every: 50
    start: {network: anynet, weights: released}
    stripes: {}
  rtstereonet_defended:
    <<: *defend
    start: {network: rtstereonet, weights: released}
  # As in the paper, half of the batches get a fixed SUP with one of four epsilons. The paper takes 20,000 steps of
  # eight pairs; here the steps are those of the other defense.
  anynet_on_sups: &on_sups
    <<: *crops
    start: {network: anynet, weights: released}
    sups: &seen {sources: [anynet], sizes: [tile64], epsilons: [0.02, 0.01, 0.005, 0.002]}
    probability: 0.5
  rtstereonet_on_sups:
    <<: *on_sups
    start: {network: rtstereonet, weights: released}
    sups: {<<: *seen, sources: [rtstereonet]}

sups:
  weights: [released, tuned]
  epsilons: [0.02]
  sources:
    rtstereonet_stripes: null
    anynet: {seeds: [0]}  # the SUP that the fine-tuning sees
    rtstereonet: {seeds: [0]}
    anynet_on_sups: &white_box {transfer: false}
    rtstereonet_on_sups: *white_box
    anynet_defended: *white_box
    rtstereonet_defended: *white_box

evaluation:
  datasets:
    kitti2015: {weights: [released, tuned]}

studies:
  corruptions: null
  finetuning: {finetuned: {anynet: anynet_on_sups, rtstereonet: rtstereonet_on_sups}}
