# Google's HITNet as two ONNX files, in float32 and in int8, beside AnyNet and RTStereoNet:
#   supcore run --configfile config/released.yaml config/overlays/released/kitti2015.yaml reference_results/released/hitnet.yaml
# The files are not downloaded. reference_results/README.md says which ones were measured, and how the second is made.

pathvars:
  results: results/hitnet
  logs: logs/hitnet
  benchmarks: benchmarks/hitnet

networks:
  hitnet:
    architecture: data/hitnet.onnx
    weights: {fixed: {untrained: true}}
  hitnet_int8:
    architecture: data/hitnet_int8.onnx
    weights: {fixed: {untrained: true}}
  raft_small: null
  nvresnet2d: null
  nvtiny: null
  psmnet: null
  mccnn: null
  semi_global_matching: null

names: {hitnet: HITNet, hitnet_int8: HITNet int8, semi_global_matching: null, ensemble: null}

sups:
  sources:
    each_network: null
    nvtiny: null
    mccnn: null
    psmnet: null
    ensemble: null
    rtstereonet_stripes: null
    semi_global_matching: null
    rtstereonet: {}
    hitnet: {}
    hitnet_int8: {}
  epsilons: [0.02]

evaluation:
  datasets: {motorcycle: null, oak_d: null}

studies:
  corruptions: null
