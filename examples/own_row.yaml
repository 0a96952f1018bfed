# Adds your network to the stored transfer table: a column for its errors under all stored SUPs, and a row for the SUPs
# that are optimized on it.
#   supcore run --configfile examples/own_row.yaml
# Edit the three marked lines. Without edits, they add the pretrained AnyNet.
# The stored AANet, DeepPruner and robust design are our distilled stand-ins, and are not baselines.
# To compare your network with the authors' weights, use `supcore init compare`.

networks:
  mine:
    architecture: anynet  # EDIT: a built-in architecture, mine.py:build, or mine.onnx
    weights: {mine: {registry: kitti15}}  # EDIT: {bundled: weights.pth}; for an ONNX file, delete this line

datasets:
  driving_stereo: null
  kitti2015:
    root: data/real_frames/kitti2015  # EDIT: the KITTI 2015 folder that contains training/
    splits:  # your SUPs are optimized on these frames, selected on 8 others, and evaluated on another 25
      fitting: [
        "000006_10", "000012_10", "000018_10", "000024_10", "000030_10", "000031_10", "000032_10", "000033_10",
        "000034_10", "000036_10", "000037_10", "000038_10", "000039_10", "000040_10", "000154_10", "000160_10",
      ]

sups:
  epsilons: [0.02, 0.01, 0.005, 0.002]  # [0.02] alone halves the work
  weights: [distilled, released, mine]
  sources:
    # Our stored SUPs were optimized on KITTI raw. To use the same pairs, set datasets.kitti_raw.root to your copy of
    # KITTI raw, and replace the next line with `mine: {}`.
    mine: {training: {dataset: kitti2015, split: fitting}}

studies:  # analyze how your network fails, compared with the stored networks
  geometry: {networks: &examined [psmnet, aanet_distilled, deeppruner_distilled, design_distilled, mine]}
  features: {networks: *examined}  # for your own module, add stages: {mine: [layer1, layer2]}

# The remaining keys add your network to the stored experiment. Leave them unchanged.
experiment: distilled
evaluation: {datasets: {kitti2015: {weights: [distilled, released, mine]}}}
