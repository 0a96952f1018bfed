# Changes finetuning.yaml to faults of a sensor of two gray levels, before and after `supcore defend`. The waves are those
# with the median and the largest error of each network in sensor_waves.yaml.
#   snakemake --cores all --config experiment=sensor

pathvars:
  results: results/sensor
  logs: logs/sensor
  benchmarks: benchmarks/sensor

studies:
  corruptions:
    networks: [anynet, rtstereonet, anynet_defended, rtstereonet_defended]
    corruptions:
      - sensor_white
      - sensor_columns
      - sensor_rows
      - sensor_bands
      - sensor_ripple
      - sensor_ripple_y0_x64
      - sensor_ripple_y16_x0
      - sensor_ripple_y16_x16
      - sensor_ripple_y32_x0
      - sensor_ripple_y32_x32
      - sensor_ripple_y32_x64
      - sensor_ripple_y32_x8
