# Four pretrained networks with and without a guard, attacked with the template `compare` until the attacks converge.
#   snakemake --cores all --config experiment=guard

datasets:
  driving_stereo:
    layout: driving_stereo
    root: data/real_frames/driving_stereo
    layout_options: {subset: train}
    sequence: true
    fit: crop
    splits: {test: "12:25"}
  eth3d:
    layout: eth3d
    layout_options: {occlusions: noc}
    image_size: [416, 704]
    fit: crop
    splits: {test: ":"}
  middeval3:
    layout: middeval3
    layout_options: {occlusions: noc}
    image_size: [480, 640]
    splits: {test: ":"}

networks:
  raft_small: null
  nvresnet2d: {weights: kitti_raw}
  psmnet_guarded: {architecture: psmnet, weights: teacher, guard: true}
  anynet_guarded: {architecture: anynet, weights: kitti15, guard: true}
  rtstereonet_guarded: {architecture: rtstereonet, weights: kitti15, guard: true}
  nvresnet2d_guarded: {architecture: nvresnet2d, weights: kitti_raw, guard: true}

sups:
  epsilons: [0.02]
  epsilon_seeds: {0.02: [0, 1, 2]}
  sources:
    psmnet_guarded: {seeds: [0]}
    psmnet_guarded_tall: {networks: [psmnet_guarded], sizes: [tall64], transfer: false, seeds: [0]}

evaluation:
  datasets:
    driving_stereo: {split: test}
    eth3d: {split: test}
    middeval3: {split: test}

studies:
  corruptions: {datasets: [kitti2015], corruptions: [gaussian_noise, rig_offset_up], sources: []}
