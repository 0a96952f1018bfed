# AnyNet and RTStereoNet, fine-tuned three times with each of two methods of `supcore defend`, and attacked with the
# template `compare` and the benchmark. The recipes contain the defaults of the command, and use no ground truth.
#   snakemake --cores all --config experiment=defense_kitti

benchmark: supcore benchmark 3
benchmark_effort: 2

datasets:
  kitti_raw:
    layout: kitti_raw
    root: data/real_frames/kitti_raw
  driving_stereo:
    layout: driving_stereo
    root: data/real_frames/driving_stereo
    layout_options: {subset: train}
    sequence: true
    splits:
      train:  # the first 12 of the 25 pairs in overlays/frames/driving_stereo.yaml
        - "2018-07-09-16-11-56_2018-07-09-16-11-56-702"
        - "2018-07-09-16-11-56_2018-07-09-16-13-38-366"
        - "2018-07-09-16-11-56_2018-07-09-16-14-54-205"
        - "2018-07-09-16-11-56_2018-07-09-16-16-13-272"
        - "2018-07-09-16-11-56_2018-07-09-16-25-10-570"
        - "2018-07-09-16-11-56_2018-07-09-16-26-00-067"
        - "2018-07-09-16-11-56_2018-07-09-16-27-53-156"
        - "2018-07-09-16-11-56_2018-07-09-16-29-12-297"
        - "2018-07-09-16-11-56_2018-07-09-16-29-56-824"
        - "2018-07-09-16-11-56_2018-07-09-16-30-47-660"
        - "2018-07-09-16-11-56_2018-07-09-16-32-28-044"
        - "2018-07-09-16-11-56_2018-07-09-16-33-15-274"

networks:
  psmnet: null
  raft_small: null
  anynet: null
  rtstereonet: null
  # The first entry of each network also defines the pretrained weights, from which all of its recipes start.
  anynet_alternating0:
    architecture: anynet
    weights: {tuned: {finetune: anynet_alternating, seed: 0}, pretrained: {registry: kitti15}}
  anynet_alternating1: {architecture: anynet, weights: {tuned: {finetune: anynet_alternating, seed: 1}}}
  anynet_alternating2: {architecture: anynet, weights: {tuned: {finetune: anynet_alternating, seed: 2}}}
  anynet_universal0: {architecture: anynet, weights: {tuned: {finetune: anynet_universal, seed: 0}}}
  anynet_universal1: {architecture: anynet, weights: {tuned: {finetune: anynet_universal, seed: 1}}}
  anynet_universal2: {architecture: anynet, weights: {tuned: {finetune: anynet_universal, seed: 2}}}
  anynet_driving0: {architecture: anynet, weights: {tuned: {finetune: anynet_driving, seed: 0}}}
  anynet_driving1: {architecture: anynet, weights: {tuned: {finetune: anynet_driving, seed: 1}}}
  anynet_driving2: {architecture: anynet, weights: {tuned: {finetune: anynet_driving, seed: 2}}}
  rtstereonet_alternating0:
    architecture: rtstereonet
    weights: {tuned: {finetune: rtstereonet_alternating, seed: 0}, pretrained: {registry: kitti15}}
  rtstereonet_alternating1: {architecture: rtstereonet, weights: {tuned: {finetune: rtstereonet_alternating, seed: 1}}}
  rtstereonet_alternating2: {architecture: rtstereonet, weights: {tuned: {finetune: rtstereonet_alternating, seed: 2}}}
  rtstereonet_universal0: {architecture: rtstereonet, weights: {tuned: {finetune: rtstereonet_universal, seed: 0}}}
  rtstereonet_universal1: {architecture: rtstereonet, weights: {tuned: {finetune: rtstereonet_universal, seed: 1}}}
  rtstereonet_universal2: {architecture: rtstereonet, weights: {tuned: {finetune: rtstereonet_universal, seed: 2}}}

finetuning:
  anynet_alternating: &alternating
    <<: &common
      start: {network: anynet_alternating0, weights: pretrained}
      datasets:
        - &frames {dataset: kitti2015, split: train}
        - &more_frames {dataset: kitti2015, split: validation}
        - &raw {dataset: kitti_raw, split: train}
      validation: *more_frames  # only for the history; it selects nothing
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
  anynet_universal: &universal
    <<: *common
    steps: 2100
    learning_rate: 0.0008
    universal: {ground_truth: false}
  anynet_driving:
    <<: *alternating
    datasets: [*frames, *more_frames, *raw, {dataset: driving_stereo, split: train}]
  rtstereonet_alternating:
    <<: *alternating
    start: &rtstereonet {network: rtstereonet_alternating0, weights: pretrained}
    learning_rate: 0.008
  rtstereonet_universal:
    <<: *universal
    start: *rtstereonet
    learning_rate: 0.001

sups:
  weights: [tuned]
  epsilons: [0.02]
  epsilon_seeds: null  # one seed, as in the template

evaluation:
  datasets:
    kitti2015: {weights: [tuned]}
