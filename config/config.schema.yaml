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
      `as_published` reproduces the behavior of the paper's code, including its known mistakes. `corrected` fixes these
      mistakes. The mode affects the network options of some pretrained weights (see `corrected` in `weights.yaml`), how
      FlyingThings3D ground truth is read (layout option `saturated`), and which step of a SUP optimization or
      fine-tuning is kept by default (see `sups.selection`). The mode is recorded with every result.
    enum: [as_published, corrected]
  benchmark:
    description: >-
      Name and version of the benchmark for which a leaderboard is written. Only leaderboards with the same value can be
      merged. With `supcore benchmark 4`, the networks are tested with the protocol of `supcore benchmark`. With the
      name of an earlier protocol, finished results are reused, but no network is tested. With any other value, or
      without this key, the leaderboard is derived from the transfer table.
    type: string
  benchmark_effort:
    description: >-
      With `benchmark: supcore benchmark 4`, the factor that scales the budget of the benchmark's attacks, like
      `supcore benchmark --effort`. The default is 1.
    $ref: "#/$defs/positive"
    maximum: 1000
  seed:
    description: >-
      Base random seed of the run. The same configuration and seed produce byte-identical results, provided that the CPU
      type, the package versions and the compute kernels are the same. On a GPU, identical results also require
      `deterministic: true`.
    type: integer
    minimum: 0
    default: 0
  device:
    description: >-
      Device on which networks run. With `cuda`, each job that runs a network uses one GPU, except that a training run
      uses one GPU for each of its `processes`.
    enum: [cpu, cuda]
    default: cpu
  threads:
    description: >-
      Number of CPU threads for each job that runs a network. Jobs use this number even if `--cores` is lower, because
      the thread count affects rounding in the results. Set `--cores` to at least this value.
    type: integer
    minimum: 1
    default: 1
  workers:
    description: >-
      Number of background threads that decode images ahead of time during SUP optimization, training and evaluation.
      With 0, no background threads are used.
    type: integer
    minimum: 0
    default: 0
  scenes:
    description: >-
      Which example figures to draw. An example consists of two figures, which show the stereo pairs with the median and
      the largest D1 under a SUP. `all` (the default) draws an example for each dataset and SUP source, except for fixed
      patterns and sources from a stored run. `featured` draws only the example for the overview page, `index.html`.
    enum: [all, featured]
  despite_doubts:
    description: >-
      If `true`, a failed plausibility check of the stereo pairs, the ground truth or a network's output produces a
      warning instead of stopping the run. The warning is repeated below the Markdown tables.
    type: boolean
    default: false
  keep_in_memory:
    description: >-
      If `true`, jobs that optimize a SUP or train a network decode each image once and then keep it in memory. Use this
      for small datasets.
    type: boolean
    default: false
  precision:
    description: >-
      Floating-point precision of convolutions. With `bfloat16`, the built-in networks still compute their final
      disparities in float32. Your own module runs entirely under autocast, and only its output is converted to float32.
      For the demo's networks, `bfloat16` changes the predicted disparities by about 0.01 px on average, compared with
      `float32`. `auto` uses bfloat16 for training and SUP optimization where it is expected to be faster than float32
      (see `docs/how-to/machines.md`), and always uses float32 for evaluation.
    enum: [float32, bfloat16, auto]
    default: float32
  deterministic:
    description: >-
      If `true`, repeated runs on a GPU produce byte-identical results, but can be several times slower than with
      `false`. This requires that all operations of the network are deterministic in PyTorch. PSMNet and DeepPruner meet
      this requirement and AANet does not. Deformable convolutions meet it only if the library's kernels were compiled
      with `nvcc`. The key is not needed on a CPU.
    type: boolean
    default: false
  image_size:
    description: >-
      `[height, width]` in pixels to which images are resized for SUP optimization and evaluation, unless a dataset sets
      its own `image_size` or `fit: crop`. Images are resized with a Lanczos filter. Ground truth is resized with
      nearest-neighbor interpolation, and its disparities are scaled by the ratio of the widths. The paper uses `[256,
      640]`.
    $ref: "#/$defs/size"
  weights_registry:
    description: Path of the weights registry, the file that lists the pretrained weights and their download sources.
    $ref: "#/$defs/path"
    default: config/weights.yaml
  downloads:
    description: >-
      Folder for downloaded files. Pretrained weights are not downloaded if this folder already contains a copy, which
      can be in a subfolder or behind a symbolic link. If the weights registry lists the file's hash and size, the copy
      can have any file name. The cache of the library, `~/.cache/supcore`, is searched for weights, too.
    $ref: "#/$defs/path"
    default: downloads
  published:
    description: >-
      Folder that contains the numbers published in the paper, with which the results are compared.
    $ref: "#/$defs/path"
    default: resources/published
  names:
    description: >-
      Display names of networks, SUP sources and datasets in Markdown and LaTeX tables, figures and HTML pages, such as
      `{my_network: Ours}`. Set an entry to `null` to remove a display name.
    type: object
    additionalProperties: {type: string, minLength: 1}
  experiment:
    description: >-
      Name of an experiment in `config/experiments.yaml`. The experiment's configuration files are loaded first, and
      your own settings override them. The results are written to `results/experiments/NAME`.
    type: string
  pathvars:
    description: Output folders. Set different folders for two configurations to keep their files separate.
    type: object
    additionalProperties: false
    properties:
      results:
        description: Folder for results. The default is `results`.
        $ref: "#/$defs/path"
      shared:
        description: >-
          Folder for prepared data, weights, SUPs and the cached metrics of each network under each perturbation. The
          default is the results folder. Configurations that compute the same files can share this folder, even if they
          run on different machines.
        $ref: "#/$defs/path"
      logs:
        description: Folder for job logs. The default is `logs`.
        $ref: "#/$defs/path"
      benchmarks:
        description: Folder for the run times of jobs. The default is `benchmarks`.
        $ref: "#/$defs/path"

  datasets:
    description: >-
      Datasets of stereo pairs, under names that you choose. Set an entry to `null` to remove the dataset and everything
      that depends on it.
    type: object
    minProperties: 1
    propertyNames: {$ref: "#/$defs/name"}
    additionalProperties: {$ref: "#/$defs/dataset"}

  networks:
    description: >-
      Stereo networks and their weights, under names that you choose. Set an entry to `null` to remove the network and
      everything that depends on it.
    type: object
    minProperties: 1
    propertyNames: {$ref: "#/$defs/name"}
    additionalProperties: {$ref: "#/$defs/network"}

  sups:
    description: >-
      Which SUPs to compute, and how to optimize them. Without this section, the run computes only the studies, or the
      clean errors if it has no study.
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
          `{dataset, split}` on which each SUP is validated during its optimization. The errors are written to the SUP's
          `history.csv`. These pairs also select the final SUP if `step_rule` is `multistart` or
          `selection` is `best`.
        $ref: "#/$defs/split_reference"
      weights:
        description: >-
          Names of the weights to attack, in order of preference. For each network, the first name that the network
          defines is used. This key is required only if a network has several sets of weights.
        $ref: "#/$defs/names"
      sources:
        description: >-
          SUP sources, under names that you choose. A source specifies the networks on which its SUPs are optimized. The
          name `each_network` expands to one source per network. A name that starts with `each_network` expands in the
          same way, so `each_network_stripes` produces `psmnet_stripes` and so on. The expansion skips `target_only`
          networks unless the source sets `stripes`. Set an entry to `null` to remove the source.
        type: object
        default: {each_network: {}}
        propertyNames: {$ref: "#/$defs/name"}
        additionalProperties:
          type: object
          additionalProperties: false
          properties:
            network:
              description: >-
                Name of the network to attack. The default is the network that has the same name as the source.
              $ref: "#/$defs/name"
            networks:
              description: >-
                Names of several networks to attack jointly. Each optimization step averages the updates computed for
                these networks, so the cost grows with the number of networks.
              $ref: "#/$defs/names"
            released:
              description: >-
                Name of a collection of existing SUPs under `perturbations` in the weights registry, such as `authors`.
                These SUPs are used instead of optimizing new ones. The collection must contain the requested `sizes`
                and `epsilons`.
              $ref: "#/$defs/name"
            stripes:
              description: >-
                Search for the strongest stripe pattern instead of optimizing with gradients. The value is the
                approximate number of forward passes for the search, such as 400. The value `quick` instead selects
                a short search among plain stripes, both slanted and horizontal. The value
                `scene` selects a search of at most 300 forward passes for stripes whose disparity follows the scene.
                `wide` extends that search, to at most 470 forward passes, with broad stripes that match far from the
                scene; use it for defended networks. The stripes of both have the size `full`, and are evaluated only on
                images of that size. All searches work on any network, including `target_only` networks.
              type: [integer, string]
              minimum: 1
              pattern: ^(quick|scene|wide)$
            pattern:
              description: >-
                Use a fixed pattern of plain stripes as a control. This requires neither a network nor training pairs,
                and the only other keys that the source accepts are `sizes` and `epsilons`. For horizontal stripes,
                which have opposite signs in the two views, specify `period` and optionally `offset`, as in `{period: 8,
                offset: 0}`. For slanted stripes, specify `rows`, `columns`, `shift` and `phase`.
              type: object
              additionalProperties: false
              properties:
                period:
                  description: >-
                    Vertical period of horizontal stripes, in pixels. If the tile height is not a multiple of this
                    period, the nearest period that fits is used.
                  type: number
                  minimum: 2
                offset:
                  description: Number of pixels by which horizontal stripes are shifted upward. The default is 0.
                  type: integer
                  minimum: 0
                rows:
                  description: >-
                    Number of periods of slanted stripes along the height of a tile. A negative value reverses the
                    slant.
                  type: integer
                columns:
                  description: Number of periods of slanted stripes along the width of a tile.
                  type: integer
                  minimum: 1
                shift:
                  description: >-
                    Leftward shift of the slanted stripes in the right view, as a fraction of the horizontal period.
                  type: number
                phase:
                  description: Phase of the slanted stripes in the left view, as a fraction of the period.
                  type: number
            target:
              description: >-
                Optimize targeted SUPs, which move the prediction toward a target disparity instead of away from the
                clean prediction. Specify either `shift` or `scale`, as in `{shift: 5}` or `{scale: 0.5}`.
              type: object
              additionalProperties: false
              minProperties: 1
              maxProperties: 1
              properties:
                shift:
                  description: >-
                    The target disparity is the clean prediction plus this number of pixels, which must not be 0. A
                    positive value, such as 5, makes the scene appear nearer. A negative value makes it appear farther
                    away.
                  type: number
                  not: {const: 0}
                scale:
                  description: >-
                    The target disparity is the clean prediction multiplied by this positive factor, which must not be
                    1.
                  type: number
                  exclusiveMinimum: 0
                  not: {const: 1}
            transfer:
              description: >-
                If `true` (the default), the SUPs of this source are evaluated on all networks. If `false`, they are
                evaluated only on the networks on which they were optimized.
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
        description: >-
          List of tile sizes. `tile64` is a tile of 64 × 64 pixels, `tile32x64` is 32 pixels high and 64 pixels wide,
          and `full` covers the whole image. Tiles that extend beyond the right or bottom edge of an image are cropped.
          `tall64` is 64 pixels wide and as tall as the training images, and is evaluated only on images of that size.
        $ref: "#/$defs/tile_sizes"
      epsilons:
        description: >-
          List of perturbation bounds. An epsilon is the largest allowed change of a pixel value, for images in [0, 1].
          One SUP is computed for every combination of epsilon, source, size and seed. Tables report the bound in the
          column `epsilon`.
        $ref: "#/$defs/epsilons"
      seeds:
        description: List of random seeds for the optimization. A separate SUP is computed for each seed.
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
          `[height, width]` in pixels of the random crops on which SUPs are optimized or stripes are searched. Crops
          take less time than whole pairs. A crop is enlarged if it is smaller than the tile, and reduced if it is
          larger than the images. Whole pairs are used if the key is omitted or `null`, or if an attacked network has a
          fixed input size.
        type: [array, "null"]
        minItems: 2
        maxItems: 2
        items: {$ref: "#/$defs/side"}
      step_rule:
        description: >-
          Optimizer that updates the SUP. `multistart` optimizes several initializations, and keeps the SUP that is
          strongest on the validation pairs. These must not be reported pairs. `spectral` takes a few dozen steps
          from a single initialization, and can end with a far weaker SUP. `two_stage` is the
          optimizer of `supcore benchmark`. It is designed for 40 steps on a tile as tall as the images. `clip` is the
          paper's optimizer. `sign`, `clipped_sign` and `normalized` are simpler optimizers for short runs. The default
          is `clip` if a step size such as `alpha` is set, and `multistart` otherwise. If your overlay adds a step size to
          a configuration that sets `spectral`, also set this key to an optimizer that uses a step size. See
          `docs/explanation/method.md` for details.
        registry: step rules
      alpha:
        description: >-
          Step size, for images in [0, 1]. `spectral`, `two_stage` and `multistart` do not use a step size. The default
          for `clip` is 1e-4, or 0.2 times epsilon in an overlay on `config.yaml`, `real.yaml`, `released.yaml` or
          `paper_psmnet.yaml`. At epsilon 0.02, the paper uses 5e-5 for its PSMNet variants with deformable
          convolutions, and 1e-4 otherwise. Do not set both `alpha` and `alpha_of_epsilon`.
        $ref: "#/$defs/positive"
      alpha_of_epsilon:
        description: >-
          Step size as a fraction of epsilon, in (0, 1]. If no step size is set, `sign`, `clipped_sign` and `normalized`
          use a fraction of 0.2.
        $ref: "#/$defs/share"
      epsilon_alpha:
        description: >-
          Overrides the step size for individual epsilons, such as `{0.005: 0.00005, 0.002: 0.00004}`.
        type: object
        propertyNames: {type: number, exclusiveMinimum: 0, maximum: 1}
        additionalProperties: {$ref: "#/$defs/positive"}
      network_alpha:
        description: >-
          Overrides the step size for individual attacked networks, by network name. It takes precedence over
          `epsilon_alpha`. A source that attacks several networks uses the entry of its first network.
        type: object
        additionalProperties: {$ref: "#/$defs/positive"}
      momentum:
        description: >-
          Momentum of the optimizer, in [0, 1). The default is 0.95 for `spectral`, `two_stage` and `multistart`. For
          the other optimizers, the default is 0, as in the paper.
        type: number
        minimum: 0
        exclusiveMaximum: 1
      batch:
        description: Number of stereo pairs per optimization step.
        $ref: "#/$defs/batch"
        default: 2
      steps:
        description: >-
          Number of optimization steps. `null` means one pass over the training pairs. With `multistart`, this is the
          total over all starts, and `null` means 144 steps, after which an untargeted attack is continued until its error
          exceeds 50 % or has stopped growing. The ranking gives no rank to an error below 50 % that comes only from a
          fixed number of steps.
        type: [integer, "null"]
        minimum: 1
        maximum: 10000000
        default: null
      further_steps:
        description: >-
          If this key is set, only the SUPs for the first entry of `epsilons` are initialized with zeros. The SUPs for
          the other epsilons are initialized from those finished SUPs, and are then optimized for this number of steps.
          If the key is omitted, or an overlay sets it to `null`, all SUPs are initialized with zeros.
        type: [integer, "null"]
        minimum: 1
        maximum: 10000000
      store_clean:
        description: >-
          If `true`, the clean predictions for the training pairs are computed once per network and stored, instead of
          being recomputed in every step. This saves up to a third of the computation if each pair is used several
          times, whether for one SUP or for several SUPs of the same network. It requires 4 bytes of disk space per
          pixel and pair. The key has no effect if `crop_size` is set.
        type: boolean
        default: false
      checkpoint_every:
        description: >-
          Interval, in steps, at which a checkpoint is saved, the SUP is validated, and a row is added to `history.csv`.
          `multistart` counts the steps of one start within a round, and always validates at the end of these steps.
        $ref: "#/$defs/count"
        default: 500
      selection:
        description: >-
          Which SUP of an optimization to keep. `last` keeps the SUP of the final step. `best` keeps the checkpoint with
          the highest D1 against the ground truth of the validation pairs. If the source sets a `target`, `best` instead
          maximizes the percentage of pixels within 3 px of the target disparity. In mode `as_published`, the default is
          `best`, as in the paper's code, which validates on the same frames that it reports results on. In mode
          `corrected`, the default is `last`. `multistart` always keeps the best checkpoint, and uses the clean
          prediction as the reference if the validation pairs have no ground truth.
        registry: selections
      second_start:
        description: >-
          Identifies finished SUPs that version 0.13.0 or earlier optimized with a second initialization from plain
          stripes, so that a run reuses them. A job that would have to optimize such a SUP is refused. For new SUPs, use
          `step_rule: multistart`.
        type: boolean
      snapshots:
        description: >-
          List of steps after which a copy of the tiles is saved, for the study `sampling_efficiency`. If the
          optimization ends before a listed step, the tiles of the final step are saved instead, and a warning is
          printed.
        type: array
        uniqueItems: true
        items: {$ref: "#/$defs/count"}
    not: {required: [alpha, alpha_of_epsilon]}

  evaluation:
    description: Which networks are evaluated, on which stereo pairs, and under which SUPs.
    type: object
    additionalProperties: false
    required: [datasets]
    properties:
      batch:
        description: Number of stereo pairs per forward pass.
        $ref: "#/$defs/batch"
        default: 1
      metrics:
        description: >-
          Metrics to report in addition to D1 and EPE. For example, `bad1` is the percentage of pixels whose disparity
          error exceeds 1 px.
        type: array
        uniqueItems: true
        items: {registry: metrics}
        default: []
      paired_seeds:
        description: >-
          If `true`, a network whose weights entry sets a training `seed` is evaluated only under the noise and the
          transferred SUPs whose seed is the same number. White-box SUPs, published SUPs and fixed patterns are applied
          regardless of their seed.
        type: boolean
      held_out:
        description: >-
          If `true`, the transfer table does not evaluate the SUPs of a source on that source's `training` split. The
          same split can then be used to optimize the SUPs of one source and to evaluate those of other sources.
        type: boolean
      datasets:
        description: >-
          Datasets to evaluate on, by their names in `datasets`. Set an entry to `null` to remove the dataset from the
          evaluation.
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
              description: Names of the weights to evaluate, in order of preference, as in `sups.weights`.
              $ref: "#/$defs/names"
            networks:
              description: Networks to evaluate on this dataset. The default is all networks.
              $ref: "#/$defs/names"
            sources:
              description: Sources whose SUPs are applied to this dataset. The default is all sources.
              $ref: "#/$defs/names"
            metrics:
              description: Additional metrics for this dataset only, such as the metric of its official benchmark.
              type: array
              uniqueItems: true
              items: {registry: metrics}
            transfer:
              description: >-
                If `false`, each network is evaluated only under noise and under its white-box SUPs, which are the SUPs
                that were optimized on that network.
              type: boolean
            own_sups_only:
              description: >-
                Networks that are evaluated only under noise and under their white-box SUPs. This is `transfer: false`
                for individual networks.
              $ref: "#/$defs/names"
            epsilons:
              description: Only SUPs and noise with these epsilons are applied. The default is all epsilons.
              $ref: "#/$defs/epsilons"
            network_sources:
              description: >-
                Restricts `sources` further for individual networks. For example, `{psmnet: [aanet]}` applies the SUPs
                of the source `aanet` to the network `psmnet`, but not the SUPs of other sources.
              type: object
              additionalProperties: {$ref: "#/$defs/names"}
            network_epsilons:
              description: >-
                Restricts `epsilons` further for individual networks, such as `{psmnet: [0.02]}`.
              type: object
              additionalProperties: {$ref: "#/$defs/epsilons"}
            seeds:
              description: Only SUPs and noise with these seeds are applied. The default is all seeds.
              $ref: "#/$defs/seeds"
            studies_only:
              description: >-
                If `true`, the dataset is left out of the transfer table, and is used only by the studies that list it.
              type: boolean
              default: false

  training:
    description: >-
      Recipes for training networks, under names that you choose. A recipe trains on ground truth or on the predictions
      of a teacher network, either from scratch or from existing weights.
    type: object
    propertyNames: {$ref: "#/$defs/name"}
    additionalProperties:
      type: object
      $ref: "#/$defs/recipe"
      unevaluatedProperties: false
      required: [validation]
      properties:
        validation:
          description: >-
            List of `{dataset, split}` on which the trained network is evaluated. The errors are written to the metadata
            file of the weights.
          type: array
          minItems: 1
          items: {$ref: "#/$defs/split_reference"}
        start:
          description: >-
            Weights that initialize the network, such as Scene Flow weights when training for KITTI. They must belong to
            the same architecture.
          type: object
          additionalProperties: false
          required: [weights]
          properties:
            network:
              description: >-
                Name in `networks` of the network that provides the initial weights. The default is the network being
                trained.
              $ref: "#/$defs/name"
            weights:
              description: Name of the initial weights in that network's `weights`.
              $ref: "#/$defs/name"
        teacher:
          description: >-
            Teacher network for distillation. Its predictions are used as labels for the pairs without ground truth, at
            the pixels that pass a left-right consistency check. The labels are computed once and shared by all networks
            distilled from this teacher. Distillation is designed for short training runs. Its random crops differ from
            those of ordinary training. For PSMNet, DeepPruner and AANet, the weight initialization and the loss differ
            as well. This key requires `crop_size`.
          type: object
          additionalProperties: false
          required: [network, weights]
          properties:
            network:
              description: Name of the teacher in `networks`.
              $ref: "#/$defs/name"
            weights:
              description: Name of the teacher's weights.
              $ref: "#/$defs/name"
            pairs:
              description: >-
                Maximum number of pairs that the teacher labels. They are chosen at even intervals among the pairs
                without ground truth. The other pairs without ground truth are not used for training.
              $ref: "#/$defs/count"
              default: 400
        features:
          description: >-
            Initialize only the feature extractor from another network. This key cannot be combined with `start`. Both
            networks must use PSMNet's feature extractor, as PSMNet, DeepPruner and their deformable variants do.
            Deformable convolutions that the other network lacks start with zero offsets.
          type: object
          additionalProperties: false
          required: [network, weights]
          properties:
            network:
              description: Name in `networks` of the network that provides the feature extractor.
              $ref: "#/$defs/name"
            weights:
              description: Name of that network's weights.
              $ref: "#/$defs/name"
        feature_rate:
          description: >-
            Learning-rate multiplier for a feature extractor of the kind that PSMNet and DeepPruner use. A value of 0
            freezes the feature extractor. If this key is set, the batch-norm statistics of the feature extractor are
            not updated. This key requires `teacher`.
          type: number
          minimum: 0
        offset_rate:
          description: >-
            Learning-rate multiplier for the layers that predict the offsets of deformable convolutions. These layers
            are trained even inside a feature extractor that `feature_rate: 0` freezes. The default is 1. This key
            requires `teacher`.
          type: number
          minimum: 0
      dependentRequired: {teacher: [crop_size], feature_rate: [teacher], offset_rate: [teacher]}

  finetuning:
    description: Recipes for adversarial fine-tuning against SUPs, under names that you choose.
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
            `{dataset, split}` on which the errors in the training history are measured. The history lists the errors
            against the ground truth on clean pairs. A recipe with `sups` adds the errors under the SUP with the largest
            epsilon.
          $ref: "#/$defs/split_reference"
        start:
          description: Weights to fine-tune.
          type: object
          additionalProperties: false
          required: [network, weights]
          properties:
            network:
              description: Name of the original network in `networks`.
              $ref: "#/$defs/name"
            weights:
              description: Name of the original network's weights.
              $ref: "#/$defs/name"
        teacher:
          description: >-
            Network whose clean predictions label the pairs without ground truth, as in a training recipe. To adapt the
            guard's fallback to a network, fine-tune the fallback with that network as its teacher.
          type: object
          additionalProperties: false
          required: [network, weights]
          properties:
            network:
              description: Name of the teacher in `networks`.
              $ref: "#/$defs/name"
            weights:
              description: Name of the teacher's weights.
              $ref: "#/$defs/name"
            pairs:
              description: >-
                Maximum number of pairs that the teacher labels. They are chosen at even intervals among the pairs
                without ground truth. The other pairs without ground truth are not used for training.
              $ref: "#/$defs/count"
              default: 400
        sups:
          description: >-
            Fine-tune on batches that are perturbed with fixed, previously optimized SUPs. Set either `sups` or
            `alternating`.
          type: object
          additionalProperties: false
          required: [sources, sizes, epsilons]
          properties:
            sources:
              description: Names of the sources, from the top-level `sups.sources`, whose SUPs are used.
              $ref: "#/$defs/names"
            sizes:
              description: Tile sizes of the SUPs to use, in the format of the top-level `sups.sizes`.
              $ref: "#/$defs/tile_sizes"
            epsilons:
              description: Epsilons of the SUPs to use.
              $ref: "#/$defs/epsilons"
            seeds:
              description: Seeds of the SUPs to use.
              $ref: "#/$defs/seeds"
              default: [0]
        alternating:
          description: >-
            Alternate between attacks on the current weights and training against all attacks so far, as `supcore
            defend` does. No ground truth is needed: where it is missing, the labels are the original network's clean
            predictions that pass a left-right consistency check. At most 400 of the training pairs are used, and each
            batch is drawn at random, even with `epochs`. This method requires `crop_size`, and ignores
            `augmentation.vertical_flip` and `augmentation.input_diversity`. Use `{}` for the default settings.
            `config/overlays/compare/defense_kitti.yaml` contains complete recipes with the defaults of the command.
          type: object
          additionalProperties: false
          properties:
            epsilons:
              description: >-
                Perturbation bounds, for images in [0, 1]. One of them is drawn at random for each perturbed crop. The
                default is that of `supcore defend`.
              $ref: "#/$defs/epsilons"
            attacks:
              description: Number of pauses in which the network is attacked. The default grows with the number of steps.
              type: integer
              minimum: 0
            original_share:
              description: >-
                The final weights are a weighted average of the fine-tuned and the original weights. This is the
                fraction of the original weights, in [0, 1). Higher values preserve more accuracy on clean images. The
                default is 0.
              type: number
              minimum: 0
              exclusiveMaximum: 1
            ground_truth:
              description: >-
                If `true`, the default, ground truth is used as the label wherever it is available, instead of the
                network's prediction.
              type: boolean
        probability:
          description: >-
            Probability of applying a perturbation. With `sups`, it applies to a whole batch, and the default is 0.5.
            With `alternating`, it applies to each crop, and the default is that of `supcore defend`.
          $ref: "#/$defs/probability"
        selection:
          description: >-
            Which weights to keep. `last` keeps the weights of the final step. `best` keeps the checkpoint with the
            lowest D1 on the perturbed validation pairs. The default is `best` in mode `as_published` and `last` in mode
            `corrected`. With `alternating`, the weights of the final step are always kept.
          registry: selections
      oneOf:
        - required: [sups]
        - required: [alternating]
      dependentRequired: {alternating: [crop_size]}
      if: {required: [sups]}
      then: {properties: {probability: {default: 0.5}}}

  studies:  # each study defines its keys in its module in supcore/studies
    description: >-
      Additional experiments. Each study writes a table `results/tables/<study>.csv`. Set an entry to `null` to remove
      the study.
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
        description: Number of optimizer steps. Each step draws its pairs at random. Set either `steps` or `epochs`.
        $ref: "#/$defs/count"
      epochs:
        description: >-
          Number of passes over all pairs, in shuffled order. The last batch of a pass is used even if it is incomplete.
        $ref: "#/$defs/count"
      batch:
        description: Number of stereo pairs per step, in total over all processes.
        $ref: "#/$defs/batch"
      processes:
        description: >-
          Number of processes among which each batch is divided. With `device: cuda`, each process uses one GPU. The
          result equals that of a single process up to rounding, except for networks that draw random numbers, such as
          DeepPruner.
        $ref: "#/$defs/count"
        default: 1
      optimizer:
        description: >-
          Optimizer for the network's weights. The default is `adam`. `soap` (Vyas et al., 2024) takes longer per step,
          and is intended for training runs of a few hundred steps.
        enum: [adam, soap]
      schedule:
        description: >-
          Learning-rate schedule. `one_cycle` increases the rate to `learning_rate` and then decreases it. `piecewise`
          uses the constant rates in `learning_rates` one after another.
        enum: [one_cycle, piecewise]
        default: one_cycle
      learning_rate:
        description: Peak learning rate. It is required for the `one_cycle` schedule.
        $ref: "#/$defs/positive"
      learning_rates:
        description: List of successive learning rates. It is required for the `piecewise` schedule.
        type: array
        minItems: 1
        items: {$ref: "#/$defs/positive"}
      change_at:
        description: >-
          Epochs after which the `piecewise` schedule switches to the next learning rate, in increasing order. If the
          recipe sets `steps`, the values are steps instead of epochs. The list must have one entry fewer than
          `learning_rates`.
        type: array
        uniqueItems: true
        items: {$ref: "#/$defs/count"}
      image_size:
        description: >-
          `[height, width]` in pixels to which the training pairs are resized before cropping. If the key is omitted,
          they are not resized.
        $ref: "#/$defs/size"
      crop_size:
        description: >-
          `[height, width]` in pixels of the random training crops. If the key is omitted, whole pairs are used.
        $ref: "#/$defs/size"
      augmentation:
        description: Random augmentation of the training pairs.
        type: object
        additionalProperties: false
        properties:
          vertical_flip:
            description: Probability of flipping a pair upside down. The default is 0.5.
            $ref: "#/$defs/probability"
          inverted_flip:
            description: >-
              If `true`, `vertical_flip` is the probability of not flipping, as in the paper's code. A `vertical_flip`
              of 1 then disables flipping.
            type: boolean
          color:
            description: >-
              Largest relative change of brightness and contrast, in [0, 1]. Each color channel is also scaled, by up to
              half of this amount. Both views receive the same change. The default is 0.3.
            $ref: "#/$defs/probability"
          view_color:
            description: Like `color`, but the change is drawn separately for each view. The default is 0.03.
            $ref: "#/$defs/probability"
          noise:
            description: Largest standard deviation of added Gaussian noise, for images in [0, 1]. The default is 0.
            type: number
            minimum: 0
          input_diversity:
            description: >-
              Probability that a batch is shrunk to between 90 and 100 % of its height and width, and then padded back
              to its original size. The default is 0.
            $ref: "#/$defs/probability"
          skip_last_offset:
            description: >-
              If `true`, crops never include the last row or column of an image, as in the paper's fine-tuning code.
              This does not hold for a crop as large as the image, or for recipes with `teacher` or `alternating`.
            type: boolean
      deformable:
        description: >-
          Convert 3×3 convolutions into deformable convolutions before training starts. The resulting weights can be
          loaded like any other weights.
        type: object
        additionalProperties: false
        required: [layers]
        properties:
          layers:
            description: >-
              Names of the convolutions to convert, as listed by `named_modules()`. The wildcard `*` matches any text.
            type: array
            minItems: 1
            items: {type: string}
          offsets:
            description: >-
              `learned` offsets are predicted from the input and are initially zero. `fixed` offsets are always half a
              feature-map cell along both axes, which blurs the features.
            enum: [learned, fixed]
            default: learned
      trainable:
        description: >-
          Names of the layers to train, as listed by `named_modules()`. The wildcard `*` matches any text. The weights
          of all other layers are frozen. The default is to train all layers. Batch-norm statistics are controlled
          separately, by `freeze_batch_norm_from`.
        type: array
        minItems: 1
        items: {type: string}
      max_target:
        description: Ground-truth disparities of at least this value, in pixels, are ignored during training.
        $ref: "#/$defs/positive"
      zero_is_truth:
        description: >-
          If `true`, a disparity of 0 is treated as valid ground truth, as the paper's code does for Scene Flow.
          Otherwise, 0 marks missing ground truth. Recipes with `teacher` or `alternating` always treat 0 as missing.
        type: boolean
        default: false
      gradient_clip:
        description: Maximum norm of the gradient. `null` disables gradient clipping.
        type: [number, "null"]
        exclusiveMinimum: 0
        default: 5.0
      freeze_batch_norm_from:
        description: >-
          Epoch, counted from 0, from which batch-norm statistics are no longer updated. If the recipe sets `steps`, the
          value is a step instead of an epoch. If the key is omitted, the statistics are updated throughout.
        type: integer
        minimum: 0
      batch_norm_groups:
        description: >-
          Number of equal parts of a batch for which batch-norm statistics are computed separately. This reproduces
          running the paper's code on that many GPUs. With 1, the statistics cover the whole batch. Any other value must
          be a multiple of `processes`.
        $ref: "#/$defs/count"
        default: 1
      checkpoint_every:
        description: Interval, in steps, at which a checkpoint is saved and a row is added to the training history.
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
          How the dataset's files are named and arranged on disk. Three layouts provide their own pairs: `synthetic`
          renders pairs, `motorcycle` is the real pair included in scikit-image, and `oak_d` provides twelve pairs
          without ground truth from the package stereodemo. The import path of your own layout is also accepted.
        registry: layouts
      root:
        description: >-
          Root folder of a dataset on disk, or a symbolic link to it. Depending on the layout, this is the folder that
          contains `training/`, `frames_finalpass/` or the date folders of KITTI raw, for example. For `eth3d`,
          `middeval3`, `middlebury2005` and `middlebury2006`, the dataset is downloaded if `root` is omitted, and `root`
          can also point to the dataset's archives.
        $ref: "#/$defs/path"
      splits:
        description: >-
          Subsets of the dataset, under names that you choose. For a synthetic dataset, a split is a number of pairs or
          `{count, image_size, max_disparity}`. For a dataset on disk, a split is a slice such as `":160"` or a list of
          distinct, quoted frame names such as `["000150_10"]`. A list entry that ends in a slash selects all pairs in
          that folder. For KITTI 2012 and 2015, slices refer to frame numbers, so `"160:"` selects frame 000160 and all
          later frames even if some frames are missing or excluded. For other datasets, slices refer to positions in the
          sorted list of pairs, in which `frame_2` comes before `frame_10`. Pairs that are listed in a table keep the
          table's order.
        type: object
        minProperties: 1
        propertyNames: {$ref: "#/$defs/name"}
        additionalProperties:
          type: [integer, string, array, object]
      layout_options:  # names and types are those of the layout's function
        description: Options of the layout, such as `occlusions`. They are listed in `docs/reference/layouts.md`.
        type: object
        additionalProperties: {minItems: 1, if: {type: string}, then: {$ref: "#/$defs/path"}}
      exclude:
        description: >-
          Path of a text file that lists pairs to exclude before the splits are selected. Each line is the path of a
          left image or of a folder, such as a KITTI raw drive, relative to `root`. `#` starts a comment. A line that
          matches no pair is an error, or only a warning if the dataset on disk is known to be incomplete.
        $ref: "#/$defs/path"
      fit:
        description: >-
          How pairs are brought to `image_size`. `resize` (the default) rescales them, as in the paper. `crop` removes
          columns on the right and rows at the bottom, which leaves the remaining pixels and disparities unchanged.
        enum: [resize, crop]
      value_range:
        description: >-
          `[low, high]`, the stored pixel values that represent black and white in both views. Epsilon is a fraction of
          this range.
        type: array
        items: {type: number}
        minItems: 2
        maxItems: 2
      cache:
        description: >-
          If `true`, each pair is decoded and resized once and stored in the folder `cache` under `pathvars.shared`. A
          cached pair loads much faster than its original files. Training and fine-tuning recipes do not use
          the cache. The cache for KITTI raw at 256 × 640 requires 47 GB.
        type: boolean
        default: false
      sequence:
        description: >-
          Whether the pairs are frames of a single recording; by default, this is detected from the layout and the
          images. Such frames are not independent samples, so the tables report no confidence intervals over images for
          this dataset, and no verdict on a published number or claim is based on it.
        type: boolean
      scene:
        description: Type of scene to render. It is required for the `synthetic` layout.
        registry: scenes
      max_disparity:
        description: >-
          Largest disparity of synthetic pairs, in pixels. The default is 0.18 times the width at which the pairs are
          rendered.
        $ref: "#/$defs/positive"
      image_size:
        description: >-
          `[height, width]` in pixels at which SUPs are optimized and evaluated on this dataset. The default is the
          top-level `image_size`. For a synthetic dataset, this key only sets the size at which pairs are rendered, and
          the pairs are then resized to the top-level `image_size`.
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
          Name of the architecture. The default is the name of the network's entry in `networks`. Besides the built-in
          names, you can use `stereo_matching/NAME` for a network from the package stereo-matching, and
          `package.module:Name`, `file.py:Name` or the path of an ONNX file for your own network (see
          `docs/how-to/own-network.md`).
        $ref: "#/$defs/architecture"
      options:
        description: >-
          Options of the architecture, such as `base_channels`. For a built-in architecture, the defaults are those of
          the published network.
        type: object
      files:
        description: >-
          Files and folders that your network reads through compiled code or an external program. If their contents
          change, the network's results are recomputed. Files that are opened from Python are tracked automatically,
          unless they are in a system folder, an installed package or a cache such as `~/.cache`.
        type: array
        items: {type: string, minLength: 1}
      guard:
        description: >-
          If `true`, the network is evaluated and attacked with a guard, which keeps its disparities where the two views
          confirm them and uses the included fallback elsewhere. The value can also be the path of a fallback that
          `supcore defend --guard` has written. Recipes train the network without its guard.
        type: [boolean, string]
        minLength: 1
      target_only:
        description: >-
          If `true`, the network is evaluated, but no SUPs are optimized on it with gradients. Use this for a network
          that has no gradients, for example.
        type: boolean
        default: false
      key:
        description: >-
          If `weights` is the path of a file that contains several state dicts, the entry to load. This corresponds to
          the command-line option `--key`.
        type: string
        minLength: 1
      prefix:
        description: >-
          If `weights` is the path of a file, the prefix to add to every parameter name in the file. By default, the
          prefix is detected automatically.
        type: string
      weights:
        description: >-
          Weights of the network. The short form is a single value, as for `--weights`. It can be a name listed by
          `supcore networks`, a file path, or an address `hf://owner/name/file`. With the short form, the network is
          evaluated and attacked without any additional entries in `sups` or `evaluation`. Omit the key for an ONNX
          file, or for code that loads its own weights. To define several sets of weights, use a mapping with names that
          you choose. Each entry of the mapping needs exactly one of `bundled`, `registry`, `hub`, `train`, `finetune`
          and `untrained`. Set an entry to `null` to remove it and everything that depends on it.
        type: [object, string]
        pattern: '^[^\x00-\x1f]*$'
        minProperties: 1
        propertyNames: {$ref: "#/$defs/name"}
        additionalProperties:
          type: object
          additionalProperties: false
          properties:
            bundled:
              description: Path of a local weights file.
              $ref: "#/$defs/path"
            key:
              description: Entry to load from a `bundled` PyTorch file that contains several state dicts.
              type: string
              minLength: 1
            prefix:
              description: >-
                Prefix to add to every parameter name in a `bundled` file, such as `net.` if your network stores the
                module as `self.net`. By default, the prefix is detected automatically.
              type: string
            registry:
              description: >-
                Name of pretrained weights in the weights registry, which is `weights.yaml` by default. Options that the
                registry lists for these weights override the network's `options`.
              type: string
              minLength: 1
            hub:
              description: Repository on the Hugging Face Hub, as `owner/name`. This key requires `file`.
              type: string
            file:
              description: Path of the weights file within the `hub` repository.
              type: string
            revision:
              description: >-
                Branch, tag or commit of the `hub` repository. The default is `main`. Only a commit guarantees that the
                file never changes.
              type: string
            train:
              description: Name of the recipe in `training` that produces these weights.
              $ref: "#/$defs/name"
            finetune:
              description: Name of the recipe in `finetuning` that produces these weights.
              $ref: "#/$defs/name"
            seed:
              description: >-
                Random seed of the training run that produces these weights. Training runs with the same seed and recipe
                receive the same batches. By default, every set of weights has a different seed.
              type: integer
              minimum: 0
            untrained:
              description: >-
                Do not load a weights file. With `true`, the network's initial weights are used, even if they are
                random. With `false`, the network must either have no parameters or load them itself.
              type: boolean
            options:
              description: Additional network options for these weights. They override the network's `options`.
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
