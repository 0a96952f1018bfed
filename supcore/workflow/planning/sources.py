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

from supcore.attack.options import MULTISTART_STEPS, RULES_WITHOUT_ALPHA, step_settings
from supcore.earlier.adapters import renamed_arguments
from supcore.earlier.calls import earlier_call, lists_networks
from supcore.errors import SupError
from supcore.evaluation.columns import NOISE
from supcore.sup_names import SupName, epsilon_text

CONTROLS = (NOISE,)  # names in tables and paths that are no source

# How the SUPs of a source are made.
WAYS = ("gradients", "stripes", "release", "pattern")

# An entry whose name begins with this stands for one source per network.
EACH_NETWORK = "each_network"

# Keys of `sups` that say how to follow gradients.
GRADIENT_KEYS = (
    "step_rule",
    "alpha",  # size of a step for all SUPs
    "alpha_of_epsilon",  # the same as a share of epsilon
    "epsilon_alpha",  # sizes for single epsilons
    "momentum",
    "batch",
    "steps",
    "further_steps",
    "store_clean",
    "checkpoint_every",
    "selection",
    "second_start",
)

# Keys of `sups` that a source may set for itself.
OWN_KEYS = (
    "training",
    "validation",
    "sizes",
    "epsilons",
    "seeds",
    "epsilon_seeds",
    "crop_size",
    "precision",  # in place of the configuration's; `sups` has none
    *GRADIENT_KEYS,
    "snapshots",
)

# Keys that set the size of a step. `network_alpha` is for the common settings only.
STEP_SIZE_KEYS = ("network_alpha", "epsilon_alpha", "alpha_of_epsilon", "alpha")

PUBLISHED_ALPHA = 1e-4


# ---- the sources of a configuration ----------------------------------------------------------------------------------
@earlier_call("named_sources", ("given", "networks"), lists_networks)
def named_sources(
    entries: Mapping[str, Any], networks_of: Callable[[Mapping[str, Any]], Iterable[str]]
) -> dict[str, Mapping[str, Any]]:
    """The entries of ``sups.sources`` by name, with one entry for each network in place of ``each_network``.

    In the same way, ``each_network_stripes`` becomes ``psmnet_stripes`` and so on. A source that has an entry of its
    own keeps it.

    Args:
        entries: the value of ``sups.sources``.
        networks_of: takes the keys of an entry ``each_network``, and returns the names of the networks that it stands
            for.
    """
    sources: dict[str, Mapping[str, Any]] = {}
    for name, own_keys in entries.items():
        if not _stands_for_each(name, own_keys):
            continue
        for network in networks_of(own_keys):
            name_of_source = name.replace(EACH_NETWORK, network, 1)
            sources[name_of_source] = {"network": network, **own_keys}

    # The entries of single sources come last, so that they replace those from above.
    for name, own_keys in entries.items():
        if not _stands_for_each(name, own_keys):
            sources[name] = own_keys
    return sources


def _stands_for_each(name: str, own_keys: Mapping[str, Any]) -> bool:
    """Whether an entry stands for one source per network. One that names its networks is a single source."""
    names_networks = "network" in own_keys or "networks" in own_keys or "pattern" in own_keys
    return name == EACH_NETWORK or (name.startswith(EACH_NETWORK) and not names_networks)


@renamed_arguments(own="own_keys")
def source_networks(name: str, own_keys: Mapping[str, Any]) -> tuple[str, ...]:
    """The networks of a source: ``networks``, ``network``, or the network that the source is called after.

    A fixed pattern has none.

    Raises:
        SupError: both keys are given.
    """
    if "network" in own_keys and "networks" in own_keys:
        raise SupError(f"config key sups.sources.{name}: specify network or networks, not both")
    if "pattern" in own_keys:
        return ()
    if own_keys.get("networks"):
        return tuple(own_keys["networks"])
    return (own_keys.get("network", name),)


@renamed_arguments(own="own_keys")
def source_settings(sups: Mapping[str, Any], own_keys: Mapping[str, Any]) -> dict[str, Any]:
    """The common settings of all sources, with those of one source in their place."""
    settings = dict(sups)

    if "alpha" in own_keys or "alpha_of_epsilon" in own_keys:
        # The source sets the step size for all of its SUPs, so that no common one counts.
        for key in STEP_SIZE_KEYS:
            settings.pop(key, None)
    elif "epsilon_alpha" in own_keys:
        # It may leave out some epsilons, which keep the common step size. One for the network would win over all.
        settings.pop("network_alpha", None)

    # If a source sets seeds, they are for every epsilon.
    if "seeds" in own_keys:
        settings.pop("epsilon_seeds", None)

    if "stripes" in own_keys:  # a stripe search has no snapshots
        settings.pop("snapshots", None)

    for key in OWN_KEYS:
        if key in own_keys:
            settings[key] = own_keys[key]
    return settings


