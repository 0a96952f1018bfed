"""What earlier releases called things, and what they are called today: tables, then the functions that read them.

Of the library's names, these tables need only the renamed and removed ones; ``make names`` finds all others.
``docs/reference/earlier-names.md`` shows the tables of files, keys and targets; ``tests/compatibility`` has names,
programs and configurations of each release.
"""

import warnings
from collections.abc import Iterator, Mapping
from typing import Any

# Modules that have another name.
MODULES = {
    "supcore.earlier_names": "supcore.compat.names",
    "supcore.cli.leaderboard": "supcore.cli.files",
    "supcore.data.synthetic.street": "supcore.data.synthetic.driving",
    "supcore.download.hub": "supcore.data.download.obtain",
    "supcore.evaluation.class_names": "supcore.evaluation.columns",
    "supcore.installation.checksums": "supcore.cli.installation",
    "supcore.reporting.absence": "supcore.reporting.reproduction.missing_numbers",
    "supcore.reporting.bootstrap": "supcore.reporting.statistics.summary",
    "supcore.reporting.transfer": "supcore.reporting.statistics.summary",
    "supcore.workflow.jobs.alone": "supcore.workflow.jobs.job_lock",
}

# Functions, classes and values that have another name.
NAMES = {
    "supcore.attack.optimisation.optimise_sup": "supcore.attack.sup.optimization.optimize_sup",
    "supcore.attack.optimisation.Row": "supcore.attack.sup.optimization_state.Row",
    "supcore.attack.predictions.spread": "supcore.attack.search_utils.evenly_spaced",
    "supcore.attack.stripe.race.Race": "supcore.attack.screening.Screening",
    "supcore.attack.stripe.race.scaled": "supcore.attack.screening.scale_by_effort",
    "supcore.attack.stripe.race.Scene": "supcore.attack.screening.SearchPair",
    "supcore.attack.stripe.race.Scenes": "supcore.attack.screening.SearchContext",
    "supcore.benchmark.attacks.whole_tiles": "supcore.compat.functions.views_of_whole_tiles",
    "supcore.benchmark.contest.Contest": "supcore.benchmark.fold_attacks.FoldAttacks",
    "supcore.benchmark.open_data.open_pairs": "supcore.compat.benchmark_2.open_pairs",
    "supcore.benchmark.pairs.affordable": "supcore.benchmark.pairs.scale_by_image_size",
    "supcore.benchmark.pairs.spread": "supcore.attack.search_utils.evenly_spaced",
    "supcore.benchmark.pool.Entry": "supcore.benchmark.pool.PoolEntry",
    "supcore.benchmark.progress.Work": "supcore.benchmark.progress.PassCost",
    "supcore.benchmark.result.Row": "supcore.benchmark.result.BenchmarkResult",
    "supcore.benchmark.run.Run": "supcore.benchmark.run_state.RunState",
    "supcore.checking.doubts.Doubt": "supcore.utils.validation.plausibility.FailedCheck",
    "supcore.checking.doubts.report": "supcore.utils.validation.plausibility.report_failed_checks",
    "supcore.cli.attack.default_step_rule": "supcore.compat.attacks.default_step_rule",
    "supcore.cli.common.streams.counted": "supcore.cli.common.streams.pluralize",
    "supcore.configuration.recipes.check_made_weights": "supcore.workflow.config.checks.check_trained_weights",
    "supcore.configuration.settings.Settings": "supcore.workflow.planning.plan.Plan",
    "supcore.data.file_hashes.remembered_change": "supcore.data.file_hashes.cached_change",
    "supcore.data.layouts.Layout": "supcore.data.layouts.DatasetLayout",
    "supcore.data.layouts.layout.Layout": "supcore.data.layouts.DatasetLayout",
    "supcore.data.layouts.MADE_LAYOUTS": "supcore.data.layouts.GENERATED_LAYOUTS",
    "supcore.data.layouts.virtual_kitti.Scene": "supcore.data.layouts.datasets.Scene",
    "supcore.data.virtual_kitti.Scene": "supcore.data.layouts.datasets.Scene",
    "supcore.data.overlap.looks_at_pictures": "supcore.data.overlap.image_fingerprints",
    "supcore.data.pairing.check_pairs": "supcore.compat.unused.check_pairs",
    "supcore.data.pairing.FILES": "supcore.data.manifest.FILES",
    "supcore.data.pairing.refuse_unpaired": "supcore.compat.unused.check_pairs",
    "supcore.data.synthetic.driving.Look": "supcore.data.synthetic.driving.SurfaceStyle",
    "supcore.data.synthetic.driving.LOOKS": "supcore.data.synthetic.driving.STYLES",
    "supcore.device.prepare_device": "supcore.compat.functions.prepare_device",
    "supcore.download.checks.UNKNOWN": "supcore.data.download.obtain.UNKNOWN",
    "supcore.download.http.TransientError": "supcore.errors.SupError",
    "supcore.download.hub.fetch_hub": "supcore.data.download.obtain.fetch",
    "supcore.download.registry.Entry": "typing.Any",  # a type for annotations, and not the pool's class
    "supcore.errors.shown": "supcore.errors.sanitized",
    "supcore.errors.UnreadableHereError": "supcore.errors.SupError",
    "supcore.evaluation.classes.ERRORS": "supcore.evaluation.per_image_errors.ERRORS",
    "supcore.evaluation.labels.label": "supcore.evaluation.display_names.display_name",
    "supcore.evaluation.records.KEY": "supcore.evaluation.columns.CONDITION",
    "supcore.files.package_files.own_or_shipped": "supcore.utils.files.package_files.resolve_path",
    "supcore.files.package_files.shipped_name": "supcore.utils.files.package_files.portable_path",
    "supcore.files.tensors.refuse_unusual": "supcore.utils.files.tensors.check_tensors",
    "supcore.files.yaml_files.refuse_unwieldy": "supcore.utils.files.yaml_files.check_size",
    "supcore.leaderboard.ranking.Row": "supcore.benchmark.result.BenchmarkResult",
    "supcore.leaderboard.row.Row": "supcore.benchmark.result.BenchmarkResult",
    "supcore.leaderboard.verdict_table.Row": "supcore.benchmark.result.BenchmarkResult",
    "supcore.networks.aanet.features.ConvNormReLU": "supcore.compat.saved_networks.ConvNormReLU",
    "supcore.networks.aanet_blocks.ConvNormReLU": "supcore.compat.saved_networks.ConvNormReLU",
    "supcore.networks.base.stated": "supcore.networks.base.declared_attribute",
    "supcore.networks.blocks.initialise_convolution": "supcore.networks.layers.blocks.initialize_convolution",
    "supcore.networks.concatenation_convolution.concatenation_convolution": "supcore.networks.fast.concatenation_convolution.convolve_concatenation_volume",  # noqa: E501
    "supcore.networks.deeppruner.matching_convolution.matching_convolution": "supcore.networks.architectures.deeppruner.convolve_matching_volume",  # noqa: E501
    "supcore.networks.deeppruner.patch_match.patch_match": "supcore.networks.architectures.deeppruner.patch_match_samples",  # noqa: E501
    "supcore.networks.deeppruner.patch_match.warp_right": "supcore.networks.fast.matching_convolution.warp_right",
    "supcore.networks.deeppruner.patch_match.whole_samples": "supcore.networks.architectures.deeppruner.integer_samples",  # noqa: E501
    "supcore.networks.disparity_samples.warp_right": "supcore.networks.fast.matching_convolution.warp_right",
    "supcore.networks.disparity_samples.whole_samples": "supcore.networks.architectures.deeppruner.integer_samples",
    "supcore.networks.fast.concatenation_convolution.concatenation_convolution": "supcore.networks.fast.concatenation_convolution.convolve_concatenation_volume",  # noqa: E501
    "supcore.networks.foreign.Foreign": "supcore.networks.third_party.ThirdPartyState",
    "supcore.networks.igev.features.Conv2d": "supcore.compat.saved_networks.Conv2d",
    "supcore.networks.igev.geometry_encoding.Conv3d": "supcore.compat.saved_networks.Conv3d",
    "supcore.networks.igev_layers.Conv2d": "supcore.compat.saved_networks.Conv2d",
    "supcore.networks.igev_layers.Conv3d": "supcore.compat.saved_networks.Conv3d",
    "supcore.networks.layers.cost_volume.concatenation_convolution": "supcore.networks.fast.concatenation_convolution.convolve_concatenation_volume",  # noqa: E501
    "supcore.networks.patch_match.patch_match": "supcore.networks.architectures.deeppruner.patch_match_samples",
    "supcore.networks.pretrained.refuse_damaged": "supcore.networks.loading.pretrained.verify_hash",
    "supcore.networks.probe.conventions.Feeding": "supcore.networks.autodetect.conventions.InputConvention",
    "supcore.networks.probe.conventions.Reading": "supcore.networks.autodetect.conventions.OutputConvention",
    "supcore.ops.autograd.register": "supcore.ops.extension.register_derivatives",
    "supcore.ops.composition.deform_conv2d": "supcore.ops.deform_conv.composed_deform_conv2d",
    "supcore.ops.deform_conv.WISHES": "supcore.ops.deform_conv.BACKENDS",
    "supcore.ops.saved_tensors.FewSavedTensors": "supcore.networks.fast.saved_tensors.MemorySavingBackward",
    "supcore.pipeline.recipes.check_made_weights": "supcore.workflow.config.checks.check_trained_weights",
    "supcore.reporting.absence.absences": "supcore.compat.functions.missing_reasons",
    "supcore.reporting.bars.label": "supcore.evaluation.display_names.display_name",
    "supcore.reporting.claims.CELL": "supcore.reporting.reproduction.claims.ERROR_KEY",
    "supcore.reporting.claims.COLUMNS": "supcore.reporting.reproduction.claims.CLAIM_COLUMNS",
    "supcore.reporting.comparison.FEWEST_FRAMES": "supcore.evaluation.intervals.FEWEST_IMAGES",
    "supcore.reporting.curves.label": "supcore.evaluation.display_names.display_name",
    "supcore.reporting.curves.Look": "supcore.reporting.plots.curves.LineStyle",
    "supcore.reporting.labels.format_epsilon": "supcore.evaluation.sup_names.epsilon_text",
    "supcore.reporting.labels.reference_key": "supcore.evaluation.display_names.name_key",
    "supcore.reporting.paper_summary.beside_each_other": "supcore.reporting.reproduction.paper_figures.summary_rows",
    "supcore.reporting.printed_tables.Layout": "supcore.reporting.tabular.printed_tables.TableLayout",
    "supcore.reporting.study_tables.beside_universal": "supcore.studies.per_image.beside_universal",
    "supcore.reporting.study_tables.named_corruptions": "supcore.studies.corruptions.named_corruptions",
    "supcore.reporting.style.label": "supcore.evaluation.display_names.display_name",
    "supcore.reporting.style.source_colors": "supcore.reporting.plots.style.series_colors",
    "supcore.reporting.summary.summarise": "supcore.reporting.statistics.summary.summarize",
    "supcore.reporting.transfer.COLUMNS": "supcore.reporting.statistics.summary.TRANSFER_COLUMNS",
    "supcore.studies.base.corruptions": "supcore.corruptions",
    "supcore.studies.base.np": "numpy",
    "supcore.studies.base.Plan": "supcore.workflow.planning.plan.Plan",
    "supcore.studies.base.reporting": "supcore.reporting",
    "supcore.studies.per_image.PUBLISHED_ATTACK": "supcore.studies.plans.per_image.PUBLISHED_ATTACK",
    "supcore.studies.Plan": "supcore.workflow.planning.plan.Plan",
    "supcore.studies.plan.Plan": "supcore.workflow.planning.plan.Plan",
    "supcore.studies.transfer.Finetuning": "supcore.studies.finetuning.Finetuning",
    "supcore.training.processes.Share": "supcore.training.distributed.Shard",
    "supcore.training.processes.WHOLE": "supcore.training.distributed.SINGLE_PROCESS",
    "supcore.workflow.forks.main": "snakemake.cli.main",
    "supcore.workflow.jobs.alone.alone": "supcore.workflow.jobs.job_lock.lock_job",
    "supcore.workflow.jobs.job.FOLLOWED": "supcore.workflow.jobs.job_log.FOLLOWED",
    "supcore.workflow.jobs.job.logger": "supcore.workflow.jobs.job_lock.logger",
    "supcore.workflow.jobs.job.refusal": "supcore.workflow.jobs.job_errors.explain_error",
    "supcore.workflow.jobs.networks.build_wanted": "supcore.workflow.jobs.networks.new_network",
    "supcore.workflow.places.shipped": "supcore.utils.files.package_files.resolve_path",
    "supcore.workflow.recipes.check_made_weights": "supcore.workflow.config.checks.check_trained_weights",
    "supcore.workflow.settings.Settings": "supcore.workflow.planning.plan.Plan",
    "supcore.workflow.snakemake_internals.refusal": "supcore.workflow.snakemake_internals.workflow_error",
    "supcore.workflow.sources.CLEAN": "supcore.evaluation.columns.CLEAN",
    "supcore.reporting.transfer_studies.Row": "supcore.benchmark.result.BenchmarkResult",
    "supcore.yaml_files.refuse_unwieldy": "supcore.utils.files.yaml_files.check_size",
}
# Inner parts that the reference of a release showed, and their thin wrappers in this package.
_WRAPPED = {
    "attack.optimization.kept_steps": "parts.kept_steps",
    "data.layouts.driving_stereo.DRIVING_STEREO": "parts.DRIVING_STEREO",
    "data.layouts.kitti.KITTI_2012": "parts.KITTI_2012",
    "data.layouts.kitti.KITTI_2015": "parts.KITTI_2015",
    "data.layouts.kitti.KITTI_RAW": "parts.KITTI_RAW",
    "data.layouts.listed_pairs.PAIRS": "parts.PAIRS",
    "data.layouts.middlebury.ETH3D": "parts.ETH3D",
    "data.layouts.middlebury.MIDDEVAL3": "parts.MIDDEVAL3",
    "data.layouts.middlebury.MIDDLEBURY_2014": "parts.MIDDLEBURY_2014",
    "data.layouts.scene_flow.DRIVING": "parts.DRIVING",
    "data.layouts.scene_flow.FLYINGTHINGS3D": "parts.FLYINGTHINGS3D",
    "data.layouts.scene_flow.MONKAA": "parts.MONKAA",
    "data.layouts.spring.SPRING": "parts.SPRING",
    "data.layouts.virtual_kitti.VIRTUAL_KITTI_2": "parts.VIRTUAL_KITTI_2",
    "data.loading.load": "parts.load_items",
    "download.checks.is_web_page": "parts.is_web_page",
    "download.http.explain": "parts.explain_failure",
    "download.http.patient": "parts.patient_session",
    "download.hub.address": "parts.hub_address",
    "download.pins.pin": "parts.pin_hash",
    "download.pins.pinned_hash": "parts.pinned_hash",
    "evaluation.conditions.remembered": "parts.remembered",
    "evaluation.records.condition_columns": "parts.condition_columns",
    "evaluation.records.measured": "parts.measured_images",
    "evaluation.study_conditions.remembered": "parts.remembered",
    "imports.lazy.lazy_family": "parts.lazy_family",
    "inputs.check_tensor_map": "parts.check_tensor_map",
    "inputs.check_values": "parts.check_values",
    "networks.acceleration.channels_last": "parts.channels_last",
    "networks.base.crop": "parts.crop_map",
    "networks.convolution_3d.is_slow": "parts.is_slow",
    "networks.convolution_3d.turned": "parts.turned",
    "networks.convolution_3d.worth_turning": "parts.worth_turning",
    "networks.external.network.Program": "parts.Program",
    "networks.external_program.Program": "parts.Program",
    "networks.fast.acceleration.channels_last": "parts.channels_last",
    "networks.fast.convolution_3d.is_slow": "parts.is_slow",
    "networks.fast.convolution_3d.turned": "parts.turned",
    "networks.fast.convolution_3d.worth_turning": "parts.worth_turning",
    "networks.stereo_matching.options.installed_version": "parts.installed_version",
    "networks.stereo_matching.options.package_errors": "parts.package_errors",
    "networks.stereo_matching.options.registry": "parts.package_registry",
    "networks.stereo_matching.options.variant_config": "parts.variant_config",
    "networks.stereo_matching.options.variants": "parts.package_variants",
    "reporting.bars.bar_legend": "summaries.bar_legend",
    "reporting.bars.bar_panels": "summaries.bar_panels",
    "reporting.bars.mark_absent": "summaries.mark_absent",
    "reporting.bars.share_limits": "summaries.share_limits",
    "reporting.claims.difference": "summaries.mean_difference",
    "reporting.claims.reduction": "summaries.mean_reduction",
    "reporting.claims.reduction_of_mean": "summaries.reduction_of_mean",
    "reporting.comparison.by_metric": "summaries.by_metric",
    "reporting.comparison.with_published": "summaries.with_published_numbers",
    "reporting.corruption_scores.change_intervals": "summaries.change_intervals",
    "reporting.curves.size_curves": "summaries.size_curves",
    "reporting.grouped_bars.bar_legend": "summaries.bar_legend",
    "reporting.grouped_bars.bar_panels": "summaries.bar_panels",
    "reporting.grouped_bars.share_limits": "summaries.share_limits",
    "reporting.landing.Featured": "summaries.Featured",
    "reporting.landing.Pictures": "summaries.Pictures",
    "reporting.landing.landing_page": "summaries.page_of_table",
    "reporting.landing_page.Featured": "summaries.Featured",
    "reporting.landing_page.Pictures": "summaries.Pictures",
    "reporting.landing_page.landing_page": "summaries.page_of_table",
    "pages.rendering.landing_page": "summaries.landing_page",
    "reporting.run_summary.agreement": "summaries.agreement",
    "reporting.run_summary.headline": "summaries.headline",
    "reporting.run_summary.resistance": "summaries.resistance",
    "reporting.run_summary.transfer_range": "summaries.transfer_range",
    "reporting.run_times.run_time_bars": "summaries.run_time_bars",
    "reporting.run_times.run_times": "summaries.stage_times",
    "reporting.run_times.write_run_times": "summaries.write_run_times",
    "reporting.selection.attack_note": "summaries.attack_note",
    "reporting.story.agreement": "summaries.agreement",
    "reporting.story.headline": "summaries.headline",
    "reporting.story.resistance": "summaries.resistance",
    "reporting.story.transfer_range": "summaries.transfer_range",
    "reporting.studies.read_study": "summaries.read_study",
    "reporting.studies.shown_classes": "summaries.shown_classes",
    "reporting.studies.with_change": "summaries.with_change",
    "reporting.study_figures.study_figure": "summaries.study_figure",
    "reporting.study_tables.study_matrices": "summaries.study_matrices",
    "reporting.transfer_matrix.size_matrices": "summaries.size_matrices",
    "reporting.transfer_matrix.sizes_of_sources": "summaries.sizes_of_sources",
    "studies.classes.drawn_classes": "summaries.drawn_classes",
    "studies.corruptions.with_change": "summaries.with_change",
    "training.batch_norm.GroupedBatchNorm": "parts.GroupedBatchNorm",
    "training.batch_norm.SynchronisedBatchNorm": "parts.SynchronizedBatchNorm",
    "training.batch_norm.SynchronizedBatchNorm": "parts.SynchronizedBatchNorm",
    "training.batch_norm.replaced_batch_norm": "parts.replaced_batch_norm",
    "training.batch_norm.synchronise_batch_norm": "parts.synchronise_batch_norm",
}
NAMES |= {f"supcore.{name}": f"supcore.compat.{wrapper}" for name, wrapper in _WRAPPED.items()}

