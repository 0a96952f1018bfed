"""Isolate a command or a job from its environment.

- ``terminal_isolation`` handles the variables and signals that the process receives from a terminal or a notebook.
- ``torch_settings`` restores the global PyTorch settings that a user's code changes.
- ``default_device`` separates the library's default device from that of its caller.
"""
