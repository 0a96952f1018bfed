# What the Snakemake workflow catalog shows beside config/README.md.

usage:
  mandatory-flags:
    desc: >-
      No flag is mandatory. In a clone, `--sdm conda` installs all that the workflow needs. As a module, its rules import
      the package `supcore`: install it into the environment of Snakemake, from the same address and tag:
      `pip install 'supcore[workflow] @ git+ADDRESS@TAG'`.
    flags: ""
  software-stack-deployment:
    conda: true
    apptainer: false
    apptainer+conda: false
  report: true
