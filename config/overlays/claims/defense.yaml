# Changes config/claims.yaml to a review of `supcore defend` on AnyNet and RTStereoNet, which were trained on KITTI.
#   snakemake --cores all --config experiment=claims/defense
#
# Three trainings with the command's defaults stand beside two other fine-tunings, which have ground truth and take as much
# CPU time. Each result faces the benchmark, longer attacks up to twice its epsilon, the SUPs of all others, and sensor faults.

benchmark: supcore benchmark 3

pathvars:
  results: results/claims/defense
  logs: logs/claims/defense
  benchmarks: benchmarks/claims/defense

datasets:
  eth3d: null
  middeval3: null
  kitti2015:
    splits:
      tuning: [
        "000001_10", "000002_10", "000003_10", "000004_10", "000005_10", "000006_10", "000007_10", "000008_10",
        "000009_10", "000010_10", "000011_10", "000012_10", "000013_10", "000014_10", "000015_10", "000016_10",
        "000150_10", "000151_10", "000152_10", "000153_10", "000154_10", "000155_10",
      ]
      history: ["000156_10", "000157_10"]
      train: "17:29"  # these two are the frames of the leaderboard on KITTI
      test: "29:41"

networks:
  raft_small: null
  nvresnet2d: null
  nvtiny: null
  anynet_defended0: {architecture: anynet, weights: {tuned: {finetune: anynet, seed: 0}}}
  anynet_defended1: {architecture: anynet, weights: {tuned: {finetune: anynet, seed: 1}}}
  anynet_defended2: {architecture: anynet, weights: {tuned: {finetune: anynet, seed: 2}}}
  anynet_cleaner: {architecture: anynet, weights: {tuned: {finetune: anynet_cleaner, seed: 0}}}
  anynet_on_sups: {architecture: anynet, weights: {tuned: {finetune: anynet_on_sups, seed: 0}}}
  anynet_on_stripes: {architecture: anynet, weights: {tuned: {finetune: anynet_on_stripes, seed: 0}}}
  rtstereonet_defended0: {architecture: rtstereonet, weights: {tuned: {finetune: rtstereonet, seed: 0}}}
  rtstereonet_defended1: {architecture: rtstereonet, weights: {tuned: {finetune: rtstereonet, seed: 1}}}
  rtstereonet_defended2: {architecture: rtstereonet, weights: {tuned: {finetune: rtstereonet, seed: 2}}}
  rtstereonet_learned: {architecture: rtstereonet, weights: {tuned: {finetune: rtstereonet_learned, seed: 0}}}
  rtstereonet_fixed: {architecture: rtstereonet, weights: {tuned: {finetune: rtstereonet_fixed, seed: 0}}}
  rtstereonet_on_sups: {architecture: rtstereonet, weights: {tuned: {finetune: rtstereonet_on_sups, seed: 0}}}
  rtstereonet_on_stripes: {architecture: rtstereonet, weights: {tuned: {finetune: rtstereonet_on_stripes, seed: 0}}}

finetuning:
  # The defaults of `supcore defend`.
  anynet: &anynet
    <<: &pairs
      datasets: [{dataset: kitti2015, split: tuning}]
      validation: {dataset: kitti2015, split: history}
      image_size: [256, 640]
      augmentation: {vertical_flip: 0, color: 0, view_color: 0}
      freeze_batch_norm_from: 0
      checkpoint_every: 300
    start: {network: anynet, weights: released}
    crop_size: [128, 320]
    gradient_clip: 1.0
    batch: 2
    steps: 2100
    learning_rate: 0.0008
    universal: {ground_truth: false}
  rtstereonet: &rtstereonet
    <<: *anynet
    start: {network: rtstereonet, weights: released}
    learning_rate: 0.001

  # With `--clean-share 0.75`, and with the layers of design_rtstereonet.yaml.
  anynet_cleaner: {<<: *anynet, probability: 0.25}
  rtstereonet_learned: {<<: *rtstereonet, deformable: {layers: ["*_fusion.3"], offsets: learned}}
  rtstereonet_fixed: {<<: *rtstereonet, deformable: {layers: ["*_fusion.3"], offsets: fixed}}

  # The paper's fine-tuning as in finetuning.yaml, and `--method stripes --learning-rate 0.002`, both with more steps.
  anynet_on_sups: &on_sups
    <<: [&labeled {crop_size: [256, 320], batch: 1, learning_rate: 0.002}, *pairs]
    start: {network: anynet, weights: released}
    steps: 2150
    sups: &seen {sources: [anynet_seen], sizes: [tile64], epsilons: [0.02, 0.01, 0.005, 0.002]}
  rtstereonet_on_sups:
    <<: *on_sups
    start: {network: rtstereonet, weights: released}
    sups: {<<: *seen, sources: [rtstereonet_seen]}
  anynet_on_stripes: &on_stripes
    <<: [*labeled, *pairs]
    start: {network: anynet, weights: released}
    steps: 1550
    stripes: {}
  rtstereonet_on_stripes:
    <<: *on_stripes
    start: {network: rtstereonet, weights: released}

sups:
  sources:
    anynet_seen: &for_tuning
      network: anynet
      training: {dataset: kitti2015, split: tuning}
      step_rule: spectral
      steps: 20
      sizes: [tile64]
      transfer: false
    rtstereonet_seen: {<<: *for_tuning, network: rtstereonet}
    anynet_defended0: &larger {epsilons: [0.02, 0.03, 0.04]}
    rtstereonet_defended0: *larger
    anynet: *larger
    rtstereonet: *larger
  weights: [tuned, released]
  step_rule: two_stage
  steps: 160
  store_clean: true
  sizes: [tile256x64]
  seeds: [0]

evaluation:
  metrics: [bad1]
  datasets:
    kitti2015: {weights: [tuned, released]}

studies:
  corruptions: {corruptions: sensor, sources: []}
