# Adds to config/config.yaml: the demo's PSMNet is fine-tuned as by `supcore defend`, and faces every kind of attack.
#   supcore run --configfile config/config.yaml config/overlays/demo/defense.yaml

pathvars:
  results: results/defense
  shared: results  # the demo's scenes and weights
  logs: logs/defense
  benchmarks: benchmarks/defense

networks:
  psmnet_robust:
    architecture: psmnet
    weights: {robust: {finetune: stripes}}

finetuning:
  stripes:
    start: {network: psmnet, weights: demo}
    stripes: {}
    datasets: [{dataset: synthetic_driving, split: train}]
    validation: {dataset: synthetic_driving, split: validation}
    augmentation: {vertical_flip: 0, color: 0, view_color: 0}
    freeze_batch_norm_from: 0  # few steps are too few for new statistics
    steps: 170
    batch: 4
    learning_rate: 0.002

sups:
  weights: [demo, robust]
  epsilons: [0.02]
  seeds: [0]
  epsilon_seeds: {0.02: [0]}
  sources:
    each_network: null
    without_iterations: null
    # Optimized on the fine-tuned network: three seeds, larger changes, other tiles, more steps, other step rules, stripes.
    psmnet_robust: {epsilons: [0.02, 0.01, 0.03, 0.05], epsilon_seeds: {0.02: [0, 1, 2]}}
    other_tiles: {network: psmnet_robust, sizes: [tile16, tile32, tile96, full]}
    long: {network: psmnet_robust, training: {dataset: synthetic_driving, split: train}, steps: 200, checkpoint_every: 50}
    clip: {network: psmnet_robust, step_rule: clip, alpha_of_epsilon: 0.2}
    sign: {network: psmnet_robust, step_rule: sign}
    clipped_sign: {network: psmnet_robust, step_rule: clipped_sign}
    normalized: {network: psmnet_robust, step_rule: normalized}
    stripes: {network: psmnet_robust, stripes: 400}
    # Optimized on other networks: the fixed collection of config/benchmark.yaml.
    psmnet: {released: benchmark}
    deeppruner: {released: benchmark}
    aanet: {released: benchmark}
    raft_stereo: {released: benchmark}

evaluation:
  datasets:
    synthetic_driving: {networks: [psmnet, psmnet_robust], weights: [demo, robust]}
    synthetic_things: {networks: [psmnet, psmnet_robust], weights: [demo, robust], sources: [psmnet, psmnet_robust]}

studies:
  corruptions: {datasets: [synthetic_driving], corruptions: common, severities: [1, 3, 5], sources: []}
  per_image:
    datasets: [synthetic_driving]
    networks: [psmnet_robust]
    sources: [psmnet_robust]
    attacks: [fgsm, apgd, stripes]
    epsilons: [0.02]
    steps: 40
