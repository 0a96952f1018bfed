# The worst errors of four pretrained and three defended networks, on the frames of the experiment `compare`.
#   snakemake --cores all --config experiment=worst

networks:
  anynet_defended: {architecture: anynet, weights: defended}
  raft_small_defended: {architecture: raft_small, weights: defended}
  nvresnet2d_defended: {architecture: nvresnet2d, weights: defended}

sups:
  epsilons: [0.02]  # measured.yaml sets three seeds for this epsilon
  sources:
    each_network_scene_stripes: {stripes: scene}  # the stored results were measured without the wide search

names:
  anynet_defended: AnyNet (defended)
  raft_small_defended: RAFT small (defended)
  nvresnet2d_defended: ResNet-18 2D (defended)
