# Changes the overlay one_seed.yaml to claim 6 alone: the design and its baseline under the paper's corruptions.
# That takes about 2 hours of one core, or half an hour if both are trained already.
#   snakemake --cores all results/tables/corruptions.csv --configfile config/distilled.yaml config/overlays/distilled/one_seed.yaml config/overlays/distilled/corruptions.yaml

networks:
  psmnet_corrected: null
  rtstereonet: null
  deeppruner_distilled_0: null
  aanet_distilled_0: null

sups:
  epsilons: [0.02]
  sources:
    # If this SUP harms the finished student more than the student's own, then the own SUP is weak.
    psmnet_distilled_halfway: {transfer: true}
    psmnet: null
    psmnet_distilled_0: null
    design_distilled_0: null
    deeppruner_distilled_halfway: null
    design_distilled_halfway: null
    aanet_distilled_halfway: null

evaluation:
  datasets:
    kitti2015:
      networks: [psmnet_distilled_0, design_distilled_0]
    driving_stereo: null

studies:
  corruptions:
    networks: [psmnet_distilled_0, design_distilled_0]
  offsets:
    networks: [design_distilled_0]
