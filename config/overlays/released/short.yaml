# Changes config/released.yaml to a first table: the five small networks and PSMNet under each other's SUPs, with one seed
# and epsilon 0.02. A later run without this file keeps all of its SUPs and errors.

networks:
  mccnn: null
  semi_global_matching: null

names: {semi_global_matching: null, ensemble: null}

sups:
  sources: {mccnn: null, ensemble: null, rtstereonet_stripes: null, semi_global_matching: null}
  epsilons: [0.02]
  seeds: [0]

evaluation:
  datasets: {motorcycle: null, oak_d: null, kitti2012: null, flyingthings3d: null}

studies:
  corruptions: null
