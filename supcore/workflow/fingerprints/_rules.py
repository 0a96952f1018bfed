"""Describe the job of a rule before Snakemake has planned it, from ``rules.<name>`` and the job's wildcards."""

import re
from collections.abc import Callable
from inspect import signature
from pathlib import Path
from typing import Any

from supcore.workflow.fingerprints._record import PLACES, Files, Result, files_by_name

_WILDCARD = re.compile(r"\{(\w+)\}")
_FROM_PATH_VARIABLE = re.compile(r"<\w+>.*")


def outputs_of(rule: Any, wildcards: Any) -> Files:
    """The paths of the job's outputs."""
    outputs = {}
    for name, patterns in files_by_name(rule.output).items():
        outputs[name] = [_filled(pattern, wildcards) for pattern in patterns]
    return outputs


def result_of(name: str, rule: Any, wildcards: Any, place: Callable[[str], str]) -> Result:
    """The job's result.

    Args:
        name: of the rule.
        rule: its entry in Snakemake's ``rules``.
        wildcards: as an input function gets them.
        place: fills in a path variable such as ``<results>``, which ``rules`` leaves open in what functions return.
    """
    inputs: Files = {}
    for input_name, items in files_by_name(rule.input).items():
        if input_name == "stamp":
            continue
        inputs[input_name] = []
        for item in items:
            value: Any = item(wildcards) if callable(item) else item
            for path in map(str, [value] if isinstance(value, str | Path) else value):
                # The prefix of a module may stand before the variable. `place` adds it again where it belongs.
                unplaced = _FROM_PATH_VARIABLE.search(path)
                inputs[input_name].append(_filled(place(unplaced[0]) if unplaced else path, wildcards))

    params = {}
    for param_name, value in rule.params.items():
        if param_name not in PLACES or param_name == "places":
            params[param_name] = _value(value, wildcards)
    return Result(name, dict(wildcards.items()), params, inputs, outputs_of(rule, wildcards))


def _value(param: Any, wildcards: Any) -> Any:
    """The value of a param. A function that needs more than the wildcards fails, and then its job decides."""
    if callable(param):
        further = dict.fromkeys(signature(param).parameters.keys() & {"input", "output", "threads", "resources"})
        return param(wildcards, **further)
    if isinstance(param, list):
        return [_filled(item, wildcards) if isinstance(item, str) else item for item in param]
    return _filled(param, wildcards) if isinstance(param, str) else param


def _filled(pattern: str, wildcards: Any) -> str:
    return _WILDCARD.sub(lambda match: wildcards.get(match[1], match[0]), str(pattern))
