# The paper's grid: six networks, four epsilons, three data sets, AANet's SUPs in five sizes, with the released weights.
# Set the data roots below, or put links there. Needs a GPU.

mode: as_published
seed: 0
device: cuda
threads: 4
precision: auto  # SUPs in bfloat16 where the processor or GPU is fast at it
workers: 6  # decoding a KITTI pair takes about 45 ms of one core
image_size: [256, 640]

datasets:
  kitti_raw:
    layout: kitti_raw
    root: data/kitti_raw_data
    splits: {train: ":"}
  kitti2015:
    layout: kitti2015
    root: &kitti2015 data/kitti_scene_flow
    splits: {train: ":160", validation: "160:"}
  kitti2015_classes:  # all 200 pairs, with the authors' class maps, which are downloaded
    layout: kitti2015
    root: *kitti2015
    layout_options:
      segmentation: ./downloads/kitti_segmentation/pred_{frame}.npy
    splits: {all: ":"}
  kitti2012:
    layout: kitti2012
    root: data/kitti_stereo_flow
    splits: {train: ":160", validation: "160:"}
  flyingthings3d:
    layout: flyingthings3d
    root: data/scene_flow_datasets/flyingthings3d
    layout_options: {rendering: finalpass, subset: TEST}
    splits: {test: ":"}

networks:
  psmnet:
    weights:
      kitti15: {registry: kitti15}
      kitti12: {registry: kitti12}
      sceneflow: {registry: sceneflow}
  deeppruner:
    weights:
      kitti15: {registry: kitti15}
      kitti12: {registry: kitti12}
      sceneflow: {registry: sceneflow}
  aanet:
    weights:
      kitti15: {registry: kitti15}
      kitti12: {registry: kitti12}
      sceneflow: {registry: sceneflow}
  psmnet_deform6:
    weights:
      kitti15: {registry: kitti15}
  psmnet_deform25:
    weights:
      kitti15: {registry: kitti15}
  psmnet_deform25_patchmatch:
    weights:
      kitti15: {registry: kitti15}

sups:
  training: {dataset: kitti_raw, split: train}
  validation: {dataset: kitti2015, split: validation}
  weights: [kitti15]
  sources:
    psmnet: {snapshots: &snapshots [5000, 8500, 11500, 16500, 21500, 23945]}  # 10,000 to 47,890 pairs
    deeppruner: {snapshots: *snapshots}
    aanet: {sizes: [tile16, tile32, tile128, full, tile64], snapshots: *snapshots}
    psmnet_deform6: {}
    psmnet_deform25: {}
    psmnet_deform25_patchmatch: {}
  sizes: [tile64]
  epsilons: [0.02, 0.01, 0.005, 0.002]
  seeds: [0]
  step_rule: clip
  alpha: 0.0001
  network_alpha:
    psmnet_deform6: 0.00005
    psmnet_deform25: 0.00005
    psmnet_deform25_patchmatch: 0.00005
  batch: 2
  steps: null  # one pass over the training pairs
  store_clean: true  # saves a third of the work; takes 31 GB per network
  checkpoint_every: 500

evaluation:
  batch: 8
  datasets:
    kitti2015: {split: validation, weights: [kitti15]}
    # Only KITTI 2015 weights were released for the deformable networks.
    kitti2012: {split: validation, weights: [kitti12], networks: &other_domains [psmnet, deeppruner, aanet]}
    flyingthings3d: {split: test, weights: [sceneflow], networks: *other_domains}
    kitti2015_classes: {split: all, weights: [kitti15], networks: *other_domains, studies_only: true}

studies:
  corruptions:
    datasets: [kitti2015]
    networks: [psmnet, psmnet_deform25_patchmatch]
    corruptions: release
    severities: {gaussian: [1, 2]}  # sigma of the blur: 1 in the released code, 2 in its script
    sources: [psmnet, psmnet_deform25_patchmatch]
  classes: {datasets: [kitti2015_classes], sources: [psmnet, deeppruner, aanet], as_published: true}
  sampling_efficiency: {datasets: [kitti2015], sources: [psmnet, deeppruner, aanet]}
  per_image: {datasets: [kitti2015], networks: *other_domains, sources: [aanet], attacks: [ifgsm, mifgsm, di2fgsm, fgsm, pgd]}
  # The authors released one training run of each design.
  robust_design:
    designs:
      PSMNet: [psmnet]
      6_deformable: [psmnet_deform6]
      25_deformable: [psmnet_deform25]
      25_deformable_with_matching: [psmnet_deform25_patchmatch]
