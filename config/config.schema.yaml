$schema: "https://json-schema.org/draft/2020-12/schema"
title: Configuration of the SUP pipeline
# description: required for every key; Markdown for the tables of config/README.md, which `make keys` writes.
# registry: the value must be a name in this registry of the library. A keyword of supcore/workflow/config/schema.py only.
type: object
additionalProperties: false
required: [mode, image_size, datasets, networks, evaluation]
dependentRequired: {benchmark: [sups]}

properties:
  mode:
    description: >-
      `as_published` reproduces the paper's code, including its known mistakes, and `corrected` fixes them. See
      `docs/explanation/quirks.md`.
    enum: [as_published, corrected]
  benchmark:
    description: >-
      With `supcore benchmark 5`, the leaderboard follows that protocol. The name of an earlier protocol only reuses
      finished results. Otherwise, the leaderboard is derived from the transfer table.
    type: string
  benchmark_effort:
    description: Factor for the attack budget of the benchmark, like `--effort`. The default is 1.
    $ref: "#/$defs/positive"
    maximum: 1000
  seed:
    description: Base random seed of the run.
    type: integer
    minimum: 0
    default: 0
  device:
    description: >-
      Device on which networks run. `auto` keeps the device of existing results, and otherwise uses a GPU if there
      is one.
    enum: [auto, cpu, cuda]
    default: auto
  breadth:
    description: >-
      Effort of attacks without `steps` and of the benchmark, like `--breadth`. The default is 1 on a CPU, and 2 on a
      GPU.
    type: [integer, "null"]
    minimum: 1
    maximum: 8
  threads:
    description: >-
      CPU threads per job that runs a network. They affect rounding, so a lower `--cores` does not reduce them.
    type: integer
    minimum: 1
    default: 1
  workers:
    description: Background threads that decode images ahead of time.
    type: integer
    minimum: 0
    default: 0
  scenes:
    description: >-
      `all` (the default) draws example scenes for each dataset and source, and `featured` only those for `index.html`.
    enum: [all, featured]
  despite_doubts:
    description: If `true`, a failed plausibility check is a warning instead of an error.
    type: boolean
    default: false
  keep_in_memory:
    description: If `true`, optimization and training keep decoded images in memory.
    type: boolean
    default: false
  precision:
    description: >-
      Precision of convolutions. `auto` uses bfloat16 for training and attacks where it is faster, and float32 for
      evaluation.
    enum: [float32, bfloat16, auto]
    default: float32
  deterministic:
    description: >-
      If `true`, runs on a GPU are repeatable, but can be several times slower. This works for PSMNet and DeepPruner,
      but not for AANet. Deformable convolutions require the CUDA kernels.
    type: boolean
    default: false
  image_size:
    description: >-
      `[height, width]` to which images are resized, with a Lanczos filter. Ground truth is resized by nearest
      neighbors, and scaled with the width. The paper uses `[256, 640]`.
    $ref: "#/$defs/size"
  weights_registry:
    description: File that lists the pretrained weights and their sources.
    $ref: "#/$defs/path"
    default: config/weights.yaml
  downloads:
    description: Folder for downloaded files. Copies in it or in `~/.cache/supcore` are not downloaded again.
    $ref: "#/$defs/path"
    default: downloads
  published:
    description: Folder with the paper's numbers.
    $ref: "#/$defs/path"
    default: resources/published
  names:
    description: >-
      Display names of networks, sources and datasets, such as `{my_network: Ours}`.
    type: object
    additionalProperties: {type: string, minLength: 1}
  experiment:
    description: >-
      Entry of `config/experiments.yaml` whose files are loaded before your settings. Results go to
      `results/experiments/NAME`.
    type: string
  pathvars:
    description: Output folders.
    type: object
    additionalProperties: false
    properties:
      results:
        description: Folder for results. The default is `results`.
        $ref: "#/$defs/path"
      shared:
        description: >-
          Folder for prepared data, weights, SUPs and cached errors, which several runs can share. The default is the
          results folder.
        $ref: "#/$defs/path"
      logs:
        description: Folder for job logs. The default is `logs`.
        $ref: "#/$defs/path"
      benchmarks:
        description: Folder for the run times of jobs. The default is `benchmarks`.
        $ref: "#/$defs/path"

  datasets:
    description: Datasets, under names that you choose.
    type: object
    minProperties: 1
    propertyNames: {$ref: "#/$defs/name"}
    additionalProperties: {$ref: "#/$defs/dataset"}

  networks:
    description: Networks and their weights, under names that you choose.
    type: object
    minProperties: 1
    propertyNames: {$ref: "#/$defs/name"}
    additionalProperties: {$ref: "#/$defs/network"}

  sups:
    description: >-
      Which SUPs to compute, and how. Without it, the run computes only the studies, or else the clean errors.
    type: object
    additionalProperties: false
    required: [training, validation, sizes, epsilons]
    properties:
      training:
        description: >-
          `{dataset, split}` on which the SUPs are optimized.
        $ref: "#/$defs/split_reference"
      validation:
        description: >-
          `{dataset, split}` on which the SUPs are validated. With `multistart`, these pairs select the SUP, so they
          must not be reported pairs, except in mode `as_published`.
        $ref: "#/$defs/split_reference"
      weights:
        description: >-
          Names of the weights to attack, in order of preference. Required if a network has several sets of weights.
        $ref: "#/$defs/names"
      sources:
        description: >-
          Sources, under names that you choose. A name that starts with `each_network` expands to one source per
          network, so `each_network_stripes` yields `psmnet_stripes` and so on. Only stripe searches include
          `target_only` networks. A key that has no effect on its source is refused.
        type: object
        default: {each_network: {}}
        propertyNames: {$ref: "#/$defs/name"}
        additionalProperties:
          type: object
          additionalProperties: false
          properties:
            network:
              description: Network to attack. The default is the source's name.
              $ref: "#/$defs/name"
            networks:
              description: Several networks to attack with one SUP.
              $ref: "#/$defs/names"
            released:
              description: >-
                Collection of existing SUPs under `perturbations` in the weights registry, such as `authors`, to use
                instead of optimizing.
              $ref: "#/$defs/name"
            attack:
              description: >-
                Your own attack, as `file.py:function`; see `docs/how-to/own-attack.md`. Without `network`, the source
                `ours` yields `psmnet_ours` and so on.
              type: string
            options:
              description: Keyword arguments of your own attack.
              type: object
            files:
              description: Further files that your own attack depends on, as for a network.
              type: array
              items: {type: string, minLength: 1}
            stripes:
              description: >-
                Search for stripes, without gradients. The value is the approximate number of forward passes, `quick`,
                `scene` or `wide`. Use `wide` for defended networks.
              type: [integer, string]
              minimum: 1
              maximum: 20000
              pattern: ^(quick|scene|wide)$
            pattern:
              description: >-
                Fixed stripes, as a control. Horizontal stripes need `period`; slanted ones need `rows`, `columns`,
                `shift` and `phase`. The only other keys of such a source are `sizes` and `epsilons`.
              type: object
              additionalProperties: false
              properties:
                period:
                  description: Vertical period in pixels, rounded to fit the tile.
                  type: number
                  minimum: 2
                offset:
                  description: Upward shift in pixels. The default is 0.
                  type: integer
                  minimum: 0
                rows:
                  description: Periods along the tile's height. A negative value reverses the slant.
                  type: integer
                columns:
                  description: Periods along the tile's width.
                  type: integer
                  minimum: 1
                shift:
                  description: Leftward shift in the right view, as a fraction of the period.
                  type: number
                phase:
                  description: Phase in the left view, as a fraction of the period.
                  type: number
            target:
              description: Target disparity of a targeted SUP. Specify either `shift` or `scale`.
              type: object
              additionalProperties: false
              minProperties: 1
              maxProperties: 1
              properties:
                shift:
                  description: Pixels to add to the clean prediction. A positive value makes the scene appear nearer.
                  type: number
                  not: {const: 0}
                scale:
                  description: Positive factor for the clean prediction.
                  type: number
                  exclusiveMinimum: 0
                  not: {const: 1}
            transfer:
              description: If `false`, the SUPs are evaluated only on the networks that they were optimized on.
              type: boolean
            candidates:
              description: >-
                If `true`, an attack without `steps` also compares the SUPs and stripes of all sources that lack this key,
                and continues the strongest. A change to these sources repeats the attack.
              type: boolean
            # A source's own value of a common key; the defaults stay behind, or they would hide the common values.
            training: {$ref: "#/properties/sups/properties/training"}
            validation: {$ref: "#/properties/sups/properties/validation"}
            precision: {$ref: "#/properties/precision"}
            sizes: {$ref: "#/properties/sups/properties/sizes"}
            epsilons: {$ref: "#/properties/sups/properties/epsilons"}
            seeds: {$ref: "#/properties/sups/properties/seeds"}
            epsilon_seeds: {$ref: "#/properties/sups/properties/epsilon_seeds"}
            crop_size: {$ref: "#/properties/sups/properties/crop_size"}
            step_rule: {$ref: "#/properties/sups/properties/step_rule"}
            alpha: {$ref: "#/properties/sups/properties/alpha"}
            alpha_of_epsilon: {$ref: "#/properties/sups/properties/alpha_of_epsilon"}
            epsilon_alpha: {$ref: "#/properties/sups/properties/epsilon_alpha"}
            momentum: {$ref: "#/properties/sups/properties/momentum"}
            batch: {$ref: "#/properties/sups/properties/batch"}
            steps: {$ref: "#/properties/sups/properties/steps"}
            continued_steps: {$ref: "#/properties/sups/properties/continued_steps"}
            breadth: {$ref: "#/properties/breadth"}
            further_steps: {$ref: "#/properties/sups/properties/further_steps"}
            store_clean: {$ref: "#/properties/sups/properties/store_clean"}
            checkpoint_every: {$ref: "#/properties/sups/properties/checkpoint_every"}
            selection: {$ref: "#/properties/sups/properties/selection"}
            second_start: {$ref: "#/properties/sups/properties/second_start"}
            snapshots: {$ref: "#/properties/sups/properties/snapshots"}
      sizes:
        description: >-
          Tile sizes: `tile64` (64 × 64 px), `tile32x64` (height × width), `tall64` (as tall as the images) or `full`.
          Tall tiles are evaluated only on images of the training size.
        $ref: "#/$defs/tile_sizes"
      epsilons:
        description: >-
          Largest allowed changes of a pixel value in [0, 1]. One SUP is computed per source, size, epsilon and seed.
        $ref: "#/$defs/epsilons"
      seeds:
        description: Random seeds of the optimization.
        $ref: "#/$defs/seeds"
        default: [0]
      epsilon_seeds:
        description: >-
          Overrides `seeds` for individual epsilons, such as `{0.01: [0]}`.
        type: object
        propertyNames: {type: number, exclusiveMinimum: 0, maximum: 1}
        additionalProperties: {$ref: "#/$defs/seeds"}
      crop_size:
        description: >-
          `[height, width]` of the random crops on which SUPs are optimized. The default is whole pairs.
        type: [array, "null"]
        minItems: 2
        maxItems: 2
        items: {$ref: "#/$defs/side"}
      step_rule:
        description: >-
          Optimizer, as described in `docs/explanation/method.md`. The default is `multistart`, or the paper's `clip` if
          a step size is set. The name of an optimizer that was removed only identifies finished SUPs.
        registry: step rules
      alpha:
        description: >-
          Step size of `clip`, for images in [0, 1]. The default is the paper's 1e-4, or 0.2 times epsilon in an
          overlay on one of the short runs that use `spectral`.
        $ref: "#/$defs/positive"
      alpha_of_epsilon:
        description: Step size as a fraction of epsilon, instead of `alpha`.
        $ref: "#/$defs/share"
      epsilon_alpha:
        description: >-
          Step sizes for individual epsilons, such as `{0.005: 0.00005}`.
        type: object
        propertyNames: {type: number, exclusiveMinimum: 0, maximum: 1}
        additionalProperties: {$ref: "#/$defs/positive"}
      network_alpha:
        description: Step sizes for individual attacked networks. They override `epsilon_alpha`.
        type: object
        additionalProperties: {$ref: "#/$defs/positive"}
      momentum:
        description: Momentum, in [0, 1). The default is 0.95 for optimizers without a step size, and otherwise 0.
        type: number
        minimum: 0
        exclusiveMaximum: 1
      batch:
        description: Pairs per step.
        $ref: "#/$defs/batch"
        default: 2
      steps:
        description: >-
          Number of steps. `null` means one pass over the training pairs or, with `multistart`, an attack that continues
          until it converges. With fixed steps, an error below 50 % is not ranked.
        type: [integer, "null"]
        minimum: 1
        maximum: 10000000
        default: null
      continued_steps:
        description: >-
          Limit on the steps that continue an attack. The default is 18500. If the limit ends the attack, its error is
          not ranked, and a higher limit extends it.
        type: [integer, "null"]
        minimum: 64
        maximum: 10000000
      further_steps:
        description: If set, the SUPs of later epsilons start from those of the first epsilon, and take this many steps.
        type: [integer, "null"]
        minimum: 1
        maximum: 10000000
      store_clean:
        description: >-
          If `true`, the clean predictions of whole training pairs are stored, at 4 bytes per pixel. This saves up to a
          third of the time if pairs are reused.
        type: boolean
        default: false
      checkpoint_every:
        description: Steps between checkpoints and validations. `multistart` validates only after each round.
        $ref: "#/$defs/count"
        default: 500
      selection:
        description: >-
          Whether to keep the last SUP, or the one that is strongest on the validation pairs. The default is `best` in
          mode `as_published`, and otherwise `last`. `multistart` always keeps the best.
        registry: selections
      second_start:
        description: Only identifies finished SUPs that were optimized with this key.
        type: boolean
      snapshots:
        description: Steps after which the tiles are saved for the study `sampling_efficiency`.
        type: array
        uniqueItems: true
        items: {$ref: "#/$defs/count"}
    not: {required: [alpha, alpha_of_epsilon]}

  evaluation:
    description: Which networks are evaluated, on which pairs, and under which SUPs.
    type: object
    additionalProperties: false
    required: [datasets]
    properties:
      batch:
        description: >-
          Pairs per forward pass of a built-in network; by default 1 on a CPU, and as many as suit the network on a GPU.
          Other networks receive single pairs. On a GPU, changing it recomputes no result.
        $ref: "#/$defs/batch"
      metrics:
        description: Metrics in addition to D1 and EPE. `bad1` is the percentage of errors above 1 px.
        type: array
        uniqueItems: true
        items: {registry: metrics}
        default: []
      paired_seeds:
        description: >-
          If `true`, weights with a training `seed` are evaluated only under the noise and transferred SUPs with the
          same seed.
        type: boolean
      held_out:
        description: >-
          If `true`, the transfer table omits each source on its own `training` split, which other sources can then be
          evaluated on.
        type: boolean
      datasets:
        description: Datasets to evaluate on, by name.
        type: object
        minProperties: 1
        additionalProperties:
          type: object
          additionalProperties: false
          required: [split]
          properties:
            split:
              description: Split on which results are reported.
              $ref: "#/$defs/name"
            weights:
              description: Names of the weights to evaluate, in order of preference.
              $ref: "#/$defs/names"
            networks:
              description: Networks to evaluate. The default is all.
              $ref: "#/$defs/names"
            sources:
              description: Sources to apply. The default is all.
              $ref: "#/$defs/names"
            metrics:
              description: Additional metrics for this dataset.
              type: array
              uniqueItems: true
              items: {registry: metrics}
            transfer:
              description: If `false`, each network is evaluated only under noise and its white-box SUPs.
              type: boolean
            own_sups_only:
              description: >-
                Networks to which `transfer: false` applies.
              $ref: "#/$defs/names"
            epsilons:
              description: Epsilons to apply. The default is all.
              $ref: "#/$defs/epsilons"
            network_sources:
              description: >-
                Restricts `sources` for individual networks, such as `{psmnet: [aanet]}`.
              type: object
              additionalProperties: {$ref: "#/$defs/names"}
            network_epsilons:
              description: Restricts `epsilons` for individual networks.
              type: object
              additionalProperties: {$ref: "#/$defs/epsilons"}
            seeds:
              description: Seeds to apply. The default is all.
              $ref: "#/$defs/seeds"
            studies_only:
              description: If `true`, only the studies that list this dataset use it.
              type: boolean
              default: false

  training:
    description: Training recipes, under names that you choose.
    type: object
    propertyNames: {$ref: "#/$defs/name"}
    additionalProperties:
      type: object
      $ref: "#/$defs/recipe"
      unevaluatedProperties: false
      required: [validation]
      properties:
        validation:
          description: List of `{dataset, split}` on which the trained network is evaluated.
          type: array
          minItems: 1
          items: {$ref: "#/$defs/split_reference"}
        start:
          description: Initial weights, of the same architecture.
          type: object
          additionalProperties: false
          required: [weights]
          properties:
            network:
              description: Network that provides them. The default is the trained network.
              $ref: "#/$defs/name"
            weights:
              description: Name of its weights.
              $ref: "#/$defs/name"
        teacher:
          description: >-
            Network whose predictions label the pairs without ground truth, where they pass a left-right check. This
            selects a short distillation, with its own crops, initialization and loss, and requires `crop_size`.
          type: object
          additionalProperties: false
          required: [network, weights]
          properties:
            network:
              description: Name of the teacher.
              $ref: "#/$defs/name"
            weights:
              description: Name of its weights.
              $ref: "#/$defs/name"
            pairs:
              description: Maximum number of labeled pairs, chosen at even intervals. Unlabeled pairs are not used.
              $ref: "#/$defs/count"
              default: 400
        features:
          description: >-
            Instead of `start`, copy only the feature extractor. Both networks must be variants of PSMNet or DeepPruner.
          type: object
          additionalProperties: false
          required: [network, weights]
          properties:
            network:
              description: Network that provides the extractor.
              $ref: "#/$defs/name"
            weights:
              description: Name of its weights.
              $ref: "#/$defs/name"
        feature_rate:
          description: >-
            Learning-rate factor for that kind of extractor, whose batch-norm statistics are then frozen. Requires
            `teacher`.
          type: number
          minimum: 0
        offset_rate:
          description: >-
            Learning-rate factor for the offsets of deformable convolutions, even in a frozen extractor. The default is
            1. Requires `teacher`.
          type: number
          minimum: 0
      dependentRequired: {teacher: [crop_size], feature_rate: [teacher], offset_rate: [teacher]}

  finetuning:
    description: Recipes for adversarial fine-tuning, under names that you choose.
    type: object
    propertyNames: {$ref: "#/$defs/name"}
    additionalProperties:
      type: object
      $ref: "#/$defs/recipe"
      unevaluatedProperties: false
      required: [start, validation]
      properties:
        validation:
          description: >-
            `{dataset, split}` on which the errors of the training history are measured. With `alternating`, the final
            weights must pass the clean-error check of `supcore defend` on these pairs, unless they are a `fallback`.
          $ref: "#/$defs/split_reference"
        start:
          description: Weights to fine-tune.
          type: object
          additionalProperties: false
          required: [network, weights]
          properties:
            network:
              description: Name of the original network.
              $ref: "#/$defs/name"
            weights:
              description: Name of its weights.
              $ref: "#/$defs/name"
        teacher:
          description: >-
            Network that labels the pairs without ground truth, such as the network to which a guard's fallback is
            adapted.
          type: object
          additionalProperties: false
          required: [network, weights]
          properties:
            network:
              description: Name of the teacher.
              $ref: "#/$defs/name"
            weights:
              description: Name of its weights.
              $ref: "#/$defs/name"
            pairs:
              description: Maximum number of labeled pairs.
              $ref: "#/$defs/count"
              default: 400
        sups:
          description: Train against fixed SUPs, as the paper does. Set either `sups` or `alternating`.
          type: object
          additionalProperties: false
          required: [sources, sizes, epsilons]
          properties:
            sources:
              description: Their sources in `sups.sources`.
              $ref: "#/$defs/names"
            sizes:
              description: Their tile sizes.
              $ref: "#/$defs/tile_sizes"
            epsilons:
              description: Their epsilons.
              $ref: "#/$defs/epsilons"
            seeds:
              description: Their seeds.
              $ref: "#/$defs/seeds"
              default: [0]
        alternating:
          description: >-
            Alternate between attacks and training, as `supcore defend` does; `{}` selects the defaults. This method
            needs no ground truth, uses at most 400 pairs, requires `crop_size`, and ignores `vertical_flip` and
            `input_diversity`. See `config/overlays/compare/defense_kitti.yaml` for complete recipes.
          type: object
          additionalProperties: false
          properties:
            epsilons:
              description: Epsilons, of which each perturbed crop draws one. The default is that of `supcore defend`.
              $ref: "#/$defs/epsilons"
            every_step:
              description: If `true`, each crop is attacked before its step instead of in pauses, as for a guard's fallback.
              type: boolean
            attacks:
              description: Number of attacks. The default grows with the steps.
              type: integer
              minimum: 0
            original_share:
              description: >-
                Least fraction of the original weights in the saved blend, in [0, 1); the check may raise it. Higher
                values preserve more clean accuracy. The default is 0.
              type: number
              minimum: 0
              exclusiveMaximum: 1
            ground_truth:
              description: If `false`, predictions are the labels even where ground truth exists.
              type: boolean
        probability:
          description: >-
            Probability of perturbing a batch with `sups` (default 0.5), or a crop with `alternating` (default as in
            `supcore defend`).
          $ref: "#/$defs/probability"
        selection:
          description: >-
            Whether to keep the last weights, or those with the lowest D1 on the perturbed validation pairs. The default
            is as for `sups.selection`. `alternating` always keeps the last.
          registry: selections
      oneOf:
        - required: [sups]
        - required: [alternating]
      dependentRequired: {alternating: [crop_size]}
      if: {required: [sups]}
      then: {properties: {probability: {default: 0.5}}}

  studies:  # each study defines its keys in its module in supcore/studies
    description: Additional experiments. Each writes `results/tables/<study>.csv`.
    type: object
    additionalProperties: false

