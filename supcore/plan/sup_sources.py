"""Expand the configuration section ``sups`` into a list of SUPs and their optimization options.

A *source* is an entry of ``sups.sources``. It specifies the networks that its SUPs are optimized on, and can override
settings. It inherits all other settings from ``sups``::

    sups:
      sizes: [tile64]
      epsilons: [0.02, 0.01]
      sources:
        psmnet: {}                                           # two SUPs, optimized on PSMNet
        both: {networks: [psmnet, aanet], epsilons: [0.02]}  # one SUP, optimized on two networks at once

:func:`named_sources` lists the sources, and :func:`source_settings` merges the inherited settings into each of them. A
:class:`Source` then provides its SUPs (``grid``) and their options (``options``).
"""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from typing import Any, Literal

from supcore.attack.options import (
    MOST_FURTHER_STEPS,
    SCENE_BUDGETS,
    Optimizer,
    StepRule,
    optimizer_named,
    step_settings,
)
from supcore.errors import SupError
from supcore.evaluation.columns import NOISE
from supcore.evaluation.sup_names import SupName, epsilon_text

CONTROLS = (NOISE,)  # names that appear in place of a SUP source in tables and paths

# An entry of `sups.sources` whose name has this prefix expands to one source per network.
EACH_NETWORK = "each_network"

# The keys of `sups` that apply only to gradient-based optimization.
GRADIENT_KEYS = (
    "step_rule",
    "alpha",  # step size for all SUPs
    "alpha_of_epsilon",  # step size as a fraction of epsilon
    "epsilon_alpha",  # step sizes for individual epsilons
    "momentum",
    "batch",
    "steps",
    "continued_steps",
    "breadth",  # overrides the top-level key; `sups` itself has no `breadth`
    "further_steps",
    "store_clean",
    "checkpoint_every",
    "selection",
    "second_start",
)

# The keys of `sups` that a source can override.
OWN_KEYS = (
    "training",
    "validation",
    "sizes",
    "epsilons",
    "seeds",
    "epsilon_seeds",
    "crop_size",
    "precision",  # overrides the top-level key; `sups` itself has no `precision`
    *GRADIENT_KEYS,
    "snapshots",
)

# The keys that set the step size. `network_alpha` is allowed only in `sups`, not in a source.
STEP_SIZE_KEYS = ("network_alpha", "epsilon_alpha", "alpha_of_epsilon", "alpha")

PUBLISHED_ALPHA = 1e-4


@dataclass(frozen=True)
class Way:
    """A method by which a source obtains its SUPs.

    Attributes:
        key: the key of a source that selects the method; empty for the default.
        words: how messages call the method.
        keys: the other keys that the method reads. A source must not set any other.
    """

    key: str
    words: str
    keys: tuple[str, ...]


_GRID = ("sizes", "epsilons")
_ON_PAIRS = (*_GRID, "network", "transfer", "training", "seeds", "epsilon_seeds", "precision")
WAYS = {
    "pattern": Way("pattern", "a fixed pattern", _GRID),
    "release": Way("released", "released perturbations", (*_GRID, "network", "networks", "transfer")),
    "function": Way("attack", "your own attack", (*_ON_PAIRS, "validation", "options", "files")),
    "stripes": Way("stripes", "a stripe search", (*_ON_PAIRS, "networks", "crop_size")),
    "gradients": Way("", "our optimizers", (*_ON_PAIRS, *OWN_KEYS, "networks", "target", "candidates")),
}


def way_of(own_keys: Mapping[str, Any]) -> str:
    """Return the name in :data:`WAYS` of the method that the keys of a source select."""
    return next((name for name, way in WAYS.items() if way.key in own_keys), "gradients")


def default_step_rule(has_step_size: bool) -> StepRule:
    """Return the optimizer of a source that selects none: the paper's if a step size is set."""
    return "clip" if has_step_size else "multistart"


