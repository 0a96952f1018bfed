# Changes config/paper.yaml to its numbers for PSMNet, without a GPU: four epsilons, three seeds and the corruptions.
#   snakemake --cores all --config experiment=paper_psmnet
#
# As in the paper, SUPs are optimized on KITTI raw, and each epsilon starts from zero. But they take 48 steps in place of
# a whole epoch, and the last one counts. Every number is judged by the test and the tolerances in docs/explanation/metrics.md.

device: cpu
threads: 1
workers: null
precision: float32
pathvars:
  results: results/psmnet
  logs: logs/psmnet
  benchmarks: benchmarks/psmnet

datasets:
  kitti_raw:
    splits: {train: ":272"}  # of the drives 0001, 0002 and 0005 of 2011_09_26
  kitti2015:
    layout_options: {disparity: disp_noc_0}
    splits:
      history: ["000002_10"]  # for the curves of optimizations; it selects nothing
      # Without 000002 and 000003, which are frames of drive 0005.
      validation: [
        "000001_10", "000004_10", "000005_10", "000006_10", "000007_10", "000008_10", "000009_10", "000010_10",
        "000011_10", "000012_10", "000013_10", "000014_10", "000015_10", "000016_10", "000017_10", "000018_10",
        "000019_10", "000020_10", "000021_10", "000022_10", "000023_10", "000024_10", "000025_10", "000026_10",
        "000027_10", "000028_10", "000029_10", "000030_10", "000031_10", "000032_10", "000033_10", "000034_10",
        "000035_10", "000036_10", "000037_10", "000038_10", "000039_10", "000040_10", "000150_10", "000151_10",
        "000152_10", "000153_10", "000154_10", "000155_10", "000156_10", "000157_10", "000158_10", "000159_10",
        "000160_10",
      ]
  kitti2015_classes: null
  kitti2012: null
  flyingthings3d: null

networks:
  psmnet:
    weights: {kitti12: null, sceneflow: null}
  deeppruner: null
  aanet: null
  psmnet_deform6: null
  psmnet_deform25: null
  psmnet_deform25_patchmatch: null

sups:
  validation: {dataset: kitti2015, split: history}
  sources:
    psmnet: {snapshots: null}
  seeds: [0, 1, 2]
  crop_size: [256, 320]
  step_rule: spectral
  alpha: null
  batch: 1
  steps: 48
  store_clean: null
  selection: last

evaluation:
  batch: 1

studies:
  corruptions: {corruptions: published, severities: null, sources: []}
