# Compares your network with one of the demo's: optimizes a SUP for each, and evaluates both networks under both SUPs.
#   supcore run --configfile config/config.yaml examples/own_network.yaml
# Without edits, this uses the network in foreign_network.py with random weights, and takes a few minutes on one core.
# The images are small rendered scenes. For real images, add overlays/demo/own_photographs.yaml to the command.

pathvars:  # output folders
  results: results/own_network
  logs: logs/own_network
  benchmarks: benchmarks/own_network

networks:
  mine:
    architecture: examples.foreign_network:build  # or a path, such as ../RAFT-Stereo/mine.py:build
    options: {}  # the input range, such as {values: imagenet}, and arguments of build or forward
    weights:
      mine: {untrained: true}  # replace with your weights file: {bundled: weights.pth}

sups:
  sources:
    each_network: null  # null removes a demo source
    without_iterations: null
    psmnet: {}
    mine: {}
    # The ranking requires tall tiles and stripes that follow the scene, which can cause much higher errors.
    psmnet_tall: {network: psmnet, sizes: [tall48], transfer: false}
    mine_tall: {network: mine, sizes: [tall48], transfer: false}
    psmnet_scene_stripes: {network: psmnet, stripes: wide, transfer: false}
    mine_scene_stripes: {network: mine, stripes: wide, transfer: false}
  # Unlike the demo, optimize each SUP until it converges.
  step_rule: multistart
  steps: null
  further_steps: null
  checkpoint_every: 500
  weights: [demo, mine]
  epsilons: [0.02]
  seeds: [0]

evaluation:
  datasets:
    synthetic_driving: &compared
      weights: [demo, mine]
      networks: [psmnet, mine]
    synthetic_things: *compared