# ---- the sources of a configuration ----------------------------------------------------------------------------------
def named_sources(
    entries: Mapping[str, Any], networks_of: Callable[[Mapping[str, Any]], Iterable[str]]
) -> dict[str, Mapping[str, Any]]:
    """Return the entries of ``sups.sources`` by name, with ``each_network`` expanded to one entry per network.

    Likewise, ``each_network_stripes`` expands to ``psmnet_stripes`` and so on. A user's attack ``ours`` that names no
    network expands to ``psmnet_ours`` and so on, unless ``ours`` is a network. Explicit entries take precedence.

    Args:
        entries: the value of ``sups.sources``.
        networks_of: maps the settings of an ``each_network`` entry to the network names that it expands to.
    """
    sources: dict[str, Mapping[str, Any]] = {}
    explicit = {}
    for name, own_keys in entries.items():
        names_networks = "network" in own_keys or "networks" in own_keys or "pattern" in own_keys
        if name == EACH_NETWORK or (name.startswith(EACH_NETWORK) and not names_networks):
            ending = name.removeprefix(EACH_NETWORK)
        elif "attack" in own_keys and not names_networks and name not in networks_of(own_keys):
            ending = f"_{name}"
        else:
            explicit[name] = own_keys
            continue
        for network in networks_of(own_keys):
            sources[f"{network}{ending}"] = {"network": network, **own_keys}
    return sources | explicit


def source_networks(name: str, own_keys: Mapping[str, Any]) -> tuple[str, ...]:
    """Return a source's networks: its key ``networks`` or ``network``, or else the network with the source's name.

    A fixed pattern has no networks.

    Raises:
        SupError: both ``network`` and ``networks`` are specified.
    """
    if "network" in own_keys and "networks" in own_keys:
        raise SupError(f"config key sups.sources.{name}: specify network or networks, not both")
    if "pattern" in own_keys:
        return ()
    if own_keys.get("networks"):
        return tuple(own_keys["networks"])
    return (own_keys.get("network", name),)


def source_settings(sups: Mapping[str, Any], own_keys: Mapping[str, Any]) -> dict[str, Any]:
    """Merge the common settings in ``sups`` with the settings of one source, which take precedence."""
    settings = dict(sups)

    if "alpha" in own_keys or "alpha_of_epsilon" in own_keys:
        # The source sets the step size for all its SUPs, so no common step size applies.
        for key in STEP_SIZE_KEYS:
            settings.pop(key, None)
    elif "epsilon_alpha" in own_keys:
        # Epsilons that the source omits keep the common step size. `network_alpha` would override all of them.
        settings.pop("network_alpha", None)

    # A source's own seeds apply to every epsilon.
    if "seeds" in own_keys:
        settings.pop("epsilon_seeds", None)

    if way_of(own_keys) != "gradients":
        settings.pop("snapshots", None)
    if way_of(own_keys) == "function":  # it receives whole pairs
        settings.pop("crop_size", None)

    for key in OWN_KEYS:
        if key in own_keys:
            settings[key] = own_keys[key]

    # Stripes that follow the scene depend on the image row, and are searched on whole pairs.
    if own_keys.get("stripes") in SCENE_BUDGETS:
        settings["sizes"] = ["full"]
        settings.pop("crop_size", None)
    return settings


