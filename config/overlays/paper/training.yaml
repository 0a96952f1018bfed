# Adds to config/paper.yaml: the SUP authors' own networks, trained by their published recipes.
#   snakemake --configfile config/paper.yaml config/overlays/paper/training.yaml
# Training starts on Scene Flow (final pass) and continues on KITTI. The authors used four GPUs with separate batch-norm
# statistics, hence `batch_norm_groups`. `processes` (1, 2 or 4) shares a batch among that many GPUs with the same
# result. The KITTI recipes train on all pairs, including the reported ones, as published; to avoid that, use split
# train instead of all. Networks that are not trained here keep their released weights and their SUPs from
# config/paper.yaml: `shared` is the folder of that configuration, so they are not optimized again.
#
# The recipes follow the authors' code in these respects, too:
# - The running batch-norm statistics are those of the first GPU. A smaller last batch is split as evenly as possible.
# - A disparity of 0 is ground truth on Scene Flow (zero_is_truth), where negative and infinite values are read as 0.
# - DeepPruner trains on Scene Flow for 65 epochs, because the KITTI script starts from sceneflow_64.tar.
# - PSMNet's learning rate on Scene Flow is 1e-4 throughout, because the code overwrites the optimizer's initial value.
# - Scene Flow is used in its final pass, whereas PSMNet's authors used the clean pass.
# - On KITTI, half of the batches are shrunk by up to 10 % and padded with the mean color (input_diversity).
# Two bugs of their PSMNet scripts are not reproduced. The scripts validate against overwritten ground truth and keep
# the highest error, whereas we keep the last step. The KITTI script also loads a file that no script writes.

pathvars:
  results: results/paper_training
  shared: results
  logs: logs/paper_training
  benchmarks: benchmarks/paper_training

datasets:
  kitti2015: {splits: {all: ":"}}
  kitti2012: {splits: {all: ":"}}
  flyingthings3d_train:
    layout: flyingthings3d
    root: data/scene_flow_datasets/flyingthings3d
    layout_options: {rendering: finalpass, subset: TRAIN, saturated: false}  # trainers read PFM
    splits: {all: ":"}
  monkaa:
    layout: monkaa
    root: data/scene_flow_datasets/monkaa
    layout_options: {rendering: finalpass}
    splits: {all: ":"}
  driving:
    layout: driving
    root: data/scene_flow_datasets/driving
    layout_options: {rendering: finalpass}
    splits: {all: ":"}

networks:
  psmnet:
    weights: &psmnet
      own_sceneflow: {train: psmnet_sceneflow}
      own_kitti15: {train: psmnet_kitti15}
  psmnet_deform6:
    weights: *psmnet
  psmnet_deform25:
    weights: *psmnet
  psmnet_deform25_patchmatch:
    weights:
      own_sceneflow: {train: deeppruner_sceneflow, options: &redrawn {redraw: true}}
      own_kitti15: {train: deeppruner_kitti, options: *redrawn}

sups:
  weights: [own_kitti15, kitti15]
evaluation:
  datasets:
    kitti2015: {weights: [own_kitti15, kitti15]}
    kitti2012: {weights: [own_kitti15, kitti12]}
    flyingthings3d: {weights: [own_sceneflow, sceneflow]}
    kitti2015_classes: {weights: [own_kitti15, kitti15]}

training:
  psmnet_sceneflow:
    datasets: &sceneflow
      - {dataset: flyingthings3d_train, split: all}
      - {dataset: monkaa, split: all}
      - {dataset: driving, split: all}
    validation: [{dataset: flyingthings3d, split: test}]
    crop_size: [256, 512]
    augmentation: &crop_only {vertical_flip: 0, color: 0, view_color: 0, noise: 0}
    max_target: 192
    zero_is_truth: true
    epochs: 10
    batch: 12
    batch_norm_groups: 4
    schedule: piecewise
    learning_rates: [0.0001]
    gradient_clip: null
    checkpoint_every: 500
  psmnet_kitti15:
    start: {weights: own_sceneflow}
    datasets: [{dataset: kitti2015, split: all}]
    validation: [{dataset: kitti2015, split: validation}]
    crop_size: [256, 512]
    augmentation: &diverse {<<: *crop_only, input_diversity: 0.5}
    epochs: 300
    batch: 4
    batch_norm_groups: 4
    schedule: piecewise
    learning_rates: [0.001, 0.0001]
    change_at: [200]
    gradient_clip: null
    checkpoint_every: 500
  deeppruner_sceneflow:
    datasets: *sceneflow
    validation: [{dataset: flyingthings3d, split: test}]
    crop_size: [256, 512]
    augmentation: *crop_only
    max_target: 192
    zero_is_truth: true
    epochs: 65  # the authors' code continues from sceneflow_64.tar and numbers epochs from 0
    batch: 16
    batch_norm_groups: 4
    schedule: piecewise
    learning_rates: [0.001, 0.0007, 0.0003, 0.0001]
    change_at: [21, 41, 61]
    gradient_clip: null
    checkpoint_every: 500
  deeppruner_kitti:
    start: {weights: own_sceneflow}
    datasets:
      - {dataset: kitti2015, split: all}
      - {dataset: kitti2012, split: all}
    validation: [{dataset: kitti2015, split: validation}]
    crop_size: [256, 512]
    augmentation: *diverse
    epochs: 1040
    batch: 16
    batch_norm_groups: 4
    schedule: piecewise
    learning_rates: [0.0001, 0.00005, 0.00001]
    change_at: [501, 1001]
    freeze_batch_norm_from: 800
    gradient_clip: null
    checkpoint_every: 500