_FETCH = "supcore.data.download.fetch(source, target), with a source of supcore.data.download.registry"
_STUDY = "supcore.studies.make_study(name, settings)"
_WORKFLOW = "supcore run with the files that you want, see docs/reference/files.md"
# What is gone, and what to write instead; a module stands for all in it that has no line of its own.
GONE = {
    "supcore.data.synthetic.street": "supcore.data.synthetic.render_scene('driving', …)",
    "supcore.download.drive": _FETCH,
    "supcore.download.pins": "with supcore.data.download.obtained_file(file, downloads)",
    "supcore.download.pypi": _FETCH,
    "supcore.evaluation.labels.place": "supcore.evaluation.display_names.run_labels().index(supcore.evaluation.display_names.display_name(name))",  # noqa: E501
    "supcore.installation.checksums": "supcore.cli.installation.statistics(name, size)",
    "supcore.installation.checksums.problem": "supcore.cli.installation.statistics(name, size)",
    "supcore.files.stored_provenance.is_sup_of_format_0": "supcore.utils.runtime.provenance.read_provenance(path), for every format",  # noqa: E501
    "supcore.networks.stereo_matching.options": "supcore.networks.registry.ZOO_NETWORKS",
    "supcore.networks.stereo_matching.repairs": "supcore.networks.build_network(name)",
    "supcore.perturbation_files": "supcore.StereoPerturbation.load(path) and .save(path)",
    "supcore.pipeline": _WORKFLOW,
    "supcore.reporting.study_bars": f"{_STUDY}.draw(…)",
    "supcore.sharing": "supcore.reporting.sharing.card(path, transfer), or write_bundle(…) for an archive",
    "supcore.workflow": _WORKFLOW,
    "supcore.workflow.code_hash.digest": _WORKFLOW,
    "supcore.workflow.run_progress.duration": _WORKFLOW,
    "supcore.workflow.forks.snakemake": "snakemake",
    "supcore.workflow.targets.Target": _WORKFLOW,
    "supcore.workflow.targets.check_path": _WORKFLOW,
}

