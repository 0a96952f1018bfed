# For one machine with several GPUs; select it with `--workflow-profile workstation`. Set the number of GPUs below.
resources:
  - gpu=4
  - gpu_jobs=32  # jobs that use or wait for a GPU; up to eight share one

# The remaining entries repeat profiles/default, because Snakemake reads a profile before supcore can be imported.
scheduler: greedy  # Snakemake's default, ilp, takes most of a second per job when hundreds are ready
scheduler-greedy-omit-prioritize-by-temp-and-input: true  # the rules have their own priorities
rerun-incomplete: true
max-checksum-file-size: 0B  # fingerprints compare contents; Snakemake would hash each input once per output
show-failed-logs: true
quiet: [reason]  # a job's reason lists every new input (up to 12,000 characters); `--quiet host` shows reasons
