# Adds to config/paper.yaml: the paper's adversarial fine-tuning, and attacks on the fine-tuned networks.
#   snakemake --configfile config/paper.yaml config/overlays/paper/finetuning.yaml
# It changes nothing in the paper's grid, so it uses the same folders: existing results are reused, and the tables
# contain both. The fine-tuned networks are attacked with the original SUPs and with SUPs optimized on them. The
# settings follow what the authors' code did, not what it was meant to do. AANet's images were never flipped, because
# probability 1 means never; for the intended flip, remove inverted_flip and set vertical_flip: 0.5. The images of the
# other networks were only cropped; the intended setting was input_diversity: 0.5. The authors' code has a script for
# AANet only; the other networks use its numbers. These behaviors are reproduced, too:
# - Batch-norm statistics are also updated on perturbed batches. To prevent this, set freeze_batch_norm_from: 0.
# - Each of two GPUs normalizes its own four pairs. To normalize the whole batch, remove batch_norm_groups.
# - Crops never include the last row or column. To include them, remove skip_last_offset.
# - PSMNet and DeepPruner are trained on crops of the original images, but evaluated on downscaled ones. To train at the
#   evaluated scale, change image_size and crop_size.
# - The checkpoint with the lowest D1 on the perturbed test frames is kept. To avoid this leak, set selection: last.

networks:
  psmnet_finetuned:
    architecture: psmnet
    weights: {finetuned: {finetune: psmnet}}
  deeppruner_finetuned:
    architecture: deeppruner
    weights: {finetuned: {finetune: deeppruner}}
  aanet_finetuned:
    architecture: aanet
    weights: {finetuned: {finetune: aanet}}
  psmnet_deform25_patchmatch_finetuned:
    architecture: psmnet_deform25_patchmatch
    weights: {finetuned: {finetune: psmnet_deform25_patchmatch}}

sups:
  weights: [kitti15, finetuned]
  sources:
    psmnet_finetuned: {}
    deeppruner_finetuned: {}
    aanet_finetuned: {}
    psmnet_deform25_patchmatch_finetuned: {}
  network_alpha:
    psmnet_deform25_patchmatch_finetuned: 0.00005  # as before fine-tuning

evaluation:
  datasets:
    kitti2015: {weights: [kitti15, finetuned]}
    # The paper reports the new SUPs on KITTI 2015 only.
    kitti2012: {sources: &original [psmnet, deeppruner, aanet, psmnet_deform6, psmnet_deform25, psmnet_deform25_patchmatch]}
    flyingthings3d: {sources: *original}

studies:
  finetuning:
    finetuned:
      psmnet: psmnet_finetuned
      deeppruner: deeppruner_finetuned
      aanet: aanet_finetuned
      psmnet_deform25_patchmatch: psmnet_deform25_patchmatch_finetuned

finetuning:
  aanet: &whole_images
    start: {network: aanet, weights: kitti15}
    sups: {sources: [aanet], sizes: [tile64], epsilons: &bounds [0.02, 0.01, 0.005, 0.002]}
    image_size: [256, 640]
    augmentation: {vertical_flip: 1, inverted_flip: true, color: 0, view_color: 0, noise: 0}
    datasets: [{dataset: kitti2015, split: train}]
    validation: {dataset: kitti2015, split: validation}
    probability: 0.5
    epochs: 1000
    batch: 8
    batch_norm_groups: 2  # the authors had two GPUs
    schedule: piecewise
    learning_rates: [0.00001, 0.000005, 0.000001, 0.0000005]
    change_at: [250, 500, 750]
    gradient_clip: null
    checkpoint_every: 500
  psmnet: &crops
    <<: *whole_images
    start: {network: psmnet, weights: kitti15}
    sups: {sources: [psmnet], sizes: [tile64], epsilons: *bounds}
    image_size: [375, 1242]
    crop_size: [256, 640]
    augmentation: {vertical_flip: 0, color: 0, view_color: 0, noise: 0, skip_last_offset: true}
  deeppruner:
    <<: *crops
    start: {network: deeppruner, weights: kitti15}
    sups: {sources: [deeppruner], sizes: [tile64], epsilons: *bounds}
  psmnet_deform25_patchmatch:
    <<: *crops
    start: {network: psmnet_deform25_patchmatch, weights: kitti15}
    sups: {sources: [psmnet_deform25_patchmatch], sizes: [tile64], epsilons: *bounds}
