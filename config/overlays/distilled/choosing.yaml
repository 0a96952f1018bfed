# Changes the overlay one_seed.yaml to the two conditions of claims 5 and 6, on the frames that settings are chosen on: the design
# and its baseline under their own SUPs, halfway and at the end. Run it to try a recipe, in 2 hours of one core.
#   snakemake --cores all results/tables/transfer.csv --configfile config/distilled.yaml config/overlays/distilled/one_seed.yaml config/overlays/distilled/choosing.yaml

networks:
  psmnet_corrected: null
  rtstereonet: null

sups:
  epsilons: [0.02]
  sources:
    psmnet: null
    deeppruner_distilled_0: null
    deeppruner_distilled_halfway: null
    aanet_distilled_0: null
    aanet_distilled_halfway: null

evaluation:
  datasets:
    kitti2015:
      split: choosing
      networks: &students [psmnet_distilled_0, psmnet_distilled_halfway, design_distilled_0, design_distilled_halfway]
      own_sups_only: *students
    driving_stereo: null

studies:
  corruptions: null
  offsets: null
