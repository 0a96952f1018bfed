# The default profile: rerun incomplete jobs, show the logs of failed jobs, and hide Snakemake's per-job reasons.
resources:
  - gpu_jobs=8  # local jobs that use or wait for a GPU
scheduler: greedy  # Snakemake's default, ilp, takes most of a second per job when hundreds are ready
scheduler-greedy-omit-prioritize-by-temp-and-input: true  # the rules have their own priorities
rerun-incomplete: true
max-checksum-file-size: 0B  # fingerprints compare contents; Snakemake would hash each input once per output
show-failed-logs: true
quiet: [reason]  # a job's reason lists every new input (up to 12,000 characters); `--quiet host` shows reasons
