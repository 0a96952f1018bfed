# Adds an attack from outside the library to the demo:
#   snakemake --cores 2 --configfile config/config.yaml examples/own_attack.yaml

sups:
  sources:
    depth: {attack: examples.own_attack:optimize, options: {steps: 50}, network: psmnet, seeds: [0, 1, 2]}
