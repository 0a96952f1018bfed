# Changes defense.yaml to three trainings of AnyNet and of RTStereoNet as by `supcore defend --thorough`, and measures
# their cost on another data set, too.
#   snakemake --cores all --config experiment=claims/defense_thorough

pathvars:
  results: results/claims/defense_thorough
  logs: logs/claims/defense_thorough
  benchmarks: benchmarks/claims/defense_thorough

datasets:
  eth3d:
    layout: eth3d
    layout_options: {occlusions: noc}
    fit: crop
    splits:
      test: [
        delivery_area_1s, delivery_area_2s, delivery_area_3s, electro_1s, electro_2s, electro_3s, facade_1s, forest_1s,
        forest_2s, playground_1s, playground_2s, terrace_1s, terrace_2s, terrains_1s, terrains_2s,
      ]

networks:
  anynet_cleaner: null
  anynet_on_sups: null
  anynet_on_stripes: null
  rtstereonet_learned: null
  rtstereonet_fixed: null
  rtstereonet_on_sups: null
  rtstereonet_on_stripes: null

finetuning:
  anynet: &thorough
    steps: 8400
    universal: {stripe_share: 0.5}
  rtstereonet: *thorough

sups:
  sources:
    anynet_seen: null
    anynet_defended0: {epsilons: [0.02]}
    anynet: {epsilons: [0.02]}
    rtstereonet_seen: null
    rtstereonet_defended0: {epsilons: [0.02]}
    rtstereonet: {epsilons: [0.02]}

evaluation:
  datasets:
    eth3d: {weights: [tuned, released], transfer: false}

studies: null
