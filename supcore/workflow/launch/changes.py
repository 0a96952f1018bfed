"""Tell the user which results a run reuses, and which it replaces and why."""

from collections import Counter
from collections.abc import Iterator, Sequence
from pathlib import Path

from supcore.utils.cache.graph import JobNode
from supcore.utils.cache.restore import ResultArchive
from supcore.utils.cache.staleness import StalenessChecker

_MOST_NAMED = 4  # the maximum number of differences that a warning lists per rule


def reused(nodes: Sequence[JobNode], *, is_real: bool) -> Iterator[str]:
    """Yield a line for each stored run from which results are copied. An assembled table counts for the first one."""
    folders: Counter[Path] = Counter()
    for node in nodes:
        if node.taken and node.stored:
            folders[(node.taken if node.taken in node.stored else node.stored[0]).folder] += 1
    verb = "Reused" if is_real else "A real run would reuse"
    for folder, count in folders.items():
        yield f"{verb} {count} stored {'result' if count == 1 else 'results'} from {folder}"


def changed(running: Sequence[JobNode]) -> list[str]:
    """Return a line for each rule with stale results, which names the settings and files that have changed."""
    by_rule: dict[str, list[str]] = {}
    for node in running:
        if node.changes and not node.is_asked_for:
            by_rule.setdefault(node.result.rule, []).extend(change.words for change in node.changes)
    return [f"Changed for {rule}: {', '.join(dict.fromkeys(words))}" for rule, words in by_rule.items()]


def unused_stored(running: Sequence[JobNode], checker: StalenessChecker) -> Iterator[str]:
    """Yield a warning for each stored run whose results these jobs cannot reuse, listing the differences."""
    words: dict[Path, dict[str, list[str]]] = {}
    for node in running:
        if node.is_asked_for or node.result.kind.is_quick:
            continue
        for folder, changes in checker.why_not_stored(node).items():
            # A stored table with a different set of perturbations still provides the metrics of the shared ones.
            if any(each.setting == "perturbations" for each in changes):
                changes = [each for each in changes if each.setting != "perturbations" and "sups" not in each.words]
            if changes:
                words.setdefault(folder, {}).setdefault(node.result.rule, []).extend(each.words for each in changes)

    for folder, by_rule in words.items():
        lines = [
            f"Warning: some stored results in {folder}, and all results derived from them, are not used, "
            "because these settings or inputs differ:"
        ]
        for rule, texts in by_rule.items():
            distinct = list(dict.fromkeys(texts))
            more = f", and {len(distinct) - _MOST_NAMED} more" if len(distinct) > _MOST_NAMED else ""
            lines.append(f"  {rule}: {', '.join(distinct[:_MOST_NAMED])}{more}")
        yield "\n".join(lines)


def recomputed(running: Sequence[JobNode], *, is_real: bool) -> Iterator[str]:
    """Yield warnings about the finished SUPs and training runs that will be recomputed."""
    replaced: Counter[tuple[str, Path, bool]] = Counter()
    for node in running:
        noun = node.result.kind.noun(node.result)
        if noun and not node.is_predictable and (node.recorded or node.was_used):
            is_sure = node.is_asked_for or node.changes or node.absent
            replaced[noun, ResultArchive(node.result).folder, not is_sure] += 1

    for (noun, folder, is_open), count in replaced.items():
        subject = f"1 finished {noun}" if count == 1 else f"{count} finished {noun}s"
        condition = " if upstream jobs change the inputs" if is_open else ""
        copies = f"Previous versions {'are' if is_real else 'would be'} archived in {folder}"
        yield f"{subject} will be recomputed{condition}. {copies}"
