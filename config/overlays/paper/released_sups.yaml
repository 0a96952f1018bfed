# Adds to config/paper.yaml: the authors' own SUPs instead of ours. Needs neither KITTI raw nor optimization.
#   snakemake --configfile config/paper.yaml config/overlays/paper/released_sups.yaml
# The sources have the names of the networks, so the tables can compare them with the published numbers. The contents of
# the archive are not documented; these are the SUPs that the authors' scripts name. Remove any that are missing there.

pathvars:
  results: results/released_sups
  logs: logs/released_sups
  benchmarks: benchmarks/released_sups

sups:
  epsilons: [0.02]
  sources:
    psmnet: {released: authors, snapshots: []}
    deeppruner: {released: authors, snapshots: []}
    aanet: {released: authors, sizes: [tile64], epsilons: [0.02, 0.01, 0.005, 0.002], snapshots: []}
    psmnet_deform6: {released: authors}
    psmnet_deform25: {released: authors}
    psmnet_deform25_patchmatch: {released: authors}

studies:
  sampling_efficiency: null  # needs snapshots
