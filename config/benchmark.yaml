# `supcore benchmark` as a workflow: leaderboard.json has the row that the command writes, for every evaluated network and
# data set. Use it after config/config.yaml and before a file with your network; docs/explanation/protocol.md shows how.

benchmark: supcore benchmark 5  # docs/explanation/protocol.md describes the protocol

pathvars:
  results: results/benchmark
  logs: logs/benchmark
  benchmarks: benchmarks/benchmark

# These SUPs are for the transfer table of this folder and its figures. The leaderboard needs none of them.
sups:
  sizes: [tile48]
  epsilons: [0.02]
  seeds: [0, 1, 2]
  sources:
    without_iterations: null
    # On each network, also on yours. Other networks are not measured under these, so that a newcomer makes its own alone.
    each_network: {transfer: false}
    each_network_stripes: {stripes: 400, seeds: [0], transfer: false}
    # `benchmark` in config/weights.yaml: resources/benchmark_sups/<network>_<size>_<norm>.safetensors. These are what
    # the settings here optimized on the demo's networks with seed 0.
    psmnet_fixed: {network: psmnet, released: benchmark}
    psmnet_deform25_fixed: {network: psmnet_deform25, released: benchmark}
    deeppruner_fixed: {network: deeppruner, released: benchmark}
    psmnet_deform25_patchmatch_fixed: {network: psmnet_deform25_patchmatch, released: benchmark}
    aanet_fixed: {network: aanet, released: benchmark}
    raft_stereo_fixed: {network: raft_stereo, released: benchmark}
