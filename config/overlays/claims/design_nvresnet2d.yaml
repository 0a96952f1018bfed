# Completes design.yaml for ResNet-18 2D, with the second convolution of its eight blocks.
#   snakemake --cores all --config experiment=claims/design_nvresnet2d

pathvars:
  results: results/claims/design_nvresnet2d
  logs: logs/claims/design_nvresnet2d
  benchmarks: benchmarks/claims/design_nvresnet2d

training:
  # At the rate of design.yaml, learned offsets cost more than half a point on clean images. This one was chosen
  # by the clean error alone, on the frames 21 to 30.
  plain: &slower {crop_size: [64, 256], learning_rate: 0.00004}
  learned: &deformed
    <<: *slower
    deformable: {layers: ["left_resblock?_conv2"]}
  fixed: *deformed

networks:
  original: {architecture: nvresnet2d, weights: {released: {registry: kitti_raw}}}
  plain0: {architecture: nvresnet2d, weights: {tuned: {train: plain, seed: 0}}}
  plain1: {architecture: nvresnet2d, weights: {tuned: {train: plain, seed: 1}}}
  plain2: {architecture: nvresnet2d, weights: {tuned: {train: plain, seed: 2}}}
  plain3: {architecture: nvresnet2d, weights: {tuned: {train: plain, seed: 3}}}
  plain4: {architecture: nvresnet2d, weights: {tuned: {train: plain, seed: 4}}}
  learned0: {architecture: nvresnet2d, weights: {tuned: {train: learned, seed: 0}}}
  learned1: {architecture: nvresnet2d, weights: {tuned: {train: learned, seed: 1}}}
  learned2: {architecture: nvresnet2d, weights: {tuned: {train: learned, seed: 2}}}
  learned3: {architecture: nvresnet2d, weights: {tuned: {train: learned, seed: 3}}}
  learned4: {architecture: nvresnet2d, weights: {tuned: {train: learned, seed: 4}}}
  fixed0: {architecture: nvresnet2d, weights: {tuned: {train: fixed, seed: 0}}}
  fixed1: {architecture: nvresnet2d, weights: {tuned: {train: fixed, seed: 1}}}
  fixed2: {architecture: nvresnet2d, weights: {tuned: {train: fixed, seed: 2}}}
  fixed3: {architecture: nvresnet2d, weights: {tuned: {train: fixed, seed: 3}}}
  fixed4: {architecture: nvresnet2d, weights: {tuned: {train: fixed, seed: 4}}}

studies:
  robust_design:
    designs:
      plain: [plain0, plain1, plain2, plain3, plain4]
      fixed: [fixed0, fixed1, fixed2, fixed3, fixed4]
      learned: [learned0, learned1, learned2, learned3, learned4]
