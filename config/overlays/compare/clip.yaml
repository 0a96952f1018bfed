# The paper's optimizer on the pretrained PSMNet, on a GPU, with the test frames of the experiment `compare`.
#   SUPCORE_GPU_PASSES=auto snakemake --cores all --config experiment=gpu/clip

device: cuda
keep_in_memory: true
precision: auto

datasets:
  # The 206 pairs of guard.yaml.
  attack_pairs:
    layout: pairs
    root: data/real_frames  # copy config/overlays/frames/attack_pairs.csv into this folder
    layout_options: {csv: attack_pairs.csv}
    splits: {train: ":"}

networks: {raft_small: null, anynet: null, rtstereonet: null}

sups:
  training: {dataset: attack_pairs, split: train}
  epsilons: [0.02, 0.005]
  epsilon_seeds: null
  step_rule: clip
  alpha: 0.0001
  batch: 2
  steps: 5000
  crop_size: null
  store_clean: true
  sources:
    each_network_stripes: null
    horizontal_stripes: null
    each_network_tall: null
    each_network_scene_stripes: null
