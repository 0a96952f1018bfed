# Changes defense_kitti.yaml to three trainings of AnyNet that also use 12 pairs of DrivingStereo.
#   snakemake --cores all --config experiment=defense_kitti/driving_stereo

datasets:
  driving_stereo:
    layout: driving_stereo
    root: data/real_frames/driving_stereo
    layout_options: {subset: train}
    sequence: true
    splits:
      train:  # the first 12 of the 25 pairs in overlays/frames/driving_stereo.yaml
        - "2018-07-09-16-11-56_2018-07-09-16-11-56-702"
        - "2018-07-09-16-11-56_2018-07-09-16-13-38-366"
        - "2018-07-09-16-11-56_2018-07-09-16-14-54-205"
        - "2018-07-09-16-11-56_2018-07-09-16-16-13-272"
        - "2018-07-09-16-11-56_2018-07-09-16-25-10-570"
        - "2018-07-09-16-11-56_2018-07-09-16-26-00-067"
        - "2018-07-09-16-11-56_2018-07-09-16-27-53-156"
        - "2018-07-09-16-11-56_2018-07-09-16-29-12-297"
        - "2018-07-09-16-11-56_2018-07-09-16-29-56-824"
        - "2018-07-09-16-11-56_2018-07-09-16-30-47-660"
        - "2018-07-09-16-11-56_2018-07-09-16-32-28-044"
        - "2018-07-09-16-11-56_2018-07-09-16-33-15-274"

networks:
  rtstereonet_alternating0: null
  rtstereonet_alternating1: null
  rtstereonet_alternating2: null

finetuning:
  anynet_alternating:
    datasets:
      - {dataset: kitti2015, split: train}
      - {dataset: kitti2015, split: validation}
      - {dataset: kitti_raw, split: train}
      - {dataset: driving_stereo, split: train}
