# Changes the overlay one_seed.yaml to the two conditions of claims 5 and 6, on the frames that settings are chosen on: the design
# and its baseline under their own SUPs, halfway and at the end. Run it to try a recipe, in about 2 hours of one core.
#   snakemake --cores all results/tables/transfer.csv --configfile config/distilled.yaml config/overlays/distilled/one_seed.yaml config/overlays/distilled/choosing.yaml

datasets:
  kitti2015:
    splits:
      attacked: [  # every second frame of the split `choosing`
        "000001_10", "000009_10", "000015_10", "000021_10", "000027_10", "000031_10",
        "000033_10", "000035_10", "000037_10", "000039_10", "000151_10", "000157_10",
      ]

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
      split: attacked
      networks: &students [psmnet_distilled_0, psmnet_distilled_halfway, design_distilled_0, design_distilled_halfway]
      own_sups_only: *students
    driving_stereo: null

studies:
  corruptions: null
  offsets: null
