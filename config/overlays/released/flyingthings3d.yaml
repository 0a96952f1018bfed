# Adds to config/released.yaml: the first two test frames of FlyingThings3D in data/real_frames/flyingthings3d, in the
# official layout. The fast matchers are measured on them, under the SUPs of all sources. For those of RTStereoNet
# alone, a fifth of the work, add
#   evaluation: {datasets: {flyingthings3d: {sources: [rtstereonet]}}}

datasets:
  flyingthings3d:
    layout: flyingthings3d
    root: data/real_frames/flyingthings3d
    layout_options: {rendering: cleanpass, subset: TEST}
    splits: {test: ":2"}

evaluation:
  datasets:
    flyingthings3d:
      split: test
      weights: [released]
      networks: [anynet, rtstereonet, raft_small, nvresnet2d, nvtiny, semi_global_matching]
