# The environment of every job with `--sdm conda`, for a CPU. For a GPU, change both `cpu*` to `cuda*`.
# The ranges are those of pyproject.toml; supcore itself comes from the clone.
channels: [conda-forge]
dependencies:
  - python >=3.11,<3.14
  - pytorch >=2.10 cpu*
  - torchvision >=0.19 cpu*
  - pip
  - pip:
      - numpy>=2.0
      - opencv-python-headless>=4.10.0.84
      - pillow>=11.1
      - scipy>=1.11
      - pandas>=2.2
      - safetensors>=0.4.4
      - tqdm>=4.66
      - click>=8.1
      - filelock>=3.30
      - pyyaml>=6
      - jsonschema>=4.20
      - pydantic>=2.10
      - typing-extensions>=4.12
      - gdown>=7.0.1
      - requests>=2.32
      - tenacity>=9
      - pypi-simple>=1.6
      - huggingface-hub>=0.34
      - py7zr>=1.1.3
      - ninja>=1.11
      - setuptools>=77
      - jinja2>=3.1
      - matplotlib>=3.8
      - seaborn>=0.13.2
      - scikit-image>=0.23
      - tabulate>=0.9
      - onnxruntime>=1.20
      - onnx>=1.17
      - onnx2pytorch>=0.6