# Files of config/; the earlier names are links to today's, because Snakemake opens them before it reads the workflow.
CONFIG_FILES = {
    "config/demo_gpu_studies.yaml": "config/overlays/demo/gpu_studies.yaml",
    "config/demo_studies.yaml": "config/overlays/demo/studies.yaml",
    "config/paper_finetuning.yaml": "config/overlays/paper/finetuning.yaml",
    "config/paper_leakage_free.yaml": "config/overlays/paper/leakage_free.yaml",
    "config/paper_released_sups.yaml": "config/overlays/paper/released_sups.yaml",
    "config/paper_training.yaml": "config/overlays/paper/training.yaml",
    "config/real_align_corners.yaml": "config/overlays/real/align_corners.yaml",
    "config/real_frames.yaml": "config/overlays/real/frames.yaml",
    "config/real_sample.yaml": "config/real.yaml",
    "config/smoke.yaml": "tests/workflow/config/smoke.yaml",
    "config/smoke_studies.yaml": "tests/workflow/config/smoke_studies.yaml",
}

# Keys of a configuration; a star is any name.
CONFIG_KEYS = {"datasets.*.layout_options.grey": "gray"}

# Values in a configuration, and of the library's arguments with the same name.
CONFIG_VALUES = {
    "sups.step_rule": {"normalised": "normalized"},
    "sups.sources.*.step_rule": {"normalised": "normalized"},
}

