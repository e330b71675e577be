# Everything a person types. Each target says in `make help` what it does.
# It must work with macOS's make 3.81, which has no .SHELLFLAGS, and with any POSIX shell: join commands with &&.
.DELETE_ON_ERROR:
MAKEFLAGS += --no-builtin-rules --no-print-directory

STACK ?= dev
# The first Python that fits, preferably that of .python-version. A system's python3 is often too old.
FITTING := '^Python 3\.1[45]\.'
ifndef PYTHON
PYTHON := $(firstword $(shell for python in python3.14 python3 python3.15; do \
	if $$python -V 2>&1 | grep -q $(FITTING); then echo $$python; break; fi; done 2>/dev/null) python3)
endif
VENV := .venv
BIN := $(VENV)/bin
CODE := __main__.py components messaging policies
PYTEST := $(BIN)/pytest
# Where a Docker engine that these targets start keeps its data; empty for Docker's default.
DOCKER_DATA_ROOT ?=
# What `make reclaim` does with volumes: `yes` removes them with the data in them.
VOLUMES ?=
# `yes` lets `make destroy` act without asking.
YES :=

# How many unit tests run at the same time: some only wait. And how many parts of `make test-all`, or small proofs: two
# platforms fill two processors.
WORKERS ?= 4
PLATFORMS ?= 2
# Which shards of tests/shards.toml run; empty for all.
ONLY ?=
# A commit: only the proofs run that guard what was changed since.
CHANGED ?=
# `yes` lets `make lock` take the newest releases.
UPGRADE ?=
# `yes` also runs the proofs whose result still holds.
AGAIN ?=
# `yes` runs the proofs that a release needs.
RELEASE :=
# A number: the proofs run that ran longest ago, as many as fit into these minutes.
MINUTES :=
# $(call switch,VARIABLE,OPTION): the option if the variable is `yes`. A typo must not pass for `no`.
switch = $(if $(filter-out yes no,$($(1))),$(error $(1) is '$($(1))': it takes yes or no))$(if $(filter yes,$($(1))),$(2))
RUNNER = $(BIN)/python -m tests.runner
CHOICE = --only '$(ONLY)' --changed '$(CHANGED)' $(call switch,AGAIN,--again) $(call switch,RELEASE,--release) \
	$(if $(MINUTES),--minutes '$(MINUTES)')

# Selects or creates the stack, and runs the Pulumi command that follows on it.
ON_STACK = $(BIN)/python -m messaging.wrapper.stack $(STACK)

.DEFAULT_GOAL := help
.PHONY: help up destroy preview test test-all proofs soak parity public check format docs site images ready tools host lock release reclaim clean

help: ## this list
	@awk -F ':.*## ' '/^[a-z-]+:.*## / {printf "  make %-12s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

up: tools ## from a fresh machine to a running platform (STACK=dev)
	@$(ON_STACK) up --yes --suppress-outputs --suppress-progress
	@if $(BIN)/messaging start --dry-run --stack $(STACK) 2>/dev/null | grep '^would start' >/dev/null; then \
		echo "error: the stack is up to date, but has stopped containers: $(BIN)/messaging start --stack $(STACK)" >&2; exit 1; fi
	@$(BIN)/messaging endpoints --stack $(STACK)

preview: tools ## what `make up` would change
	@$(ON_STACK) preview

destroy: $(VENV)/.installed ## remove the platform with its data; it asks first, unless YES=yes
	@test -t 0 || test "$(YES)" = yes || { echo "nothing was removed: this deletes all messages of the stack $(STACK)." \
		"Without a terminal to ask on, agree with YES=yes" >&2; exit 1; }
	@$(BIN)/pulumi destroy $(call switch,YES,--yes) --stack $(STACK)

reclaim: $(VENV)/.installed ## remove this stack's Docker objects that no state knows (VOLUMES=yes: with their data)
	@$(BIN)/messaging reclaim --yes --stack $(STACK) $(if $(filter yes,$(VOLUMES)),--volumes)

# A mistake in ONLY or CHANGED is refused before the set-up. The parts of `make test` need only what `make up` needs.
test test-all proofs soak:
	@needs=$$($(PYTHON) -m tests.runner $@ $(CHOICE) --set-up) && $(MAKE) $$needs
	@$(RUNNER) $@ $(CHOICE) --workers $(WORKERS) --parts $(PLATFORMS)
test: ## the unit tests, and a short story on real containers: 3 minutes
test-all: ## what every change must pass: `make test`, the slow unit tests, Node.js, and the long stories
proofs: ## all other tests, in shards; continues where it stopped (ONLY=shard, CHANGED=commit, RELEASE=yes, MINUTES=120, AGAIN=yes)
soak: ## what takes hours, and the generated tests with fresh seeds (ONLY=shard, SEEDS='7 8')

parity: tools ## the same questions to Pulumi's docker and kafka plugins, where those are on PATH
	@PLUGINS=official $(PYTEST) tests/system/deploy/plugins

