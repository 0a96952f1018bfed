# The README's two commands are `make demo` and `make test`. Both create the virtual environment first.

# ONNX Runtime and scikit-image have no builds for Python 3.15 yet, so prefer the version in .python-version.
PINNED_PYTHON := python$(shell cat .python-version)
PYTHON ?= $(if $(shell command -v $(PINNED_PYTHON)),$(PINNED_PYTHON),python3)
VENV ?= .venv
BIN := $(VENV)/bin
UV := $(VENV)-tools/bin/uv
RUN := $(BIN)/supcore run
# Make glibc reuse freed memory and use huge pages. This reduces page faults for the parity tests' large cost volumes.
PYTEST := GLIBC_TUNABLES=glibc.malloc.mmap_max=0:glibc.malloc.trim_threshold=4000000000:glibc.malloc.hugetlb=1 \
	$(BIN)/python -m pytest -n auto
# The installer does not precompile modules, so let Python cache bytecode on first import. See envs/install.py.
unexport PYTHONDONTWRITEBYTECODE
# Variables for `make real`, `make released` and `make paper`:
#   REAL_FRAMES  a folder that contains datasets such as KITTI 2015, or the unpacked archive of a single dataset
#   WEIGHTS      a folder that contains copies of pretrained weights
# The OWN_FILES command links both folders into the project, and prints the overlays for the datasets that it finds.
export REAL_FRAMES WEIGHTS
OWN_FILES = $(BIN)/python -m supcore.workflow.launch.own_files $@ "$$REAL_FRAMES" "$$WEIGHTS"

.PHONY: demo real released paper studies smoke rehearsal quick test test-newest test-oldest test-all test-cpus gpu-check bench check docs keys result-tables audit lock clean

demo:
	@echo "The demo attacks miniatures of the paper's three networks. It downloads no data."
	@$(MAKE) --silent --no-print-directory $(VENV)/ready
	@$(BIN)/python -m supcore.cli.demo

real: $(VENV)/ready
	@frames=$$($(OWN_FILES)) && $(RUN) --configfile config/real.yaml $$frames

# Compute the transfer table of nine pretrained networks on real images. OVERLAYS lists additional configuration files.
released: $(VENV)/ready
	@$(BIN)/python -m supcore.workflow.launch.released_run "$$REAL_FRAMES" "$$WEIGHTS" $(OVERLAYS)

# Reproduce the paper's results for PSMNet on KITTI 2015 frames.
paper: $(VENV)/ready
	@frames=$$($(OWN_FILES)) && $(RUN) --configfile config/paper_psmnet.yaml $$frames

studies: $(VENV)/ready
	$(RUN) --configfile config/config.yaml config/overlays/demo/studies.yaml

# Run the smallest version of the demo, which takes a few minutes. The resulting numbers are not meaningful.
smoke: $(VENV)/ready
	$(RUN) --configfile tests/workflow/config/smoke.yaml \
		--config 'pathvars={"results": "results/smoke", "logs": "logs/smoke", "benchmarks": "benchmarks/smoke"}'

# Run the paper's configurations on miniature versions of its datasets and published files, and write the results to
# results/rehearsal/. The resulting numbers are not meaningful. Pass REHEARSAL="--part paper" to run only one part, or
# REHEARSAL="--device cuda" to run on a GPU.
rehearsal: $(VENV)/ready
	$(BIN)/python -m tests.rehearsal $(REHEARSAL)

# Run the fast tests, which take a minute or two. Contributors should run them after every change.
quick: $(VENV)/ready
	$(PYTEST) -q -m "not (thorough or equipment or promise or real or slow)" tests/unit

# Run all tests that need only Python and take seconds each.
test: $(VENV)/ready
	@$(PYTEST) -q -rfE --disable-warnings -m "not (equipment or gpu or promise or real or slow or slurm)"

# Run `make test` with the newest or the oldest dependency versions that pyproject.toml allows, because users install
# from these ranges and not from the lock files. Each run resolves the versions again, installs them into .venv-newest
# or .venv-oldest, and prints them. The SLURM plugin is installed last, without its dependencies: it requires recent
# versions of NumPy and pandas, which users without a cluster may not have.
RESOLUTION_newest := highest
RESOLUTION_oldest := lowest-direct
AT_THAT_END = --python $(VENV)-$* --resolution $(RESOLUTION_$*)

test-newest test-oldest: test-%: $(VENV)-tools/ready
	$(UV) venv --quiet --clear --seed --python $(PYTHON) $(VENV)-$*
	$(UV) pip install $(AT_THAT_END) --editable '.[workflow,onnx,dev]'
	$(UV) pip compile $(AT_THAT_END) --quiet --extra workflow --extra cluster pyproject.toml | grep '^snakemake-executor' \
		| $(UV) pip install $(AT_THAT_END) --no-deps --requirement -
	@touch $(VENV)-$*/ready
	@$(MAKE) --no-print-directory test VENV=$(VENV)-$*

# Run all tests, or a subset: make test-all PART="-m slow tests/docs"
test-all: $(VENV)/ready
	$(PYTEST) $(PART)

# Test the installation on a GPU, and write a report to results/gpu-check/report.md. This takes a few minutes, and
# downloads no data. GPU_CHECK="--part demo" runs only one part, and GPU_CHECK="--device cpu" rehearses without a GPU.
gpu-check: $(VENV)/ready
	@$(BIN)/python -m tests.gpu.check $(GPU_CHECK)