# Keys of a registry of released weights.
REGISTRY_KEYS = {"files.*.licence": "license"}

# Networks of the package stereo-matching that the library has itself, with the name of their `released` weights.
NETWORKS = {
    "stereo_matching/aanet": "aanet/kitti15",
    "stereo_matching/aanet-kitti2012": "aanet/kitti12",
    "stereo_matching/aanet-sceneflow": "aanet/sceneflow",
    "stereo_matching/igev-stereo": "igev_stereo/sceneflow",
    "stereo_matching/igev-stereo-sceneflow": "igev_stereo/sceneflow",
    "stereo_matching/igev-stereo-kitti2012": "igev_stereo/kitti12",
    "stereo_matching/igev-stereo-kitti2015": "igev_stereo/kitti15",
    "stereo_matching/igev-stereo-middlebury": "igev_stereo/middlebury",
    "stereo_matching/igev-stereo-eth3d": "igev_stereo/eth3d",
    "stereo_matching/raft-stereo": "raft_stereo/sceneflow",
    "stereo_matching/raft-stereo-middlebury": "raft_stereo/middlebury",
    "stereo_matching/raft-stereo-eth3d": "raft_stereo/eth3d",
    "stereo_matching/raft-stereo-realtime": "raft_stereo_realtime/sceneflow",
}
# Their options.
_ITERATIVE = {"corr_levels": "correlation_levels", "corr_radius": "correlation_radius", "num_iters": "iterations"}
_RAFT = {**_ITERATIVE, "n_downsample": "halvings", "n_gru_layers": "gru_levels", "slow_fast_gru": "slow_fast"}
NETWORK_OPTIONS = {
    "aanet": {"max_disp": "max_disparity"},
    "igev_stereo": {**_ITERATIVE, "max_disp": "max_disparity"},
    "raft_stereo": _RAFT,
    "raft_stereo_realtime": _RAFT,
}

