"""Define :class:`Plan`, which lists the weights, SUPs and evaluations that a configuration requests.

The rules query the plan for their input files and params. Many methods return *rows*: mappings with the wildcard values
of one path each. The methods are ordered like the configuration: datasets, networks and weights, SUPs, evaluations.
:mod:`supcore.workflow.config.configuration` builds a plan from a YAML configuration.
"""

import os
import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from typing import Any

from supcore.attack.options import default_breadth
from supcore.data.download.datasets import OPEN_DATASETS, dataset_folder, is_unpacked_here
from supcore.data.download.registry import Checkpoint, HubSource, Registry, WeightsEntry
from supcore.data.layouts import GENERATED_LAYOUTS, find_layout
from supcore.errors import SupError
from supcore.evaluation.sup_names import SupName, epsilon_text
from supcore.networks import guard
from supcore.networks.spec.architecture import Architecture
from supcore.networks.spec.known_files import recognize_by_hash
from supcore.networks.spec.resolution import resolve
from supcore.networks.spec.weights import LazyRegistry, configured_weights
from supcore.plan.configured_files import declared_contents, file_content, onnx_content, saved_options
from supcore.plan.own_attacks import own_attack
from supcore.plan.recipes import SECTIONS, origins, start_of
from supcore.plan.stand_ins import stand_ins
from supcore.plan.sup_sources import (
    CONTROLS,
    EACH_NETWORK,
    Source,
    named_sources,
    source_networks,
    source_settings,
)
from supcore.utils.files.package_files import SHIPPED, resolve_path, shipped_file

# The wildcard values that a rule substitutes into one path.
Row = dict[str, Any]


