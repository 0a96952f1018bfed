# The template of `supcore init compare`, adapted to the weights and frames that were available to us.
#   snakemake --cores all --config experiment=compare

mode: as_published  # for the comparison with the paper's numbers

datasets:
  kitti2015:
    root: data/real_frames/kitti2015
    layout_options: {disparity: disp_noc_0}  # only pixels that both cameras see
    splits:
      train: [
        "000006_10", "000012_10", "000018_10", "000024_10", "000030_10", "000031_10", "000032_10", "000033_10",
        "000034_10", "000036_10", "000037_10", "000038_10", "000039_10", "000040_10", "000154_10", "000160_10",
      ]
      validation: ["000001_10", "000009_10", "000021_10", "000151_10"]
      test: [  # as in the experiment `distilled`
        "000004_10", "000005_10", "000007_10", "000008_10", "000010_10", "000011_10", "000013_10", "000014_10",
        "000016_10", "000017_10", "000019_10", "000020_10", "000022_10", "000023_10", "000025_10", "000026_10",
        "000028_10", "000029_10", "000150_10", "000152_10", "000153_10", "000155_10", "000156_10", "000158_10",
        "000159_10",
      ]

networks:
  psmnet: {weights: teacher}  # the KITTI 2015 weights, identified by the tensors of the copy that we measured
  deeppruner: null
  aanet: null
  raft_small: {weights: things}
  anynet: {weights: kitti15}
  rtstereonet: {weights: kitti15}

sups:
  steps: 144  # the stored SUPs were not continued
  epsilons: [0.02, 0.01, 0.005, 0.002]
  epsilon_seeds: {0.02: [0, 1, 2], 0.01: [0, 1, 2], 0.005: [0, 1, 2]}
