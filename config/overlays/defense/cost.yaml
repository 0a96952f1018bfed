# Changes config/defense.yaml to what its trainings cost on clean images: on ETH3D, and on KITTI, for which all networks
# but RAFT small were released. Make the files that `networks` names first, with config/defense.yaml alone.
#   snakemake --cores all --config experiment=defended_cost

pathvars:
  results: results/defended/cost
  logs: logs/defended/cost
  benchmarks: benchmarks/defended/cost

datasets:
  kitti2015:
    layout: kitti2015
    root: data/real_frames/kitti2015
    layout_options: {disparity: disp_noc_0}
    image_size: [256, 640]
    splits:
      test: [
        "000031_10", "000032_10", "000033_10", "000034_10", "000035_10", "000036_10", "000037_10",
        "000038_10", "000039_10", "000040_10", "000150_10", "000151_10", "000152_10", "000153_10",
        "000154_10", "000155_10", "000156_10", "000157_10", "000158_10", "000159_10", "000160_10",
      ]

networks:
  anynet_defended0: {architecture: anynet, weights: {tuned: {bundled: results/defended/weights/anynet/defended.safetensors}}}
  anynet_defended1: {architecture: anynet, weights: {tuned: {bundled: results/defended/weights/anynet/defended1.safetensors}}}
  anynet_defended2: {architecture: anynet, weights: {tuned: {bundled: results/defended/weights/anynet/defended2.safetensors}}}
  rtstereonet_defended0: {architecture: rtstereonet, weights: {tuned: {bundled: results/defended/weights/rtstereonet/defended.safetensors}}}
  rtstereonet_defended1: {architecture: rtstereonet, weights: {tuned: {bundled: results/defended/weights/rtstereonet/defended1.safetensors}}}
  rtstereonet_defended2: {architecture: rtstereonet, weights: {tuned: {bundled: results/defended/weights/rtstereonet/defended2.safetensors}}}
  nvresnet2d_defended0: &nvresnet2d
    architecture: nvresnet2d
    options: {disparity_factor: 605}  # as the released weights have it
    weights: {tuned: {bundled: results/defended/weights/nvresnet2d/defended.safetensors}}
  nvresnet2d_defended1: {<<: *nvresnet2d, weights: {tuned: {bundled: results/defended/weights/nvresnet2d/defended1.safetensors}}}
  nvresnet2d_defended2: {<<: *nvresnet2d, weights: {tuned: {bundled: results/defended/weights/nvresnet2d/defended2.safetensors}}}
  raft_small_defended0: {architecture: raft_small, weights: {tuned: {bundled: results/defended/weights/raft_small/defended.safetensors}}}
  raft_small_defended1: {architecture: raft_small, weights: {tuned: {bundled: results/defended/weights/raft_small/defended1.safetensors}}}
  raft_small_defended2: {architecture: raft_small, weights: {tuned: {bundled: results/defended/weights/raft_small/defended2.safetensors}}}

sups:  # a run needs one
  sources: {each_network: null, anynet: {}}
  weights: [released]
  epsilons: [0.02]

evaluation:
  datasets:
    eth3d: {weights: [tuned, released]}
    kitti2015: {split: test, weights: [tuned, released]}

studies: null