@dataclass(frozen=True)
class Plan:
    """The weights, SUPs and evaluations that a configuration requests.

    Args:
        config: the merged YAML configuration, already valid against ``config/config.schema.yaml``.
    """

    config: Mapping[str, Any]

    # ---- datasets --------------------------------------------------------------------------------------------------

    def datasets(self, *layouts: str) -> list[str]:
        """Return the names of the datasets that have one of these layouts."""
        return [name for name, entry in self.config["datasets"].items() if entry["layout"] in layouts]

    @property
    def datasets_on_disk(self) -> list[str]:
        """Names of the datasets that the workflow does not generate."""
        generated = self.datasets(*GENERATED_LAYOUTS)
        return [name for name in self.config["datasets"] if name not in generated]

    @cached_property
    def fetched_datasets(self) -> list[str]:
        """Names of the datasets on disk that the workflow unpacks: from downloads, or from the user's archives."""
        fetched = []
        for name in self.datasets(*OPEN_DATASETS):
            if is_unpacked_here(self.config["datasets"][name]["layout"], self.named_root(name)):
                fetched.append(name)
        return fetched

    @property
    def class_maps(self) -> str:
        """The folder into which the SUP authors' semantic class maps for KITTI 2015 are unpacked."""
        return f"{self.config['downloads']}/kitti_segmentation"

    def named_root(self, dataset: str) -> Path | None:
        """Return the dataset's configured ``root``, or None if it is not set."""
        root = self.config["datasets"][dataset].get("root")
        return None if root is None else Path(root)

    def dataset_entry(self, dataset: str) -> Mapping[str, Any]:
        """Return a dataset's configuration entry. For an open dataset, ``root`` is the folder it is unpacked into."""
        entry: Mapping[str, Any] = self.config["datasets"][dataset]
        if entry["layout"] not in OPEN_DATASETS:
            return entry
        downloads = Path(self.config["downloads"])
        folder = dataset_folder(entry["layout"], downloads=downloads, root=self.named_root(dataset))
        return {**entry, "root": str(folder)}

    def image_size(self, dataset: str) -> list[int]:
        """Return the network input size (H, W) for a dataset: its own ``image_size``, or else the global setting."""
        entry = self.config["datasets"][dataset]
        if entry["layout"] == "synthetic":  # here, the dataset's `image_size` is the rendering size
            return list(self.config["image_size"])
        return list(entry.get("image_size", self.config["image_size"]))

    def layout_options(self, dataset: str) -> dict[str, Any]:
        """Return a dataset's layout options: the defaults of the ``mode``, overridden by the configured options."""
        entry = self.config["datasets"][dataset]
        options: dict[str, Any] = {}
        if self.config["mode"] == "as_published" and dataset in self.datasets_on_disk:
            options |= find_layout(entry["layout"]).as_published
        return options | entry.get("layout_options", {})

    # ---- networks --------------------------------------------------------------------------------------------------

    @property
    def networks(self) -> list[str]:
        """Names of the networks, in the configuration's order."""
        return list(self.config["networks"])

    def realigned_at(self, dataset: str) -> list[int] | None:
        """Return the size (H, W) at which guards realign a dataset's pairs, or None if a network has no guard."""
        if not all(entry.get("guard") for entry in self.config["networks"].values()):
            return None
        return self.image_size(dataset)

    def architecture(self, network: str) -> str:
        """Return the architecture of a configured network: a built-in name or an import path."""
        return str(self.config["networks"][network].get("architecture", network))

    def _architecture(self, network: str) -> Architecture:
        return Architecture(self.architecture(network))

    def target_only(self, network: str) -> bool:
        """Return whether a network is only a target, so that no SUPs are optimized with its gradients."""
        return bool(self.config["networks"][network].get("target_only"))

    def network_options(self, network: str, weights: str) -> dict[str, Any]:
        """Return the options with which to build the network for these weights.

        The options are merged in this order, with later values taking precedence:

        1. the options that a user's file stores or is known to need, and then the network's configured options;
        2. for pretrained weights, the registry's options, such as ``align_corners``, which depend on the mode; for
           weights that are initialized from other weights, the options of the initial weights;
        3. the options of the weights in the configuration.
        """
        entry = self.config["networks"][network]
        weights_entry = entry["weights"][weights]
        start = self.start(network, weights)
        saved = {}
        as_published = self._architecture(network).runs_as_published(self.config.get("mode"))
        is_own_onnx = self._architecture(network).is_onnx and not self._released_onnx(network)
        file = self.architecture(network) if is_own_onnx else weights_entry.get("bundled")
        if file:
            records = [f"{folder}/weights/{network}/{weights}.json" for folder in (self._shared, *self._stored_runs)]
            record = next(filter(os.path.exists, records), records[0])
            saved = saved_options(
                self.architecture(network), file, record, self.config.get("weights_registry"), as_published
            )
        spec = resolve(
            self._architecture(network),
            configured_weights(weights_entry),
            weights_entry.get("options", {}),
            saved=saved,
            common=entry.get("options", {}),
            needed={} if start is None else self.network_options(*start),
            releases=self._releases,
            as_published=as_published,
        )
        return spec.options

    def built(
        self, network: str, weights: str, *, trains: bool = False, precision: str | None = None
    ) -> dict[str, Any]:
        """Return the description from which a job builds a network: architecture, options and precision.

        For an external network, it includes a hash of the code, so that jobs rerun when the code changes.

        Args:
            network: the network name in the configuration.
            weights: the name of the weights, which may specify additional options.
            trains: whether the job computes weights or SUPs. Only then may ``precision: auto`` select another
                precision. Evaluations use float32, so that results from different machines are comparable.
            precision: overrides the configured precision.
        """
        precision = precision or self.config["precision"]
        if precision == "auto" and not trains:
            precision = "float32"
        options = self.network_options(network, weights)
        if self._released_onnx(network):
            # The rule `download_weights` saves the ONNX file at this path.
            options["path"] = f"{self._shared}/downloads/{network}/{weights}.checkpoint"
        options = dict(sorted(options.items()))
        description = {"precision": precision, "architecture": self.architecture(network), "options": options}

        code = self.code(network)
        if code:
            description["code"] = code
        # A network may be an external program. The files in its command line are hashed for the fingerprint.
        command = options.get("command")
        programs = [file_content(str(word)) for word in command] if isinstance(command, list | tuple) else []
        if any(programs):
            description["program"] = [content for content in programs if content]
        declared = self.config["networks"][network].get("files")
        if declared:
            description["files"] = dict(declared_contents(f"networks.{network}.files", tuple(declared)))
        fallback = self.config["networks"][network].get("guard")
        if fallback:
            file = guard.FALLBACK_WEIGHTS if fallback is True else fallback
            content = file_content(shipped_file(file) if fallback is True else file)
            if content is None:
                raise SupError(f"config key networks.{network}.guard: {file}: not found; correct the path, or set true")
            description["guard"] = {"content": content, "fallback": fallback, "version": guard.VERSION}
        return description

    def code(self, network: str) -> str | None:
        """Return a string that changes whenever the network's code changes; None for built-in networks.

        For a network of the package ``stereo-matching``, this is the version of the package. For a user's network, it
        is a hash of the code or of the ONNX file, and the version of the stage that runs it.

        Raises:
            ImportError: the network's source code cannot be found.
        """
        architecture = self._architecture(network)
        # A downloaded ONNX file is not hashed here, because it is a job input like other weights.
        is_own_onnx = architecture.is_onnx and not self._released_onnx(network)
        return architecture.code_version(onnx_content(architecture.name) if is_own_onnx else None)

    def _released_onnx(self, network: str) -> bool:
        """Return whether a network is an ONNX file that the workflow downloads."""
        weights = self.config["networks"][network]["weights"].values()
        return self._architecture(network).is_onnx and all("registry" in entry for entry in weights)

    @property
    def _shared(self) -> str:
        """The folder ``<shared>`` of the rules."""
        folders = self.config.get("pathvars", {})
        return str(folders.get("shared", folders.get("results", "results")))

    @property
    def stored_run(self) -> Path | None:
        """The folder of the experiment's stored run, which need not exist; None if no experiment is selected."""
        experiment = self.config.get("experiment")
        return resolve_path(Path("reference_results", experiment, "run")) if experiment else None

    def is_stored(self, pattern: str) -> bool:
        """Return whether any stored run contains a path that matches the glob pattern."""
        return any(any(folder.glob(pattern)) for folder in self._stored_runs)

    @property
    def _stored_runs(self) -> list[Path]:
        """The stored runs of the experiment, in order of precedence: the user's, and then the library's."""
        if self.stored_run is None:
            return []
        shipped = SHIPPED / "reference_results" / self.config["experiment"] / "run"
        is_another = shipped.is_dir() and shipped.resolve() != self.stored_run.resolve()
        return [self.stored_run, shipped] if is_another else [self.stored_run]

    # ---- weights of networks ---------------------------------------------------------------------------------------

    def weights(self, network: str, names: Sequence[str], key: str) -> str:
        """Select a network's weights: return the first of ``names`` that the network defines.

        Args:
            network: the name of the network.
            names: the weight names, in order of preference. A stereo method without parameters need not be listed: its
                only ``untrained`` entry is selected.
            key: the configuration key of ``names``, for error messages.

        Raises:
            SupError: the network defines none of these weights.
        """
        available = self.config["networks"][network]["weights"]
        for name in names:
            if name in available:
                return name
        needs_no_name = self.target_only(network) or self._architecture(network).is_onnx
        if needs_no_name and len(available) == 1:
            (only_name,) = available
            if "untrained" in available[only_name]:
                return str(only_name)
        keys = self._keys_that_lack_weights(network, key)
        raise SupError(
            f"config key {key}: none of {', '.join(names)} is in networks.{network}.weights, which lists: "
            f"{', '.join(available)}; add one of these to {', '.join(keys)}"
        )

    def _keys_that_lack_weights(self, network: str, key: str) -> list[str]:
        """Return ``key`` and the keys of all evaluations that list no weights of this network."""
        available = self.config["networks"][network]["weights"]
        keys = [key]
        for dataset in self.evaluated:
            names = self.config["evaluation"]["datasets"][dataset]["weights"]
            has_none = not any(name in available for name in names)
            if network in self.targets(dataset) and has_none:
                keys.append(f"evaluation.datasets.{dataset}.weights")
        return list(dict.fromkeys(keys))

    def start(self, network: str, weights: str) -> tuple[str, str] | None:
        """Return the (network, weights) from which these weights are initialized for training, or None."""
        return start_of(self.config, network, weights)

    def origins(self, network: str, weights: str) -> dict[str, tuple[str, str]]:
        """Map the recipe keys ``start``, ``teacher`` and ``features`` to the (network, weights) that they refer to."""
        return origins(self.config, network, weights)

    def stand_ins(self) -> dict[str, str]:
        """Map each distilled network that substitutes for one of the paper's networks to that architecture."""
        return stand_ins(self)

    def is_trained(self, network: str, weights: str) -> bool:
        """Return whether the workflow trains or fine-tunes these weights."""
        entry = self.config["networks"][network]["weights"][weights]
        return any(kind in entry for kind in SECTIONS)

    def recipe(self, network: str, weights: str) -> dict[str, Any]:
        """Return the recipe of weights that the workflow trains or fine-tunes."""
        entry = self.config["networks"][network]["weights"][weights]
        if "train" in entry:
            recipe = dict(self.config["training"][entry["train"]])
        else:
            recipe = {"selection": self.default_selection} | self.config["finetuning"][entry["finetune"]]
        if "seed" in entry:
            recipe["shared_seed"] = entry["seed"]
        for key in ("teacher", "features"):
            if key in recipe:  # the options of these networks affect the distilled weights
                built = self.built(recipe[key]["network"], recipe[key]["weights"])
                recipe[key] = {**recipe[key], "built": built}
        return recipe

    @cached_property
    def _releases(self) -> LazyRegistry:
        return LazyRegistry(self.config.get("weights_registry"))

    @cached_property
    def registry(self) -> Registry:
        """The registry of pretrained weights and other downloadable files."""
        return self._releases.registry

    def released_weights(self, network: str, weights: str) -> WeightsEntry:
        """Return the registry entry of pretrained weights, with their download locations and metadata."""
        return self.registry.entry(self.architecture(network), self.released_name(network, weights))

    def _pretrained(self, network: str, weights: str) -> WeightsEntry | None:
        """Return the registry entry of weights that are selected by name or recognized by their hash, or None."""
        entry = self.config["networks"][network]["weights"][weights]
        if "registry" in entry:
            return self.released_weights(network, weights)
        architecture = self._architecture(network)
        path = configured_weights(entry).path
        if architecture.is_onnx and "untrained" in entry:  # the weights are those in the ONNX file
            path = resolve_path(Path(architecture.name))
        if path is None:
            return None
        if (network, weights) not in self._recognized:
            try:
                self._recognized[network, weights] = recognize_by_hash(path, architecture, self.registry)
            except OSError:  # a job reports the missing file
                return None
        return self._recognized[network, weights]

    @cached_property
    def _recognized(self) -> dict[tuple[str, str], WeightsEntry | None]:
        """The registry entry of each weights file that has been hashed. Hashing a large file takes seconds."""
        return {}

    def released_name(self, network: str, weights: str) -> str:
        """Return the registry name of pretrained weights, or their address on the Hugging Face Hub."""
        entry = self.config["networks"][network]["weights"][weights]
        return str(entry["registry"] if "registry" in entry else HubSource.of(entry))

    @cached_property
    def used_weights(self) -> list[tuple[str, str]]:
        """All networks that are evaluated or attacked, each with its weights."""
        used = []
        for dataset in self.evaluated:
            for network in self.targets(dataset):
                used.append((network, self.evaluation_weights(dataset, network)))
        for name in self.sources:
            source = self.source(name)
            used += zip(source.networks, source.weights, strict=True)
        return list(dict.fromkeys(used))

    # ---- sources of SUPs (sup_sources.py explains how they are derived from `sups`) ---------------------------------

    @property
    def sources(self) -> list[str]:
        """Names of the sources of SUPs."""
        return list(self.own_keys)

    def source(self, name: str) -> Source:
        """Return the SUP source with this name, including its inherited settings."""
        return self._sources[name]

    @cached_property
    def own_keys(self) -> dict[str, Mapping[str, Any]]:
        """The settings that each SUP source specifies itself, without inherited settings, by source name."""
        entries = self.config["sups"].get("sources", {EACH_NETWORK: {}})
        return named_sources(entries, self._each_network)

    def _each_network(self, own_keys: Mapping[str, Any]) -> list[str]:
        """Return the networks to which an ``each_network`` entry with these settings expands."""
        networks = self.networks
        if "stripes" not in own_keys:
            networks = [network for network in networks if not self.target_only(network)]
        if own_keys.get("transfer", True):
            return networks

        # Without transfer, the SUPs of a network that is not evaluated would never be used.
        evaluated: set[str] = set()
        for dataset in self.evaluated:
            evaluated.update(self.targets(dataset))
        return [network for network in networks if network in evaluated]

    @cached_property
    def _sources(self) -> dict[str, Source]:
        """All SUP sources by name."""
        common = self.config["sups"]
        sources = {}
        for name, own_keys in self.own_keys.items():
            networks = source_networks(name, own_keys)
            weights = [self.weights(network, common["weights"], "sups.weights") for network in networks]
            sources[name] = Source(
                name=name,
                networks=networks,
                weights=tuple(weights),
                released=own_keys.get("released"),
                settings=source_settings(common, own_keys),
                default_selection=self.default_selection,
                goal=own_keys.get("target"),
                stripes=own_keys.get("stripes"),
                transfer=own_keys.get("transfer", True),
                pattern=own_keys.get("pattern"),
                takes_candidates=own_keys.get("candidates", False),
                function=own_attack(name, own_keys) if "attack" in own_keys else None,
            )
        return sources

    @property
    def default_selection(self) -> str:
        """The checkpoint that an optimization or fine-tuning keeps by default in this mode: ``best`` or ``last``."""
        return "best" if self.config["mode"] == "as_published" else "last"

    def breadth_setting(self, own: int | None = None) -> dict[str, int]:
        """Return the key ``breadth``, or a source's ``own`` value, as an entry for the params of a job.

        The device's default is omitted, so that writing it into the configuration keeps all results up to date.
        """
        breadth = own or self.config.get("breadth")
        if breadth in (None, default_breadth(self.config["device"])):
            return {}
        return {"breadth": breadth}

    def sources_made_by(self, way: str) -> list[str]:
        """Return the sources that use ``way``, one of :data:`~supcore.plan.sup_sources.WAYS`."""
        return [name for name in self.sources if self.source(name).made_by == way]

    def source_size(self, source: str) -> list[int]:
        """Return the size (H, W) of the pairs on which a source's SUPs are optimized."""
        if not self.source(source).sees_pairs:
            return list(self.config["image_size"])
        return self.image_size(self.source(source).training["dataset"])

    def attacked(self, source: str) -> list[Row]:
        """Return the networks that the SUPs of a source are optimized on, with their weights."""
        networks = self.source(source).networks
        weights_of_networks = self.source(source).weights
        rows = []
        for network, weights in zip(networks, weights_of_networks, strict=True):
            rows.append({"network": network, "weights": weights})
        return rows

    @cached_property
    def names(self) -> dict[str, list[str]]:
        """Maps each network name to itself, and each source name to the networks that the source attacks."""
        names = {network: [network] for network in self.networks}
        for source in self.sources:
            names[source] = list(self.source(source).networks)
        return names

    # ---- SUPs ------------------------------------------------------------------------------------------------------

    def sup_names(self, source: str) -> list[SupName]:
        """Return the size, epsilon and seed of every SUP of a source. For noise, return those that it matches."""
        if source not in CONTROLS:
            return self.source(source).grid
        names = []
        for other in self._controlled_sources:
            names += self.source(other).grid
        return list(dict.fromkeys(names))

    @property
    def _controlled_sources(self) -> list[str]:
        """The sources whose SUPs are compared with noise of the same size: those of the printed transfer tables."""
        return [name for name in self.sources if not self.source(name)._is_for_ranking] or self.sources

    def sorted_sups(self, source: str) -> list[SupName]:
        """Return the SUPs of :meth:`sup_names`, sorted so that the order in the configuration has no effect."""
        return sorted(self.sup_names(source), key=lambda name: (name.size, float(name.epsilon), name.seed))

    def sups(self, source: str, names: Iterable[SupName] | None = None) -> list[Row]:
        """Return the path wildcards of a source's SUPs, optionally restricted to ``names``; [] for noise."""
        if source in CONTROLS:
            return []
        if names is None:
            names = self.sorted_sups(source)
        weights = self.source(source).folder
        rows = []
        for size, epsilon, seed in names:
            rows.append({"source": source, "weights": weights, "size": size, "epsilon": epsilon, "seed": seed})
        return rows

    @property
    def all_sups(self) -> list[Row]:
        """The SUPs of all sources."""
        rows = []
        for source in self.sources:
            rows += self.sups(source)
        return rows

    def strongest(self, source: str) -> SupName:
        """Return the source's SUP to show in figures: the last size, the largest epsilon and the first seed."""
        names = self.sup_names(source)
        last_size = names[-1].size
        of_last_size = [name for name in names if name.size == last_size]
        return max(of_last_size, key=lambda name: float(name.epsilon))

    def strongest_sup(self, source: str) -> Row:
        """Return the path wildcards of the SUP that :meth:`strongest` selects."""
        (row,) = self.sups(source, [self.strongest(source)])
        return row

    def released_sup(self, source: Source, size: str, epsilon: float) -> Checkpoint:
        """Return the registry entry from which a published SUP is downloaded."""
        assert source.released is not None
        collection = self.registry.collection(source.released)
        return collection.checkpoint(self.architecture(source.networks[0]), size, epsilon)

    def recipe_sups(self, recipe: Mapping[str, Any]) -> list[Row]:
        """Return the SUPs that a network is fine-tuned against: every size, epsilon and seed of its recipe.

        The list is empty if the fine-tuning generates its own perturbations.
        """
        if "sups" not in recipe:
            return []
        sups = recipe["sups"]
        names = []
        for size in sups["sizes"]:
            for epsilon in sups["epsilons"]:
                for seed in sups["seeds"]:
                    names.append(SupName(size, epsilon_text(epsilon), seed))
        rows = []
        for source in sups["sources"]:
            rows += self.sups(source, names)
        return rows

    @property
    def stored_predictions(self) -> list[tuple[str, str, str, str]]:
        """The (dataset, split, network, weights) of all cached clean predictions of training pairs."""
        predictions = []
        for name in self.sources_made_by("gradients"):
            source = self.source(name)
            if not source.store_clean:
                continue
            for network, weights in zip(source.networks, source.weights, strict=True):
                predictions.append((source.training["dataset"], source.training["split"], network, weights))
        return list(dict.fromkeys(predictions))  # sources that attack the same network share the predictions

    # ---- evaluations -----------------------------------------------------------------------------------------------

    @property
    def evaluated(self) -> list[str]:
        """Names of the datasets that results are reported on."""
        return list(self.config["evaluation"]["datasets"])

    @property
    def transfer_datasets(self) -> list[str]:
        """The evaluated datasets that are not marked ``studies_only``."""
        entries = self.config["evaluation"]["datasets"]
        return [name for name, entry in entries.items() if not entry.get("studies_only")]

    def targets(self, dataset: str) -> list[str]:
        """Return the names of the networks evaluated on a dataset: its ``networks`` list, or by default all."""
        listed = self.config["evaluation"]["datasets"][dataset].get("networks")
        if listed is None:
            return self.networks
        return [network for network in self.networks if network in listed]

    def attacking(self, dataset: str, network: str | None = None) -> list[str]:
        """Return the sources whose SUPs are evaluated on a dataset: its ``sources`` list, or by default all.

        Args:
            dataset: the name of an evaluated dataset.
            network: if specified, omit the sources whose SUPs are not evaluated on this network.
        """
        entry = self.config["evaluation"]["datasets"][dataset]
        listed = set(entry.get("sources", self.sources))
        listed.intersection_update(entry.get("network_sources", {}).get(network, listed))
        sources = []
        for name in self.sources:
            source = self.source(name)
            is_white_box = network is None or network in source.networks
            transfers = (
                source.transfer and entry.get("transfer", True) and network not in entry.get("own_sups_only", ())
            )
            if name in listed and (is_white_box or transfers) and not self._is_held_back(source, dataset):
                sources.append(name)
        return [name for name in sources if self._applied_sups(name, dataset, network)]

    def _applied_sups(self, source: str, dataset: str, network: str | None) -> list[SupName]:
        """Return a source's sorted SUPs that match the dataset's image size, epsilons, seeds and ``paired_seeds``."""
        entry = self.config["evaluation"]["datasets"][dataset]
        names = [name for name in self.sorted_sups(source) if self._fits(source, name.size, dataset)]
        for epsilons in (entry.get("epsilons"), entry.get("network_epsilons", {}).get(network)):
            if epsilons is not None:
                names = [name for name in names if float(name.epsilon) in epsilons]
        if "seeds" in entry:
            names = [name for name in names if name.seed in entry["seeds"]]
        if network is None or not self.config["evaluation"].get("paired_seeds"):
            return names
        if source not in CONTROLS and (not self.source(source).sees_pairs or network in self.source(source).networks):
            return names
        seed = self.config["networks"][network]["weights"][self.evaluation_weights(dataset, network)].get("seed")
        return [name for name in names if seed in (None, name.seed)]

    def _fits(self, source: str, size: str, dataset: str) -> bool:
        """Return whether SUPs can be applied to a dataset. Tall SUPs require the image size of their training pairs."""
        if source in CONTROLS:
            matched = [name for name in self._controlled_sources if size in self.source(name).settings["sizes"]]
            return any(self._fits(name, size, dataset) for name in matched)
        return not self.source(source)._is_tall(size) or self.source_size(source) == self.image_size(dataset)

    def _is_held_back(self, source: Source, dataset: str) -> bool:
        """Return whether ``evaluation.held_out`` excludes a source because its SUPs were optimized on this split."""
        if not self.config["evaluation"].get("held_out") or not source.sees_pairs:
            return False
        split = self.config["evaluation"]["datasets"][dataset]["split"]
        return source.training == {"dataset": dataset, "split": split}

    def metrics(self, dataset: str) -> list[str]:
        """Return the additional metrics for a dataset: the global metrics, followed by the dataset's own."""
        own_metrics = self.config["evaluation"]["datasets"][dataset].get("metrics", [])
        return list(dict.fromkeys([*self.config["evaluation"]["metrics"], *own_metrics]))

    def evaluation_weights(self, dataset: str, network: str) -> str:
        """Return the name of the weights with which a network is evaluated on a dataset."""
        names = self.config["evaluation"]["datasets"][dataset]["weights"]
        return self.weights(network, names, f"evaluation.datasets.{dataset}.weights")

    def evaluations(self, dataset: str, networks: Iterable[str] | None = None) -> list[Row]:
        """Return the dataset, network and weights of each evaluation on a dataset, optionally only for ``networks``."""
        if networks is None:
            networks = self.targets(dataset)
        rows = []
        for network in networks:
            weights = self.evaluation_weights(dataset, network)
            rows.append({"dataset": dataset, "network": network, "weights": weights})
        return rows

    def perturbations(self, dataset: str, network: str | None = None) -> list[list[Any]]:
        """Return the source, size, epsilon and seed of every perturbation evaluated on a dataset, with noise last.

        If ``network`` is specified, only the perturbations evaluated on that network are included.
        """
        perturbations = []
        for source in [*self.attacking(dataset, network), *CONTROLS]:
            for size, epsilon, seed in self._applied_sups(source, dataset, network):
                perturbations.append([source, size, epsilon, seed])
        return perturbations

    def weights_in_paths(self) -> str:
        """Return a regular expression for the wildcard ``weights`` that matches only each folder's planned weights.

        For example, ``demo`` matches in ``results/sups/psmnet/demo/…`` because it is preceded by ``/psmnet/``.
        """
        # Pairs of a folder and the weights that are planned for it.
        places = [(name, self.source(name).folder) for name in self.sources]
        for dataset in self.evaluated:
            for row in self.evaluations(dataset):
                places.append((f"{dataset}/{row['network']}", row["weights"]))

        expressions = []
        for folder, weights in places:
            expressions.append(f"(?<=/{re.escape(folder)}/){re.escape(weights)}")
        return "|".join(expressions)
