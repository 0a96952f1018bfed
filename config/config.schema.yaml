$schema: "https://json-schema.org/draft/2020-12/schema"
title: Configuration of the SUP pipeline
# description: required for every key; Markdown for the tables of config/README.md, which `make keys` writes.
# registry: the value must be a name in this registry of the library. A keyword of supcore/workflow/config/schema.py only.
type: object
additionalProperties: false
required: [mode, image_size, datasets, networks, sups, evaluation]

properties:
  mode:
    description: >-
      `as_published` reproduces the authors' code with its quirks. `corrected` fixes what that code gets wrong: the
      options of each checkpoint, see `weights.yaml`, and the selection of SUPs and fine-tuned weights, see
      `sups.selection`. Recorded with every result
    enum: [as_published, corrected]
  benchmark:
    description: >-
      name and version of a benchmark; leaderboards with the same one can be joined. With the name that
      `config/benchmark.yaml` sets, the leaderboard has the rows of `supcore benchmark`. With any other, it is made of
      the transfer table
    type: string
  seed:
    description: random seed; the same configuration and seed give the same bytes on the same kind of machine
    type: integer
    minimum: 0
    default: 0
  device:
    description: with `cuda`, each job that runs a network uses one GPU
    enum: [cpu, cuda]
    default: cpu
  threads:
    description: >-
      CPU threads of a job that runs a network. The number affects the last bits of results, so `--cores` should be at
      least as high
    type: integer
    minimum: 1
    default: 1
  workers:
    description: threads that decode images for SUP training
    type: integer
    minimum: 0
    default: 0
  scenes:
    description: whether to draw example scenes for `all` sources and data sets, or only the `featured` one of the overview page. All, if it is not set
    enum: [all, featured]
  despite_doubts:
    description: >-
      only warn, if a check infers that pairs, ground truth or the output of a matcher are wrong. Tables repeat the warning
    type: boolean
    default: false
  keep_in_memory:
    description: decode each training image once; for small sets
    type: boolean
    default: false
  precision:
    description: >-
      precision of convolutions; disparities stay in float32. `bfloat16` changes those of the demo's networks by 0.01 px
      on average. `auto` trains networks and makes SUPs in bfloat16 where the processor or GPU is fast at it, and
      evaluates in float32
    enum: [float32, bfloat16, auto]
    default: float32
  deterministic:
    description: >-
      give the same bytes in every run on a GPU, too. Takes up to six times as long, and works only for networks whose
      operations are all deterministic in PyTorch (PSMNet, DeepPruner; not AANet; deformable convolutions only if
      `nvcc` has compiled our kernels). CPU results are always deterministic
    type: boolean
    default: false
  image_size:
    description: >-
      `[height, width]` of all images, unless a data set has its own. They are resized by Lanczos, ground truth by nearest neighbor with disparities
      scaled by width. The paper uses `[256, 640]`
    $ref: "#/$defs/size"
  weights_registry:
    description: file that lists the released weights
    $ref: "#/$defs/path"
    default: config/weights.yaml
  downloads:
    description: >-
      folder for downloaded files. Released weights with a known hash are not downloaded if a copy of any name is there,
      or in any folder or link below it
    $ref: "#/$defs/path"
    default: downloads
  published:
    description: folder of the paper's numbers
    $ref: "#/$defs/path"
    default: resources/published
  names:
    description: >-
      how networks, sources of SUPs and data sets are called in tables, figures and pages, such as `{my_network: Ours}`;
      `null` removes a name
    type: object
    additionalProperties: {type: string, minLength: 1}
  experiment:
    description: >-
      a name in `config/experiments.yaml`. Its files lie below your settings, and its results go to
      `results/experiments/NAME`
    type: string
  pathvars:
    description: output folders; set them so that two configurations do not share files
    type: object
    additionalProperties: false
    properties:
      results: {description: "replaces `results`", $ref: "#/$defs/path"}
      shared:
        description: >-
          folder for data, weights, SUPs and records by perturbation, if not `results`. Configurations that make the
          same ones can share it, even from several machines
        $ref: "#/$defs/path"
      logs: {description: "replaces `logs`", $ref: "#/$defs/path"}
      benchmarks: {description: "replaces `benchmarks`", $ref: "#/$defs/path"}

  datasets:
    description: stereo pairs, under names of your choice; `null` removes a data set, and all that needs it
    type: object
    minProperties: 1
    propertyNames: {$ref: "#/$defs/name"}
    additionalProperties: {$ref: "#/$defs/dataset"}

  networks:
    description: stereo networks and their weights, under names of your choice; `null` removes one, and all that needs it
    type: object
    minProperties: 1
    propertyNames: {$ref: "#/$defs/name"}
    additionalProperties: {$ref: "#/$defs/network"}

  sups:
    description: the perturbations and how they are optimized
    type: object
    additionalProperties: false
    required: [training, validation, sizes, epsilons]
    properties:
      training:
        description: "`{dataset, split}` for the optimization"
        $ref: "#/$defs/split_reference"
      validation:
        description: "`{dataset, split}` for the errors in `history.csv`, and to choose between two starts"
        $ref: "#/$defs/split_reference"
      weights:
        description: >-
          names of weights in order of preference; the first one that a network has is attacked. Required only if a
          network has several weights
        $ref: "#/$defs/names"
      sources:
        description: >-
          networks to optimize SUPs on, under names of your choice; `each_network` means one source per network, and so
          does a longer name: `each_network_stripes` gives `psmnet_stripes` and so on. `null` removes a source
        type: object
        default: {each_network: {}}
        minProperties: 1
        propertyNames: {$ref: "#/$defs/name"}
        additionalProperties:
          type: object
          additionalProperties: false
          properties:
            network:
              description: the attacked network; by default, the one with the name of the source
              $ref: "#/$defs/name"
            networks:
              description: >-
                several networks to attack at once. Each step averages their steps, so its cost grows with their number
              $ref: "#/$defs/names"
            released:
              description: >-
                use a collection of released SUPs in `weights.yaml`, such as `authors`, instead of optimizing them.
                `sizes` and `epsilons` must be in the collection
              $ref: "#/$defs/name"
            stripes:
              description: >-
                search the strongest stripes with this many predictions, such as 400, instead of optimizing by gradients.
                Works on any network, also on one that is `target_only`
              type: integer
              minimum: 1
            pattern:
              description: >-
                fixed plain stripes, a control that needs no network and no pairs. `{period: 8, offset: 0}` are horizontal
                and opposite in the two views; slanted ones have `rows`, `columns`, `shift` and `phase`
              type: object
              additionalProperties: false
              properties:
                period: {description: "in pixels; the nearest period that fits into the tile is drawn", type: number, minimum: 2}
                offset: {description: pixels by which they are moved up, type: integer, minimum: 0}
                rows: {description: periods from the top to the bottom of a tile, type: integer}
                columns: {description: periods from its left to its right, type: integer, minimum: 1}
                shift: {description: "the right view's shift, as a share of the period", type: number}
                phase: {description: "where the stripes begin, as a share of the period", type: number}
            target:
              description: >-
                lead predictions to a target disparity instead of away from the clean prediction. The target is the
                clean prediction plus `shift` pixels (`{shift: 5}` is nearer, `{shift: -5}` farther) or times `scale`
                (`{scale: 0.5}`)
              type: object
              additionalProperties: false
              minProperties: 1
              maxProperties: 1
              properties:
                shift: {description: in pixels, type: number, not: {const: 0}}
                scale: {description: a factor, type: number, exclusiveMinimum: 0, not: {const: 1}}
            transfer:
              description: >-
                whether to measure its SUPs on all networks, as by default, or with `false` only on those that they are
                optimized on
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
            further_steps: {$ref: "#/properties/sups/properties/further_steps"}
            store_clean: {$ref: "#/properties/sups/properties/store_clean"}
            checkpoint_every: {$ref: "#/properties/sups/properties/checkpoint_every"}
            selection: {$ref: "#/properties/sups/properties/selection"}
            second_start: {$ref: "#/properties/sups/properties/second_start"}
            snapshots: {$ref: "#/properties/sups/properties/snapshots"}
      sizes:
        description: "`tile64`, `tile32x64` (height × width) or `full`. The last tiles of an image are cut off"
        $ref: "#/$defs/tile_sizes"
      epsilons:
        description: >-
          largest changes of a pixel value, for images in [0, 1]. Each gives one SUP for every source, size and seed, and
          stands in the column `epsilon` of the tables
        $ref: "#/$defs/epsilons"
      seeds:
        description: random seeds; each gives one SUP
        $ref: "#/$defs/seeds"
        default: [0]
      epsilon_seeds:
        description: "`seeds` for single epsilons, such as `{0.01: [0]}`"
        type: object
        propertyNames: {type: number, exclusiveMinimum: 0, maximum: 1}
        additionalProperties: {$ref: "#/$defs/seeds"}
      crop_size:
        description: >-
          `[height, width]` of the random crops that SUPs are optimized on, by gradients or as stripes; they cost a part of
          the time of whole pairs. A crop is never smaller than the tile or larger than the pair. `null` for whole pairs
        type: [array, "null"]
        minItems: 2
        maxItems: 2
        items: {$ref: "#/$defs/count"}
      step_rule:
        description: >-
          `spectral`, the default, makes strong SUPs in a few dozen steps. `two_stage` makes those of the benchmark, in 40 steps
          on a tile as tall as the images. `clip` is the published rule, and the
          default where an `alpha` is given; on top of a bundled file with `spectral`, name the rule.
          `sign`, `clipped_sign` and `normalized` are simpler rules for few steps; see
          The method for details
        registry: step rules
      alpha:
        description: >-
          step size of every rule but `spectral` and `two_stage`; by default 1e-4 for `clip`. The paper has 5e-5 for the deformable
          networks. Set at most one of this and `alpha_of_epsilon`
        $ref: "#/$defs/positive"
      alpha_of_epsilon:
        description: >-
          step size as a share of epsilon; 0.2 is the default of `sign`, `clipped_sign` and `normalized`
        $ref: "#/$defs/share"
      epsilon_alpha:
        description: >-
          `alpha` for single epsilons, such as `{0.005: 0.00005, 0.002: 0.00004}`
        type: object
        propertyNames: {type: number, exclusiveMinimum: 0, maximum: 1}
        additionalProperties: {$ref: "#/$defs/positive"}
      network_alpha:
        description: "`alpha` for single attacked networks; overrides `epsilon_alpha`"
        type: object
        additionalProperties: {$ref: "#/$defs/positive"}
      momentum:
        description: momentum of the steps; by default 0.95 for `spectral` and `two_stage`, and 0, as published, for the others
        type: number
        minimum: 0
        exclusiveMaximum: 1
      batch:
        description: pairs per step
        $ref: "#/$defs/count"
        default: 2
      steps:
        description: number of steps, `null` for one pass over the training pairs
        type: [integer, "null"]
        minimum: 1
        default: null
      further_steps:
        description: >-
          with this key, only the SUPs of the first of the `epsilons` start from zero; the others start from these and take
          this many steps of their own. `null`, on top of a file that has this key, lets all SUPs start from zero
        type: [integer, "null"]
        minimum: 1
      store_clean:
        description: >-
          store the clean predictions for the training pairs once for all SUPs of a network, instead of predicting in
          every step. Saves up to a third of the work if the SUPs together see more pairs than there are; takes 4 bytes
          per pixel and pair on disk. Has no effect with `crop_size`
        type: boolean
        default: false
      checkpoint_every:
        description: steps between checkpoints, validations and rows of `history.csv`
        $ref: "#/$defs/count"
        default: 500
      selection:
        description: >-
          which step to keep: the `last`, or the `best`, with the highest validation D1 (with a `target`, the highest
          success). By default, `best` in mode `as_published`, where validation frames are the reported ones, as in the
          release, and `last` in mode `corrected`
        registry: selections
      second_start:
        description: >-
          also start each SUP from the strongest plain stripes, and let the validation pairs choose the result. This takes
          up to twice the time of 64 steps. Outside of mode `as_published`, reported pairs must not choose
          a new SUP; for finished SUPs, the run only warns
        type: boolean
      snapshots:
        description: >-
          steps whose tiles are also stored, for the study of sampling efficiency. If a run ends before some of them,
          its final step is stored instead, with a warning
        type: array
        uniqueItems: true
        items: {$ref: "#/$defs/count"}
    not: {required: [alpha, alpha_of_epsilon]}

  evaluation:
    description: which networks are attacked on which pairs
    type: object
    additionalProperties: false
    required: [datasets]
    properties:
      batch:
        description: images per forward pass
        $ref: "#/$defs/count"
        default: 1
      metrics:
        description: >-
          additional metrics in every table, such as `bad1`, the share of pixels that are off by more than 1 px
        type: array
        uniqueItems: true
        items: {registry: metrics}
        default: []
      paired_seeds:
        description: >-
          measure weights that have a `seed` only under the noise and the SUPs of that seed, besides their own SUPs and
          released ones
        type: boolean
      held_out:
        description: >-
          measure no SUP on the split that it was optimized on. Then several data sets can each serve to make SUPs and to
          measure those of the others
        type: boolean
      datasets:
        description: the evaluated data sets, by their names in `datasets`; `null` removes one
        type: object
        minProperties: 1
        additionalProperties:
          type: object
          additionalProperties: false
          required: [split]
          properties:
            split: {description: the split to report on, $ref: "#/$defs/name"}
            weights: {description: "as `sups.weights`, for the evaluation", $ref: "#/$defs/names"}
            networks: {description: "networks to evaluate; by default all", $ref: "#/$defs/names"}
            sources: {description: "sources whose SUPs to apply; by default all", $ref: "#/$defs/names"}
            metrics:
              description: additional metrics on this data set, such as that of its benchmark
              type: array
              uniqueItems: true
              items: {registry: metrics}
            transfer:
              description: with `false`, measure each network under its own SUPs only
              type: boolean
            own_sups_only: {description: the same for these networks alone, $ref: "#/$defs/names"}
            epsilons: {description: "epsilons of the SUPs and the noise to apply; by default all", $ref: "#/$defs/epsilons"}
            network_sources:
              description: "fewer `sources` for single networks, such as `{psmnet: [aanet]}`"
              type: object
              additionalProperties: {$ref: "#/$defs/names"}
            network_epsilons:
              description: "fewer `epsilons` for single networks, such as `{psmnet: [0.02]}`"
              type: object
              additionalProperties: {$ref: "#/$defs/epsilons"}
            seeds: {description: "seeds of the SUPs and the noise to apply; by default all", $ref: "#/$defs/seeds"}
            studies_only:
              description: use the data set only for the studies that list it, not for the transfer table
              type: boolean
              default: false

  training:
    description: recipes to train networks on ground truth or a teacher's labels, from scratch or from existing weights
    type: object
    propertyNames: {$ref: "#/$defs/name"}
    additionalProperties:
      type: object
      $ref: "#/$defs/recipe"
      unevaluatedProperties: false
      required: [validation]
      properties:
        validation:
          description: list of `{dataset, split}` whose errors go to the provenance
          type: array
          minItems: 1
          items: {$ref: "#/$defs/split_reference"}
        start:
          description: weights to start from, such as those for Scene Flow when training for KITTI
          type: object
          additionalProperties: false
          required: [weights]
          properties:
            network: {description: "its name in `networks`; by default the trained network", $ref: "#/$defs/name"}
            weights: {description: name of its weights, $ref: "#/$defs/name"}
        teacher:
          description: >-
            a network that labels the pairs without ground truth, once for all of its students. The training is then a
            distillation, with crops, a start and a loss that are made for few steps. It needs `crop_size`
          type: object
          additionalProperties: false
          required: [network, weights]
          properties:
            network: {description: its name in `networks`, $ref: "#/$defs/name"}
            weights: {description: name of its weights, $ref: "#/$defs/name"}
            pairs:
              description: it labels at most so many pairs, spread evenly; the others are left out
              $ref: "#/$defs/count"
              default: 400
        features:
          description: >-
            in place of `start`, copy the feature extractor alone. That of PSMNet fits DeepPruner and the deformable
            versions of both, whose offsets then start at zero
          type: object
          additionalProperties: false
          required: [network, weights]
          properties:
            network: {description: its name in `networks`, $ref: "#/$defs/name"}
            weights: {description: name of its weights, $ref: "#/$defs/name"}
        feature_rate:
          description: >-
            with a `teacher`, the factor of the learning rate in such a feature extractor, whose batch norms then keep
            their statistics; 0 freezes it
          type: number
          minimum: 0
        offset_rate:
          description: >-
            with a `teacher`, the factor for the offsets of deformable convolutions, also in frozen features; by default 1
          type: number
          minimum: 0
      dependentRequired: {teacher: [crop_size], feature_rate: [teacher], offset_rate: [teacher]}

  finetuning:
    description: recipes for adversarial fine-tuning, against SUPs or against random stripes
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
            `{dataset, split}` for the history, evaluated clean and under the SUP with the largest epsilon, or under
            stripes
          $ref: "#/$defs/split_reference"
        start:
          description: the weights to fine-tune
          type: object
          additionalProperties: false
          required: [network, weights]
          properties:
            network: {description: its name in `networks`, $ref: "#/$defs/name"}
            weights: {description: name of its weights, $ref: "#/$defs/name"}
        sups:
          description: the SUPs to perturb batches with. Set one of this, `stripes` and `universal`
          type: object
          additionalProperties: false
          required: [sources, sizes, epsilons]
          properties:
            sources: {description: as in `sups.sources`, $ref: "#/$defs/names"}
            sizes: {description: as in `sups.sizes`, $ref: "#/$defs/tile_sizes"}
            epsilons: {description: as in `sups.epsilons`, $ref: "#/$defs/epsilons"}
            seeds: {description: as in `sups.seeds`, $ref: "#/$defs/seeds", default: [0]}
        stripes:
          description: >-
            perturb pairs with random plain stripes, which takes no SUP; `{}` for the defaults
          type: object
          additionalProperties: false
          properties:
            epsilons:
              description: changes of a pixel value; each perturbed pair gets one of them at random
              $ref: "#/$defs/epsilons"
              default: [0.01, 0.02, 0.03]
            fgsm:
              description: >-
                share of the perturbed pairs that get the fast gradient sign method, from a random start, instead of
                stripes
              $ref: "#/$defs/probability"
              default: 0.5
            original_share:
              description: >-
                share of the original weights in the result, below 1. More of them keep clean images better
              type: number
              minimum: 0
              exclusiveMaximum: 1
              default: 0.25
        universal:
          description: >-
            train against SUPs that learn with the network, on its own clean predictions, as `supcore defend` does
            without ground truth; `{}` for the defaults. It needs `crop_size`, and keeps the last weights
          type: object
          additionalProperties: false
          properties:
            epsilons:
              description: changes of a pixel value; each perturbed crop gets one of them at random
              $ref: "#/$defs/epsilons"
              default: [0.015, 0.02, 0.025]
            gray_share:
              description: share of the crops that lose their colors
              $ref: "#/$defs/probability"
              default: 0
            stripe_share:
              description: share of the perturbed crops that get stripes of free periods in place of a SUP; none if left out
              $ref: "#/$defs/probability"
            original_share:
              description: as for `stripes`; none if left out
              type: number
              minimum: 0
              exclusiveMaximum: 1
            ground_truth:
              description: whether ground truth replaces the predictions at the pixels that have it
              type: boolean
              default: true
        probability:
          description: >-
            probability that a whole batch is perturbed by one of the SUPs, by default 0.5; with `stripes`, that a pair
            is perturbed, by default 0.85; with `universal`, that a crop is, by default 0.5
          $ref: "#/$defs/probability"
        selection:
          description: >-
            which weights to keep: the `last`, or the `best`, with the lowest D1 under that SUP or under stripes. The
            default depends on the mode, as for `sups.selection`
          registry: selections
      oneOf:
        - required: [sups]
        - required: [stripes]
        - required: [universal]
      dependentRequired: {universal: [crop_size]}
      if: {required: [stripes]}
      then: {properties: {probability: {default: 0.85}}}
      else: {properties: {probability: {default: 0.5}}}

  studies:  # each study defines its keys in its module in supcore/studies/plans
    description: further experiments, each with a table `results/tables/<study>.csv`; `null` removes one
    type: object
    additionalProperties: false

