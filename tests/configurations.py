"""A small configuration and its changes, and configurations merged and checked as by the workflow."""

import copy
from pathlib import Path

import yaml
from snakemake.utils import update_config

from supcore.utils.files.yaml_files import read_yaml
from supcore.workflow.config.configuration import checked_plan
from supcore.workflow.config.schema import complete_config

REPOSITORY = Path(__file__).resolve().parents[1]
SCHEMA = REPOSITORY / "config/config.schema.yaml"
CONFIG = yaml.safe_load("""
mode: corrected
pathvars: {shared: no_results}  # in a clone, results/ may have records of the absent weights below
image_size: [64, 128]
datasets:
  street: {layout: synthetic, scene: driving, splits: {train: 8, validation: 4, test: 4}}
  things: {layout: synthetic, scene: things, splits: {train: 8, test: 4}}
  kitti: {layout: kitti2015, root: /nowhere/kitti2015, splits: {validation: "160:"}}
networks:
  psmnet:
    options: {max_disparity: 32, base_channels: 8}
    weights:
      demo: {bundled: a.safetensors}
      trained: {train: recipe}
      kitti15: {registry: kitti15, options: {max_disparity: 192}}
  wide:
    architecture: psmnet_deform6
    weights:
      demo: {bundled: b.safetensors}
      trained: {train: recipe}
sups:
  training: {dataset: street, split: train}
  validation: {dataset: street, split: validation}
  weights: [kitti15, demo]
  sizes: [tile32, tile16x64, full]
  epsilons: [0.02, 0.005]
  seeds: [0, 1]
  alpha: 0.0001
  network_alpha: {wide: 0.00005}
evaluation:
  datasets:
    street: {split: test, weights: [trained]}
    things: {split: test, weights: [demo]}
weights_registry: config/weights.yaml
training:
  recipe:
    datasets: [{dataset: street, split: train}, {dataset: things, split: train}]
    validation: [{dataset: street, split: validation}]
    crop_size: [64, 128]
    steps: 10
    batch: 1
    learning_rate: 0.001
""")


ABSENT = object()


def changed(path, value):
    """The configuration with one value replaced, or without it; a list index is a number in the dotted path."""
    config = copy.deepcopy(CONFIG)
    *parents, last = [int(part) if part.isdigit() else part for part in path.split(".")]
    place = config
    for part in parents:
        place = place[part]
    if value is ABSENT:
        del place[last]
    else:
        place[last] = value
    return config


def merged(files, **more):
    """One configuration from several files of the repository and further keys."""
    config = {}
    for content in (*(read_yaml(REPOSITORY / file) for file in files), more):
        update_config(config, copy.deepcopy(content))
    return config


def planned(config):
    """The plan of a configuration, which gets its defaults."""
    complete_config(config, SCHEMA)
    return checked_plan(config)
