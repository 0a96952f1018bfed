# Changes config/config.yaml to the part that `make demo` begins with. A run of the whole file keeps its SUPs and errors.

scenes: featured

sups:
  epsilons: [0.02]
  seeds: [0]
  epsilon_seeds: null
