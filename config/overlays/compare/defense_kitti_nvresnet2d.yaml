# Changes defense_kitti.yaml to three trainings of ResNet-18 2D, with the defaults of `supcore defend` for its size.
#   snakemake --cores all --config experiment=defense_kitti/nvresnet2d

networks:
  anynet_alternating0: null
  anynet_alternating1: null
  anynet_alternating2: null
  rtstereonet_alternating0: null
  rtstereonet_alternating1: null
  rtstereonet_alternating2: null
  nvresnet2d_alternating0:
    architecture: nvresnet2d
    weights: {tuned: {finetune: nvresnet2d_alternating, seed: 0}, pretrained: {registry: kitti_raw}}
  nvresnet2d_alternating1: {architecture: nvresnet2d, weights: {tuned: {finetune: nvresnet2d_alternating, seed: 1}}}
  nvresnet2d_alternating2: {architecture: nvresnet2d, weights: {tuned: {finetune: nvresnet2d_alternating, seed: 2}}}

finetuning:
  nvresnet2d_alternating:
    start: {network: nvresnet2d_alternating0, weights: pretrained}
    datasets:
      - {dataset: kitti2015, split: train}
      - {dataset: kitti2015, split: validation}
      - {dataset: kitti_raw, split: train}
    validation: {dataset: kitti2015, split: validation}  # for the closing check; these pairs are also trained on
    image_size: [256, 640]
    crop_size: [128, 320]
    augmentation: {vertical_flip: 0, color: 0, view_color: 0}
    freeze_batch_norm_from: 0
    gradient_clip: 1.0
    batch: 2
    checkpoint_every: 100
    optimizer: soap
    steps: 2000
    learning_rate: 0.001
    alternating: {ground_truth: false}
