# Changes config/claims.yaml to claim 7: fine-tuning on SUPs protects from these, and from new ones.
#   snakemake --cores all --config experiment=claims/finetuning
#
# Each network is fine-tuned three times. A contrast is the percentage by which D1 falls at epsilon 0.02, with an interval
# over trainings, the three SUPs of each side, and images. The paper's kind of attack decides: SUPs with tiles of 64 px, old
# and new. The same contrast of the benchmark's worst errors is a finding, since the paper has no such attack.

benchmark: supcore benchmark 5

pathvars:
  results: results/claims/finetuning
  logs: logs/claims/finetuning
  benchmarks: benchmarks/claims/finetuning

names:
  anynet_on_sups: AnyNet, tuned on SUPs
  rtstereonet_on_sups: RTStereoNet, tuned on SUPs

datasets: {eth3d: null, middeval3: null}

networks:
  raft_small: null
  nvresnet2d: null
  nvtiny: null
  anynet_on_sups: {architecture: anynet, weights: {tuned: {finetune: anynet}}}
  anynet_on_sups1: {architecture: anynet, weights: {tuned: {finetune: anynet}}}
  anynet_on_sups2: {architecture: anynet, weights: {tuned: {finetune: anynet}}}
  rtstereonet_on_sups: {architecture: rtstereonet, weights: {tuned: {finetune: rtstereonet}}}
  rtstereonet_on_sups1: {architecture: rtstereonet, weights: {tuned: {finetune: rtstereonet}}}
  rtstereonet_on_sups2: {architecture: rtstereonet, weights: {tuned: {finetune: rtstereonet}}}

finetuning:
  # As in the paper, half of the batches get a fixed SUP with one of four epsilons. It takes 20,000 steps of eight pairs.
  anynet: &recipe
    start: {network: anynet, weights: released}
    sups: &sups {sources: [anynet], sizes: [tile64], epsilons: [0.02, 0.01, 0.005, 0.002], seeds: [0, 1, 2]}
    datasets: [{dataset: kitti2015, split: train}]
    validation: {dataset: kitti2015, split: history}
    image_size: [256, 640]
    crop_size: [256, 320]
    augmentation: {vertical_flip: 0, color: 0, view_color: 0}
    freeze_batch_norm_from: 0
    steps: 300
    batch: 1
    learning_rate: 0.002
  rtstereonet:
    <<: *recipe
    start: {network: rtstereonet, weights: released}
    sups: {<<: *sups, sources: [rtstereonet]}

sups:
  weights: [released, tuned]
  sources:
    anynet_on_sups: &white_box {transfer: false}
    anynet_on_sups1: *white_box
    anynet_on_sups2: *white_box
    rtstereonet_on_sups: *white_box
    rtstereonet_on_sups1: *white_box
    rtstereonet_on_sups2: *white_box

evaluation:
  datasets:
    kitti2015: {weights: [released, tuned]}

studies:
  finetuning: {finetuned: {anynet: anynet_on_sups, rtstereonet: rtstereonet_on_sups}}
