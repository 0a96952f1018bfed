# Changes config/config.yaml with own_network.yaml on top to photographs: SUPs are optimized on MiddEval3 and measured on
# ETH3D. Both are downloaded, without an account.
#   supcore run --configfile config/config.yaml examples/own_network.yaml config/overlays/demo/own_photographs.yaml

pathvars:
  results: results/own_photographs
  logs: logs/own_photographs
  benchmarks: benchmarks/own_photographs

image_size: [256, 320]

datasets:
  middeval3: {layout: middeval3, splits: {train: "1:", history: ":1"}}
  eth3d: {layout: eth3d, layout_options: {occlusions: noc}, splits: {test: ":"}}

sups:
  training: {dataset: middeval3, split: train}
  validation: {dataset: middeval3, split: history}
  sizes: [tile64]

evaluation:
  batch: 1
  datasets:
    synthetic_driving: null
    synthetic_things: null
    eth3d: {split: test, weights: [demo, mine], networks: [psmnet, mine]}
