sups:
  sources:
    depth: {attack: examples.own_attack:optimize, options: {steps: 50}, network: psmnet, seeds: [0, 1, 2]}
