# Every change: the targets of the Makefile, which .ci/run calls, too. Tests without their equipment are skipped here.

name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  make:
    name: make ${{ matrix.target }}, ${{ matrix.system }}
    runs-on: ${{ matrix.system }}
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        target: [test, check, docs]
        system: [ubuntu-latest]
        include:
          - {target: quick, system: macos-latest}
    env:
      CI: ""  # with "true", tests that this machine does not allow fail; full.yml runs those
      TARGET: ${{ matrix.target }}
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8  # v5.0.0
        with:
          persist-credentials: false
      - uses: actions/setup-python@e797f83bcb11b83ae66e0230d6156d7c80228e7c  # v6.0.0
        with:
          python-version-file: .python-version
          cache: pip
          cache-dependency-path: |
            envs/*.lock
            pyproject.toml
      - run: make "$TARGET" PYTHON=python
