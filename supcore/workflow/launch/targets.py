"""Write the command that makes a result."""

import json
import os
import shlex
from pathlib import Path

from supcore.workflow.snakemake_internals import Invocation


def command_for(call: Invocation, target: str) -> str:
    """Return a shell command that builds ``target`` with the same configuration, from the working directory."""
    files = [Path(file) for file in dict.fromkeys(map(os.path.abspath, call.config_files))]
    words = ["snakemake", "--cores", "all", str(target), *(["--configfile"] if files else [])]
    words += [str(file.relative_to(Path.cwd()) if file.is_relative_to(Path.cwd()) else file) for file in files]
    if call.config_option:
        words += ["--config", *(f"{key}={json.dumps(value)}" for key, value in call.config_option.items())]
    return shlex.join(words)
