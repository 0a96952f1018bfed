# For SLURM, with `--workflow-profile slurm`. For your cluster, edit partitions.yaml and, if it needs one, the account;
# everything else works on any cluster.
executor: slurm
slurm-partition-config: partitions.yaml

default-resources:  # for the many small jobs
  mem_mb: 2000 * attempt
  runtime: 10 * attempt
  disk_mb: 1000  # not limited; by default Snakemake sums up the sizes of all inputs, a fifth of its planning
  # slurm_account: myaccount

jobs: 100  # submitted at the same time
retries: 2  # not in the rules, which would retry inside the same allocation
slurm-status-attempts: 900  # one per second: if SLURM is unreachable for longer, its jobs are lost track of
max-status-checks-per-second: 1
keep-going: true
scheduler: greedy  # Snakemake's default, ilp, takes most of a second per job when hundreds are ready
scheduler-greedy-omit-prioritize-by-temp-and-input: true  # the rules have their own priorities
rerun-incomplete: true
max-checksum-file-size: 0B  # fingerprints compare contents. Snakemake would hash each input once for every output
rerun-triggers: [mtime]  # the fingerprint beside each result has its settings and inputs
latency-wait: 60  # seconds to wait until a file written on one node is visible on another
show-failed-logs: true
quiet: [reason]  # reasons list every new input; `--quiet host` shows them
slurm-logdir: logs/slurm
slurm-jobname-prefix: sup

# For jobs that run a network. Add your site's gpu_model, constraint or qos, or gres with gpu: 0, in the first line.
set-resources:
  train_sup: &network {nodes: 1}
  train_stereo: *network
  finetune_stereo: *network
  search_stripes: *network
  evaluate_clean: *network
  evaluate_perturbed: *network
  evaluate_study: *network
  save_outputs: *network
  save_clean_outputs: *network
  draw_scenes: *network
  benchmark_network: *network
  predict_training: *network
  gpu_bundled_weights: *network
  gpu_released_weights: *network
  gpu_untrained_weights: *network
