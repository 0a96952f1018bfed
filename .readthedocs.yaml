# `make docs` on Read the Docs: the code is read, not imported.

version: 2
build:
  os: ubuntu-24.04
  tools:
    python: "3.14"
  jobs:
    build:
      html:
        - make docs PYTHON=python
        - mkdir --parents "$READTHEDOCS_OUTPUT"
        - cp --recursive site "$READTHEDOCS_OUTPUT/html"
