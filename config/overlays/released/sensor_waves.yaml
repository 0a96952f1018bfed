# Changes finetuning.yaml to a search for the interference that harms a matcher most: 29 waves of two gray levels, on five
# frames that no result is reported on. sensor.yaml measures the choice.
#   snakemake --cores all --config experiment=sensor/waves

pathvars:
  results: results/sensor_waves
  logs: logs/sensor_waves
  benchmarks: benchmarks/sensor_waves

datasets:
  kitti2015:
    splits: {choice: ["000001_10", "000008_10", "000015_10", "000022_10", "000029_10"]}

evaluation:
  datasets:
    kitti2015: {split: choice}

studies:
  corruptions:
    corruptions: sensor_waves
    networks: [anynet, rtstereonet, anynet_defended, rtstereonet_defended]
