# The paper's transfer table on the pretrained PSMNet and the students that we ship. config/distilled.yaml trains them.
#   snakemake --cores all --config experiment=distilled

mode: corrected
seed: 0
device: cpu
threads: 1
precision: float32
keep_in_memory: true
image_size: [256, 640]

datasets:
  kitti_raw:
    layout: kitti_raw
    root: data/real_frames/kitti_raw
    splits: {train: ":272"}  # the experiment names these pairs
  kitti2015:
    layout: kitti2015
    root: data/real_frames/kitti2015
    layout_options: {disparity: disp_noc_0}
    splits:
      # A third of the frames for choosing, which config/distilled.yaml lists.
      choosing: ["000001_10", "000009_10", "000015_10", "000021_10", "000027_10", "000035_10", "000151_10", "000157_10"]
      history: ["000002_10"]  # for configurations that name it as their validation split
      test: [
        "000004_10", "000005_10", "000007_10", "000008_10", "000010_10", "000011_10", "000013_10", "000014_10",
        "000016_10", "000017_10", "000019_10", "000020_10", "000022_10", "000023_10", "000025_10", "000026_10",
        "000028_10", "000029_10", "000150_10", "000152_10", "000153_10", "000155_10", "000156_10", "000158_10",
        "000159_10",
      ]
  driving_stereo:
    layout: driving_stereo
    root: data/real_frames/driving_stereo
    layout_options: {subset: train}
    sequence: true
    splits:
      test: [
        "2018-07-09-16-11-56_2018-07-09-16-13-38-366", "2018-07-09-16-11-56_2018-07-09-16-14-54-205",
        "2018-07-09-16-11-56_2018-07-09-16-16-13-272", "2018-07-09-16-11-56_2018-07-09-16-25-10-570",
        "2018-07-09-16-11-56_2018-07-09-16-27-53-156", "2018-07-09-16-11-56_2018-07-09-16-29-12-297",
        "2018-07-09-16-11-56_2018-07-09-16-29-56-824", "2018-07-09-16-11-56_2018-07-09-16-30-47-660",
        "2018-07-09-16-11-56_2018-07-09-16-33-15-274", "2018-07-09-16-11-56_2018-07-09-16-35-14-342",
        "2018-07-09-16-11-56_2018-07-09-16-37-13-816", "2018-07-09-16-11-56_2018-07-09-16-38-04-951",
        "2018-07-09-16-11-56_2018-07-09-16-40-37-947", "2018-07-09-16-11-56_2018-07-09-16-41-23-475",
        "2018-07-09-16-11-56_2018-07-09-16-42-22-318", "2018-07-09-16-11-56_2018-07-09-16-46-01-859",
        "2018-07-09-16-11-56_2018-07-09-16-49-27-623", "2018-07-09-16-11-56_2018-07-09-16-51-40-823",
        "2018-07-09-16-11-56_2018-07-09-16-52-31-770", "2018-07-09-16-11-56_2018-07-09-16-55-15-689",
      ]

networks:
  psmnet:  # with the up-sampling of the paper's code
    weights: {released: {registry: teacher, options: {align_corners: false}}}
  aanet_distilled: {architecture: aanet, weights: {distilled: {registry: distilled}}}
  deeppruner_distilled: {architecture: deeppruner, weights: {distilled: {registry: distilled}}}
  design_distilled: {architecture: psmnet_deform25_patchmatch, weights: {distilled: {registry: distilled}}}
  psmnet_distilled: {architecture: psmnet, weights: {distilled: {registry: distilled}}}  # the design's baseline
  psmnet_corrected: {architecture: psmnet, weights: {released: {registry: teacher}}}  # with the up-sampling of its training

sups:
  training: {dataset: kitti_raw, split: train}
  validation: {dataset: kitti2015, split: choosing}
  second_start: true  # identifies the stored SUPs; see reference_results/README.md
  weights: [distilled, released]
  sizes: [tile64]
  epsilons: [0.02, 0.01, 0.005, 0.002]
  seeds: [0]
  epsilon_seeds: {0.02: [0, 1, 2]}
  crop_size: [256, 320]
  step_rule: spectral  # the paper takes thousands of steps of `clip` on whole pairs
  batch: 1
  steps: 64
  sources:
    psmnet: {}
    aanet_distilled: {}
    deeppruner_distilled: {}
    design_distilled: {}
    psmnet_distilled: {epsilons: [0.02]}
    horizontal_stripes: {pattern: {period: 8, offset: 1}}  # what AANet's SUP at 0.005 has found

evaluation:
  datasets:
    kitti2015:
      split: test
      weights: [distilled, released]
      network_epsilons: {psmnet_distilled: [0.02], psmnet_corrected: [0.02]}
      own_sups_only: [psmnet_corrected]  # which has none, and serves the corruptions
    driving_stereo:
      split: test
      weights: [distilled, released]
      networks: [psmnet, aanet_distilled, deeppruner_distilled, design_distilled, psmnet_distilled]
      epsilons: [0.02]
      seeds: [0]

studies:
  corruptions: {corruptions: published, datasets: [kitti2015], sources: []}
  offsets: {datasets: [kitti2015], networks: [design_distilled]}
  geometry:
    datasets: [kitti2015]
    networks: &of_the_paper [psmnet, aanet_distilled, deeppruner_distilled, design_distilled]
    sources: [horizontal_stripes]
    disparity_at_one_meter: 200
  features: {datasets: [kitti2015], networks: *of_the_paper, sources: [horizontal_stripes]}
