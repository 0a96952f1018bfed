"""Options of Snakemake that name rules of earlier releases, on the command line or in a profile."""

from collections.abc import Iterable, Mapping, Sequence

from supcore.compat.names import GONE_RULES, RULES
from supcore.errors import SupError
from supcore.workflow.snakemake_internals import Invocation, read_options

_NEW_GPU_RULES = {"gpu_bundled_weights", "gpu_released_weights", "gpu_untrained_weights"}


def todays_rules(rules: Iterable[str], studies: Sequence[str]) -> dict[str, list[str]]:
    """Which of today's rules do the work of each earlier one.

    Args:
        rules: names of all rules of today.
        studies: names of the run's studies, each of which has a rule for its figures.
    """
    existing = set(rules)
    names_by_earlier = {}
    for earlier_name, pattern in RULES.items():
        names = dict.fromkeys(pattern.format(study=study) for study in studies)
        names_by_earlier[earlier_name] = [name for name in names if name in existing]
    return names_by_earlier


def chosen_jobs(arguments: Sequence[str]) -> dict[str, set[str]]:
    """Of 0.4.0; now ``read_options(arguments).chosen_jobs``."""
    return dict(read_options(arguments).chosen_jobs)


def refuse_choices(choices: Mapping[str, Iterable[str]], names_by_earlier: Mapping[str, Sequence[str]]) -> None:
    """Stop if an option chooses jobs by an earlier rule. A Snakefile cannot change these options.

    Args:
        choices: the rules and files of each option.
        names_by_earlier: see :func:`todays_rules`.

    Raises:
        SupError: the message names the rules to write instead.
    """
    for option, names in choices.items():
        for name in sorted(names):
            place = f"{option} {name}, on the command line or in a profile"
            if name in names_by_earlier:
                todays_names = " ".join(names_by_earlier[name])
                raise SupError(f"{place}: this rule was renamed; use {todays_names}")
            if name in GONE_RULES:
                raise SupError(f"{place}: this rule was removed; {GONE_RULES[name]}")


def set_resources(workflow: Invocation, names_by_earlier: Mapping[str, Sequence[str]]) -> list[str]:
    """Give rules the resources and threads that are set for their earlier names.

    What is set for today's name counts more.

    Args:
        workflow: after its last rule.
        names_by_earlier: see :func:`todays_rules`.

    Returns:
        A line for each earlier name.
    """
    # A profile of 0.7.0 does not name the new GPU rules. They take the site's GPU options from evaluate_clean.
    for name in _NEW_GPU_RULES.intersection(workflow.rule_names()) - workflow.rules_with_options():
        _apply_options(workflow, "evaluate_clean", name)

    lines = []
    for earlier_name in sorted(workflow.rules_with_options()):
        if earlier_name in GONE_RULES:
            lines.append(
                f"resources of the rule {earlier_name} are ignored, because the rule was removed: "
                f"{GONE_RULES[earlier_name]}"
            )
        if earlier_name not in names_by_earlier:
            continue
        names = names_by_earlier[earlier_name]
        lines.append(f"resources of the rule {earlier_name} apply to its replacement, {', '.join(names)}")
        for name in names:
            _apply_options(workflow, earlier_name, name)
    return lines


def _apply_options(workflow: Invocation, name: str, rule: str) -> None:
    """Apply the resources and threads set for ``name`` to ``rule``. The rule's own settings take precedence."""
    resources = workflow._workflow.resource_settings.overwrite_resources
    threads = workflow._workflow.resource_settings.overwrite_threads
    own = workflow._workflow.get_rule(rule).resources
    own.update(resources.get(name, {}))
    own.update(resources.get(rule, {}))
    if name in threads and rule not in threads:
        own["_cores"] = threads[name]


class EarlierRuleOptions:
    """Members of :class:`supcore.workflow.snakemake_internals.Invocation`."""

    apply_options = _apply_options
