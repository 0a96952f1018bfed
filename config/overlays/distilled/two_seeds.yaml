# Changes config/distilled.yaml to its first two seeds. A later run with more seeds keeps all weights, SUPs and errors.
#   snakemake --cores all results/tables/transfer.csv --configfile config/distilled.yaml config/overlays/distilled/two_seeds.yaml

networks:
  psmnet_distilled_2: null
  deeppruner_distilled_2: null
  design_distilled_2: null
  aanet_distilled_2: null

sups:
  seeds: [0, 1]
