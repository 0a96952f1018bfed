# Miniatures of four designs, with three training seeds each, are trained on synthetic scenes by the demo's recipe and
# attacked with their own and each other's SUPs. Takes minutes on a GPU and several hours on two cores.
#
# This does not test the paper's design: with five blocks, psmnet_deform25 has 5 deformable convolutions, and
# psmnet_deform6 has 2. config/overlays/robust_design/full_depth.yaml has all 25.

mode: corrected
seed: 0
device: auto  # a GPU if there is one
threads: 1
keep_in_memory: true
image_size: [64, 128]
pathvars:
  results: results/robust_design
  logs: logs/robust_design
  benchmarks: benchmarks/robust_design

datasets:
  synthetic_driving:
    layout: synthetic
    scene: driving
    splits:
      train: 200
      validation: 16
      test: 48
      pretrain: {count: 1500, image_size: [80, 160]}
  synthetic_things:
    layout: synthetic
    scene: things
    max_disparity: 14
    splits:
      validation: 16
      test: 48
      pretrain: {count: 1500, image_size: [80, 160], max_disparity: 17.5}

networks:
  psmnet_seed0:
    architecture: psmnet
    options: &small
      base_channels: 16
      block_counts: [1, 2, 1, 1]
      pooling_sizes: [16, 8, 4, 2]
      max_disparity: 32
    weights: {trained: {train: demo}}
  psmnet_seed1:
    architecture: psmnet
    options: *small
    weights: {trained: {train: demo}}
  psmnet_seed2:
    architecture: psmnet
    options: *small
    weights: {trained: {train: demo}}
  psmnet_deform6_seed0:
    architecture: psmnet_deform6
    options: *small
    weights: {trained: {train: demo}}
  psmnet_deform6_seed1:
    architecture: psmnet_deform6
    options: *small
    weights: {trained: {train: demo}}
  psmnet_deform6_seed2:
    architecture: psmnet_deform6
    options: *small
    weights: {trained: {train: demo}}
  psmnet_deform25_seed0:
    architecture: psmnet_deform25
    options: *small
    weights: {trained: {train: demo}}
  psmnet_deform25_seed1:
    architecture: psmnet_deform25
    options: *small
    weights: {trained: {train: demo}}
  psmnet_deform25_seed2:
    architecture: psmnet_deform25
    options: *small
    weights: {trained: {train: demo}}
  psmnet_deform25_patchmatch_seed0:
    architecture: psmnet_deform25_patchmatch
    options: &matching
      <<: *small
      extra_padding_block: false  # a third of the time at this size
      identity_smoothing: true  # with a random start, some branches may never learn
    weights: {trained: {train: demo}}
  psmnet_deform25_patchmatch_seed1:
    architecture: psmnet_deform25_patchmatch
    options: *matching
    weights: {trained: {train: demo}}
  psmnet_deform25_patchmatch_seed2:
    architecture: psmnet_deform25_patchmatch
    options: *matching
    weights: {trained: {train: demo}}

sups:
  training: {dataset: synthetic_driving, split: train}
  validation: {dataset: synthetic_driving, split: validation}
  weights: [trained]
  sizes: [tile64]
  epsilons: [0.02]
  step_rule: clip
  alpha_of_epsilon: 0.1
  batch: 2
  steps: 100
  checkpoint_every: 50

evaluation:
  batch: 8
  datasets:
    synthetic_driving: {split: test, weights: [trained]}

studies:
  robust_design:
    designs:
      psmnet: [psmnet_seed0, psmnet_seed1, psmnet_seed2]
      psmnet_deform6: [psmnet_deform6_seed0, psmnet_deform6_seed1, psmnet_deform6_seed2]
      psmnet_deform25: [psmnet_deform25_seed0, psmnet_deform25_seed1, psmnet_deform25_seed2]
      psmnet_deform25_patchmatch:
        - psmnet_deform25_patchmatch_seed0
        - psmnet_deform25_patchmatch_seed1
        - psmnet_deform25_patchmatch_seed2

training:
  demo:
    datasets:
      - {dataset: synthetic_driving, split: pretrain}
      - {dataset: synthetic_things, split: pretrain}
    validation:
      - {dataset: synthetic_driving, split: validation}
      - {dataset: synthetic_things, split: validation}
    crop_size: [64, 128]
    steps: 4000
    batch: 2
    learning_rate: 0.002
    checkpoint_every: 250
