# Changes config/released.yaml with open_data.yaml and kitti2015.yaml on top to SUPs of five sizes, for three small networks
# with three seeds. All SUPs take the same steps on whole frames of KITTI 2015.
#   snakemake --cores all --config experiment=released_tiles
#
# Each is measured on the frames that it was optimized on, on other frames of KITTI 2015, and on ETH3D. A size that leads on
# all three is easier to optimize. It generalizes better only if its lead grows from the first to the last.

pathvars:
  results: results/released_tiles
  logs: logs/released_tiles
  benchmarks: benchmarks/released_tiles

precision: float32

names:
  kitti2015_seen: KITTI 2015, frames of the SUPs

datasets:
  middeval3: null
  eth3d: {image_size: [256, 640]}  # that of a SUP for the whole image
  kitti2015_seen:
    layout: kitti2015
    root: data/real_frames/kitti2015
    layout_options: {disparity: disp_noc_0}
    splits: {train: "1:21"}

networks:
  raft_small: null
  nvtiny: null
  psmnet: null
  mccnn: null
  hitnet: null
  semi_global_matching: null

sups:
  sources:
    each_network: {transfer: false}
    rtstereonet_stripes: null
    rtstereonet_kitti2015: null
  training: {dataset: kitti2015_seen, split: train}  # a frame for each step
  sizes: [tile16, tile32, tile128, full, tile64]
  epsilons: [0.02]
  crop_size: null  # the whole image cannot take crops, so no size does

evaluation:
  datasets:
    kitti2015_seen: {split: train, weights: [released]}

studies:
  corruptions: null