# Weights for `base_channels: 16`; their files are gone or have those of a smaller network.
DEMO_WEIGHTS = {
    f"resources/demo_weights/{name}.safetensors": f"resources/earlier_weights/{name}.safetensors"
    for name in ("psmnet", "psmnet_deform6", "psmnet_deform25")
}

# Targets in results/, and the file in the same folder that they are made from today, by rules/earlier.smk.
TARGETS = {
    "evaluations/*/*/*/corrupted.csv": "corruptions.csv",
    "evaluations/*/*/*/from-*.csv": "perturbed.csv",
    "evaluations/*/*/*/from-*.txt": "perturbed.txt",
    "evaluations/*/*/*/snapshots.csv": "sampling_efficiency.csv",
}

# Removed targets, and what to ask for instead.
GONE_TARGETS = {
    "evaluations/*/per-image-from-*.csv": "per_image.csv in the folder of the attacked network and its weights",
    "figures/run_times.*": "--report results/report.html, which has the run time of every job",
    "run_times.csv": "--report results/report.html, which has the run time of every job",
}

# Rules of the workflow. Each study has a rule of its own for its figures.
RULES = {
    "draw_figure": "draw_{study}",
    "draw_sup": "draw_sups",
    "scene_panel": "draw_scenes",
    # Of 0.1.0.
    "corruption_scores": "study_table",
    "error_against_epsilon": "draw_transfer",
    "evaluate_classes": "evaluate_study",
    "evaluate_corrupted": "evaluate_study",
    "evaluate_per_image": "evaluate_study",
    "evaluate_snapshots": "evaluate_study",
    "paper_plot": "paper_figures",
    "paper_summary": "paper_figures",
    "study_figure": "draw_{study}",
    "study_matrix": "study_table",
    "sup_curves": "training_curves",
    "transfer_bars": "draw_transfer",
    "transfer_heatmap": "draw_transfer",
    "transfer_matrix": "study_table",
    "transfer_study": "study_table",
    "transfer_table": "study_table",
}

