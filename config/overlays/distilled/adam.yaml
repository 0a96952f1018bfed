# Changes config/distilled.yaml to a second recipe: Adam for twice the steps or more, features that
# learn, a teacher with half of its range, and half of the attack's steps. The table takes 6 hours of one core.
#   snakemake --cores all results/tables/transfer.csv --configfile config/distilled.yaml config/overlays/distilled/one_seed.yaml config/overlays/distilled/first_table.yaml config/overlays/distilled/adam.yaml

networks:
  psmnet:
    weights:
      teacher: {options: {max_disparity: 96}}  # faster, but its labels are 1.6 % larger

training:
  aanet_first: &aanet_first
    optimizer: null
    steps: 1000
    learning_rate: 0.0015
    freeze_batch_norm_from: 750
    offset_rate: 0.2
  aanet_second: &aanet_second
    <<: *aanet_first
    learning_rate: 0.0004
    freeze_batch_norm_from: 0
  first:
    <<: *aanet_first
    steps: 600
    freeze_batch_norm_from: 450
  second: &second
    <<: *aanet_second
    steps: 600
    learning_rate: 0.0003
    feature_rate: 0.1
  psmnet_second_0: *second
  deeppruner_second_0: *second
  design_second_0: *second
  aanet_second_0: *aanet_second

sups:
  steps: 32
