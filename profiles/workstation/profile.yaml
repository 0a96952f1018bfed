# For one machine with several GPUs; select it with `--workflow-profile workstation`. Set the number of GPUs below.
resources:
  - gpu=4

# The remaining entries repeat profiles/default, because Snakemake reads a profile before supcore can be imported.
default-resources:  # for rules that specify no resources of their own
  mem_mb: 2000 * attempt
  runtime: 10 * attempt
  disk_mb: 1000  # a fixed value; Snakemake's default sums all input sizes, which takes a fifth of the planning time
scheduler: greedy  # Snakemake's default, ilp, takes most of a second per job when hundreds are ready
scheduler-greedy-omit-prioritize-by-temp-and-input: true  # the rules have their own priorities
rerun-incomplete: true
max-checksum-file-size: 0B  # fingerprints compare contents; Snakemake would hash each input once per output
show-failed-logs: true
quiet: [reason]  # a job's reason lists every new input (up to 12,000 characters); `--quiet host` shows reasons
