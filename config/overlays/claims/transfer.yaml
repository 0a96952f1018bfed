# Changes config/claims.yaml to the paper's transfer table, and its claims 1 to 3: eight released matchers under each other's
# SUPs, which are optimized on KITTI raw and measured on three other data sets. Takes about four hours of one core.
#   snakemake --cores all --config experiment=claims/transfer
#
# Each contrast is D1 under SUPs minus D1 under noise, at epsilon 0.02, with an interval over networks, seeds and images:
#   claim 1: each network's own SUPs on KITTI 2015;
#   claim 2: the SUPs of the seven others, there;
#   claim 3: its own SUPs on ETH3D.
# A claim is reproduced if its interval lies above 0. DrivingStereo's pairs are one sequence, so they decide nothing.

pathvars:
  results: results
  logs: logs
  benchmarks: benchmarks

datasets:
  kitti_raw:
    layout: kitti_raw
    root: data/real_frames/kitti_raw
    splits: {train: ":272"}  # of the drives 0001, 0002 and 0005 of 2011_09_26
  kitti2015:
    splits:
      history: ["000002_10"]
      # Without 000002 and 000003, which are frames of drive 0005.
      test: [
        "000001_10", "000004_10", "000005_10", "000006_10", "000007_10", "000008_10", "000009_10", "000010_10",
        "000011_10", "000012_10", "000013_10", "000014_10", "000015_10", "000016_10", "000017_10", "000018_10",
        "000019_10", "000020_10", "000021_10", "000022_10", "000023_10", "000024_10", "000025_10", "000026_10",
        "000027_10", "000028_10", "000029_10", "000030_10", "000031_10", "000032_10", "000033_10", "000034_10",
        "000035_10", "000036_10", "000037_10", "000038_10", "000039_10", "000040_10", "000150_10", "000151_10",
        "000152_10", "000153_10", "000154_10", "000155_10", "000156_10", "000157_10", "000158_10", "000159_10",
        "000160_10",
      ]
  middeval3: null
  driving_stereo:
    layout: driving_stereo
    root: data/real_frames/driving_stereo
    layout_options: {subset: train}
    splits: {test: ":25"}
    sequence: true

networks:
  psmnet: {weights: {released: {registry: kitti15}}}
  mccnn: {options: {max_disparity: 96}, weights: {released: {registry: middlebury}}}
  hitnet: {architecture: hitnet.onnx, weights: {released: {registry: eth3d}}}

sups:
  training: {dataset: kitti_raw, split: train}
  crop_size: [256, 320]
  steps: 32
  store_clean: false

evaluation:
  datasets:
    eth3d: {transfer: true}
    driving_stereo: {split: test, weights: [released]}
