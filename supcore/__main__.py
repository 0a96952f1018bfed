"""Run the ``supcore`` command as ``python -m supcore``."""

from supcore.cli.main import main

main(prog_name="supcore")