# Measure the run time and memory use of the published networks, and how they scale. Keep the machine otherwise idle.
# If there is a GPU, it is timed first, which takes long because every network is compiled.
# OWN="file.py:build --weights FILE" adds your network to the comparison with plain PyTorch.
PEERS = $(BIN)/python tests/benchmarks/peers.py --threads $$threads
bench: $(VENV)/ready
	if $(BIN)/python -c 'import sys, torch; sys.exit(not torch.cuda.is_available())'; then \
		$(BIN)/python -m tests.benchmarks.gpu --output results/gpu_times.csv; \
	fi
	$(BIN)/python tests/benchmarks/networks.py --threads $$(getconf _NPROCESSORS_ONLN) --precision auto \
		--networks psmnet psmnet_deform25 deeppruner aanet anynet rtstereonet nvtiny nvresnet2d raft_small $(BENCH)
	for threads in 1 2; do \
		$(PEERS) && \
		$(PEERS) --batch 4 --repeats 15 --engines openvino --tasks prediction --networks rtstereonet anynet && \
		$(PEERS) --width 320 --engines pytorch --networks hitnet.onnx exported-nvresnet2d exported-nvtiny exported-rtstereonet $(OWN) && \
		$(PEERS) --width 320 --engines alone --networks defended-psmnet || exit; \
	done
	$(BIN)/python tests/benchmarks/fast_code.py
	$(BIN)/python tests/benchmarks/growth.py

# Run the numerical tests as on CPUs without AVX-512 and without AVX. Results must agree up to rounding. Networks with
# 25 deformable convolutions are skipped, because they take a fifth of the time and add no coverage.
COMPUTED := $(addprefix tests/parity/test_,deeppruner.py networks.py universal_attack.py) \
	tests/unit/networks/test_base.py $(addprefix tests/unit/networks/architectures/test_,deeppruner.py every_network.py mccnn.py) \
	$(addprefix tests/unit/attack/,sup/test_optimization.py sup/test_universal.py image_specific/test_per_image.py) \
	tests/unit/corruptions tests/workflow/test_demo_weights.py

CPUS ?= avx2 default
ONEDNN_avx2 := AVX2
ONEDNN_default := SSE41

test-cpus: $(addprefix test-cpu-,$(CPUS))

test-cpu-%: $(VENV)/ready
	ATEN_CPU_CAPABILITY=$* ONEDNN_MAX_CPU_ISA=$(ONEDNN_$*) $(PYTEST) -m "not slow" -k "not deform25" $(COMPUTED)

check: $(VENV)/ready
	$(BIN)/ruff check .
	$(BIN)/ruff format --check .
	$(BIN)/lint-imports --no-cache
	$(BIN)/mypy
	$(BIN)/mypy --explicit-package-bases workflow_scripts
	$(BIN)/snakefmt --check Snakefile workflow rules
	$(BIN)/snakemake --lint
	$(BIN)/codespell

# Build the documentation in site/. Broken links and missing references are errors. PyTorch is not required, because
# the build does not import the library.
docs: $(VENV)-docs/ready
	NO_MKDOCS_2_WARNING=1 $(VENV)-docs/bin/mkdocs build --strict

# Regenerate the tables of configuration keys in config/README.md from the schema.
keys: $(VENV)/ready
	$(BIN)/python docs/extensions/key_tables.py

# Regenerate the manual's result tables and figures from reference_results/.
result-tables: $(VENV)/ready
	$(BIN)/python -m docs.extensions.result_tables
	$(BIN)/python -m docs.extensions.released_heatmap
	$(BIN)/python -m docs.extensions.leaderboard_picture

# Write a software bill of materials to sbom.json, and check all pinned versions for known vulnerabilities. The target
# fails if the vulnerabilities cannot be looked up.
audit: $(VENV)/ready $(VENV)-tools/ready
	$(VENV)-tools/bin/cyclonedx-py environment $(BIN)/python --pyproject pyproject.toml --output-reproducible --output-file sbom.json
	$(VENV)-tools/bin/pip-audit $(addprefix --requirement ,$(wildcard envs/*.lock)) --no-deps --disable-pip --progress-spinner off --format json \
		| $(PYTHON) .ci/audit.py

$(VENV)/ready: envs/build.lock envs/requirements.lock pyproject.toml
	@$(PYTHON) envs/install.py $(VENV) requirements
	@touch $@

# The documentation and the release tools have separate virtual environments.
$(VENV)-docs/ready $(VENV)-tools/ready: $(VENV)-%/ready: envs/build.lock envs/%.lock
	@$(PYTHON) envs/install.py $(VENV)-$* $*
	@touch $@

# Resolve the version ranges in pyproject.toml into lock files for all platforms and all supported Python versions.
# A pinned version is kept as long as its range allows it. `make lock LOCK=--upgrade` upgrades all packages, and
# `make lock LOCK="--upgrade-package torch"` upgrades a single package.
PIN = $(UV) pip compile --quiet --universal --python-version 3.14 --generate-hashes --no-annotate --custom-compile-command "make lock" $(LOCK)

lock: $(VENV)-tools/ready
	$(PIN) --extra workflow --extra onnx --extra cluster --extra dev pyproject.toml --output-file envs/requirements.lock
	for group in build browser docs tools; do \
		$(PIN) --constraint envs/requirements.lock --group $$group --output-file envs/$$group.lock || exit; \
	done
	$(PIN) --no-deps --group zoo --output-file envs/zoo.lock
	$(PIN) --no-deps --group openvino --output-file envs/openvino.lock

clean:
	[ ! -d results ] || find results -mindepth 1 -maxdepth 1 ! -name README.md -exec rm -rf {} +
	rm -rf logs benchmarks .snakemake