$defs:
  # The upper limits are those of supcore/utils/validation/limits.py.
  count: {type: integer, minimum: 1, maximum: 10000000}
  batch: {type: integer, minimum: 1, maximum: 4096}
  side: {type: integer, minimum: 1, maximum: 16384}
  positive: {type: number, exclusiveMinimum: 0}
  share: {type: number, exclusiveMinimum: 0, maximum: 1}
  probability: {type: number, minimum: 0, maximum: 1}
  tile_sizes:
    type: array
    minItems: 1
    uniqueItems: true
    items:
      type: string
      pattern: '^(full|tall[1-9]\d{0,5}|tile[1-9]\d{0,5}(x[1-9]\d{0,5})?)$'
      examples: [tile64, tile64x128, tall64, full]
  epsilons:
    type: array
    minItems: 1
    uniqueItems: true
    items: {type: number, minimum: 1.0e-10, maximum: 1}  # paths have room for ten decimals
  seeds: {type: array, minItems: 1, maxItems: 1000, uniqueItems: true, items: {type: integer, minimum: 0}}
  name: {type: string, pattern: "^[A-Za-z0-9_-]+$"}
  path: {type: string, minLength: 1, pattern: '^[^\x00-\x1f]+$'}  # no control characters
  names:
    type: array
    minItems: 1
    uniqueItems: true
    items: {$ref: "#/$defs/name"}
  size: {type: array, minItems: 2, maxItems: 2, items: {$ref: "#/$defs/side"}}  # height, width
  split_reference:
    type: object
    additionalProperties: false
    required: [dataset, split]
    properties:
      dataset:
        description: Name of a dataset in `datasets`.
        $ref: "#/$defs/name"
      split:
        description: Name of one of that dataset's `splits`.
        $ref: "#/$defs/name"

  recipe:
    required: [datasets, batch]
    properties:
      datasets:
        description: List of `{dataset, split}` to train on.
        type: array
        minItems: 1
        items: {$ref: "#/$defs/split_reference"}
      steps:
        description: Number of steps, each on random pairs. Set either `steps` or `epochs`.
        $ref: "#/$defs/count"
      epochs:
        description: Number of passes over the shuffled pairs.
        $ref: "#/$defs/count"
      batch:
        description: Pairs per step, over all processes.
        $ref: "#/$defs/batch"
      processes:
        description: >-
          Processes that share each batch, with one GPU each. They change only the rounding, unless the network draws
          random numbers.
        $ref: "#/$defs/count"
        default: 1
      optimizer:
        description: The default is `adam`. `soap` takes longer per step, and suits runs of a few hundred steps.
        enum: [adam, soap]
      schedule:
        description: Learning-rate schedule.
        enum: [one_cycle, piecewise]
        default: one_cycle
      learning_rate:
        description: Peak rate, required for `one_cycle`.
        $ref: "#/$defs/positive"
      learning_rates:
        description: Successive constant rates, required for `piecewise`.
        type: array
        minItems: 1
        items: {$ref: "#/$defs/positive"}
      change_at:
        description: Epochs, or steps if `steps` is set, after which `piecewise` switches to the next rate.
        type: array
        uniqueItems: true
        items: {$ref: "#/$defs/count"}
      image_size:
        description: >-
          `[height, width]` to which pairs are resized before cropping. By default, they are not resized.
        $ref: "#/$defs/size"
      crop_size:
        description: >-
          `[height, width]` of the random crops. The default is whole pairs.
        $ref: "#/$defs/size"
      augmentation:
        description: Random changes of the training pairs.
        type: object
        additionalProperties: false
        properties:
          vertical_flip:
            description: Probability of flipping a pair upside down. The default is 0.5.
            $ref: "#/$defs/probability"
          inverted_flip:
            description: If `true`, `vertical_flip` is the probability of not flipping, as in the paper's code.
            type: boolean
          color:
            description: >-
              Largest relative change of brightness and contrast, for both views alike. Colors change by half as much.
              The default is 0.3.
            $ref: "#/$defs/probability"
          view_color:
            description: Like `color`, but for each view separately. The default is 0.03.
            $ref: "#/$defs/probability"
          noise:
            description: Largest standard deviation of Gaussian noise. The default is 0.
            type: number
            minimum: 0
          input_diversity:
            description: Probability of shrinking a batch by up to 10 % and padding it. The default is 0.
            $ref: "#/$defs/probability"
          skip_last_offset:
            description: >-
              If `true`, crops omit the last row and column, as in the paper's code. Ignored with `teacher` or
              `alternating`.
            type: boolean
      deformable:
        description: Make 3×3 convolutions deformable before training.
        type: object
        additionalProperties: false
        required: [layers]
        properties:
          layers:
            description: Their names in `named_modules()`, with `*` as a wildcard.
            type: array
            minItems: 1
            items: {type: string}
          offsets:
            description: >-
              `learned` offsets start at zero. `fixed` offsets are half a cell, which blurs the features.
            enum: [learned, fixed]
            default: learned
      trainable:
        description: >-
          Names of the layers to train, with `*` as a wildcard. The default is all. Batch-norm statistics are not
          affected.
        type: array
        minItems: 1
        items: {type: string}
      max_target:
        description: Ground truth of at least this many pixels is ignored.
        $ref: "#/$defs/positive"
      zero_is_truth:
        description: >-
          If `true`, a disparity of 0 is ground truth instead of a gap. Ignored with `teacher` or `alternating`.
        type: boolean
        default: false
      gradient_clip:
        description: Maximum norm of the gradient, or `null` for no limit.
        type: [number, "null"]
        exclusiveMinimum: 0
        default: 5.0
      freeze_batch_norm_from:
        description: Epoch, or step if `steps` is set, from which batch-norm statistics are frozen, counted from 0.
        type: integer
        minimum: 0
      batch_norm_groups:
        description: >-
          Parts of a batch with separate batch-norm statistics, as on that many GPUs. It must be 1 or a multiple of
          `processes`.
        $ref: "#/$defs/count"
        default: 1
      checkpoint_every:
        description: Steps between checkpoints and rows of the history.
        $ref: "#/$defs/count"
        default: 250
    oneOf:
      - required: [steps]
      - required: [epochs]
    if: {required: [schedule], properties: {schedule: {const: piecewise}}}
    then: {required: [learning_rates], properties: {learning_rate: {not: {}}}}
    else: {required: [learning_rate], properties: {learning_rates: {not: {}}, change_at: {not: {}}}}

  dataset:
    type: object
    additionalProperties: false
    required: [layout, splits]
    properties:
      layout:
        description: >-
          How the files are arranged, or the import path of your own layout. The layouts `synthetic` (rendered),
          `motorcycle` (one real pair) and `oak_d` (twelve pairs without ground truth) provide their own pairs.
        registry: layouts
      root:
        description: >-
          Folder of the dataset. `eth3d`, `middeval3`, `middlebury2005` and `middlebury2006` are downloaded if it is
          omitted, and can also be read from their archives.
        $ref: "#/$defs/path"
      splits:
        description: >-
          Named subsets. A split is a slice such as `":160"`, or a list of quoted frame names and of folders that end in
          a slash. Slices refer to frame numbers in KITTI 2012 and 2015, and otherwise to positions in natural order, or
          in the order of a table. A synthetic split is a number of pairs, or `{count, image_size, max_disparity}`.
        type: object
        minProperties: 1
        propertyNames: {$ref: "#/$defs/name"}
        additionalProperties:
          type: [integer, string, array, object]
      layout_options:  # names and types are those of the layout's function
        description: Options of the layout, as listed in `docs/reference/layouts.md`.
        type: object
        additionalProperties: {minItems: 1, if: {type: string}, then: {$ref: "#/$defs/path"}}
      exclude:
        description: >-
          Text file with one left image or folder per line, relative to `root`. These pairs are removed before the
          splits are selected. `#` starts a comment.
        $ref: "#/$defs/path"
      fit:
        description: Whether pairs are resized to `image_size` (the default), or cropped on the right and at the bottom.
        enum: [resize, crop]
      value_range:
        description: >-
          `[low, high]`, the stored values of black and white. Epsilon is a fraction of this range.
        type: array
        items: {type: number}
        minItems: 2
        maxItems: 2
      cache:
        description: >-
          If `true`, resized pairs are cached on disk for attacks and evaluations. KITTI raw at 256 × 640 needs 47 GB.
        type: boolean
        default: false
      sequence:
        description: >-
          Whether the pairs are frames of one recording, which receive no confidence intervals. By default, this is
          detected.
        type: boolean
      scene:
        description: Type of scene, required for `synthetic`.
        registry: scenes
      max_disparity:
        description: Largest disparity of synthetic pairs, in pixels. The default is 0.18 times their width.
        $ref: "#/$defs/positive"
      image_size:
        description: >-
          Overrides the top-level `image_size`. For `synthetic`, it sets only the size at which pairs are rendered.
        $ref: "#/$defs/size"
    allOf:
      - if: {required: [layout], properties: {layout: {const: synthetic}}}
        then:
          required: [scene]
          properties:
            splits: {additionalProperties: {$ref: "#/$defs/rendered_split"}}
      - if: {required: [layout], properties: {layout: {$ref: "#/$defs/made_layout"}}}
        then:  # only of files on disk
          properties: {exclude: {not: {}}, layout_options: {not: {}}, value_range: {not: {}}, fit: {const: resize}}
      - if: {required: [layout], properties: {layout: {registry: layouts on disk, not: {$ref: "#/$defs/made_layout"}}}}
        then:
          if: {properties: {layout: {$ref: "#/$defs/open_layout"}}}
          else: {required: [root]}
          properties:
            splits: {additionalProperties: {$ref: "#/$defs/frames"}}
      - if: {required: [layout], properties: {layout: {const: oak_d}}}
        then:
          properties:
            splits: {additionalProperties: {$ref: "#/$defs/frames"}}

  made_layout: {enum: [synthetic, motorcycle, oak_d]}  # for tools that ignore the keyword registry
  open_layout: {enum: [eth3d, middeval3, middlebury2005, middlebury2006]}  # which are downloaded
  rendered_split:  # number of pairs, or more
    type: [integer, object]
    minimum: 1
    additionalProperties: false
    required: [count]
    properties:
      count:
        description: Number of pairs to render.
        $ref: "#/$defs/count"
      image_size:
        description: Overrides the dataset's `image_size` for this split.
        $ref: "#/$defs/size"
      max_disparity:
        description: Overrides the dataset's `max_disparity` for this split.
        $ref: "#/$defs/positive"
  frames:  # a slice, or names
    type: [string, array]
    pattern: '^(\d{0,9}):(\d{0,9})$'
    examples: [":", ":160", "160:"]
    minItems: 1
    uniqueItems: true
    items: {type: string, minLength: 1}

  network:
    type: object
    additionalProperties: false
    properties:
      architecture:
        description: >-
          A built-in architecture, `stereo_matching/NAME`, or your own `package.module:Name`, `file.py:Name` or ONNX
          file. The default is the network's name.
        $ref: "#/$defs/architecture"
      options:
        description: Options of the architecture, such as `base_channels`.
        type: object
      files:
        description: >-
          Files and folders whose changes invalidate the network's results, in addition to those that its Python code
          reads.
        type: array
        items: {type: string, minLength: 1}
      guard:
        description: >-
          `true` evaluates and attacks the network with a guard, and a path selects a fallback from `supcore defend
          --guard`. Recipes train the unguarded network.
        type: [boolean, string]
        minLength: 1
      target_only:
        description: If `true`, the network is evaluated, but not attacked with gradients.
        type: boolean
        default: false
      key:
        description: Entry to load from a weights file with several state dicts, like `--key`.
        type: string
        minLength: 1
      prefix:
        description: Prefix for the parameter names in a weights file, such as `net.`. By default, it is detected.
        type: string
      weights:
        description: >-
          A name from `supcore networks`, a path or `hf://owner/name/file`, as for `--weights`. Omit it for an ONNX
          file, or for code that loads its own weights. To define several sets, use a mapping whose entries each have
          one of `bundled`, `registry`, `hub`, `train`, `finetune` and `untrained`, and select among them in `sups` and
          `evaluation`.
        type: [object, string]
        pattern: '^[^\x00-\x1f]*$'
        minProperties: 1
        propertyNames: {$ref: "#/$defs/name"}
        additionalProperties:
          type: object
          additionalProperties: false
          properties:
            bundled:
              description: Path of a PyTorch or safetensors file.
              $ref: "#/$defs/path"
            key:
              description: Like `key`, for a `bundled` file.
              type: string
              minLength: 1
            prefix:
              description: Like `prefix`, for a `bundled` file.
              type: string
            registry:
              description: Name in the weights registry, whose options override the network's.
              type: string
              minLength: 1
            hub:
              description: Repository on the Hugging Face Hub, as `owner/name`.
              type: string
            file:
              description: Path within that repository.
              type: string
            revision:
              description: Its branch, tag or commit. The default is `main`, which can change.
              type: string
            train:
              description: Recipe in `training` that produces the weights.
              $ref: "#/$defs/name"
            finetune:
              description: Recipe in `finetuning` that produces the weights.
              $ref: "#/$defs/name"
            seed:
              description: >-
                Seed of the training run. Runs with the same seed and recipe receive the same batches. By default, all
                seeds differ.
              type: integer
              minimum: 0
            untrained:
              description: >-
                Load no file. `true` accepts random weights; `false` requires a network that has no parameters or loads
                them itself.
              type: boolean
            options:
              description: Options that override the network's for these weights.
              type: object
          dependentRequired: {key: [bundled], prefix: [bundled], hub: [file], file: [hub], revision: [hub]}
          oneOf:
            - required: [bundled]
            - required: [registry]
            - required: [hub]
            - required: [train]
            - required: [finetune]
            - required: [untrained]
  architecture:
    type: string
    if: {pattern: ":"}  # a network from elsewhere, package.module:Name or path/file.py:Name
    then: {pattern: '^(\w+(\.\w+)*|[^:]+\.py):\w+$'}
    else: {registry: networks}
