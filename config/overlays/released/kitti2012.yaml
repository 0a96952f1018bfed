# Adds to config/released.yaml: two frames of KITTI 2012 in data/real_frames/kitti2012, in the official layout. The fast
# matchers are measured on them, under the SUPs of all sources. For those of RTStereoNet alone, a fifth of the work, add
#   evaluation: {datasets: {kitti2012: {sources: [rtstereonet]}}}

datasets:
  kitti2012:
    layout: kitti2012
    root: data/real_frames/kitti2012
    layout_options: {disparity: disp_noc}
    splits: {test: ["000000_10", "000001_10"]}

evaluation:
  datasets:
    kitti2012:
      split: test
      weights: [released]
      networks: [anynet, rtstereonet, raft_small, nvresnet2d, nvtiny, semi_global_matching]