# ---- the SUPs of a source --------------------------------------------------------------------------------------------
@dataclass(frozen=True)
class Source:
    """One source of SUPs, which are optimized by gradients, searched among stripes, released by others, or fixed.

    Attributes:
        name: the name as it is in tables and paths.
        networks: the networks that are attacked together; usually one, and none for a fixed pattern.
        weights: the weights of each of the networks.
        released: name of the collection in ``weights.yaml`` from which its SUPs are downloaded; None to make them here.
        stripes: the number of predictions for the stripe search, or ``quick`` for the search among plain stripes; None
            to optimize by gradients.
        transfer: whether its SUPs are also measured on other networks than those that they are made on.
        settings: the keys of ``sups``, with the source's own in place of the common ones.
        default_selection: which SUP of a run is kept unless the settings say otherwise.
        goal: shift or scale that its SUPs shall give the disparity; None if they lead away from the clean disparity.
        pattern: the plain stripes that are its SUPs, see :mod:`supcore.attack.stripe.plain_stripes`; None for others.
    """

    name: str
    networks: tuple[str, ...]
    weights: tuple[str, ...]
    released: str | None
    settings: Mapping[str, Any]
    default_selection: str
    goal: Mapping[str, float] | None = None
    stripes: int | Literal["quick"] | None = None
    transfer: bool = True
    pattern: Mapping[str, float] | None = None

    @property
    def made_by(self) -> str:
        """How its SUPs are made: one of :data:`WAYS`."""
        if self.released:
            return "release"
        if self.pattern:
            return "pattern"
        return "stripes" if self.stripes else "gradients"

    @property
    def sees_pairs(self) -> bool:
        """Whether its SUPs are made here on training pairs."""
        return self.made_by in ("gradients", "stripes")

    @property
    def folder(self) -> str:
        """The name of the weights in paths: ``kitti15``, ``kitti15-demo`` for networks that differ, or ``fixed``."""
        return "-".join(dict.fromkeys(self.weights)) or "fixed"

    @property
    def training(self) -> dict[str, str]:
        """Data set and split that the SUPs are optimized on."""
        return dict(self.settings["training"])

    @property
    def validation(self) -> dict[str, str]:
        """Data set and split of the errors in the history of an optimization."""
        return dict(self.settings["validation"])

    @property
    def precision(self) -> str | None:
        """The precision that its SUPs are made in; None for that of the configuration."""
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
        """Seeds of the SUPs with this epsilon."""
        if not self.sees_pairs:
            return [0]  # a released SUP and a fixed pattern have no seed
        by_epsilon = {float(key): seeds for key, seeds in self.settings.get("epsilon_seeds", {}).items()}
        seeds: list[int] = by_epsilon.get(float(epsilon), self.settings["seeds"])
        return seeds

    def options(self, epsilon: float) -> dict[str, Any]:
        """Options of the optimization of a SUP with this epsilon: arguments of :class:`~supcore.attack.SupOptions`.

        The order of the keys must stay. Snakemake compares the options as text, and makes SUPs again if that differs.

        A source of stripes has the number of predictions instead, and the size of its crops. A fixed pattern has only
        its numbers.
        """
        if self.pattern:
            return dict(sorted(self.pattern.items()))
        options: dict[str, Any] = {"stripes": self.stripes}
        if self.made_by != "stripes":
            options = self._gradient_options(epsilon)
        if self.crop_size is not None:
            options["crop_size"] = self.crop_size
        return options

    def _gradient_options(self, epsilon: float) -> dict[str, Any]:
        """The options that say how to follow gradients."""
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
        return options

    @property
    def attack(self) -> dict[str, Any]:
        """The options that do not depend on epsilon."""
        # The default rule depends on whether there is a step size, and not on its value.
        has_step_size = any(key in self.settings for key in STEP_SIZE_KEYS)
        step_rule, momentum = step_settings(
            alpha=0.0 if has_step_size else None,
            step_rule=self.settings.get("step_rule"),
            momentum=self.settings.get("momentum"),
        )
        settings = {**self.settings, "step_rule": step_rule, "momentum": momentum}
        if step_rule == "multistart":
            settings["steps"] = settings.get("steps") or MULTISTART_STEPS
        options: dict[str, Any] = {}
        for key in ("batch", "steps", "step_rule", "momentum", "checkpoint_every"):
            if key in settings:
                options[key] = settings[key]
        if self.goal is not None:
            options["target"] = dict(self.goal)
        return options

    def alpha(self, epsilon: float) -> float | None:
        """Size of a step of the attack; None for the rules that have none.

        The most specific setting counts: for the network, for the epsilon, as a share of epsilon, for all SUPs.
        """
        step_rule = self.attack["step_rule"]
        if step_rule in RULES_WITHOUT_ALPHA:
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

        # Nothing is set.
        if step_rule == "clip":
            return PUBLISHED_ALPHA
        return epsilon / 5

    def start(self, epsilon: float) -> str | None:
        """Which SUP an optimization starts from, by its epsilon as written in paths; None if it starts from zero.

        With ``further_steps``, only SUPs with the first epsilon start from zero. All others start from them.
        """
        if self.settings.get("further_steps") is None or self.made_by in ("stripes", "pattern"):
            return None
        first = epsilon_text(self.settings["epsilons"][0])
        if epsilon_text(epsilon) == first:
            return None
        return first

    @property
    def crop_size(self) -> tuple[int, int] | None:
        """(h, w) of the crops that the SUPs are made on; None for whole pairs."""
        sides = self.settings.get("crop_size")
        return None if sides is None else (sides[0], sides[1])

    @property
    def selection(self) -> str:
        """Which SUP of a run is kept: ``best`` validation D1 (as published) or the ``last``."""
        if self._is_multistart:
            return "best"
        return str(self.settings.get("selection", self.default_selection))

    @property
    def _is_multistart(self) -> bool:
        return self.made_by == "gradients" and self.settings.get("step_rule") == "multistart"

    @property
    def second_start(self) -> bool:
        """Whether its SUPs also start from plain stripes, so that the validation pairs choose among candidates."""
        return self.made_by == "gradients" and bool(self.settings.get("second_start"))

    @property
    def snapshots(self) -> list[int]:
        """Steps after which the tiles are kept beside the final ones."""
        if self.pattern:
            return []
        return list(self.settings.get("snapshots", []))

    @property
    def store_clean(self) -> bool:
        """Whether the training pairs are predicted once for all SUPs, rather than in every step, as crops are."""
        return bool(self.settings.get("store_clean")) and self.crop_size is None
