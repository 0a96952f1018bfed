# The worst errors of four pretrained networks, on the frames of the experiment `compare`.
#   snakemake --cores all --config experiment=worst

sups:
  epsilons: [0.02]  # measured.yaml sets three seeds for this epsilon
  sources:
    each_network_scene_stripes: {stripes: scene}  # the stored results were measured without the wide search