public: ## what a user with internet access gets: public images, official plugins; build/public has the report
	@.ci/public

check: $(VENV)/.installed ## format, lint, layers and types: what a change must pass before its tests
	@$(BIN)/ruff format --check .
	@$(BIN)/ruff check .
	@$(BIN)/lint-imports --no-cache
	@$(BIN)/mypy
	@.ci/lint-shell
	@.ci/vet

docs: $(VENV)/.installed ## write all generated pages: commands, configuration keys with their Python types, streams; and the examples' handles
	@$(BIN)/python -m messaging.config.reference
	@$(BIN)/python -m docs.site.commands
	@$(BIN)/messaging docs
	@$(BIN)/messaging generate --stream sensor-data --python examples/python/streams.py --typescript examples/node/streams.mts
	@$(BIN)/messaging generate --stream sensor-data --stream notifications --python examples/fastapi/streams.py

# Its tools have an environment of their own: they read the sources, and import none.
SITE := build/site-tools
$(SITE)/.installed: docs/site/requirements.lock
	@$(PYTHON) -c 'import messaging.machine' # refuses an old Python
	@$(PYTHON) -m venv --clear $(SITE)
	@$(SITE)/bin/python -m pip install --quiet --disable-pip-version-check --require-hashes -r $< && touch $@

site: $(SITE)/.installed ## the manual as a site with search, in build/manual/site; a broken link is an error
	@$(SITE)/bin/python docs/site/stage.py build/manual
	@cd build/manual && ../../$(SITE)/bin/python -m zensical build --strict

format: $(VENV)/.installed ## put the code into the project's format
	@$(BIN)/ruff format .
	@$(BIN)/ruff check --fix-only .

images: host $(VENV)/.installed ## build what has changed of the images, or choose the public ones
	@$(BIN)/python -m images build

# A stack that is selected already stays so, unless STACK names another one. A machine that has only the passphrase of
# other stacks cannot make `dev`, and is ready for those.
ready: tools ## all that `pulumi up` needs: images, the Pulumi CLI, the stack (STACK=dev)
	@if $(if $(filter file,$(origin STACK)),$(BIN)/pulumi stack --show-name >/dev/null 2>&1 ||) $(ON_STACK); then \
		stack=$$($(BIN)/pulumi stack --show-name) || exit; \
		state=$$($(BIN)/pulumi stack export --non-interactive --stack "$$stack") \
			|| { echo "Images and the Pulumi CLI are ready, but the state of $$stack cannot be read" >&2; exit 1; }; \
		if printf '%s' "$$state" | grep '"custom": true' >/dev/null; then \
			echo "Everything is ready. The stack $$stack is deployed already."; \
			echo "After a new release, read its steps in docs/upgrading.md before you update the stack."; \
			exit; \
		fi; \
		echo "Everything is ready. Next, start the platform:"; \
		echo "  make up STACK=$$stack"; \
		echo "If you want other settings than the defaults, choose them before, such as:"; \
		echo "  $(BIN)/pulumi config set messaging:portOffset 1000 --stack $$stack"; \
	else echo "Images and the Pulumi CLI are ready, but the stack $(STACK) could not be created" >&2; fi

# Where both are built, the images go first: they are one long chain on one processor. The CLI's build can use any number
# of processors, and takes what is left.
tools: host
	@nice $(PYTHON) -m messaging.plugins.cli begin & cli=$$!; trap 'kill $$cli 2>/dev/null || true' EXIT; \
		$(MAKE) bytecode images && $(BIN)/python -m messaging.plugins.cli

host:
	@$(PYTHON) -m messaging.machine packages
	@$(PYTHON) -m messaging.machine docker start $(if $(DOCKER_DATA_ROOT),--data-root $(DOCKER_DATA_ROOT)) >/dev/null

.PHONY: test-host test-node node-client lint-node
test-host:
	@$(PYTHON) -m messaging.machine packages tests || echo "going on without them: the tests that need them cannot run" >&2
	@if command -v node >/dev/null && command -v npm >/dev/null; then $(MAKE) node-client; fi

test-node: $(VENV)/.installed test-host
	@$(RUNNER) test --only node

