# Used by every run: repeat unfinished jobs, show the log of a failed job, print no reasons.
default-resources:  # for the many small jobs, on schedulers that limit resources
  mem_mb: 2000 * attempt
  runtime: 10 * attempt
  disk_mb: 1000  # not limited; by default Snakemake sums up the sizes of all inputs, a fifth of its planning
scheduler: greedy  # Snakemake's default, ilp, takes most of a second per job when hundreds are ready
scheduler-greedy-omit-prioritize-by-temp-and-input: true  # the rules have their own priorities
rerun-incomplete: true
max-checksum-file-size: 0B  # fingerprints compare contents. Snakemake would hash each input once for every output
rerun-triggers: [mtime]  # the fingerprint beside each result has its settings and inputs
show-failed-logs: true
quiet: [reason]  # reasons list every new input, up to 12,000 characters per job; `--quiet host` shows them
