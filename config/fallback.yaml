# Trains the guard's fallback and its arbiter from scratch, against attacks on their own weights. Use a GPU.
#   snakemake --cores all results/fallback/weights/fallback/robust.safetensors --configfile config/fallback.yaml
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
    splits:
      train:  # every sixth pair of two drives, and two pairs of a third
        - 2011_09_26_drive_0001_sync/image_02/data/0000000000
        - 2011_09_26_drive_0001_sync/image_02/data/0000000006
        - 2011_09_26_drive_0001_sync/image_02/data/0000000012
        - 2011_09_26_drive_0001_sync/image_02/data/0000000018
        - 2011_09_26_drive_0001_sync/image_02/data/0000000024
        - 2011_09_26_drive_0001_sync/image_02/data/0000000030
        - 2011_09_26_drive_0001_sync/image_02/data/0000000036
        - 2011_09_26_drive_0001_sync/image_02/data/0000000042
        - 2011_09_26_drive_0001_sync/image_02/data/0000000048
        - 2011_09_26_drive_0001_sync/image_02/data/0000000054
        - 2011_09_26_drive_0001_sync/image_02/data/0000000060
        - 2011_09_26_drive_0001_sync/image_02/data/0000000066
        - 2011_09_26_drive_0001_sync/image_02/data/0000000072
        - 2011_09_26_drive_0001_sync/image_02/data/0000000078
        - 2011_09_26_drive_0001_sync/image_02/data/0000000084
        - 2011_09_26_drive_0001_sync/image_02/data/0000000090
        - 2011_09_26_drive_0001_sync/image_02/data/0000000096
        - 2011_09_26_drive_0001_sync/image_02/data/0000000102
        - 2011_09_26_drive_0002_sync/image_02/data/0000000000
        - 2011_09_26_drive_0002_sync/image_02/data/0000000008
        - 2011_09_26_drive_0005_sync/image_02/data/0000000000
        - 2011_09_26_drive_0005_sync/image_02/data/0000000006
        - 2011_09_26_drive_0005_sync/image_02/data/0000000012
        - 2011_09_26_drive_0005_sync/image_02/data/0000000018
        - 2011_09_26_drive_0005_sync/image_02/data/0000000024
        - 2011_09_26_drive_0005_sync/image_02/data/0000000030
        - 2011_09_26_drive_0005_sync/image_02/data/0000000036
        - 2011_09_26_drive_0005_sync/image_02/data/0000000042
        - 2011_09_26_drive_0005_sync/image_02/data/0000000048
        - 2011_09_26_drive_0005_sync/image_02/data/0000000054
        - 2011_09_26_drive_0005_sync/image_02/data/0000000060
        - 2011_09_26_drive_0005_sync/image_02/data/0000000066
        - 2011_09_26_drive_0005_sync/image_02/data/0000000072
        - 2011_09_26_drive_0005_sync/image_02/data/0000000078
        - 2011_09_26_drive_0005_sync/image_02/data/0000000084
        - 2011_09_26_drive_0005_sync/image_02/data/0000000090
        - 2011_09_26_drive_0005_sync/image_02/data/0000000096
        - 2011_09_26_drive_0005_sync/image_02/data/0000000102
        - 2011_09_26_drive_0005_sync/image_02/data/0000000108
        - 2011_09_26_drive_0005_sync/image_02/data/0000000114
        - 2011_09_26_drive_0005_sync/image_02/data/0000000120
        - 2011_09_26_drive_0005_sync/image_02/data/0000000126
        - 2011_09_26_drive_0005_sync/image_02/data/0000000132
        - 2011_09_26_drive_0005_sync/image_02/data/0000000138
        - 2011_09_26_drive_0005_sync/image_02/data/0000000144
        - 2011_09_26_drive_0005_sync/image_02/data/0000000150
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

networks:
  psmnet:
    weights: {teacher: {registry: teacher}}
  anynet:
    weights: {kitti15: {registry: kitti15}}
  rtstereonet:
    weights: {kitti15: {registry: kitti15}}
  fallback:
    options: {wide: true, arbiter: true}
    weights:
      robust: {train: robust, seed: 0}

training:
  robust:
    teacher: {network: psmnet, weights: teacher}
    datasets:
      - {dataset: kitti_raw, split: train}
      - {dataset: kitti2015, split: train}
      - {dataset: middlebury2006, split: train}
    validation: [{dataset: kitti2015, split: validation}]
    guard:
      networks: [{network: anynet, weights: kitti15}, {network: rtstereonet, weights: kitti15}]
      usual_size: [256, 640]
      attack_steps: 2500
    crop_size: [256, 384]
    steps: 4000
    batch: 46
    optimizer: soap
    learning_rate: 0.003
    gradient_clip: 1.0

evaluation:
  datasets:
    kitti2015: {split: validation, weights: [robust, teacher, kitti15]}
