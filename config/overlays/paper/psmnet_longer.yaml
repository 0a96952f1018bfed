# Changes the overlay psmnet.yaml to ten times the steps at epsilon 0.005, where its SUPs are weaker than the paper's.
#   snakemake --cores all --config experiment=paper_psmnet_longer

pathvars:
  results: results/psmnet_longer
  logs: logs/psmnet_longer
  benchmarks: benchmarks/psmnet_longer

sups:
  epsilons: [0.005]
  seeds: [0]
  steps: 480
  checkpoint_every: 48

studies:
  corruptions: null
