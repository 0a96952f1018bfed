# Your network beside one of the demo's: a SUP for each, and what both SUPs do to both networks.
#   supcore run --configfile config/config.yaml examples/own_network.yaml
# Unchanged, it takes the network in foreign_network.py, with random weights, and some minutes on one core.
# These are small rendered scenes. For photographs, add overlays/demo/own_photographs.yaml to the command.

pathvars:  # where results go
  results: results/own_network
  logs: logs/own_network
  benchmarks: benchmarks/own_network

networks:
  mine:
    architecture: examples.foreign_network:build  # or a path, such as ../RAFT-Stereo/mine.py:build
    options: {}  # give the range of its images, such as {values: imagenet}, and arguments of build or forward
    weights:
      mine: {untrained: true}  # replace by your file: {bundled: weights.pth}

sups:
  sources: {each_network: null, without_iterations: null, psmnet: {}, mine: {}}  # null takes out the demo's
  weights: [demo, mine]
  epsilons: [0.02]
  seeds: [0]

evaluation:
  datasets:
    synthetic_driving: &compared
      weights: [demo, mine]
      networks: [psmnet, mine]
    synthetic_things: *compared
