# Computes the paper's transfer table with the authors' weights, and adds your networks to it.
#   supcore run --configfile examples/compare.yaml
# Set the KITTI 2015 folder below. The pretrained weights are downloaded from their authors.
# Add -n to the command to list the jobs and the expected run time. After the run, open results/index.html.

mode: corrected  # runs each network as it was trained; to check the paper's numbers, use `as_published`
device: auto  # a GPU if there is one; or `cpu` or `cuda`
threads: 1  # per job, such as 4; jobs run in parallel on all cores
# precision: auto  # optimizes SUPs in bfloat16 where that is faster; errors are always measured in float32
image_size: [256, 640]  # height and width, as in the paper

datasets:
  kitti2015:
    layout: kitti2015
    root: data/kitti2015  # EDIT: the folder of KITTI 2015 that contains training/
    # SUPs are optimized on frames 0 to 151 and selected on 152 to 159. As in the paper, errors are reported on frames
    # 160 to 199, at all pixels with ground truth.
    splits: {train: ":152", validation: "152:160", test: "160:"}

# One line per network, in the order of the table. `weights` is a name from `supcore networks`, or a file.
networks:
  psmnet: {weights: kitti15}
  deeppruner: {weights: kitti15}
  aanet: {weights: kitti15}
  # raft_stereo: {weights: kitti15}
  # ours: {architecture: mine.py:build, weights: mine.pth}

sups:
  epsilons: [0.02]  # the paper has [0.02, 0.01, 0.005, 0.002]
  seeds: [0]  # [0, 1, 2] shows the variation between optimization runs
  sizes: [tile64]  # tiles of 64 x 64 pixels, as in the paper
  training: {dataset: kitti2015, split: train}
  validation: {dataset: kitti2015, split: validation}
  step_rule: multistart  # our optimizer, which runs until it converges; the paper runs `clip` for one epoch
  batch: 1
  crop_size: [256, 320]
  sources:  # every table also contains random noise
    each_network: {}  # one SUP per network
    each_network_stripes: {stripes: quick, transfer: false, seeds: [0]}  # the strongest plain stripes for each network
    horizontal_stripes: {pattern: {period: 8, offset: 1}}
    # The ranking requires the next two lines. Without them, the run takes about half the time, but has no ranks.
    each_network_tall: {sizes: [tall64], transfer: false, candidates: true}  # also continues the run's strongest SUP
    each_network_scene_stripes: {stripes: wide, transfer: false, seeds: [0]}  # stripes that follow the scene

evaluation: {datasets: {kitti2015: {split: test}}}
