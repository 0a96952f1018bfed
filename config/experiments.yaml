# The experiments behind reference_results/, by the names of their folders:
#   snakemake --cores all --config experiment=NAME
#
# about:   what it measures.
# data:    what you have to provide; other datasets and all weights are downloaded.
# time:    a rough estimate for one core.
# files:   its configuration, by paths from this folder. Later files override earlier ones, and yours override all.
# makes:   its results. Tables get their figures, too.

compare:
  about: The paper's table on four pretrained networks, computed with the template of `supcore init compare`
  data: KITTI 2015
  time: 5 hours
  files: [../examples/compare.yaml, overlays/compare/measured.yaml, overlays/compare/square_tiles.yaml]
  makes: [tables/transfer.csv, tables/image_errors.csv, tables/overlap.csv, index.html]

worst:
  about: The ranking of four pretrained networks, with the tall tiles of that template
  data: none; KITTI 2015 to recompute it
  time: 1 minute; 4 hours to recompute it
  files: [../examples/compare.yaml, overlays/compare/measured.yaml, overlays/compare/worst.yaml]
  makes: [tables/transfer.csv, tables/ranking.csv, tables/overlap.csv, index.html]

guard:
  about: Four pretrained networks with a guard, under long attacks on the guarded AnyNet
  data: none; KITTI 2015 and 190 further KITTI pairs to recompute it
  time: 1 minute; 3 hours to recompute it
  files: [../examples/compare.yaml, overlays/compare/measured.yaml, overlays/compare/guard.yaml]
  makes: [tables/transfer.csv, tables/ranking.csv, tables/overlap.csv]

defense_kitti:
  about: The method of `supcore defend` on AnyNet, with three seeds
  data: KITTI raw and 2015
  time: 2 hours
  files: [../examples/compare.yaml, overlays/compare/measured.yaml, overlays/frames/kitti_raw.yaml, overlays/compare/defense_kitti.yaml]
  makes: [tables/transfer.csv, tables/ranking.csv, tables/overlap.csv]

rig:
  about: Six stereo methods under simulated faults of the right camera
  data: KITTI 2015
  time: 1 to 2 hours
  files: [../examples/compare.yaml, overlays/compare/measured.yaml, overlays/compare/rig.yaml]
  makes: [tables/corruptions.csv, tables/rig_tolerance.csv]

paper_psmnet:
  about: The paper's numbers for PSMNet, with a third-party copy of its weights
  data: KITTI raw and 2015
  time: 2 hours
  files: [paper.yaml, overlays/paper/psmnet.yaml, overlays/frames/kitti_raw.yaml, ../reference_results/paper_psmnet/measured.yaml]
  makes: [tables/paper_comparison.csv, tables/transfer.csv, tables/corruptions.csv]

paper_psmnet_longer:
  about: The same PSMNet at epsilon 0.005 with ten times the steps
  data: KITTI raw and 2015
  time: 1 hour
  files: [paper.yaml, overlays/paper/psmnet.yaml, overlays/paper/psmnet_longer.yaml, overlays/frames/kitti_raw.yaml, ../reference_results/paper_psmnet/measured.yaml]
  makes: [tables/transfer.csv]

gpu/clip:
  about: The paper's optimizer on the same PSMNet
  data: KITTI 2015 and 190 further KITTI pairs
  time: minutes on a GPU
  files: [../examples/compare.yaml, overlays/compare/measured.yaml, overlays/compare/clip.yaml]
  makes: [tables/transfer.csv, tables/overlap.csv]

distilled:
  about: The paper's table and claims 5 and 6 on the bundled distilled networks
  data: none; KITTI 2015 and DrivingStereo to measure it again
  time: 5 minutes; 5 hours to measure it again
  files: [shipped_students.yaml, overlays/frames/kitti_raw.yaml]
  makes: [tables/transfer.csv, tables/corruptions.csv, tables/offsets.csv, tables/image_errors.csv, tables/overlap.csv, tables/geometry.csv, tables/features.csv, figures/paper_summary.png, leaderboard.html, index.html]

distillation:
  about: The training of these distilled networks, and their table at epsilon 0.02; not stored
  data: KITTI raw and 2015, DrivingStereo
  time: 4 hours
  files: [distilled.yaml, overlays/distilled/one_seed.yaml, overlays/distilled/first_table.yaml, overlays/frames/kitti_raw.yaml]
  makes: [tables/transfer.csv, tables/offsets.csv, tables/overlap.csv]

