# Changes config/claims.yaml to the paper's method at its length, beside ours: 9,000 steps of `clip` on two whole frames each.
#   snakemake --cores all --config experiment=claims/step_rule
#
# The result is D1 against the number of gradients, on the attacked network and on two others.

pathvars:
  results: results/claims/step_rule
  logs: logs/claims/step_rule
  benchmarks: benchmarks/claims/step_rule

names:
  rtstereonet_clip: RTStereoNet, the paper's optimizer
  anynet_clip: AnyNet, the paper's optimizer

datasets: {eth3d: null, middeval3: null}

networks: {raft_small: null, nvtiny: null}

sups:
  sources:
    each_network: null
    rtstereonet: {}
    anynet: {}
    rtstereonet_clip: &clip
      network: rtstereonet
      step_rule: clip
      alpha: 0.0001
      batch: 2
      steps: 9000
      snapshots: [16, 125, 250, 500, 1000, 2000, 4500, 9000]
    anynet_clip: {<<: *clip, network: anynet, seeds: [0]}
  steps: 128
  snapshots: [2, 8, 32, 128]
  checkpoint_every: 250

studies:
  sampling_efficiency:
    sources: [rtstereonet, anynet, rtstereonet_clip, anynet_clip]
    networks: [anynet, rtstereonet, nvresnet2d]
    all_seeds: true
