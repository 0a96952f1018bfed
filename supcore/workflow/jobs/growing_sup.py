"""Find the SUP that the running job extends, because its error was still growing at a lower limit."""

from collections.abc import Mapping
from typing import Any

from supcore.attack.options import MOST_FURTHER_STEPS
from supcore.perturbation import StereoPerturbation
from supcore.utils.files import read_json
from supcore.workflow.jobs.job import Job


def growing_sup(running: Job) -> StereoPerturbation | None:
    """Return the replaced or stored version of the job's SUP with the highest lower limit, if nothing else differs."""
    assert running._making is not None
    limit, attack = _split(running._making.fingerprint())
    folders = {}
    for folder, fingerprint in running._making.replaced():
        earlier_limit, earlier_attack = _split(fingerprint)
        is_growing = read_json(folder / "sup.json")["settings"].get("convergence") == "growing"
        if is_growing and earlier_attack == attack and earlier_limit < limit:
            folders[earlier_limit] = folder
    return StereoPerturbation.load(folders[max(folders)] / "sup.safetensors") if folders else None


def _split(fingerprint: Mapping[str, Any]) -> tuple[int, tuple[Any, ...]]:
    """Return the limit on the steps in a SUP's fingerprint, and all its other settings and inputs."""
    options = dict(fingerprint["settings"].get("attack", {}))
    limit = options.pop("continued_steps", MOST_FURTHER_STEPS)
    return limit, (fingerprint["settings"] | {"attack": options}, fingerprint["inputs"])
