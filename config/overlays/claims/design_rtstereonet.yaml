# Completes design.yaml for RTStereoNet, with the second convolution of its three residual blocks. Its other
# layers have no shortcut beside them, and a blur there costs more than a point on clean images.
#   snakemake --cores all --config experiment=claims/design_rtstereonet

pathvars:
  results: results/claims/design_rtstereonet
  logs: logs/claims/design_rtstereonet
  benchmarks: benchmarks/claims/design_rtstereonet

training:
  learned: &deformed
    deformable: {layers: ["*_fusion.3"]}
  fixed: *deformed

networks:
  original: {architecture: rtstereonet, weights: {released: {registry: kitti15}}}
  plain0: {architecture: rtstereonet, weights: {tuned: {train: plain, seed: 0}}}
  plain1: {architecture: rtstereonet, weights: {tuned: {train: plain, seed: 1}}}
  plain2: {architecture: rtstereonet, weights: {tuned: {train: plain, seed: 2}}}
  plain3: {architecture: rtstereonet, weights: {tuned: {train: plain, seed: 3}}}
  plain4: {architecture: rtstereonet, weights: {tuned: {train: plain, seed: 4}}}
  learned0: {architecture: rtstereonet, weights: {tuned: {train: learned, seed: 0}}}
  learned1: {architecture: rtstereonet, weights: {tuned: {train: learned, seed: 1}}}
  learned2: {architecture: rtstereonet, weights: {tuned: {train: learned, seed: 2}}}
  learned3: {architecture: rtstereonet, weights: {tuned: {train: learned, seed: 3}}}
  learned4: {architecture: rtstereonet, weights: {tuned: {train: learned, seed: 4}}}
  fixed0: {architecture: rtstereonet, weights: {tuned: {train: fixed, seed: 0}}}
  fixed1: {architecture: rtstereonet, weights: {tuned: {train: fixed, seed: 1}}}
  fixed2: {architecture: rtstereonet, weights: {tuned: {train: fixed, seed: 2}}}
  fixed3: {architecture: rtstereonet, weights: {tuned: {train: fixed, seed: 3}}}
  fixed4: {architecture: rtstereonet, weights: {tuned: {train: fixed, seed: 4}}}

studies:
  robust_design:
    designs:
      plain: [plain0, plain1, plain2, plain3, plain4]
      fixed: [fixed0, fixed1, fixed2, fixed3, fixed4]
      learned: [learned0, learned1, learned2, learned3, learned4]
