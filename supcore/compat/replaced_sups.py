"""Keep results of an earlier release that a run is about to replace, because a bundled configuration has changed."""

import json
import re
import shutil
from collections.abc import Iterable, Iterator
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from supcore import __version__
from supcore.errors import file_errors, sanitized
from supcore.utils.files import read_json
from supcore.utils.files.package_files import portable_path
from supcore.utils.runtime.provenance import read_provenance
from supcore.workflow.planning.plan import Plan, Row

# Bundled configurations whose step rule is `spectral` since 0.3.0, and the options with which they make the SUPs of
# 0.2.0.
SETTINGS_OF_0_2: dict[str, dict[str, Any]] = {
    "config/config.yaml": {
        "sups": {"alpha_of_epsilon": 0.2},
        "datasets": {"synthetic_driving": {"splits": {"sups": 80}}},
    },
    "config/real.yaml": {"sups": {"alpha_of_epsilon": 0.2}},
    "config/paper_psmnet.yaml": {"sups": {"alpha_of_epsilon": 0.2}},
}
SETTINGS_OF_F40571A = SETTINGS_OF_0_2  # its name in 0.4.0


def keep_replaced_sups(plan: Plan, files: Iterable[str | Path], results: str, shared: str, dry_run: bool) -> str | None:
    """Copy the SUPs, tables and figures of a folder if finished SUPs have another step rule than the planned ones.

    Args:
        plan: of the run.
        files: of its configuration.
        results: folder of tables and figures.
        shared: folder of SUPs.
        dry_run: only say what a run does, and copy nothing.

    Returns:
        What to tell the user; None if there are no such SUPs.

    Raises:
        SupError: a file cannot be copied.
    """
    names = [portable_path(str(Path(file).resolve())) for file in files]
    changed_files = [name for name in names if name in SETTINGS_OF_0_2]
    count = _count_replaced(plan, shared) if changed_files else 0
    if not count:
        return _keep_other_steps(plan, results, shared, dry_run)

    copies = Path(results, "replaced")
    if not dry_run:
        _copy([Path(shared, "sups"), Path(results, "tables"), Path(results, "figures")], copies)

    file = changed_files[0]
    options = [f"'{key}={json.dumps(value)}'" for key, value in SETTINGS_OF_0_2[file].items()]
    return (
        f"{count} finished SUPs in {shared}/sups were optimized with a different step_rule than {file} now specifies. "
        "A run that needs them recomputes them and repeats their evaluation. Copies of the earlier SUPs, tables and "
        f"figures {'would be' if dry_run else 'are'} in {copies}. To keep using the earlier SUPs instead, add --config "
        f"{' '.join(options)}"
    )


def _keep_other_steps(plan: Plan, results: str, shared: str, dry_run: bool) -> str | None:
    """Copy the results of a folder if an earlier release has made SUPs with other steps than the planned ones.

    In 0.3.0, ``further_steps`` of a bundled configuration won over a user's own ``steps``.
    """
    count = 0
    for sup, provenance in _finished_sups(plan, shared):
        params = provenance["settings"]["params"]
        made = params["attack"]
        planned = plan.source(sup["source"]).options(float(sup["epsilon"]))
        # 0.3.0 recorded the installed version, which may be this one in a checkout. It had no param `clean`.
        version = provenance.get("versions", {}).get("supcore", __version__)
        is_earlier = version != __version__ or ("steps" in made and "clean" not in params)
        if is_earlier and made.get("steps") != planned.get("steps"):
            count += 1
    if not count:
        return None

    copies = Path(results, f"replaced_by_{__version__}")
    if not dry_run:
        _copy([Path(shared, "sups"), Path(results, "tables"), Path(results, "figures")], copies)
    return (
        f"{count} finished SUPs of an earlier release in {shared}/sups were optimized for a different number of steps "
        "than this configuration specifies. A run that needs them recomputes them and repeats their evaluation. "
        f"Copies of the earlier SUPs, tables and figures {'would be' if dry_run else 'are'} in {copies}. To keep using "
        "the earlier SUPs instead, set sups.steps and sups.further_steps to the steps in their sup.json"
    )


def keep_replaced_benchmark(plan: Plan, results: str, shared: str, dry_run: bool) -> str | None:
    """Copy the results of a folder if its leaderboard is of another version of the benchmark than the planned one.

    See :func:`keep_replaced_sups` for the arguments and the result.
    """
    leaderboard = Path(results, "leaderboard.json")
    try:
        finished = str(read_json(leaderboard)[0]["conditions"]["benchmark"])
    except (OSError, ValueError, LookupError, TypeError):  # there is none, or it is of no benchmark
        return None
    planned = str(plan.config.get("benchmark", finished))
    if finished == planned:
        return None

    version = re.sub(r"\W+", "_", finished)
    copies = Path(results, f"replaced_{version}")
    if not dry_run:
        _copy([Path(shared, "sups"), Path(results, "tables"), Path(results, "figures"), leaderboard], copies)
    return (
        f"{leaderboard} belongs to the benchmark '{sanitized(finished)}', and this run replaces it with '{planned}'. "
        f"Copies of the earlier leaderboard, SUPs, tables and figures {'would be' if dry_run else 'are'} in {copies}"
    )


def _count_replaced(plan: Plan, shared: str) -> int:
    """The number of finished SUPs that a step rule with a size has made, where the plan has ``spectral``."""
    count = 0
    for sup, provenance in _finished_sups(plan, shared):
        made = provenance["settings"]["params"]["attack"]["step_rule"]
        if plan.source(sup["source"]).attack["step_rule"] == "spectral" and made != "spectral":
            count += 1
    return count


def _finished_sups(plan: Plan, shared: str) -> Iterator[tuple[Row, dict[str, Any]]]:
    """The planned SUPs by gradients that exist, each with its provenance."""
    for sup in plan.all_sups:
        if plan.source(sup["source"]).made_by != "gradients":
            continue
        path = "sups/{source}/{weights}/{size}_eps{epsilon}/seed{seed}/sup.json".format_map(sup)
        try:
            provenance = read_provenance(Path(shared, path))
            has_options = "step_rule" in provenance["settings"]["params"]["attack"]
        except (OSError, ValueError, KeyError, TypeError, AttributeError):  # none, or damaged
            continue
        if has_options:
            yield sup, provenance


def _copy(paths: Iterable[Path], target: Path) -> None:
    """Copy files and folders into a new folder, as far as they exist. The target appears when all are complete.

    An existing target has the copies from the first run, and stays.
    """
    if target.exists():
        return
    with (
        file_errors(f"{target}: cannot be written", "make the folder writable"),
        TemporaryDirectory(prefix="replaced.", dir=target.parent) as temporary,
    ):
        copies = Path(temporary, "copies")
        copies.mkdir()
        for path in paths:
            if path.is_dir():
                shutil.copytree(path, copies / path.name)
            elif path.exists():
                shutil.copy2(path, copies)
        copies.rename(target)
