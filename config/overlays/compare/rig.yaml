# Faults of the right camera, on the test frames of the experiment `compare`. No SUP is needed.
#   snakemake --cores all --config experiment=rig

mode: corrected
names: {anynet_defended: "AnyNet (defended)", semi_global_matching: SGM}

networks:
  nvresnet2d: {weights: kitti_raw}
  anynet_defended: {architecture: anynet, weights: defended}
  semi_global_matching: {architecture: "examples.semi_global_matching:SemiGlobalMatching", target_only: true}

studies:
  corruptions: {corruptions: rig}
