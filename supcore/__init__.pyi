from .attack import UniversalAttack, make_sup
from .data import read_pair
from .networks import load_pretrained
from .networks.acceleration import accelerate
from .networks.custom.builders import from_module
from .networks.guard.building import guard
from .networks.guard.export import export_guarded
from .perturbation import StereoPerturbation
from .training import defend

__version__: str

__all__ = [
    "StereoPerturbation",
    "UniversalAttack",
    "accelerate",
    "defend",
    "export_guarded",
    "from_module",
    "guard",
    "load_pretrained",
    "make_sup",
    "read_pair",
]