# Removed rules, and what does their work.
GONE_RULES = {
    "cache_images": "the first job that reads a split caches its images, such as train_sup",
    "run_times": "--report results/report.html has the run time of every job",
}

# Values in tables, by table and column.
TABLE_VALUES = {"robust_design.csv, attack": {"own": "white_box", "foreign": "transfer"}}

# Of warnings: this module, the adapter and the function that calls it stand between them and the user's line.
_USER = 4


def rename_keys(content: Any, names: Mapping[str, str]) -> Iterator[str]:
    """Rename earlier keys of a configuration or registry in place, and yield a line for each.

    Args:
        content: of the file.
        names: :data:`CONFIG_KEYS` or :data:`REGISTRY_KEYS`.
    """
    for path, name in names.items():
        for place, parent, key in _places(content, path):
            if name not in parent:
                parent[name] = parent.pop(key)
                yield f"{place} is now {name}"


def rename_values(config: Any) -> Iterator[str]:
    """Replace earlier values of a configuration (:data:`CONFIG_VALUES`) in place, and yield a line for each."""
    for path, names in CONFIG_VALUES.items():
        for place, parent, key in _places(config, path):
            if isinstance(value := parent[key], str) and value in names:
                parent[key] = names[value]
                yield f"{place}: {value} is now {names[value]}"


