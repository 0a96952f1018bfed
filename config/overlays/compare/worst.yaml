# The worst errors of four pretrained networks, on the frames of the experiment `compare`.
#   snakemake --cores all --config experiment=worst

mode: corrected

sups:
  epsilons: [0.02]  # measured.yaml sets three seeds for this epsilon
  sources:
    # PSMNet has one seed, because it takes far longer than the other networks.
    psmnet: {seeds: [0]}
    psmnet_tall: {network: psmnet, sizes: [tall64], transfer: false, seeds: [0]}
    each_network_scene_stripes: {stripes: scene}  # the stored results were measured without the wide search