# Only when its packages have changed: `npm ci` removes those that running tests use.
NODE := clients/node
$(NODE)/node_modules/.installed: $(wildcard $(NODE)/package*.json $(NODE)/librdkafka/*.*)
	@echo "installing the packages of the client for Node.js"
	@cd $(NODE) && npm ci --no-audit --no-fund --loglevel=error >/dev/null && touch node_modules/.installed

NODE_TOOLS := tests/node
$(NODE_TOOLS)/node_modules/.installed: $(wildcard $(NODE_TOOLS)/package*.json)
	@echo "installing ESLint and the libraries that tests of Node.js use"
	@cd $(NODE_TOOLS) && npm ci --ignore-scripts --no-audit --no-fund --loglevel=error >/dev/null && touch node_modules/.installed

node-client: $(NODE)/node_modules/.installed $(NODE_TOOLS)/node_modules/.installed
	@cd $(NODE) && npm run --silent build

# No part of `make check`, which needs only Python: the rules read the types of the client's packages.
lint-node: test-host ## ESLint on JavaScript and TypeScript; the gate runs it, too
	@command -v npm >/dev/null || { echo "ESLint needs Node.js 26 or newer, with npm: install them" >&2; exit 1; }
	@$(NODE_TOOLS)/node_modules/.bin/eslint --config $(NODE_TOOLS)/eslint.config.js --max-warnings 0

# No address of any index enters a lock: a site's own pip settings decide where packages come from.
LOCK = $(BIN)/uv pip compile --quiet --generate-hashes --no-header $(call switch,UPGRADE,--upgrade)

# A virtual environment works in the one place that it was made for, which it notes. One that was moved or
# copied with its checkout is made anew, and so is one without pip: whoever made it was interrupted, or lacked
# a package.
ELSEWHERE := $(shell if cd ./$(VENV) >/dev/null 2>&1 && test -e .installed; then here="$$(pwd -P)/bin/python"; \
	if test -s .installed; then test "$$(cat .installed)" = "$$here"; else grep -qsF "$$here" bin/pulumi; fi \
	|| echo yes; fi)
SAME_PYTHON = test "$$($(BIN)/python -V 2>&1)" = "$$($(PYTHON) -V 2>&1)"
# So is one whose Python is gone or too old, as after an upgrade, or is not the one that `make PYTHON=...` names.
OTHER_PYTHON := $(shell if test -e $(VENV)/.installed; then test -x $(BIN)/python \
	&& { $(BIN)/python -V 2>&1 | grep -q $(FITTING) || $(SAME_PYTHON); } \
	$(if $(filter command,$(origin PYTHON)),&& $(SAME_PYTHON)) || echo yes; fi)
# And an unfinished one that Pulumi or an editor has made with a Python that does not fit.
UNFIT_PYTHON := $(shell if test ! -e $(VENV)/.installed && test -x $(BIN)/python; then $(SAME_PYTHON) \
	$(if $(filter command,$(origin PYTHON)),,|| $(BIN)/python -V 2>&1 | grep -q $(FITTING)) || echo yes; fi)
ANEW := $(if $(ELSEWHERE),this checkout was moved or copied,$(if $(OTHER_PYTHON)$(UNFIT_PYTHON),Python has changed))
ifneq ($(ANEW),)
.PHONY: $(VENV)/.installed
endif

# The lock files name every package with its hashes.
$(VENV)/.installed: requirements.lock requirements-dev.lock pyproject.toml
	@$(PYTHON) -m messaging.machine packages
	@$(if $(ANEW),echo "$(ANEW): making $(VENV) anew" && rm -f $@)
	@$(if $(ANEW),,$(BIN)/python -m pip --version >/dev/null 2>&1 ||) $(PYTHON) -m venv --clear $(VENV)
	@echo "installing the locked Python packages into $(VENV)"
	@$(BIN)/python -m messaging.machine.locked requirements-dev.lock
	@# On all processors. Large packages that few commands load are left to these commands.
	@$(BIN)/python -m compileall -qq -j 0 -x '/(aiohttp|debugpy|fastapi|hypothesis|mypyc?|pip|psycopg|pydantic|pygments|_pytest|setuptools)/' $(VENV)/lib || true
	@cd ./$(VENV) >/dev/null && echo "$$(pwd -P)/bin/python" > .installed

# Each command starts half a dozen Python processes. Where Python is told to keep no bytecode, each of them would
# compile all of the project again.
.PHONY: bytecode
bytecode: $(VENV)/.installed
	@$(BIN)/python -m compileall -q $(CODE)

lock: $(VENV)/.installed ## renew the lock files from pyproject.toml (UPGRADE=yes: with the newest releases)
	@$(LOCK) --output-file requirements.lock pyproject.toml
	@$(LOCK) --extra dev --no-strip-markers --constraint requirements.lock --output-file requirements-dev.lock pyproject.toml
	@# Only pulumi-policy holds protobuf back, and the image has no Pulumi.
	@grep -o '^[a-z][^ ]*' requirements.lock | grep -v '^protobuf==' | $(LOCK) --no-annotate --constraint - \
		--python-version $$($(BIN)/python -c 'from messaging.own_image import PYTHON; print(PYTHON)') \
		--output-file images/python/requirements.lock images/python/requirements.in
	@$(LOCK) --no-annotate --output-file docs/site/requirements.lock docs/site/requirements.in
	@for example in examples/quix examples/testcontainers; do \
		$(LOCK) --no-annotate --output-file $$example/requirements.lock $$example/requirements.in || exit; done

COMMIT ?= origin/main
release: ## set a new version everywhere (VERSION=1.2.3; COMMIT=the last one of the current version)
	@$(PYTHON) -m tests.runner.versions '$(VERSION)' '$(COMMIT)'

clean: ## remove the virtual environment and caches, not the platform
	rm -rf $(VENV) .cache build .mypy_cache .ruff_cache .pytest_cache *.egg-info
