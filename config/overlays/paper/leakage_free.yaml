# Adds to config/paper.yaml: SUPs are made without the frames that they are evaluated on.
#   snakemake --configfile config/paper.yaml config/overlays/paper/leakage_free.yaml
# Drives of KITTI raw that contain KITTI 2012 or 2015 frames are left out, and the best step is chosen on training
# frames. Two leaks remain: the drives of some frames are unknown, and some pretrained weights were trained on all 200
# KITTI 2015 pairs.

pathvars:
  results: results/leakage_free
  logs: logs/leakage_free
  benchmarks: benchmarks/leakage_free

datasets:
  kitti_raw:
    exclude: resources/exclusions/kitti_raw_benchmark_drives.txt
  kitti2015:
    splits: {selection: "120:160"}  # the end of train; results are reported on validation, "160:"

sups:
  validation: {dataset: kitti2015, split: selection}
  # As many steps as the paper's pass over all of KITTI raw, also for the snapshots; the remaining pairs are repeated.
  steps: 23945
  selection: best  # checkpoint of a run, as in the paper, but not chosen on the reported frames
