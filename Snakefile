# Stereoscopic universal perturbations (SUPs): from stereo datasets and networks to the paper's tables and figures.
#
# This file loads the configuration and includes the rules. Start reading at rules/common.smk, which explains the
# conventions that all rules follow. The rules run the scripts in workflow_scripts/, which use supcore/workflow/.

import sys
import warnings

from snakemake.exceptions import WorkflowError
from snakemake.utils import min_version

min_version("9.22")
if sys.version_info < (3, 14):
    raise WorkflowError(
        "the workflow requires Python 3.14; install Snakemake with that version, or run `make demo`"
    )


# With --sdm conda, this environment provides the packages that are imported for planning. Jobs use envs/jobs.yaml.
conda: "envs/planning.yaml"


try:
    import supcore.workflow.config.configuration
    from supcore.utils.files.package_files import SHIPPED, resolve_path
    from supcore.utils.process.terminal_isolation import prepare_process
    from supcore.workflow.snakemake_internals import Invocation
except ModuleNotFoundError as error:
    raise WorkflowError(
        f"the workflow requires supcore and its dependencies, but {error.name} is missing; in the repository, "
        "add `--sdm conda`, run `pip install '.[workflow]'`, or run `make demo`, which installs them into .venv"
    ) from None

# The current Snakemake invocation: its configuration files and output folders.
CALL = Invocation(workflow)
prepare_process()  # needed under plain `snakemake` and on cluster nodes, which bypass the supcore CLI

# When Snakemake 9.27 writes a report after a run, it never awaits the coroutines that compute input sizes. Suppress the
# warning that Python would print about them.
warnings.filterwarnings(
    "ignore",
    message="coroutine 'InputFiles.* was never awaited",
    category=RuntimeWarning,
)

# The folder that contains rules/ and report/. If the workflow is loaded from a local git URL (git+file://), Snakemake
# 9.27 cannot find files at the top of the repository, so the copies in the installed package are used instead.
TOP = "."
if CALL.is_from_local_git:
    TOP = str(SHIPPED)


# <shared> is the folder for data, weights and SUPs. Several configurations can point it to the same folder.
pathvars:
    shared="<results>",


# The demo's configuration is the default. It is not loaded if the user passes --configfile or selects an experiment.
if not CALL.has_configfile_option and not config.get("experiment"):

    configfile: resolve_path("config/config.yaml")


# The container is used only with --sdm apptainer. By default, jobs run in the active Python environment.
container: "envs/sup.sif"


report: f"{TOP}/report/workflow.rst"


include: f"{TOP}/rules/common.smk"


wildcard_constraints:
    dataset=one_of(PLAN.config["datasets"]),
    network=one_of(PLAN.networks),
    source=one_of([*PLAN.sources, "noise"]),
    weights=PLAN.weights_in_paths(),
    split=r"[A-Za-z0-9_-]+",
    size=r"full|tall\d+|tile\d+(x\d+)?",
    epsilon=r"0\.\d*[1-9]|1",
    seed=r"\d+",


include: f"{TOP}/rules/data.smk"
include: f"{TOP}/rules/weights.smk"
include: f"{TOP}/rules/attack.smk"
include: f"{TOP}/rules/evaluation.smk"
include: f"{TOP}/rules/studies.smk"
include: f"{TOP}/rules/report.smk"


rule all:
    default_target: True
    input:
        stamped(results=DEFAULT_RESULTS),
    message:
        "All results"


include: f"{TOP}/rules/aliases.smk"
