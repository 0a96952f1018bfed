# For SLURM clusters; select it with `--workflow-profile slurm`. Enter your partitions in partitions.yaml, and set
# slurm_account below if your cluster requires an account. The other settings do not depend on the cluster.
executor: slurm
slurm-partition-config: partitions.yaml  # delete this line to use the list in your site's profile
slurm-requeue: true  # otherwise, a preempted job is never restarted; delete this line if your site forbids requeuing
# default-resources: {slurm_account: myaccount}  # this line replaces all default resources of your site's profile

jobs: 100  # maximum number of jobs that are submitted at the same time
retries: 2  # set here, because retries in the rules would run inside the same allocation
slurm-status-attempts: 900  # one per second; Snakemake loses track of its jobs if SLURM is unreachable for longer
max-status-checks-per-second: 1
keep-going: true
scheduler: greedy  # Snakemake's default, ilp, takes most of a second per job when hundreds are ready
scheduler-greedy-omit-prioritize-by-temp-and-input: true  # the rules have their own priorities
rerun-incomplete: true
max-checksum-file-size: 0B  # fingerprints compare contents; Snakemake would hash each input once per output
latency-wait: 60  # seconds to wait until a file written on one node is visible on another
show-failed-logs: true
quiet: [reason]  # a job's reason lists every new input (up to 12,000 characters); `--quiet host` shows reasons
slurm-logdir: logs/slurm
slurm-jobname-prefix: sup

# Resources of the jobs that run a network. Add your cluster's gpu_model, constraint or qos to the first entry; the
# other entries repeat it. To request GPUs with gres instead, also set gpu: 0.
# If your site's profile sets a slurm_partition without GPUs or with a short time limit, add another one here. Its
# mem_mb_per_cpu, cpus_per_task and tasks override a rule's memory and threads; set sufficient values, and tasks: 1.
set-resources:
  train_sup: &network {nodes: 1}
  train_stereo: *network
  finetune_stereo: *network
  search_stripes: *network
  own_attack: *network
  evaluate_clean: *network
  evaluate_perturbed: *network
  evaluate_study: *network
  save_outputs: *network
  save_clean_outputs: *network
  draw_scenes: *network
  benchmark_network: *network
  gpu_bundled_weights: *network
  gpu_released_weights: *network
  gpu_untrained_weights: *network