claims/transfer:
  about: Claims 1 to 3
  data: KITTI raw and 2015, DrivingStereo
  time: 4 hours
  files: [claims.yaml, overlays/claims/transfer.yaml, overlays/frames/kitti_raw.yaml, overlays/frames/driving_stereo.yaml]
  makes: [tables/claims.csv, tables/transfer.csv, tables/image_errors.csv, tables/overlap.csv]

claims/horizontal_stripes:
  about: How much of claim 2 plain stripes explain
  data: KITTI raw and 2015
  time: 1 hour
  files: [claims.yaml, overlays/claims/transfer.yaml, overlays/claims/horizontal_stripes.yaml, overlays/frames/kitti_raw.yaml]
  makes: [tables/transfer.csv, tables/image_errors.csv]

claims/tiles:
  about: Claim 4 at a smaller epsilon
  data: KITTI 2015
  time: 4 hours
  files: [claims.yaml, overlays/claims/tiles.yaml]
  makes: [tables/contrasts.csv, tables/transfer.csv, tables/image_errors.csv]

claims/tiles_eps0.02:
  about: Claim 4
  data: KITTI 2015
  time: 3 hours
  files: [claims.yaml, overlays/claims/tiles.yaml, overlays/claims/tiles_eps0.02.yaml]
  makes: [tables/claims.csv, tables/contrasts.csv, tables/transfer.csv, tables/image_errors.csv]

claims/finetuning:
  about: Claim 7
  data: KITTI 2015
  time: 1 hour
  files: [claims.yaml, overlays/claims/finetuning.yaml]
  makes: [tables/claims.csv, tables/finetuning.csv, tables/transfer.csv, tables/image_errors.csv, leaderboard.json]

claims/design_rtstereonet:
  about: Claim 8 on RTStereoNet
  data: KITTI 2015
  time: 1 hour
  files: [claims.yaml, overlays/claims/design.yaml, overlays/claims/design_rtstereonet.yaml]
  makes: [tables/contrasts.csv, tables/image_errors.csv, tables/offsets.csv]

claims/design_nvresnet2d:
  about: Claim 8 on ResNet-18 2D
  data: KITTI 2015
  time: 5 hours
  files: [claims.yaml, overlays/claims/design.yaml, overlays/claims/design_nvresnet2d.yaml]
  makes: [tables/contrasts.csv, tables/image_errors.csv, tables/offsets.csv]

claims/design_psmnet:
  about: Claim 8 on PSMNet
  data: KITTI 2015
  time: 5 hours
  files: [claims.yaml, overlays/claims/design.yaml, overlays/claims/design_psmnet.yaml]
  makes: [tables/contrasts.csv, tables/image_errors.csv, tables/offsets.csv]

claims/step_rule:
  about: A comparison of the SUP optimizers
  data: KITTI 2015
  time: 2 hours
  files: [claims.yaml, overlays/claims/step_rule.yaml]
  makes: [tables/sampling_efficiency.csv]

released_eth3d:
  about: The transfer heat map of pretrained networks on ETH3D
  data: only downloads
  time: 1 hour
  files: [released.yaml, overlays/released/open_data.yaml]
  makes: [tables/transfer.csv, tables/overlap.csv]

released:
  about: Pretrained networks under corruptions
  data: KITTI 2015
  time: 15 minutes
  files: [released.yaml, overlays/released/kitti2015.yaml]
  makes: [tables/corruptions.csv]

released/transfer:
  about: Transfer between pretrained networks, with third-party copies of their weights
  data: KITTI 2015 and 2012, FlyingThings3D, two files of HITNet
  time: 2 hours
  files: [released.yaml, overlays/released/kitti2015.yaml, overlays/released/kitti2012.yaml, overlays/released/flyingthings3d.yaml, ../reference_results/released/measured.yaml, ../reference_results/released/hitnet.yaml]
  makes: [tables/transfer.csv, tables/overlap.csv]

demo:
  about: The demo with its studies
  data: none
  time: 1 hour
  files: [config.yaml, overlays/demo/studies.yaml]
  makes: [tables/transfer.csv, tables/classes.csv, tables/corruptions.csv, tables/finetuning.csv, tables/per_image.csv, tables/sampling_efficiency.csv]
