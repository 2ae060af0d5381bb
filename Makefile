# The commands of the README: `make lab` plays, `make serve` opens the course, `make test` tests.
# Each makes its own .venv the first time.
# ARGS is passed on:  make lab ARGS=two-phase-commit/commits    make test ARGS='-k torn'
# PYTHON chooses the interpreter, each with an environment of its own:  make test PYTHON=python3.13

PYTHON   ?= python3
VENV     ?= .venv$(patsubst %,-%,$(filter-out python3,$(notdir $(PYTHON))))
BIN      := $(VENV)/bin
CACHE    := $(or $(XDG_CACHE_HOME),$(HOME)/.cache)
SITE_DIR ?= $(CACHE)/consensus-lab/site
PIP      := $(BIN)/python -P -m pip install -q --no-compile --disable-pip-version-check -c constraints.txt

# pip would spend a minute on compiling modules that nobody imports. Python compiles the others when they are first used.
unexport PYTHONDONTWRITEBYTECODE

.PHONY: help lab serve test test-all soak soak-fixed test-ensemble test-macos test-windows check sentences site book bench fuzz
help:
	@echo "make lab       take the course in the terminal (ARGS: a scenario or a trace)"
	@echo "make serve     open the course in a browser             (ARGS: options for consensus-lab site)"
	@echo "make test      run all quick tests, in a few minutes   (ARGS: options for pytest)"
	@echo "make test-all  also run the long tests, with real programs, as CI does"
	@echo "make soak      look for new bugs: new seeds, random keys, long rounds of kills (PARTS: which parts;"
	@echo "                                                        SEED: resume that run; AGAIN=1: also repeat what has passed)"
	@echo "make soak-fixed     run all fixed cases of a folder, also those that CI leaves out (FOLDER: such as tests/board)"
	@echo "make test-ensemble  kill ZooKeeper servers in turn under load, for half an hour (ARGS: faults, and faults on each mix)"
	@echo "make test-macos     run the quick tests on a simulated macOS"
	@echo "make test-windows   run real servers and grade all solutions with a Python for Windows, under Wine"
	@echo "make check     lint, formatting, types, import layers, and the size of files, functions and packages"
	@echo "make sentences  list the sentences that lack a translation  (ARGS: a file, such as paxos)"
	@echo "make site      build the course site                    (SITE_DIR: where, outside this folder;"
	@echo "                                                        SITE_URL: its public address; SITE_EDIT: where to edit)"
	@echo "make book      the same, with the chapters of each language as a PDF"
	@echo "make bench     time the screen, the simulator, the checker and the network"
	@echo "make fuzz      feed the server's readers any bytes, for ten minutes (ARGS: seconds, readers)"

lab: $(VENV)/.installed
	@$(BIN)/consensus-lab play $(ARGS)

serve: $(VENV)/.installed-site
	@$(BIN)/consensus-lab site $(ARGS)

# Many tests start processes that write no compiled modules, and start faster if they find them.
COMPILE        := $(BIN)/python -m compileall -q consensus_lab $(VENV)/lib/*/site-packages/hypothesis
PYTEST_OPTIONS := -q -p tests.early_failures --dist loadfile --no-loadscope-reorder --timeout=1200
PYTEST         := $(COMPILE) && $(BIN)/python -m pytest $(PYTEST_OPTIONS)
# Tests of real servers mostly wait for them, so the long tests get one worker more than there are cores.
WORKERS ?= $(shell $(PYTHON) -c 'import os; print(min(os.cpu_count() or 1, 10) + 1)')

# tests/kinds_of_tests.py defines the three tiers: test, test-all and soak.
test: $(VENV)/.installed-test
	@$(PYTEST) -p tests.cpu_time -n auto -m "not long" $(ARGS)

test-all: $(VENV)/.installed-test
	@$(PYTEST) -p tests.cpu_time -n $(WORKERS) $(ARGS)

soak: $(VENV)/.installed-test
	@$(COMPILE) && $(BIN)/python -m tests.soak $(PARTS:%=--part=%) $(SEED:%=--seed=%) $(if $(AGAIN),--again) \
	  $(PYTEST_OPTIONS) -n auto $(ARGS)

soak-fixed: $(VENV)/.installed-test
	@$(PYTEST) -p tests.cpu_time -n $(WORKERS) --all-cases $(FOLDER) $(ARGS)

test-ensemble: $(VENV)/.installed-test
	@$(BIN)/python -m tests.ensemble $(ARGS)

# A terminal of macOS lets a process open 256 files.
test-macos: $(VENV)/.installed-test
	@ulimit -Sn 256 && export PYTHONPATH="$(CURDIR)/tests/compatibility/macos" && \
	  $(PYTEST) -n auto -m "not long" $(ARGS)
	$(if $(ARGS),,@$(MAKE) test-macos ARGS=tests/compatibility/live/course.py)

test-windows: $(VENV)/.installed-test
	@$(BIN)/python -m tests.compatibility.wine "$(CACHE)/consensus-lab/wine" $(ARGS)

check: $(VENV)/.installed-test
	$(BIN)/ruff check .
	$(BIN)/ruff format --check .
	$(BIN)/mypy --strict
	$(BIN)/lint-imports --no-logo
	$(BIN)/python -m tests.javascript
	$(BIN)/python -m pytest -q tests/packaging/test_tree.py

sentences: $(VENV)/.installed-test
	@$(BIN)/python -m tests.sentences $(ARGS)

site book: $(VENV)/.installed-test
	@$(BIN)/python -m consensus_lab.site "$(SITE_DIR)" --url "$(SITE_URL)" --edit "$(SITE_EDIT)" $(if $(filter book,$@),--book)
	@echo "The site is in $(SITE_DIR)$(if $(filter book,$@), with book.pdf and zh/book.pdf)"

bench: $(VENV)/.installed-test
	@$(BIN)/python -m tests.bench $(ARGS)

fuzz: $(VENV)/.installed-test
	@$(PIP) -e '.[fuzz]'
	@$(BIN)/python -m tests.parsers $(ARGS)

$(VENV)/.installed: pyproject.toml constraints.txt | $(BIN)/pip
	@$(PIP) -e .
	@touch $@

$(VENV)/.installed-site: pyproject.toml constraints.txt | $(BIN)/pip
	@echo "Installing into $(VENV)"
	@$(PIP) -e '.[site]'
	@touch $@ $(VENV)/.installed

$(VENV)/.installed-test: pyproject.toml constraints.txt | $(BIN)/pip
	@$(PIP) -e '.[test]'
	@touch $@ $(VENV)/.installed $(VENV)/.installed-site

$(BIN)/pip:
	@command -v $(PYTHON) >/dev/null || \
	  { echo "There is no '$(PYTHON)' here. Install Python 3.11 or newer (apt install python3 python3-venv)." >&2; exit 1; }
	@$(PYTHON) -c 'import sys; sys.exit(sys.version_info < (3, 11))' || \
	  { echo "'$(PYTHON)' is older than Python 3.11. Name a newer one: make PYTHON=python3.12 ..." >&2; exit 1; }
	@$(PYTHON) -P -c 'import venv, ensurepip' 2>/dev/null || \
	  { echo "'$(PYTHON)' cannot make a virtual environment. Install the missing part: apt install python3-venv" >&2; exit 1; }
	@$(PYTHON) -P -m venv $(VENV)
