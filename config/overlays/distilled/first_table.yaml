# Changes the overlay one_seed.yaml to KITTI 2015 at epsilon 0.02, which takes about 4 hours of one core. A larger run keeps its work.
#   snakemake --cores all --config experiment=distillation

networks:
  psmnet_corrected: null

sups:
  epsilons: [0.02]
  sources:
    deeppruner_distilled_halfway: null
    aanet_distilled_halfway: null

evaluation:
  datasets:
    kitti2015:
      networks: [
        psmnet, deeppruner_distilled_0, aanet_distilled_0,
        psmnet_distilled_0, psmnet_distilled_halfway, design_distilled_0, design_distilled_halfway,
      ]
      own_sups_only: [psmnet_distilled_halfway, design_distilled_halfway]
    driving_stereo: null

studies:
  corruptions: null
  offsets:
    networks: [design_distilled_0]
