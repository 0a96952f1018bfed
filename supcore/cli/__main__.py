"""Run the ``supcore`` command as ``python -m supcore.cli``."""

from supcore.cli.main import main

main(prog_name="supcore")
