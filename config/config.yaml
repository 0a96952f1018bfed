# The demo: synthetic data and small networks with bundled weights. It needs no download and no GPU.
# config/README.md explains every key.

mode: corrected
seed: 0
device: auto  # a GPU if there is one
threads: 1
precision: auto  # SUPs in bfloat16 where the processor or GPU is fast at it
workers: 0
keep_in_memory: true
image_size: [96, 192]
weights_registry: config/weights.yaml
downloads: downloads
published: resources/published

datasets:
  synthetic_driving:
    layout: synthetic
    scene: driving
    max_disparity: 24
    splits:
      sups: 40  # each SUP sees each of them once
      train: 200
      validation: 8
      test: 16
      pretrain: {count: 1500, image_size: [80, 160], max_disparity: 28.8}
  synthetic_things:
    layout: synthetic
    scene: things
    max_disparity: 14
    splits:
      validation: 16
      test: 16
      pretrain: {count: 1500, image_size: [80, 160], max_disparity: 17.5}

# One small network of each family: 3-D convolutions of a cost volume (PSMNet, with and without deformable
# convolutions), PatchMatch (DeepPruner, and with deformable convolutions the design of the paper), correlation (AANet),
# iterations (RAFT-Stereo).
networks:
  psmnet:
    options: &volume
      base_channels: 8
      block_counts: [1, 2, 1, 1]
      pooling_sizes: [16, 8, 4, 2]
      max_disparity: 32
    weights:
      demo: {bundled: resources/demo_weights/psmnet.safetensors}
      trained: {train: demo}
  psmnet_deform25:
    options: *volume
    weights:
      demo: {bundled: resources/demo_weights/psmnet_deform25.safetensors}
      trained: {train: demo}
  deeppruner:
    options: &patch_match
      <<: *volume
      extra_padding_block: false  # a third of the time at this size
      identity_smoothing: true  # with a random start, some branches may never learn
    weights:
      demo: {bundled: resources/demo_weights/deeppruner.safetensors}
      trained: {train: demo}
  psmnet_deform25_patchmatch:
    options: *patch_match
    weights:
      demo: {bundled: resources/demo_weights/psmnet_deform25_patchmatch.safetensors}
      trained: {train: demo}
  aanet:
    options:
      base_channels: 16
      block_counts: [1, 1, 1]
      pyramid_channels: 32
      refinement_channels: 16
      aggregation_modules: 3
      deformable_modules: 1
      deformable_features: false
      extra_padding_block: false
      max_disparity: 24
    weights:
      demo: {bundled: resources/demo_weights/aanet.safetensors}
      trained: {train: demo}
  raft_stereo:
    options:
      base_channels: 12
      shared_backbone: true
      gru_levels: 2
      correlation_levels: 2
      iterations: 5
      training_iterations: 5
    weights:
      demo: {bundled: resources/demo_weights/raft_stereo.safetensors}
      trained: {train: demo}

sups:
  training: {dataset: synthetic_driving, split: sups}
  validation: {dataset: synthetic_driving, split: validation}
  weights: [demo]
  sources:
    each_network: {}
    # One SUP for a network of each other family at once: does it transfer to the family left out?
    without_iterations: {networks: [psmnet, deeppruner, aanet], epsilons: [0.02]}
  sizes: [tile48]
  epsilons: [0.02, 0.01]
  seeds: [0, 1]
  epsilon_seeds: {0.01: [0]}  # the larger epsilon is enough to show the spread over seeds
  step_rule: spectral
  batch: 2
  steps: 20
  further_steps: 10  # from the SUP with the first epsilon to that with another one
  checkpoint_every: 4  # each is a point of the figure sup_curves

evaluation:
  batch: 8
  datasets:
    synthetic_driving: {split: test, weights: [demo]}
    synthetic_things: {split: test, weights: [demo]}

training:
  demo:
    datasets:
      - {dataset: synthetic_driving, split: pretrain}
      - {dataset: synthetic_things, split: pretrain}
    validation:
      - {dataset: synthetic_driving, split: validation}
      - {dataset: synthetic_things, split: validation}
    crop_size: [64, 128]
    steps: 3000
    batch: 2
    learning_rate: 0.002
    checkpoint_every: 250
