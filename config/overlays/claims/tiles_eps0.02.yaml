# Changes tiles.yaml to epsilon 0.02, at which the paper's tiles lead most. The contrasts are those of that file, but
# only after 100 steps: the shorter SUPs decide no claim.
#   snakemake --cores all --config experiment=claims/tiles_eps0.02

pathvars:
  results: results/claims/tiles_eps0.02
  logs: logs/claims/tiles_eps0.02
  benchmarks: benchmarks/claims/tiles_eps0.02

sups:
  sources:
    each_network_short: null
  epsilons: [0.02]
