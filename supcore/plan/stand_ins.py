"""Find the distilled networks that substitute for the paper's networks when a run lacks the authors' weights."""

from __future__ import annotations

from typing import TYPE_CHECKING

from supcore.evaluation.miniatures import find_miniature
from supcore.plan.students import distilled_networks, finished_students

if TYPE_CHECKING:
    from supcore.plan.plan import Plan


def stand_ins(plan: Plan) -> dict[str, str]:
    """Map the first fully trained distilled network of each architecture to that architecture.

    An architecture is omitted if the run has other weights for it or a network with its name. Miniatures are ignored.
    """
    distilled = distilled_networks(plan)
    taken = set(plan.networks)
    taken.update(plan.architecture(network) for network, _ in plan.used_weights if network not in distilled)
    architectures = {}
    for student in finished_students(plan):
        architecture = plan.architecture(student)
        if architecture in taken or find_miniature(architecture, plan.network_options(student, distilled[student])):
            continue
        architectures[student] = architecture
        taken.add(architecture)
    return architectures
