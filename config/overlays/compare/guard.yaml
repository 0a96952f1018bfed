# Four pretrained networks with a guard, on the test frames of the experiment `compare`. All face the SUPs of three
# long attacks on the guarded AnyNet.
# The experiment `worst` has the other three networks without a guard.
#   snakemake --cores all --config experiment=guard

mode: corrected

datasets:
  # The 16 training frames, and 190 pairs without ground truth; reference_results/guard/README.md lists their sources.
  attack_pairs:
    layout: pairs
    root: data/real_frames  # copy config/overlays/frames/attack_pairs.csv into this folder
    layout_options: {csv: attack_pairs.csv}
    splits: {train: ":"}

networks:
  psmnet: null
  raft_small: null
  anynet: null
  rtstereonet: null
  nvresnet2d: {weights: kitti_raw}
  anynet_guarded: {architecture: anynet, weights: kitti15, guard: true}
  rtstereonet_guarded: {architecture: rtstereonet, weights: kitti15, guard: true}
  nvresnet2d_guarded: {architecture: nvresnet2d, weights: kitti_raw, guard: true}
  psmnet_guarded: {architecture: psmnet, weights: teacher, guard: true}

sups:
  epsilons: [0.02]
  sources:
    # Tall tiles include the square ones, and the wide search includes the quick one.
    each_network: null
    each_network_stripes: null
    each_network_tall: null
    each_network_scene_stripes: null
    nvresnet2d_scene_stripes: &stripes {network: nvresnet2d, stripes: wide, transfer: false, seeds: [0]}
    anynet_guarded_scene_stripes: {<<: *stripes, network: anynet_guarded}
    rtstereonet_guarded_scene_stripes: {<<: *stripes, network: rtstereonet_guarded}
    nvresnet2d_guarded_scene_stripes: {<<: *stripes, network: nvresnet2d_guarded}
    psmnet_guarded_stripes: {<<: *stripes, network: psmnet_guarded, stripes: quick}
    nvresnet2d_tall: {network: nvresnet2d, sizes: [tall64], transfer: false, seeds: [0]}
    # All guards have the same fallback, so the SUP of one is a candidate against the others.
    anynet_guarded_tall: &long
      network: anynet_guarded
      sizes: [tall64]
      training: {dataset: attack_pairs, split: train}
      steps: null
      continued_steps: 19000  # the default ends seed 0 one round earlier
      seeds: [0, 1, 2]
    # These are not stored. Each seed takes from half an hour to several hours on a CPU.
    # rtstereonet_guarded_tall: {<<: *long, network: rtstereonet_guarded}
    # nvresnet2d_guarded_tall: {<<: *long, network: nvresnet2d_guarded}
    # psmnet_guarded_tall: {<<: *long, network: psmnet_guarded}
