# Changes config/paper.yaml: the same grid, with SUPs of 40 steps by the rule `spectral` instead of a pass over KITTI raw.
#   snakemake --configfile config/paper.yaml config/overlays/paper/fast.yaml
# It also goes on top of upstream.yaml. The SUPs have the paper's sizes and bounds, but are not made by its rule.

pathvars:
  results: results/fast
  logs: logs/fast
  benchmarks: benchmarks/fast

sups:
  sources:
    psmnet: {snapshots: []}
    deeppruner: {snapshots: []}
    aanet: {snapshots: []}
  step_rule: spectral
  steps: 40
  selection: last  # not chosen on the reported frames
  store_clean: false  # these steps see 80 pairs; storing would predict all 47,890
  checkpoint_every: 20

studies:
  sampling_efficiency: null  # needs the snapshots of long runs
