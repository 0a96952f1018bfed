# The paper's claims 1 to 3 on five released networks: a SUP fools its network on new images, other networks, and its
# network on other data sets. The files in config/overlays/claims/ test the other claims with the same frames and weights.
#   snakemake --cores all results/claims/transfer/tables/claims.csv --configfile config/claims.yaml
#
# It needs KITTI 2015 in data/real_frames/kitti2015. docs/explanation/metrics.md has the formulas and the intervals.

mode: corrected
seed: 0
device: cpu
threads: 1
precision: float32
keep_in_memory: true
image_size: [256, 640]  # of all data sets, since a SUP for the whole image fits one size only
pathvars:
  results: results/claims/transfer
  logs: logs/claims/transfer
  benchmarks: benchmarks/claims/transfer

datasets:
  kitti2015:
    layout: kitti2015
    root: data/real_frames/kitti2015
    layout_options: {disparity: disp_noc_0}
    splits:
      train: "1:29"
      history: "29:31"  # for the curves of optimizations; it selects nothing
      test: [
        "000031_10", "000032_10", "000033_10", "000034_10", "000035_10", "000036_10", "000037_10",
        "000038_10", "000039_10", "000040_10", "000150_10", "000151_10", "000152_10", "000153_10",
        "000154_10", "000155_10", "000156_10", "000157_10", "000158_10", "000159_10", "000160_10",
      ]
  eth3d:
    layout: eth3d
    layout_options: {occlusions: noc}
    fit: crop  # pixels and disparities stay as they are
    splits:
      test: [
        delivery_area_1s, delivery_area_2s, delivery_area_3s, electro_1s, electro_2s, electro_3s, facade_1s, forest_1s,
        forest_2s, playground_1s, playground_2s, terrace_1s, terrace_2s, terrains_1s, terrains_2s,
      ]
  middeval3:
    layout: middeval3
    layout_options: {occlusions: noc}
    splits:
      # Without the three that repeat a scene, and the two whose disparities are far beyond the range of most networks.
      test: [Adirondack, ArtL, Motorcycle, Piano, Pipes, Playroom, Playtable, Recycle, Shelves, Teddy]

networks:
  anynet: {weights: {released: {registry: kitti15}}}
  rtstereonet: {weights: {released: {registry: kitti15}}}
  raft_small: {weights: {released: {registry: things}}}
  nvresnet2d: {weights: {released: {registry: kitti_raw}}}
  nvtiny: {weights: {released: {registry: kitti_raw}}}

sups:
  sources:
    each_network: {}
  training: {dataset: kitti2015, split: train}
  validation: {dataset: kitti2015, split: history}
  weights: [released]
  sizes: [tile64]
  epsilons: [0.02]
  seeds: [0, 1, 2]
  step_rule: spectral
  batch: 1
  steps: 20
  store_clean: true

evaluation:
  datasets:
    kitti2015: {split: test, weights: [released]}
    eth3d: {split: test, weights: [released], transfer: false}
    middeval3: {split: test, weights: [released], transfer: false}
