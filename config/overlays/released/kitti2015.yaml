# Adds to config/released.yaml: KITTI 2015 in data/real_frames/kitti2015, in the official layout. SUPs are optimized on the
# frames 000001 to 000029 in place of rendered streets, and measured on 21 others. Ground truth covers the pixels that both
# cameras see. On all other data sets, only the fast matchers are measured, under the SUPs of RTStereoNet.

datasets:
  kitti2015:
    layout: kitti2015
    root: data/real_frames/kitti2015
    layout_options: {disparity: disp_noc_0}
    splits:
      train: "1:30"
      selection: "30:31"
      test: [
        "000031_10", "000032_10", "000033_10", "000034_10", "000035_10", "000036_10", "000037_10",
        "000038_10", "000039_10", "000040_10", "000150_10", "000151_10", "000152_10", "000153_10",
        "000154_10", "000155_10", "000156_10", "000157_10", "000158_10", "000159_10", "000160_10",
      ]

sups:
  training: {dataset: kitti2015, split: train}
  validation: {dataset: kitti2015, split: selection}

evaluation:
  datasets:
    synthetic_driving: null
    kitti2015: {split: test, weights: [released]}
    motorcycle: &fast
      networks: [anynet, rtstereonet, raft_small, nvresnet2d, nvtiny, semi_global_matching]
      sources: [rtstereonet]
    oak_d: *fast

studies:
  corruptions: {datasets: [kitti2015]}
