"""Shield a command or a job from its environment.

- ``terminal`` handles what a terminal or a notebook passes on to the process.
- ``torch_settings`` restores the global PyTorch settings that a user's code changes.
"""
