# Faults of the right camera, on the test frames of the experiment `compare`. No SUP is needed.
#   snakemake --cores all --config experiment=rig

mode: corrected
names: {semi_global_matching: SGM}

networks:
  nvresnet2d: {weights: kitti_raw}
  semi_global_matching: {architecture: "examples.semi_global_matching:SemiGlobalMatching", target_only: true}

studies:
  corruptions: {corruptions: rig}
