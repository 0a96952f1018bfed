"""What a user sets on top of a bundled configuration has an effect, or is an error that names both files."""

import copy
import json

import pytest
import yaml

from supcore.errors import SupError
from supcore.plan.plan import Plan
from supcore.workflow.config.configuration import read_plan
from supcore.workflow.config.precedence import prefer_own_settings
from tests.configurations import REPOSITORY, merged

BUNDLED = ["config.yaml", "real.yaml", "paper_psmnet.yaml", "robust_design.yaml", "benchmark.yaml"]


@pytest.fixture
def configured(tmp_path):
    """Merge bundled configurations with files of the user's own, and return the files, too."""

    def merge(bundled, *own, typed=None):
        files = [f"config/{name}" for name in bundled]
        further = []
        for number, sups in enumerate(own):
            further.append(tmp_path / f"own{number}.yaml")
            further[-1].write_text(yaml.safe_dump({"sups": copy.deepcopy(sups)}))
        return merged([*files, *further], sups=typed or {}), [*(REPOSITORY / file for file in files), *further]

    return merge


@pytest.fixture
def plan(configured):
    """Plan a run of such files."""

    def settled(*given, typed=None):
        config, files = configured(*given, typed=typed)
        prefer_own_settings(config, files)
        sources = config["sups"].get("sources", {"each_network": {}})
        config["sups"]["sources"] = {name: own for name, own in sources.items() if own is not None}
        return Plan(config)

    return settled


def options(plan):
    """The options of every SUP that follows gradients, with its epsilon."""
    return [
        (epsilon, plan.source(name).options(epsilon))
        for name in plan.sources_made_by("gradients")
        for epsilon in plan.source(name).settings["epsilons"]
    ]


@pytest.mark.parametrize("bundled", BUNDLED)
@pytest.mark.parametrize("is_typed", [False, True])
@pytest.mark.parametrize(
    ("own", "key", "expected"),
    [
        ({"step_rule": "clip", "alpha_of_epsilon": 0.05}, "alpha", lambda epsilon: 0.05 * epsilon),
        ({"step_rule": "clip", "alpha": 0.001}, "alpha", lambda epsilon: 0.001),
        (
            {"step_rule": "clip", "epsilon_alpha": dict.fromkeys([0.02, 0.01, 0.005, 0.002], 0.003)},
            "alpha",
            lambda epsilon: 0.003,
        ),
        ({"step_rule": "clip", "alpha_of_epsilon": 0.3}, "alpha", lambda epsilon: 0.3 * epsilon),
        ({"steps": 7}, "steps", lambda epsilon: 7),
        ({"snapshots": [2]}, "snapshot_steps", lambda epsilon: [2]),
        ({"momentum": 0.5}, "momentum", lambda epsilon: 0.5),
    ],
)
def test_a_setting_counts_for_every_sup(plan, bundled, is_typed, own, key, expected):
    files = ["config.yaml", bundled] if bundled == "benchmark.yaml" else [bundled]
    found = options(plan(files, typed=own) if is_typed else plan(files, own))
    assert [sup[key] for _, sup in found] == [pytest.approx(expected(epsilon)) for epsilon, _ in found]


def test_a_step_size_that_the_shipped_optimizer_would_ignore_is_an_error(configured):
    said = (
        r"sups.alpha_of_epsilon in .*own0.yaml: has no effect .* spectral in config/config.yaml, .*add sups.step_rule"
    )
    with pytest.raises(SupError, match=said):
        read_plan(*configured(["config.yaml"], {"alpha_of_epsilon": 0.1}))


def test_a_source_s_own_settings_count_and_the_others_stay(plan):
    changed = plan(
        ["config.yaml"], {"sources": {"psmnet": {"step_rule": "clip", "alpha": 0.001}, "aanet": {"steps": 7}}}
    )
    before = plan(["config.yaml"])
    for epsilon in (0.02, 0.01):
        assert changed.source("psmnet").options(epsilon)["alpha"] == 0.001
        assert changed.source("aanet").options(epsilon)["steps"] == 7
        assert changed.source("deeppruner").options(epsilon) == before.source("deeppruner").options(epsilon)


