name: Something does not work
description: A command fails, hangs, or does something else than the documentation says.
labels: [bug]
body:
  - type: textarea
    id: what
    attributes:
      label: What happened
      description: What you did, what you expected, what came instead.
    validations:
      required: true
  - type: textarea
    id: reproduce
    attributes:
      label: How to make it happen
      description: The shortest command or program, on `config/config.yaml` or random images if that shows it.
      render: bash
    validations:
      required: true
  - type: textarea
    id: output
    attributes:
      label: Output
      description: All of it. Of a failed job, its file below `logs/`, too.
      render: text
  - type: textarea
    id: versions
    attributes:
      label: Versions
      description: Of the checkout (`git rev-parse HEAD`), Python, PyTorch and Snakemake; or a `.json` of the run.
      placeholder: '{"git_commit": …, "versions": …}'
    validations:
      required: true
  - type: textarea
    id: gpu
    attributes:
      label: GPU check
      description: If the problem occurs on a GPU, run `make gpu-check`, and paste `results/gpu-check/report.md`.