# ---- the SUPs of a source --------------------------------------------------------------------------------------------
@dataclass(frozen=True)
class Source:
    """A source of SUPs, which obtains them in one of the :data:`WAYS`.

    Attributes:
        name: the name used in tables and paths.
        networks: the networks that are attacked together; usually one, and none for a fixed pattern.
        weights: the weights of each of the networks.
        released: the collection in ``weights.yaml`` from which the SUPs are downloaded; None to compute them.
        stripes: the number of predictions for the stripe search, ``quick`` for the search among plain stripes, or
            ``scene`` for stripes that follow the scene; None to optimize by gradients.
        transfer: whether the SUPs are also evaluated on networks that they were not optimized on.
        settings: the keys of ``sups``, overridden by the source's own keys.
        default_selection: the checkpoint to keep, ``best`` or ``last``, unless the settings specify ``selection``.
        goal: the disparity shift or scale of a targeted attack; None for an untargeted attack.
        pattern: the parameters of a fixed stripe pattern (see :mod:`supcore.attack.stripe.plain_stripes`), or None.
        takes_candidates: whether SUPs that converge also start from those of other sources, see ``candidates.py``.
        function: a user's attack, or None: its import path ``function``, its ``options``, and hashes of its files.
    """

    name: str
    networks: tuple[str, ...]
    weights: tuple[str, ...]
    released: str | None
    settings: Mapping[str, Any]
    default_selection: str
    goal: Mapping[str, float] | None = None
    stripes: int | Literal["quick", "scene", "wide"] | None = None
    transfer: bool = True
    pattern: Mapping[str, float] | None = None
    takes_candidates: bool = False
    function: Mapping[str, Any] | None = None

    @property
    def made_by(self) -> str:
        """The method by which the source obtains its SUPs: one of :data:`WAYS`."""
        if self.released:
            return "release"
        if self.pattern:
            return "pattern"
        if self.function:
            return "function"
        return "stripes" if self.stripes else "gradients"

    @property
    def sees_pairs(self) -> bool:
        """Whether the workflow computes the source's SUPs from training pairs."""
        return self.made_by in ("gradients", "stripes", "function")

    def _is_tall(self, size: str) -> bool:
        """Return whether the rows of the source's SUPs of this size correspond to the rows of the training images."""
        return self.stripes in SCENE_BUDGETS or size.startswith("tall")

    @property
    def _is_for_ranking(self) -> bool:
        """Whether the source only adds tall white-box SUPs to the ranking, without a printed table or noise control."""
        return not self.transfer and all(map(self._is_tall, self.settings["sizes"]))

    @property
    def folder(self) -> str:
        """The weights folder in SUP paths: ``kitti15``, ``kitti15-demo`` for differing weights, or ``fixed``."""
        return "-".join(dict.fromkeys(self.weights)) or "fixed"

    @property
    def training(self) -> dict[str, str]:
        """Dataset and split that the SUPs are optimized on."""
        return dict(self.settings["training"])

    @property
    def validation(self) -> dict[str, str]:
        """Dataset and split on which the SUPs are validated during optimization."""
        return dict(self.settings["validation"])

    @property
    def precision(self) -> str | None:
        """The precision in which the SUPs are optimized; None to use the global setting."""
        precision: str | None = self.settings.get("precision")
        return precision

    @property
    def grid(self) -> list[SupName]:
        """The SUPs of the source: every size with every epsilon and its seeds."""
        names = []
        for size in self.settings["sizes"]:
            for epsilon in self.settings["epsilons"]:
                for seed in self.seeds(epsilon):
                    names.append(SupName(size, epsilon_text(epsilon), seed))
        return names

    def seeds(self, epsilon: float) -> list[int]:
        """Return the seeds of the SUPs with this epsilon."""
        if not self.sees_pairs:
            return [0]  # published SUPs and fixed patterns have no seed
        by_epsilon = {float(key): seeds for key, seeds in self.settings.get("epsilon_seeds", {}).items()}
        seeds: list[int] = by_epsilon.get(float(epsilon), self.settings["seeds"])
        return seeds

    def options(self, epsilon: float) -> dict[str, Any]:
        """Return the arguments of :class:`~supcore.attack.SupOptions` for the SUP with this epsilon.

        Do not change the key order: Snakemake compares the options as text, and recomputes SUPs if the text differs.

        For a stripe search, the result contains the number of predictions and the crop size instead. For a fixed
        pattern, it contains only the pattern's parameters, and for a user's attack, :attr:`function`.
        """
        if self.function:
            return dict(self.function)
        if self.pattern:
            return dict(sorted(self.pattern.items()))
        options: dict[str, Any] = {"stripes": self.stripes}
        if self.made_by != "stripes":
            options = self._gradient_options(epsilon)
        if self.crop_size is not None:
            options["crop_size"] = self.crop_size
        return options

    def _gradient_options(self, epsilon: float) -> dict[str, Any]:
        """Return the options of gradient-based optimization for this epsilon."""
        options = dict(self.attack)
        alpha = self.alpha(epsilon)
        if alpha is not None:
            options["alpha"] = alpha
        options["selection"] = self.selection
        options["snapshot_steps"] = self.snapshots
        if self.start(epsilon) is not None:
            options["steps"] = self.settings["further_steps"]
        if self.second_start:
            options["second_start"] = True
        if self.continued_steps != MOST_FURTHER_STEPS and self.converges(epsilon):
            options["continued_steps"] = self.continued_steps
        return options

    @property
    def attack(self) -> dict[str, Any]:
        """The optimization options that do not depend on epsilon."""
        # The default optimizer depends only on whether a step size is set, not on its value.
        has_step_size = any(key in self.settings for key in STEP_SIZE_KEYS)
        step_rule = self.settings.get("step_rule") or default_step_rule(has_step_size)
        step_rule, momentum = step_settings(None, step_rule, self.settings.get("momentum"))
        settings = {**self.settings, "step_rule": step_rule, "momentum": momentum}
        options: dict[str, Any] = {}
        for key in ("batch", "steps", "step_rule", "momentum", "checkpoint_every"):
            if key in settings:
                options[key] = settings[key]
        if self.goal is not None:
            options["target"] = dict(self.goal)
        return options

    def converges(self, epsilon: float) -> bool:
        """Return whether the SUPs with this epsilon are continued until their error has stopped growing."""
        if self.made_by != "gradients":
            return False
        steps = self.attack.get("steps") if self.start(epsilon) is None else self.settings["further_steps"]
        return self.attack["step_rule"] == "multistart" and steps is None

    @property
    def continued_steps(self) -> int:
        """The limit on the steps that continue a SUP."""
        return int(self.settings.get("continued_steps") or MOST_FURTHER_STEPS)

    def alpha(self, epsilon: float) -> float | None:
        """Return the attack's step size, or None if the optimizer uses no step size.

        The order of precedence is ``network_alpha``, ``epsilon_alpha``, ``alpha_of_epsilon``, ``alpha``.
        """
        step_rule = self.attack["step_rule"]
        if not self._optimizer.uses_alpha:
            return None

        by_network = self.settings.get("network_alpha", {})
        first_network = self.networks[0]
        if first_network in by_network:
            return float(by_network[first_network])

        by_epsilon = {float(key): alpha for key, alpha in self.settings.get("epsilon_alpha", {}).items()}
        if epsilon in by_epsilon:
            return float(by_epsilon[epsilon])

        if "alpha_of_epsilon" in self.settings:
            return float(self.settings["alpha_of_epsilon"]) * epsilon
        if "alpha" in self.settings:
            return float(self.settings["alpha"])

        # No step size is configured, so the optimizer's default applies.
        if step_rule == "clip":
            return PUBLISHED_ALPHA
        return epsilon / 5  # of the removed optimizers, whose finished SUPs stay current

    def start(self, epsilon: float) -> str | None:
        """Return the epsilon, as written in paths, of the SUP that initializes this SUP; None for zero initialization.

        With ``further_steps``, the SUPs of the first epsilon start from zero, and initialize those of other epsilons.
        """
        if self.settings.get("further_steps") is None or self.made_by in ("stripes", "pattern", "function"):
            return None
        first = epsilon_text(self.settings["epsilons"][0])
        if epsilon_text(epsilon) == first:
            return None
        return first

    @property
    def crop_size(self) -> tuple[int, int] | None:
        """The size (h, w) of the crops that the SUPs are optimized on; None for whole images."""
        sides = self.settings.get("crop_size")
        return None if sides is None else (sides[0], sides[1])

    @property
    def selection(self) -> str:
        """The checkpoint to keep: the ``best`` by validation D1 (as in the paper), or the ``last``."""
        if self._always_selects:
            return "best"
        return str(self.settings.get("selection", self.default_selection))

    @property
    def _optimizer(self) -> Optimizer:
        """The record of the optimizer for gradient-based SUPs."""
        return optimizer_named(self.attack["step_rule"])

    @property
    def _always_selects(self) -> bool:
        """Whether the source's optimizer selects on the validation pairs, whatever ``selection`` is."""
        return self.made_by == "gradients" and self._optimizer.selects_on_validation

    @property
    def second_start(self) -> bool:
        """Whether plain stripes are a second initialization, with the result selected on the validation pairs."""
        return self.made_by == "gradients" and bool(self.settings.get("second_start"))

    @property
    def snapshots(self) -> list[int]:
        """The steps after which a snapshot of the tiles is saved, in addition to the final tiles."""
        return list(self.settings.get("snapshots", []))

    @property
    def store_clean(self) -> bool:
        """Whether the clean predictions of the training pairs are cached for all SUPs. Crops are never cached."""
        return bool(self.settings.get("store_clean")) and self.crop_size is None
