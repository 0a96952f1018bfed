# Changes config/distilled.yaml to its first seed. A later run with more seeds keeps all weights, SUPs and errors.
#   snakemake --cores all results/tables/transfer.csv --configfile config/distilled.yaml config/overlays/distilled/one_seed.yaml

networks:
  psmnet_distilled_1: null
  deeppruner_distilled_1: null
  design_distilled_1: null
  aanet_distilled_1: null
  psmnet_distilled_2: null
  deeppruner_distilled_2: null
  design_distilled_2: null
  aanet_distilled_2: null

sups:
  seeds: [0]
