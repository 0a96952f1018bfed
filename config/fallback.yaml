# Trains the guard's fallback from scratch: first on clean pairs, then against attacks on its own weights.
#   snakemake --cores 1 results/fallback/weights/fallback/robust.safetensors --configfile config/fallback.yaml
#
# The result is resources/fallback/fallback.safetensors. ETH3D, MiddEval3, DrivingStereo and the test frames of the
# experiment `compare` are reserved for measuring it.

mode: corrected
precision: float32
keep_in_memory: true
image_size: [256, 640]
pathvars:
  results: results/fallback
  logs: logs/fallback
  benchmarks: benchmarks/fallback

datasets:
  kitti_raw:
    layout: kitti_raw
    root: data/real_frames/kitti_raw
    splits: {train: ":272"}  # of 2011_09_26: drive 0001, the first ten pairs of 0002, and 0005
  kitti2015:
    layout: kitti2015
    root: data/real_frames/kitti2015
    layout_options: {disparity: disp_noc_0}
    splits:
      train: [
        "000006_10", "000012_10", "000018_10", "000024_10", "000030_10", "000031_10", "000032_10", "000033_10",
        "000034_10", "000036_10", "000037_10", "000038_10", "000039_10", "000040_10", "000154_10", "000160_10",
      ]
      validation: ["000001_10", "000009_10", "000021_10", "000151_10"]  # only for the history; it selects nothing
  middlebury2006:
    layout: middlebury2006
    splits: {train: ":"}
  things:
    layout: synthetic
    scene: things
    max_disparity: 64
    splits: {train: 24}

networks:
  psmnet:
    weights: {teacher: {registry: teacher}}
  fallback:
    options: {max_disparity: 128}  # a short range trains faster, and the weights fit every range
    weights:
      clean: {train: clean, seed: 0}
      robust: {finetune: robust, seed: 0}

training:
  clean:
    <<: &common
      teacher: {network: psmnet, weights: teacher, pairs: 56}
      datasets:
        - {dataset: kitti_raw, split: train}
        - {dataset: kitti2015, split: train}
        - {dataset: middlebury2006, split: train}
        - {dataset: things, split: train}
      image_size: [256, 640]
      crop_size: [160, 288]
      augmentation: {vertical_flip: 0, color: 0.4, view_color: 0.05}
      max_target: 120
      batch: 2
      optimizer: soap
      gradient_clip: 1.0
      checkpoint_every: 400
    validation: [{dataset: kitti2015, split: validation}]
    steps: 1200
    learning_rate: 0.005

finetuning:
  robust:
    <<: *common
    start: {network: fallback, weights: clean}
    validation: {dataset: kitti2015, split: validation}
    augmentation: {vertical_flip: 0, color: 0.2, view_color: 0.03}
    crop_size: [192, 288]
    steps: 7000
    learning_rate: 0.003
    probability: 0.8
    alternating: {every_step: true}

evaluation:
  datasets:
    kitti2015: {split: validation, weights: [robust, teacher]}