def _places(content: Any, path: str, place: str = "") -> Iterator[tuple[str, dict[str, Any], str]]:
    """Each match of a path with stars: its full name, the mapping that contains it, and its key there."""
    first, _, rest = path.partition(".")
    if not isinstance(content, dict):
        return
    for key in list(content) if first == "*" else [first] if first in content else []:
        if rest:
            yield from _places(content[key], rest, f"{place}{key}.")
        else:
            yield f"{place}{key}", content, key


def todays_network(name: str, weights: Any, options: Mapping[str, Any]) -> tuple[str, Any, dict[str, Any]]:
    """Today's names of a network, of its weights and of its options, with a warning if they are others."""
    if name not in NETWORKS:
        return name, weights, dict(options)
    today, released = NETWORKS[name].split("/")
    warnings.warn(f"{name} is now {today}", DeprecationWarning, stacklevel=_USER)
    renamed = {NETWORK_OPTIONS[today].get(option, option): value for option, value in options.items()}
    return today, released if weights == "released" else weights, renamed


def todays_value(key: str, value: str) -> Any:
    """Replace an earlier value of an argument, with a warning; ``key`` is the one in :data:`CONFIG_VALUES`."""
    today = CONFIG_VALUES[key].get(value, value)
    if today != value:
        warnings.warn(f"{value!r} is now {today!r}", DeprecationWarning, stacklevel=_USER)
    return today
