# For conda, mamba or micromamba: Python, a compiler, and what installs requirements.lock in an environment called `sup`.
#   conda env create --file envs/environment.yaml && conda activate sup
#   pip install --require-hashes --no-build-isolation --requirement envs/requirements.lock
#   pip install --no-deps --no-build-isolation --editable .
name: sup
channels: [conda-forge]
dependencies:
  - python=3.14
  - pip
  - cxx-compiler  # for our deformable convolution; without it PyTorch's operators are used
  - pip:
      - --requirement build.lock
