# The environment of every job with `--sdm conda`, for a CPU. For a GPU, change both `cpu*` to `cuda*`.
# The ranges are those of pyproject.toml; supcore itself comes from the clone.
channels: [conda-forge]
dependencies:
  - python 3.14.*
  - pytorch >=2.10 cpu*
  - torchvision >=0.25 cpu*
  - pip
  - pip:
      - numpy>=2.3.2
      - opencv-python-headless>=4.10.0.84
      - pillow>=11.3
      - scipy>=1.16.1
      - pandas>=2.3.3
      - safetensors>=0.5
      - tqdm>=4.66
      - click>=8.1
      - filelock>=3.30
      - pyyaml>=6.0.3
      - jsonschema>=4.20
      - lazy-loader>=0.4
      - pydantic>=2.12
      - gdown>=7.0.1
      - requests>=2.32
      - tenacity>=9
      - pypi-simple>=1.6
      - huggingface-hub>=0.34
      - py7zr>=1.1.3
      - ninja>=1.11
      - setuptools>=77
      - jinja2>=3.1
      - matplotlib>=3.10.5
      - seaborn>=0.13.2
      - scikit-image>=0.26
      - tabulate>=0.9
      - onnxruntime>=1.32
      - onnx>=1.24
      - onnx2pytorch>=0.6
      - onnxscript>=0.7
