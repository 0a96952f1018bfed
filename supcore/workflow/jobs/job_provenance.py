"""Collect the provenance that is known before a job runs: its rule, wildcards, params, inputs and outputs."""

from typing import Any

from supcore.utils.cache.result import plain_params


def known_provenance(snakemake: Any) -> dict[str, Any]:
    """Return the arguments of :func:`~supcore.utils.runtime.provenance.write_provenance` that the rule determines.

    ``path`` is None if the rule has no output named ``provenance``.
    """
    artifacts = _files_by_name(snakemake.output)
    path = artifacts.pop("provenance", None)
    inputs = _files_by_name(snakemake.input)
    inputs.pop("stamp", None)
    settings = {
        "rule": snakemake.rule,
        "wildcards": dict(snakemake.wildcards.items()),
        "params": named_params(snakemake),
        "mode": snakemake.config["mode"],
    }
    return {
        "path": path,
        "artifacts": artifacts,
        "inputs": inputs,
        "settings": settings,
    }


def named_params(snakemake: Any) -> dict[str, Any]:
    """Return a rule's params by name, with the entries of the param ``settings`` moved to the top level."""
    return plain_params(dict(snakemake.params.items()))


def _files_by_name(files: Any) -> dict[str, str]:
    """Return a rule's input or output paths by name. Items of a list are numbered, as in ``weights[0]``."""
    paths = {}
    for name, value in files.items():
        if isinstance(value, str):
            paths[name] = value
        else:
            for number, path in enumerate(value):
                paths[f"{name}[{number}]"] = path
    return paths
