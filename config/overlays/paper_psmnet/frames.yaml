# Changes config/paper_psmnet.yaml to 52 frames of KITTI 2015 in data/real_frames, in the official layout, with ground
# truth for pixels that both cameras see. SUPs are optimized on 000001 to 000029 and measured on 000031 to 000040 and 000150
# to 000160. PSMNet was trained on all of them.

datasets:
  kitti2015:
    layout: kitti2015
    root: data/real_frames/kitti2015
    layout_options: {disparity: disp_noc_0}
    splits: {train: "1:30", selection: "30:31", validation: "31:"}