def test_few_steps_of_the_published_rule_are_long_enough(plan):
    assert options(plan(["config.yaml"], {"step_rule": "clip"}))[0][1]["alpha"] == pytest.approx(0.004)


def test_seeds_count_for_every_epsilon(plan):
    source = plan(["config.yaml"], {"seeds": [3, 4]}).source("psmnet")
    assert [source.seeds(epsilon) for epsilon in (0.02, 0.01)] == [[3, 4], [3, 4]]


@pytest.mark.parametrize("overlay", ["benchmark.yaml", "overlays/demo/studies.yaml", "overlays/demo/gpu_studies.yaml"])
def test_bundled_files_on_top_of_each_other_stay_as_they_are(configured, overlay):
    """Their common step size is for sources with a rule of their own."""
    config, files = configured(["config.yaml", overlay])
    before = copy.deepcopy(config)
    assert prefer_own_settings(config, files) == []
    assert config == before


def test_two_own_files_that_contradict_each_other_are_an_error_with_both(plan):
    rule, size = {"step_rule": "spectral"}, {"alpha": 0.001}
    said = (
        r"^config key sups.alpha in .*own1.yaml: has no effect with sups.step_rule: spectral in .*own0.yaml, .*remove"
    )
    with pytest.raises(SupError, match=said):
        plan(["config.yaml"], rule, size)
    with pytest.raises(SupError, match=r"^config key sups.sources.psmnet.alpha in --config: has no effect .*own0.yaml"):
        plan(["config.yaml"], rule, typed={"sources": {"psmnet": size}})
    # A later rule replaces an earlier one and its size. In one file, the size is for sources with another rule.
    assert plan(["config.yaml"], size, rule).source("psmnet").options(0.02)["step_rule"] == "spectral"
    assert plan(["config.yaml"], {**rule, **size}).source("psmnet").options(0.02)["step_rule"] == "spectral"


def test_a_number_in_json_is_not_taken_for_one_of_the_command_line(tmp_path):
    """Snakemake reads a .yaml file as JSON if it can, and YAML would take 5e-05 for text."""
    config = {"sups": {"step_rule": "spectral", "alpha": 5e-05}}
    (tmp_path / "own.yaml").write_text(json.dumps(config))
    assert prefer_own_settings(config, [tmp_path / "own.yaml"]) == []


@pytest.mark.parametrize(
    ("own", "is_doubted"),
    [
        ({"momentum": 0}, True),
        ({"sources": {"psmnet": {"momentum": 0}}}, True),
        ({"momentum": 0, "step_rule": "spectral"}, False),  # on purpose
        ({"momentum": 0, "step_rule": "clip"}, False),
        ({"momentum": 0.5}, False),
    ],
)
def test_a_momentum_of_zero_that_weakens_the_rule_below_is_named_with_it(configured, own, is_doubted):
    said = [line for line in prefer_own_settings(*configured(["config.yaml"], own)) if "weakens" in line]
    assert len(said) == is_doubted
    if is_doubted:
        assert "own0.yaml weakens the optimizer spectral in config/config.yaml" in said[0]


def test_a_whole_configuration_with_a_momentum_of_zero_names_the_default_rule(tmp_path):
    file = tmp_path / "mine.yaml"
    file.write_text("sups: {momentum: 0}")
    (line,) = prefer_own_settings({"sups": {"momentum": 0}}, [file])
    assert "mine.yaml weakens the optimizer multistart in the defaults" in line


def test_own_epsilons_seeds_networks_and_sources_count_on_the_open_data_sets(configured):
    own = {"epsilons": [0.005], "seeds": [0, 1], "sources": {"mine": {"network": "anynet"}}}
    config, files = configured(["released.yaml", "overlays/released/open_data.yaml"], own)
    config["networks"]["raft_stereo"] = {"weights": {"released": {"registry": "middlebury"}}}
    plan = read_plan(config, files)
    for source in ("anynet_middeval3", "raft_stereo", "mine"):
        assert plan.source(source).training["dataset"] == "middeval3"
        assert [(float(sup["epsilon"]), int(sup["seed"])) for sup in plan.sups(source)] == [(0.005, 0), (0.005, 1)]
