# AnyNet, fine-tuned three times with the method of `supcore defend`, and attacked. The recipe contains the
# defaults of the command, and uses no ground truth.
#   snakemake --cores all --config experiment=defense_kitti

mode: corrected

datasets:
  kitti_raw:
    layout: kitti_raw
    root: data/real_frames/kitti_raw

networks:
  psmnet: null
  raft_small: null
  anynet: null
  rtstereonet: null
  # The first entry also defines the pretrained weights, from which the recipe starts.
  anynet_alternating0:
    architecture: anynet
    weights: {tuned: {finetune: anynet_alternating, seed: 0}, pretrained: {registry: kitti15}}
  anynet_alternating1: {architecture: anynet, weights: {tuned: {finetune: anynet_alternating, seed: 1}}}
  anynet_alternating2: {architecture: anynet, weights: {tuned: {finetune: anynet_alternating, seed: 2}}}

finetuning:
  anynet_alternating:
    start: {network: anynet_alternating0, weights: pretrained}
    datasets:
      - {dataset: kitti2015, split: train}
      - {dataset: kitti_raw, split: train}
    validation: {dataset: kitti2015, split: validation}  # for the closing check
    image_size: [256, 640]
    crop_size: [128, 320]
    augmentation: {vertical_flip: 0, color: 0, view_color: 0}
    freeze_batch_norm_from: 0
    gradient_clip: 1.0
    batch: 2
    checkpoint_every: 300
    optimizer: soap
    steps: 4000
    learning_rate: 0.006
    alternating: {ground_truth: false}

sups:
  weights: [tuned]
  epsilons: [0.02]
  epsilon_seeds: null  # one seed per training run
  steps: null
  sources:
    # Tall tiles include the square ones, and the wide search includes the quick one.
    each_network: null
    each_network_stripes: null

evaluation:
  datasets:
    kitti2015: {weights: [tuned]}
