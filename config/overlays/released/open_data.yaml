# Changes config/released.yaml to photographs that need no account; `make released` adds it. SUPs are optimized on MiddEval3 and
# measured on ETH3D, and both are downloaded from their publishers. Two bundled SUPs from KITTI 2015 are measured, too, and
# Google's HITNet joins the matchers. The splits name the scenes of the stored tables; all_scenes.yaml takes all of ETH3D.
# kitti2015.yaml on top brings back the sources of config/released.yaml, and measures each data set's SUPs on the other.

datasets:
  synthetic_driving: null  # and so the sources that are optimized on it
  motorcycle: null  # a scene of MiddEval3
  oak_d: null
  eth3d:
    layout: eth3d
    layout_options: {occlusions: noc}
    image_size: [416, 704]
    fit: crop  # pixels and disparities stay as they are
    splits:
      test: [
        delivery_area_1s, delivery_area_2s, delivery_area_3s, electro_1s, electro_2s, electro_3s, facade_1s, forest_1s,
        forest_2s, playground_1s, playground_2s, terrace_1s, terrace_2s, terrains_1s, terrains_2s,
      ]
      history: [delivery_area_1s]  # for the curves of optimizations; it selects nothing
  middeval3:
    layout: middeval3
    layout_options: {occlusions: noc}
    image_size: [256, 384]  # about half of the quarter size, so that most disparities are within NVTiny's 47 px
    splits:
      # Without MotorcycleE, PianoL and PlaytableP, which repeat a scene.
      scenes: [Adirondack, ArtL, Jadeplant, Motorcycle, Piano, Pipes, Playroom, Playtable, Recycle, Shelves, Teddy, Vintage]
      history: [Adirondack]
  middlebury2006:  # only across_datasets.yaml reads it
    layout: middlebury2006
    image_size: [256, 288]  # two thirds of the third size, so that nearly all disparities are within NVTiny's 47 px
    splits: {scenes: ":", history: [Aloe]}

networks:
  hitnet:
    architecture: hitnet.onnx
    weights:
      released: {registry: eth3d}

sups:
  validation: &history {dataset: middeval3, split: history}
  sources:
    anynet_middeval3: &middeval3
      network: anynet
      training: {dataset: middeval3, split: scenes}
      validation: *history
      epsilons: [0.02]
      seeds: [0]
      precision: float32  # in bfloat16, these would be other SUPs than those of the stored tables
    rtstereonet_middeval3: {<<: *middeval3, network: rtstereonet}
    raft_small_middeval3: {<<: *middeval3, network: raft_small}
    nvresnet2d_middeval3: {<<: *middeval3, network: nvresnet2d}
    nvtiny_middeval3: {<<: *middeval3, network: nvtiny, steps: 10}
    rtstereonet_kitti2015: {network: rtstereonet, released: kitti2015, epsilons: [0.02]}
    hitnet_kitti2015: {network: hitnet, released: kitti2015, epsilons: [0.02]}

evaluation:
  datasets:
    eth3d: {split: test, weights: [released], metrics: [bad1]}
