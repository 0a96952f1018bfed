# Changes config/robust_design.yaml to the paper's design at its real depth, with 25 deformable convolutions. The networks
# have a quarter of the published channels and are trained on rendered scenes, so they are not the paper's.
#   snakemake --cores all --configfile config/robust_design.yaml config/overlays/robust_design/full_depth.yaml
# An interrupted run continues with the same command.

pathvars:
  results: results/full_depth
  logs: logs/full_depth
  benchmarks: benchmarks/full_depth

datasets:
  synthetic_driving: &scenes
    splits: {pretrain: {count: 800}}  # as many as a training draws
  synthetic_things: *scenes

networks:
  psmnet_seed0: &deep
    options: {block_counts: [3, 16, 3, 3], base_channels: 8}
  psmnet_seed1: *deep
  psmnet_seed2: *deep
  psmnet_deform6_seed0: null
  psmnet_deform6_seed1: null
  psmnet_deform6_seed2: null
  psmnet_deform25_seed0: *deep
  psmnet_deform25_seed1: *deep
  psmnet_deform25_seed2: *deep
  psmnet_deform25_patchmatch_seed0: *deep
  psmnet_deform25_patchmatch_seed1: *deep
  psmnet_deform25_patchmatch_seed2: *deep

# The benchmark's white-box attack. A tile of 64 px is as tall as these images.
sups:
  step_rule: multistart
  steps: 40
  seeds: [0]  # the trainings are the repetitions
  checkpoint_every: 20

studies:
  robust_design:
    designs: {psmnet_deform6: null}
    control: psmnet
  corruptions: {corruptions: published}
  offsets: {}

training:
  demo: {steps: 800, checkpoint_every: 100}
