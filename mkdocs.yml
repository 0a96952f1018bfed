# The documentation: `make docs` builds it into site/, with broken links and missing references as errors.

site_name: supcore
site_description: Stereoscopic universal perturbations, as a library and a Snakemake pipeline
docs_dir: docs
use_directory_urls: false  # so that site/index.html can be opened from the disk
exclude_docs: |
  extensions/

theme:
  name: material
  font: false  # use the reader's fonts, so that the site loads nothing from elsewhere
  features: [navigation.tabs, navigation.indexes, navigation.top, content.code.copy, toc.follow]
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      primary: indigo
      toggle: {icon: material/weather-night, name: Dark}
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      primary: indigo
      toggle: {icon: material/weather-sunny, name: Light}

extra_css: [tables.css]

# Ordered by what readers are most likely to look for.
nav:
  - Guide:
      - Start: index.md
      - The demo: tutorial/demo.md
      - Your own network: how-to/own-network.md
      - In your own script: how-to/own-script.md
      - Protect a network: how-to/defense.md
      - Your network in the paper's table: how-to/compare.md
      - Your attack in the table: how-to/own-attack.md
      - Other data:
          - Your own pairs: how-to/own-pairs.md
          - Datasets: how-to/data-sets.md
      - Reproduce the results: how-to/reproduce.md
      - GPUs and clusters:
          - Installation and GPUs: how-to/machines.md
          - Run on a SLURM cluster: how-to/cluster.md
      - Training and extensions:
          - Train and fine-tune: how-to/train.md
          - Extend: how-to/extend.md
          - Add a rule: how-to/own-rule.md
      - Troubleshooting: how-to/troubleshooting.md
  - Method:
      - The method: explanation/method.md
      - Reading the tables: explanation/metrics.md
      - The benchmark protocol: explanation/protocol.md
      - Differences from the authors' code: explanation/quirks.md
  - Results:
      - The paper, reproduced: explanation/results.md
      - The leaderboard: explanation/benchmark.md
      - Camera-rig faults: explanation/rig.md
      - Methods and full tables:
          - reference_results/README.md
          - reference_results/claims/README.md
          - reference_results/paper_psmnet/README.md
          - reference_results/distilled/README.md
          - reference_results/benchmark/README.md
          - reference_results/defense_kitti/README.md
          - reference_results/guard/README.md
          - reference_results/released/README.md
          - reference_results/exports/README.md
          - reference_results/speed/README.md
          - reference_results/gpu/README.md
  - Reference:
      - Glossary: reference/glossary.md
      - Networks:
          - reference/networks.md
          - PSMNet: reference/networks/psmnet.md
          - DeepPruner: reference/networks/deeppruner.md
          - AANet: reference/networks/aanet.md
          - GwcNet: reference/networks/gwcnet.md
          - RAFT-Stereo: reference/networks/raft_stereo.md
          - IGEV-Stereo: reference/networks/igev_stereo.md
          - MC-CNN: reference/networks/mccnn.md
          - AnyNet and RTStereoNet: reference/networks/cascades.md
          - NVTiny and ResNet-18 2D: reference/networks/redtail.md
          - RAFT small: reference/networks/raft_small.md
          - "The guard's fallback": reference/networks/fallback.md
      - Conventions of your network: reference/conventions.md
      - Dataset layouts: reference/layouts.md
      - The paper's grid: reference/paper-grid.md
      - Configuration: reference/configuration.md
      - Commands: reference/commands.md
      - Files and columns: reference/files.md
      - The library:
          - reference/api/index.md
          - Networks and training: reference/api/networks.md
          - Perturbation and attack: reference/api/attack.md
          - Data: reference/api/data.md
          - Corruptions: reference/api/corruptions.md
          - Evaluation: reference/api/evaluation.md
          - Results: reference/api/results.md

extra:
  polyfills: [iframe-worker.js]  # a local copy; the offline plugin would otherwise load it from another site

hooks: [docs/extensions/equations.py, docs/extensions/stored_pages.py, docs/extensions/version.py]

plugins:
  - search
  - offline  # so that search works in pages that are opened from the disk
  - autorefs
  - mkdocstrings:
      handlers:
        python:
          paths: [.]
          options:
            docstring_style: google
            docstring_options: {returns_multiple_items: false}
            docstring_section_style: list
            extensions: [docs/extensions/sphinx_roles.py]
            filters: public  # names in __all__
            heading_level: 2
            members_order: source
            merge_init_into_class: true
            separate_signature: true
            show_root_heading: true
            show_root_full_path: true
            show_signature_annotations: true
            show_source: false
            show_symbol_type_heading: true
            show_symbol_type_toc: true

markdown_extensions:
  - admonition
  - attr_list
  - md_in_html
  - pymdownx.arithmatex: {generic: true}
  - pymdownx.details
  - pymdownx.highlight
  - pymdownx.inlinehilite
  - pymdownx.superfences
  - pymdownx.snippets: {base_path: [.], check_paths: true}
  - tables
  - toc: {permalink: true}

validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn
