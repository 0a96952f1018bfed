# Your network in the paper's table: a column under all stored SUPs, and a row with its own SUPs.
#   supcore run --configfile examples/own_row.yaml
# Edit the three lines that are marked. Unchanged, they add the released AnyNet.
# The stored AANet, DeepPruner and robust design are our distilled stand-ins, and are not baselines.
# To compare your network with the authors' weights, use `supcore init compare`.

networks:
  mine:
    architecture: anynet  # EDIT: a network of the library, mine.py:build, or mine.onnx
    weights: {mine: {registry: kitti15}}  # EDIT: {bundled: weights.pth}, or {untrained: true} for an ONNX file

datasets:
  driving_stereo: null
  kitti2015:
    root: data/real_frames/kitti2015  # EDIT: the folder of KITTI 2015 that has training/
    splits:  # your SUPs are optimized on these frames, chosen on eight others, and reported on 25 further ones
      fitting: [
        "000006_10", "000012_10", "000018_10", "000024_10", "000030_10", "000031_10", "000032_10", "000033_10",
        "000034_10", "000036_10", "000037_10", "000038_10", "000039_10", "000040_10", "000154_10", "000160_10",
      ]

sups:
  epsilons: [0.02, 0.01, 0.005, 0.002]  # [0.02] alone halves the work
  weights: [distilled, released, mine]
  sources:
    # With KITTI raw in datasets.kitti_raw.root, write `mine: {}` for the pairs of the stored SUPs.
    mine: {training: {dataset: kitti2015, split: fitting}}

studies:  # why your network fails, beside the stored networks
  geometry: {networks: &examined [psmnet, aanet_distilled, deeppruner_distilled, design_distilled, mine]}
  features: {networks: *examined}  # for your own module, add stages: {mine: [layer1, layer2]}

# The rest places your network in the stored experiment.
experiment: distilled
evaluation: {datasets: {kitti2015: {weights: [distilled, released, mine]}}}
