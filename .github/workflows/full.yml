# Once a week, and on demand: what .ci/run does for every change, and all that takes longer, as root of a Debian.

name: Full

on:
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}
  cancel-in-progress: false

jobs:
  full:
    name: all tests
    runs-on: ubuntu-latest
    container: python:3.14
    timeout-minutes: 300
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8  # v5.0.0
        with:
          persist-credentials: false
          fetch-depth: 0  # names are compared with those of released commits
      # The folder is another user's, which git refuses.
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/run
      - run: apt-get update && apt-get install -y clang libomp-dev g++-aarch64-linux-gnu qemu-user
        if: always()
      - run: make test-all PART='--durations 30'
        if: always()
      # The numbers of other processors.
      - run: make test-cpus
        if: always()
      # Users may have a newer Snakemake than the lock file.
      - run: |
          .venv/bin/python -m pip install --quiet --no-deps --upgrade --target newest snakemake
          PYTHONPATH=newest .venv/bin/python -m pytest tests/workflow/test_snakemake_internals.py tests/workflow/test_travel.py tests/workflow/test_profiles.py
        if: always()
      # Vulnerabilities become known after a commit, and their database may be out of reach, so this only reports.
      - run: make audit
        if: always()
        continue-on-error: true
      - if: always()
        uses: actions/upload-artifact@330a01c490aca151604b8cf639adc76d48f6c5d4  # v5.0.0
        with:
          name: bill of materials
          path: sbom.json
          if-no-files-found: error

  # Users do not install the lock.
  versions:
    name: make test-${{ matrix.end }}
    runs-on: ubuntu-latest
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        end: [newest, oldest]
    env:
      CI: ""  # as in ci.yml
      END: ${{ matrix.end }}
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8  # v5.0.0
        with:
          persist-credentials: false
      - uses: actions/setup-python@e797f83bcb11b83ae66e0230d6156d7c80228e7c  # v6.0.0
        with:
          python-version-file: .python-version
      - run: make "test-$END" PYTHON=python

  image:
    name: envs/Dockerfile
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8  # v5.0.0
        with:
          persist-credentials: false
      - run: docker build --tag sup --file envs/Dockerfile .
      - run: docker run --rm sup --cores all --dry-run
