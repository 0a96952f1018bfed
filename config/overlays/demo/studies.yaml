# Adds to config/config.yaml: the paper's other experiments on the demo's networks. About half an hour on two cores.
#   snakemake --configfile config/config.yaml config/overlays/demo/studies.yaml

sups:
  alpha_of_epsilon: 0.2  # the step size of `clip`
  sources:
    psmnet: {sizes: [tile16, tile32, tile96, full, tile48]}
    # After fewer training samples.
    psmnet_samples: {network: psmnet, epsilons: [0.02], seeds: [0], snapshots: [5, 10, 15, 20]}
    # The paper's optimizer at equal cost.
    psmnet_clip: {network: psmnet, step_rule: clip, epsilons: [0.02], seeds: [0]}
    aanet_clip: {network: aanet, step_rule: clip, epsilons: [0.02], seeds: [0]}
    # Each of the other families left out in turn.
    without_volume: {networks: [deeppruner, aanet, raft_stereo], epsilons: [0.02]}
    without_patchmatch: {networks: [psmnet, aanet, raft_stereo], epsilons: [0.02]}
    without_correlation: {networks: [psmnet, deeppruner, raft_stereo], epsilons: [0.02]}
  weights: [demo, finetuned]

studies:
  corruptions:
    datasets: [synthetic_driving]
    corruptions: published
    networks: [psmnet, psmnet_deform25_patchmatch, raft_stereo]
    sources: [psmnet, raft_stereo]
  classes: {datasets: [synthetic_driving], networks: [psmnet, raft_stereo], sources: [psmnet, raft_stereo]}
  sampling_efficiency: {datasets: [synthetic_driving], sources: [psmnet_samples]}
  per_image: {datasets: [synthetic_driving], sources: [psmnet], attacks: [fgsm, mifgsm], epsilons: [0.02]}
  finetuning: {finetuned: {psmnet: psmnet_finetuned}}

networks:
  psmnet_finetuned:
    architecture: psmnet
    weights: {finetuned: {finetune: demo}}

evaluation:
  datasets:
    synthetic_driving: {weights: [demo, finetuned]}
    synthetic_things: {weights: [demo, finetuned]}

finetuning:
  demo:
    start: {network: psmnet, weights: demo}
    sups: {sources: [psmnet], sizes: [tile48], epsilons: [0.02, 0.01]}
    datasets: [{dataset: synthetic_driving, split: train}]
    validation: {dataset: synthetic_driving, split: validation}
    augmentation: {vertical_flip: 0, color: 0, view_color: 0, noise: 0}
    probability: 0.5
    steps: 200
    batch: 4
    schedule: piecewise
    learning_rates: [0.0002, 0.00004]
    change_at: [150]
    gradient_clip: null
    checkpoint_every: 50
