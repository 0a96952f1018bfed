# Changes config/paper.yaml: needs nothing from the SUP authors' drive, which is reported to answer 404.
#   snakemake --configfile config/paper.yaml config/overlays/paper/upstream.yaml
# PSMNet, DeepPruner and AANet come from their own authors, and SUPs are made here. Only that drive has the three
# deformable networks and the class maps, so their rows and studies are left out; paper_comparison.csv names the numbers
# that are missing. On FlyingThings3D, PSMNet has its authors' weights instead of the retrained ones, and tables say so.
# The results are a part of those of config/paper.yaml, in the same folder.

networks:
  psmnet:
    weights:
      sceneflow_upstream: {registry: sceneflow_upstream}
  psmnet_deform6: null
  psmnet_deform25: null
  psmnet_deform25_patchmatch: null

sups:
  sources: {psmnet_deform6: null, psmnet_deform25: null, psmnet_deform25_patchmatch: null}
  network_alpha: {psmnet_deform6: null, psmnet_deform25: null, psmnet_deform25_patchmatch: null}

evaluation:
  datasets:
    flyingthings3d: {weights: [sceneflow_upstream, sceneflow]}
    kitti2015_classes: null

studies:
  corruptions: {networks: [psmnet], sources: [psmnet]}
  classes: null
  robust_design: null
