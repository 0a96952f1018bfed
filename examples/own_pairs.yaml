# SUPs optimized on some of your stereo pairs and measured on others:
#   supcore run --configfile examples/own_pairs.yaml
# Unchanged, it uses a few street scenes that come with supcore and takes some minutes.

mode: corrected
image_size: [256, 512]  # height and width that all pairs are resized to
device: cpu  # or cuda

pathvars:  # where results go
  results: results/own_pairs
  logs: logs/own_pairs
  benchmarks: benchmarks/own_pairs

datasets:
  mine:
    layout: pairs
    root: resources/streets  # contains the folders left and right; images are paired by name
    # Ground truth, if you have some; without it, remove this line. {left: cam0, right: cam1} names other folders.
    layout_options: {disparity: disparity}
    # SUPs are optimized on the first pairs, watched on the next, and measured on the others, which they have never seen.
    # For 300 pairs: {train: ":200", validation: "200:210", test: "210:"}
    splits: {train: ":2", validation: "2:3", test: "3:"}

networks:
  # A small network, to try everything out: it takes minutes on a laptop, but has only ever seen rendered streets.
  psmnet_small:
    architecture: psmnet
    options: {base_channels: 8, block_counts: [1, 2, 1, 1], pooling_sizes: [16, 8, 4, 2], max_disparity: 64}
    weights: {small: {bundled: resources/demo_weights/psmnet.safetensors}}
  # A released network, for results on photographs: it was trained on KITTI, and takes a quarter of an hour on a laptop.
  # `supcore networks` lists others.
  # psmnet:
  #   weights: {released: {registry: smdai_kitti15}}
  # Your own ONNX file, which has its weights in it:
  # my_network: {architecture: model.onnx, weights: {released: {untrained: true}}}

sups:
  training: {dataset: mine, split: train}
  validation: {dataset: mine, split: validation}
  weights: [released, small]
  sizes: [tile64]
  epsilons: [0.02]
  seeds: [0]
  step_rule: spectral  # the strongest in a few dozen steps
  steps: 20

evaluation:
  datasets:
    mine: {split: test, weights: [released, small]}
