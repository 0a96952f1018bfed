# What the Snakefile itself imports. With `--sdm conda`, Snakemake installs it and adds it to its own Python.
# The ranges are those of pyproject.toml.
channels: [conda-forge]
dependencies:
  - pip
  - pip:
      - numpy>=2.3.2
      - opencv-python-headless>=4.10.0.84
      - pillow>=11.3
      - scipy>=1.16.1
      - filelock>=3.30
      - lazy-loader>=0.4
      - pydantic>=2.12
      - matplotlib>=3.10.5
      - seaborn>=0.13.2
      - onnx>=1.24  # for the hash of an ONNX file
      # Released files are fetched before the first job.
      - gdown>=7.0.1
      - tenacity>=9
      - pypi-simple>=1.6
      - huggingface-hub>=0.34
      - py7zr>=1.1.3
