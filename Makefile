# The commands of the README: `make lab` plays, `make test` tests. Each makes its own .venv the first time.
# ARGS is passed on:  make lab ARGS=two-phase-commit/commits    make test ARGS='-k torn'
# PYTHON chooses the interpreter, each with an environment of its own:  make test PYTHON=python3.13

PYTHON   ?= python3
VENV     ?= .venv$(patsubst %,-%,$(filter-out python3,$(notdir $(PYTHON))))
BIN      := $(VENV)/bin
CACHE    := $(or $(XDG_CACHE_HOME),$(HOME)/.cache)
SITE_DIR ?= $(CACHE)/consensus-lab/site
PIP      := $(BIN)/python -m pip install -q --disable-pip-version-check -c constraints.txt

.PHONY: help lab test test-all test-ensemble check sentences site bench fuzz
help:
	@echo "make lab       play with a protocol, one step at a time (ARGS: a scenario or a trace)"
	@echo "make test      run the tests, in under 4 minutes        (ARGS: options for pytest)"
	@echo "make test-all  run all tests, with real programs and long searches"
	@echo "make test-ensemble  kill ZooKeeper servers in turn under load, for half an hour (ARGS: faults, and faults on each mix)"
	@echo "make check     lint, types, and import layers"
	@echo "make sentences  list the sentences that lack a translation  (ARGS: a file, such as paxos)"
	@echo "make site      build the course site                    (SITE_DIR: where, outside this folder;"
	@echo "                                                        SITE_URL: its public address; SITE_EDIT: where to edit)"
	@echo "make bench     time the screen, the simulator, the checker and the network"
	@echo "make fuzz      feed the server's readers any bytes, for ten minutes (ARGS: seconds, readers)"

lab: $(VENV)/.installed
	@$(BIN)/consensus-lab play $(ARGS)

# Many tests start processes, which is faster with compiled modules. With PYTHONDONTWRITEBYTECODE Python writes none.
PYTEST := $(BIN)/python -m compileall -q consensus_lab && $(BIN)/python -m pytest -q -n auto --dist loadfile --no-loadscope-reorder --timeout=1200

test: $(VENV)/.installed-test
	@$(PYTEST) -m "not long" $(ARGS)

test-all: $(VENV)/.installed-test
	@$(PYTEST) $(ARGS)

test-ensemble: $(VENV)/.installed-test
	@$(BIN)/python -m tests.ensemble $(ARGS)

check: $(VENV)/.installed-test
	$(BIN)/ruff check .
	$(BIN)/mypy --strict
	$(BIN)/lint-imports --no-logo

sentences: $(VENV)/.installed-test
	@$(BIN)/python -m tests.sentences $(ARGS)

site: $(VENV)/.installed-test
	@$(BIN)/python -m consensus_lab.site "$(SITE_DIR)" --url "$(SITE_URL)" --edit "$(SITE_EDIT)"
	@echo "The site is in $(SITE_DIR)"

bench: $(VENV)/.installed-test
	@$(BIN)/python -m tests.bench $(ARGS)

fuzz: $(VENV)/.installed-test
	@$(PIP) -e '.[fuzz]'
	@$(BIN)/python -m tests.parsers $(ARGS)

$(VENV)/.installed: pyproject.toml constraints.txt | $(BIN)/pip
	@$(PIP) -e .
	@touch $@

$(VENV)/.installed-test: pyproject.toml constraints.txt | $(BIN)/pip
	@$(PIP) -e '.[test]'
	@touch $@ $(VENV)/.installed

$(BIN)/pip:
	@command -v $(PYTHON) >/dev/null || \
	  { echo "There is no '$(PYTHON)' here. Install Python 3.11 or newer (apt install python3 python3-venv)." >&2; exit 1; }
	@$(PYTHON) -c 'import sys; sys.exit(sys.version_info < (3, 11))' || \
	  { echo "'$(PYTHON)' is older than Python 3.11. Name a newer one: make PYTHON=python3.12 ..." >&2; exit 1; }
	@$(PYTHON) -c 'import venv, ensurepip' 2>/dev/null || \
	  { echo "'$(PYTHON)' cannot make a virtual environment. Install the missing part: apt install python3-venv" >&2; exit 1; }
	@$(PYTHON) -m venv $(VENV)
