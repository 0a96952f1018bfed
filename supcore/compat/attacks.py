"""Attacks with the names and the defaults that earlier releases had for step rules."""

from dataclasses import replace
from pathlib import Path
from typing import Any, Literal

import click

from supcore.compat.names import todays_value


def make_earlier_attack(
    todays: Any,
    attack: Any,
    network: Any,
    perturbation: Any,
    alpha: float | None = None,
    generator: Any = None,
    step_rule: str | None = None,
    *values: Any,
    **options: Any,
) -> None:
    """Adapts the ``__init__`` of :class:`supcore.attack.UniversalAttack`."""
    if step_rule is not None:
        step_rule = todays_value("sups.step_rule", step_rule)
    todays(attack, network, perturbation, alpha, generator, step_rule, *values, **options)


def rule_of_alpha_option() -> Literal["sign"]:
    """The step rule of ``supcore attack --alpha`` without ``--step-rule``, with a warning. In Python it is ``clip``."""
    click.echo("Warning: --alpha without --step-rule is deprecated, and means --step-rule sign", err=True)
    return "sign"


def continued_options(options: Any, sup: Any, checkpoint: Path) -> Any:
    """The default options of ``supcore attack``, or those of 0.2.0 if that release has begun this attack.

    Args:
        options: today's :class:`~supcore.attack.options.SupOptions`.
        sup: the :class:`~supcore.perturbation.StereoPerturbation` to optimize.
        checkpoint: where the command keeps its state.
    """
    from supcore.compat.unused import has_begun

    earlier = replace(options, alpha=sup.epsilon / 5, step_rule="sign", momentum=None)
    return earlier if has_begun(checkpoint, sup, earlier) else options


def default_step_rule(options: Any, sup: Any, output: Path) -> Any:
    """Of 0.4.0: the options with the rule ``spectral``, unless an attack with these has begun to make ``output``."""
    from supcore.cli.common.options import unfinished_work
    from supcore.compat.unused import has_begun

    if has_begun(unfinished_work(output), sup, options):
        return options
    return replace(options, alpha=None, step_rule="spectral")