$defs:
  count: {type: integer, minimum: 1}
  positive: {type: number, exclusiveMinimum: 0}
  share: {type: number, exclusiveMinimum: 0, maximum: 1}
  probability: {type: number, minimum: 0, maximum: 1}
  tile_sizes:
    type: array
    minItems: 1
    uniqueItems: true
    items:
      type: string
      pattern: '^(full|tile[1-9]\d{0,5}(x[1-9]\d{0,5})?)$'
      examples: [tile64, tile64x128, full]
  epsilons:
    type: array
    minItems: 1
    uniqueItems: true
    items: {type: number, minimum: 1.0e-10, maximum: 1}  # paths have room for ten decimals
  seeds: {type: array, minItems: 1, uniqueItems: true, items: {type: integer, minimum: 0}}
  name: {type: string, pattern: "^[A-Za-z0-9_-]+$"}
  path: {type: string, minLength: 1, pattern: '^[^\x00-\x1f]+$'}  # no control characters
  names:
    type: array
    minItems: 1
    uniqueItems: true
    items: {$ref: "#/$defs/name"}
  size: {type: array, minItems: 2, maxItems: 2, items: {$ref: "#/$defs/count"}}  # height, width
  split_reference:
    type: object
    additionalProperties: false
    required: [dataset, split]
    properties:
      dataset: {description: its name in `datasets`, $ref: "#/$defs/name"}
      split: {description: one of its `splits`, $ref: "#/$defs/name"}

  recipe:
    required: [datasets, batch]
    properties:
      datasets:
        description: list of `{dataset, split}` to train on
        type: array
        minItems: 1
        items: {$ref: "#/$defs/split_reference"}
      steps: {description: optimizer steps on random pairs. Set either this or `epochs`, $ref: "#/$defs/count"}
      epochs:
        description: shuffled passes over all pairs; the last partial batch is kept
        $ref: "#/$defs/count"
      batch: {description: pairs per step, over all processes, $ref: "#/$defs/count"}
      processes:
        description: >-
          processes that share a batch; with `device: cuda`, one per GPU. The result equals that of one process, up to
          rounding
        $ref: "#/$defs/count"
        default: 1
      optimizer:
        description: by default `adam`. The steps of `soap` take longer, but may suit a short training
        enum: [adam, soap]
      schedule:
        description: "`one_cycle` rises to `learning_rate` and falls again; `piecewise` uses `learning_rates` in turn"
        enum: [one_cycle, piecewise]
        default: one_cycle
      learning_rate: {description: peak of `one_cycle`, $ref: "#/$defs/positive"}
      learning_rates:
        description: values of `piecewise`
        type: array
        minItems: 1
        items: {$ref: "#/$defs/positive"}
      change_at:
        description: >-
          epochs (or steps, with `steps`) after which the next of the `learning_rates` begins; one value fewer
        type: array
        uniqueItems: true
        items: {$ref: "#/$defs/count"}
      image_size: {description: "`[height, width]` to resize to, before cropping", $ref: "#/$defs/size"}
      crop_size: {description: "`[height, width]` of a random crop", $ref: "#/$defs/size"}
      augmentation:
        description: random augmentation of the pairs
        type: object
        additionalProperties: false
        properties:
          vertical_flip: {description: probability of a vertical flip, $ref: "#/$defs/probability"}
          inverted_flip:
            description: "interpret `vertical_flip` as the paper's code does: 1 means never"
            type: boolean
          color:
            description: largest relative change of brightness, contrast and each channel, the same in both views
            $ref: "#/$defs/probability"
          view_color: {description: "the same, drawn separately for each view", $ref: "#/$defs/probability"}
          noise: {description: largest standard deviation of Gaussian noise, type: number, minimum: 0}
          input_diversity:
            description: probability that a batch is shrunk to 90-100 % and padded
            $ref: "#/$defs/probability"
          skip_last_offset:
            description: "never crop at the last row or column, as in the paper's fine-tuning"
            type: boolean
      deformable:
        description: turn 3×3 convolutions into deformable ones before the first step. The weights load as any others do
        type: object
        additionalProperties: false
        required: [layers]
        properties:
          layers:
            description: their names in `named_modules()`, in which `*` is any text
            type: array
            minItems: 1
            items: {type: string}
          offsets:
            description: "`learned` ones start at zero. `fixed` ones are half a cell for every input, which is a blur"
            enum: [learned, fixed]
            default: learned
      trainable:
        description: >-
          the layers whose weights learn, by their names in `named_modules()`, in which `*` is any text; by default all.
          The statistics of batch norms follow `freeze_batch_norm_from`
        type: array
        minItems: 1
        items: {type: string}
      max_target: {description: ignore ground truth from this disparity on, $ref: "#/$defs/positive"}
      zero_is_truth:
        description: treat a disparity of 0 as ground truth, as the paper's code does for Scene Flow, not as missing
        type: boolean
        default: false
      gradient_clip:
        description: largest norm of the gradient; `null` for no limit
        type: [number, "null"]
        exclusiveMinimum: 0
        default: 5.0
      freeze_batch_norm_from:
        description: epoch (or step) from which batch-norm statistics are frozen
        type: integer
        minimum: 0
      batch_norm_groups:
        description: >-
          number of equal parts of a batch with separate batch-norm statistics, as in the paper's code on that many
          GPUs; 1 for the whole batch, else a multiple of `processes`
        $ref: "#/$defs/count"
        default: 1
      checkpoint_every:
        description: steps between checkpoints and rows of the history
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
          how the files are organized on disk. `synthetic` pairs are rendered, `motorcycle` is the real pair in
          scikit-image, and `oak_d` has twelve pairs without ground truth from the package stereodemo
        registry: layouts
      root:
        description: >-
          folder of a data set on disk, which contains `training/`, `frames_finalpass/`, the dates of KITTI raw, …; may
          be a link. Without it, `eth3d`, `middeval3`, `middlebury2005` and `middlebury2006` are downloaded; for these, it
          may also name their archives
        $ref: "#/$defs/path"
      splits:
        description: >-
          under names of your choice. Synthetic: the number of pairs, or `{count, image_size, max_disparity}`. On disk:
          a slice such as `":160"`, or a list of frames such as `["000150_10"]` (in quotes), each once. A name
          that ends in a slash is a whole folder. Slices of KITTI
          2012 and 2015 refer to frame numbers (`"160:"`: 000160 and up, whatever is missing or excluded), others to
          positions in the list, in which `frame_2` comes before `frame_10`
        type: object
        minProperties: 1
        propertyNames: {$ref: "#/$defs/name"}
        additionalProperties:
          type: [integer, string, array, object]
      layout_options:  # names and types are those of the layout's function
        description: options of the layout, such as `occlusions`; `docs/reference/layouts.md` lists them
        type: object
        additionalProperties: {minItems: 1, if: {type: string}, then: {$ref: "#/$defs/path"}}
      exclude:
        description: >-
          text file of pairs to leave out before the split is taken. Each line is the path of a folder (such as a drive
          of KITTI raw) or a left image, relative to the root; `#` begins a comment. The log counts lines that match no
          pair
        $ref: "#/$defs/path"
      fit:
        description: >-
          how to bring pairs to `image_size`: `resize` (default, as published), or `crop` at the right and bottom edges,
          which keeps pixels and disparities unchanged
        enum: [resize, crop]
      value_range:
        description: >-
          `[low, high]`, the stored values of black and white in both views. Epsilon is a share of this range
        type: array
        items: {type: number}
        minItems: 2
        maxItems: 2
      cache:
        description: >-
          decode and resize each pair only once and store it in `results/cache`, from where it is read some 50 times
          faster. KITTI raw at 256 × 640 takes 47 GB
        type: boolean
        default: false
      sequence:
        description: >-
          `true` if the pairs are frames of one recording. They are no independent samples then, so tables give no
          interval over images, and no verdict rests on them
        type: boolean
      scene: {description: type of synthetic scene, registry: scenes}
      max_disparity:
        description: largest disparity of synthetic pairs in px; by default 0.18 of the width
        $ref: "#/$defs/positive"
      image_size:
        description: >-
          `[height, width]` at which SUPs are made and measured on these pairs; by default the common one. Synthetic
          pairs are rendered at this size, and resized to the common one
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
      count: {description: number of pairs, $ref: "#/$defs/count"}
      image_size: {description: as in the data set, $ref: "#/$defs/size"}
      max_disparity: {description: as in the data set, $ref: "#/$defs/positive"}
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
          name of the architecture, by default the network's own; `stereo_matching/NAME` for one of the package
          stereo-matching, and `package.module:ClassName` for your own network, see
          docs/how-to/own-network.md
        $ref: "#/$defs/architecture"
      options:
        description: options of the architecture, such as `base_channels`; by default those of the published network
        type: object
      files:
        description: >-
          files and folders that your network reads by compiled code or another program. If their contents change, its
          results are made again. What Python opens is noticed without this key
        type: array
        items: {type: string, minLength: 1}
      target_only:
        description: optimize no SUPs on this network, for example because it has no gradients
        type: boolean
        default: false
      key:
        description: if `weights` is a file with several state dicts, the entry to load, as with `--key`
        type: string
        minLength: 1
      prefix:
        description: if `weights` is a file, the prefix to add to every name in it; detected automatically by default
        type: string
      weights:
        description: >-
          as for `--weights`: a name from `supcore networks`, a file, or an address `hf://owner/name/file`. The network
          is then evaluated and attacked without any other entry. Omit the key for an ONNX file, or for code that loads
          its own weights. To use several weights, give a mapping with names of your choice instead; each entry needs
          one of `bundled`, `registry`, `hub`, `train`, `finetune` and `untrained`, and `null` removes an entry with
          everything that depends on it
        type: [object, string]
        pattern: '^[^\x00-\x1f]*$'
        minProperties: 1
        propertyNames: {$ref: "#/$defs/name"}
        additionalProperties:
          type: object
          additionalProperties: false
          properties:
            bundled: {description: path of a weights file, $ref: "#/$defs/path"}
            key:
              description: entry of a `bundled` PyTorch file with the state dict, if it has several
              type: string
              minLength: 1
            prefix:
              description: >-
                prefix to add to every name in a `bundled` file, such as `net.` for a module stored as `self.net`; found
                automatically by default
              type: string
            registry: {description: a name in `weights.yaml`, type: string, minLength: 1}
            hub: {description: "a repository on the Hugging Face Hub, `owner/name`", type: string}
            file: {description: path of the weights file in the `hub` repository, type: string}
            revision:
              description: branch, tag or commit of the `hub` repository, by default `main`; only a commit never changes
              type: string
            train: {description: a recipe in `training`, $ref: "#/$defs/name"}
            finetune: {description: a recipe in `finetuning`, $ref: "#/$defs/name"}
            seed:
              description: of the training. Weights with the same one get the same batches; by default all have their own
              type: integer
              minimum: 0
            untrained:
              description: >-
                load no file. With `true`, the initial weights are used, even if they are random. With `false`, the
                network must have no parameters or load them itself
              type: boolean
            options: {description: further options of the network for these weights, type: object}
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
