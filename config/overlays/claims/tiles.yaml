# Changes config/claims.yaml to claim 4: tiles of 64 px transfer better than a SUP for the whole image.
#   snakemake --cores all --config experiment=claims/tiles
#
# The contrast is D1 under the tile minus D1 under the whole image, for the same network, seed and image. The claim takes
# it after 100 steps, over all measurements on ETH3D and MiddEval3. It is also reported after 20 steps, and separately
# for unseen frames of KITTI, other data sets, and other networks.

pathvars:
  results: results/claims/tiles
  logs: logs/claims/tiles
  benchmarks: benchmarks/claims/tiles

sups:
  sources:
    each_network_short: {steps: 20}
  sizes: [full, tile64]
  epsilons: [0.01]  # at 0.02, several networks are near 100 % under both
  seeds: [0, 1, 2, 3, 4]
  steps: 100

evaluation:
  datasets:
    kitti2015: {transfer: false}
    eth3d: {transfer: true}
