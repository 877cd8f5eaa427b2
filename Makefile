# Needs Go, gcc (for the race detector) and make. All other tools are built once, from tools/go.mod, into a cache that
# all checkouts of a user share.

SHELL := /bin/bash
.SHELLFLAGS := -eu -o pipefail -c
.DEFAULT_GOAL := all
.NOTPARALLEL:

# Git refuses to describe a checkout that another user owns, which would make the build fail. With -trimpath, all targets and all
# checkouts share what Go has compiled. Debug information takes a quarter of the compiler's time, and neither stack traces nor profiles
# need it. For a debugger, run GOFLAGS=-gcflags=all=-dwarf=true make build.
export GOFLAGS := $(strip -gcflags=all=-dwarf=false $(GOFLAGS) -buildvcs=false -trimpath)

export GO ?= go
SOAK ?= 10m
STRESS ?= 10m
SWARM2K ?= 2384 95000
# The CPU profile with which make install and make dist optimize managerd. PGO=off saves some minutes of compiling.
export PGO ?= cmd/managerd/cpu.pgo
PREFIX ?= /usr/local
DIST ?= dist
PLATFORMS ?= linux/amd64 linux/arm64 darwin/amd64 darwin/arm64 windows/amd64

# The commit of the last release.
RELEASE ?= aa148222

# Empty without git, as in an unpacked archive. sudo make install reads a checkout that another user owns.
COMMIT ?= $(shell git -c safe.directory='$(CURDIR)' describe --always --abbrev=40 --dirty --exclude '*' 2>/dev/null)
STAMP = -X holdfast/internal/host/version.commit=$(COMMIT)

# The tools are rebuilt, in a new folder, when their versions, our own generators or Go change.
TOOLS_SOURCES := tools/go.mod tools/go.sum tools/dist/go.sum $(sort $(wildcard tools/*/*.go))
TOOLS_HASH := $(shell { $(GO) env GOVERSION 2>/dev/null; cat $(TOOLS_SOURCES); } | sha256sum | cut -c1-16)
CACHE := $(or $(XDG_CACHE_HOME),$(HOME)/.cache)/holdfast
TOOLS := $(CACHE)/tools/$(TOOLS_HASH)

# Programs of other projects that tests run. Remove the directory to get newer ones.
export PROGRAMS := $(CACHE)/programs

# The test binaries of the last run.
export LINKED := $(CACHE)/tests

export GOTESTSUM := $(TOOLS)/gotestsum

MODULES := . tools contrib test/swarmkit test/moby test/plugins bench
# These modules use the main one, so a change there can break their go.mod. CI does not compile all of them.
DEPENDENT_MODULES := contrib test/swarmkit test/moby test/kubernetes bench
GENERATORS := $(addprefix $(TOOLS)/,protogen protoc-gen-gogofaster protoc-gen-go-grpc protoc-gen-holdfast)
PROTOGEN = $(TOOLS)/protogen -root . -plugins $(TOOLS)
# The packages that generate a page of docs/reference.
REFERENCES = $$(grep -rl --include='*_test.go' '^func TestReference(' . | xargs -n 1 dirname | sort -u)
UNIT = $$($(GO) list ./... | grep -v '^holdfast/test\(/\|$$\)')

.PHONY: build
build: ## Build bin/managerd and bin/ctl.
	@mkdir -p bin
	relay=$$(./scripts/relay bin/relay $(RELAYS)); $(GO) build "$$relay" -ldflags '$(STAMP)' -o bin/ ./cmd/managerd ./cmd/ctl

.PHONY: all
all: bin/optimized ## Build the programs, their man pages and their completion.

# Not phony, so that sudo make install needs no Go after make.
bin/share: $(shell find . \( -name bin -o -name .git -o -name test \) -prune -o -type f \( -name '*.go' -o -name go.sum -o -name '*.pgo' -o -path '*/cmd/ui/page/*' \) -print) \
		$(wildcard docs/reference/*.md .git/logs/HEAD)
	$(MAKE) --no-print-directory build $(TOOLS)/go-md2man
	rm -rf $@ $@.tmp && ./scripts/share bin $(TOOLS)/go-md2man $@.tmp && mv $@.tmp $@

# What make install installs. It is apart from bin/managerd, which make build replaces without the profile.
bin/optimized: bin/share
	rm -rf $@ $@.tmp && mkdir $@.tmp && cp bin/ctl $@.tmp
	relay=$$(./scripts/relay bin/relay); $(GO) build "$$relay" -pgo '$(PGO)' -ldflags '$(STAMP)' -o $@.tmp/ ./cmd/managerd
	mv $@.tmp $@

.PHONY: install
install: all ## Install the programs, systemd units, man pages and completion under DESTDIR and PREFIX (default /usr/local).
	./scripts/install bin/optimized bin/share '$(DESTDIR)' '$(PREFIX)'

.PHONY: dist
dist: bin/share $(TOOLS)/nfpm ## Make archives, packages and checksums in dist/. PLATFORMS=linux/amd64 makes fewer.
	LDFLAGS='$(STAMP)' ./scripts/dist '$(DIST)' $(TOOLS)/nfpm bin/share $(PLATFORMS)

.PHONY: generate
generate: $(GENERATORS) ## Generate the code of api/ from its .proto files, and the references in docs/.
	$(PROTOGEN)
	HOLDFAST_UPDATE_REFERENCE=1 $(GO) test -count=1 -run '^TestReference$$' $(REFERENCES)

.PHONY: check-generate
check-generate: $(GENERATORS) ## Fail if the generated code of api/ is out of date.
	$(PROTOGEN) -check

.PHONY: check-manual
check-manual: ## Fail if a generated page is out of date, the manual is over its budget, or a link is broken.
	$(GO) test -count=1 -run '^TestReference$$' $(REFERENCES)
	$(GO) test -count=1 ./internal/testsupport/manualtest

.PHONY: fmt
fmt: $(TOOLS)/gofumpt ## Format the Go code.
	$(TOOLS)/gofumpt -w .

.PHONY: check-fmt
check-fmt: $(TOOLS)/gofumpt ## Fail if Go code is not formatted.
	@files=$$($(TOOLS)/gofumpt -l .); \
	if [ -n "$$files" ]; then echo "not formatted; run make fmt:"; echo "$$files"; exit 1; fi

.PHONY: vet
vet: ## Run go vet, which is a part of lint, and needs no tool.
	for module in $(MODULES); do $(GO) -C $$module vet ./...; done

.PHONY: check-api
check-api: $(TOOLS)/apidiff ## Fail if a Go name of the last release is gone or has changed, unless the changelog names it.
	./scripts/check-api $(TOOLS)/apidiff $(RELEASE)

.PHONY: check-tidy
check-tidy: ## Fail if the go.mod of the main module, or of a module that uses it, is not tidy.
	@for module in . $(DEPENDENT_MODULES); do \
		$(GO) -C $$module mod tidy -diff || { echo "$$module is not tidy; run go -C $$module mod tidy"; exit 1; }; done

.PHONY: check-script
check-script: export DENO_NO_UPDATE_CHECK = 1
check-script: ## Check the types of the script of ctl ui, and lint it. Needs micromamba.
	@./scripts/programs $(PROGRAMS) deno
	$(PROGRAMS)/bin/deno check --no-config --no-remote cmd/ctl/internal/cmd/ui/page/static/*.js
	$(PROGRAMS)/bin/deno lint --no-config cmd/ctl/internal/cmd/ui/page/static

.PHONY: check-python
check-python: ## Check the types of the example in Python, and lint it. Needs micromamba.
	@./scripts/programs $(PROGRAMS) mypy ruff
	$(PROGRAMS)/bin/mypy --strict --cache-dir $(CACHE)/mypy examples/leader/leader.py
	$(PROGRAMS)/bin/ruff check --no-cache examples/leader

.PHONY: check-prose
check-prose: ## Check the wording of the README and the manual with Vale. Needs micromamba.
	@./scripts/programs $(PROGRAMS) vale
	$(PROGRAMS)/bin/vale --no-global README.md CONTRIBUTING.md CHANGELOG.md contrib/README.md docs

.PHONY: check-workflows
check-workflows: ## Check the workflows for GitHub with actionlint. Needs micromamba.
	@./scripts/programs $(PROGRAMS) actionlint
	$(PROGRAMS)/bin/actionlint .github/workflows/*.yml

# On a new machine, most of the time goes into compiling, which is faster with more memory.
build lint quick check-generate check-fmt check-api: export GOGC = 400

.PHONY: lint
lint: check-generate check-fmt check-api check-tidy check-script check-python check-prose check-workflows $(TOOLS)/golangci-lint ## Run the check targets that make test does not cover, go vet and the linters.
	./scripts/lint $(TOOLS)/golangci-lint $(MODULES)

.PHONY: quick
quick: $(TOOLS)/golangci-lint ## Run the short package tests that a change affects, and lint the changed packages.
	@$(GO) test -short -vet=off -ldflags=-w -parallel 4 $(UNIT) | sed '/\[no test files\]$$/d; /(cached)$$/d'
	@./scripts/lint $(TOOLS)/golangci-lint --changed

test test-full unit integration stress stress-processes docker-clients test-engine kubernetes soak: $(GOTESTSUM)

.PHONY: test
test: ## Run the package tests, a failover with real processes and, as root, a service on a real engine.
	@./scripts/test short

.PHONY: test-full
test-full: ## Run the other tests. STEPS selects among race, processes, simulators and modules.
	@./scripts/test full $(STEPS)

.PHONY: unit
unit: ## Run only the tests outside of test/, with the race detector.
	@./scripts/test unit

.PHONY: integration
integration: ## Run only the tests in test/, in their short form.
	@./scripts/test integration

.PHONY: stress
stress: ## Search the short package tests for rare failures for STRESS (default 10m). SEARCH=ids, delays or load selects one search.
	@STRESS=$(STRESS) ./scripts/test stress

.PHONY: stress-processes
stress-processes: ## Do the same with the tests in test/.
	@STRESS=$(STRESS) ./scripts/test stress-processes

.PHONY: postgres
postgres: ## Install Debian's PostgreSQL for the tests of contrib, if it is missing.
	@./scripts/postgres

.PHONY: chromium
chromium: ## Install Debian's Chromium for the tests of ctl ui, if it is missing.
	@command -v chromium >/dev/null || ./scripts/apt-install chromium

.PHONY: docker
docker: ## Unpack a Docker Engine and its CLI into the cache, as the tests do.
	@./scripts/programs $(PROGRAMS) dockerd docker

.PHONY: promtool
promtool: ## Unpack promtool into the cache, as the tests do.
	@./scripts/programs $(PROGRAMS) promtool

.PHONY: sim
sim: ## Run the simulator for about six minutes.
	./scripts/sim

.PHONY: mutants
mutants: ## Check that the simulators catch each of the known faults.
	HOLDFAST_SOAK=$(SOAK) $(GO) test -count=1 -timeout 0 -run TestMutants -v ./test/sim $(if $(HOLDFAST_MUTANTS),,./test/placement ./cmd/ctl/internal/testsupport/week) | grep -v '^=== \|^ *--- PASS\|^PASS\|^ok'

# The relay for another architecture would compile the standard library once more.
demo: RELAYS = $(shell $(GO) env GOARCH)

.PHONY: demo
demo: build ## Start a cluster, serve a web page from a container, and kill the leader.
	CGO_ENABLED=0 $(GO) build -o bin/ ./scripts/web
	./scripts/with-engine $(PROGRAMS) ./scripts/demo

.PHONY: docker-clients
docker-clients: ## Let three versions of the docker CLI, and Traefik, drive a cluster.
	@./scripts/test docker-clients

.PHONY: test-engine
test-engine: ## As root, run the short engine tests on the Docker Engine whose programs are in ENGINE_DIR.
	@HOLDFAST_ENGINE_DIR='$(abspath $(ENGINE_DIR))' ./scripts/test engine

# The module is not in MODULES, because Kubernetes takes minutes to compile on a new machine.
.PHONY: kubernetes
kubernetes: $(TOOLS)/golangci-lint ## Run Kubernetes' storage tests through a follower, for about three minutes, and lint their module.
	@./scripts/test kubernetes
	GOGC=400 ./scripts/lint $(TOOLS)/golangci-lint test/kubernetes

.PHONY: soak
soak: ## Look for rare faults, for many hours. STEPS selects among the names that scripts/soak-steps prints.
	@SOAK=$(SOAK) ./scripts/test soak $(STEPS)

.PHONY: swarm2k
swarm2k: ## Run 95,000 tasks on 2,384 simulated engines, and print what that takes. SWARM2K="100 2000" is a small run.
	HOLDFAST_SWARM2K="$(SWARM2K)" $(GO) test -count=1 -timeout 30m -run '^TestSwarm2K$$' -v ./test/workers | sed 's/^    |/|/'

.PHONY: figures
figures: ## As root, on an idle machine, run all benchmarks of the manual and update its figures, for about an hour and a half.
	./scripts/figures
	$(MAKE) --no-print-directory generate

.PHONY: bench
bench: bench-etcd bench-swarm bench-memory ## Run the three benchmarks below.

.PHONY: bench-swarm
bench-swarm: docker ## As root, compare with a stock swarm on the same engines, for about a quarter of an hour.
	PATH=$(PROGRAMS)/bin:$$PATH $(GO) test -timeout 30m -run '^$$' -bench BesideSwarm -benchtime 1x -v ./test/engines

.PHONY: bench-exec
bench-exec: docker ## As root, compare ctl service exec and cp with docker at the engine's own socket, and copies of volumes with tar, for about a quarter of an hour.
	PATH=$(PROGRAMS)/bin:$$PATH $(GO) test -timeout 30m -run '^$$' -bench Exec -benchtime 1x ./test/engines

.PHONY: bench-memory
bench-memory: ## Measure the memory of a small cluster after a long life, for about six minutes.
	$(GO) test -timeout 30m -run '^$$' -bench SmallMachine -benchtime 1x ./test/workers

.PHONY: bench-etcd
bench-etcd: ## Compare the store with etcd, for about half an hour. BENCH="-works create" takes less.
	$(GO) -C bench run . $(BENCH)

.PHONY: bench-strain
bench-strain: ## Compare small writes beside disturbances with etcd, for about four minutes.
	$(GO) -C bench run . -works strain -rounds 3 -time 3s $(BENCH)

.PHONY: bench-release
bench-release: ## Compare the checkout with the last release, for about five minutes. Run it after a change to the write path.
	$(GO) -C bench run . -release $(RELEASE) -works create,transaction,get,list $(BENCH)

.PHONY: profile
profile: build ## Measure the CPU profile again with which managerd is optimized, for about three minutes.
	dir=$$(mktemp -d); trap 'rm -rf "$$dir"' EXIT; \
	$(GO) -C bench run . -managerd '$(CURDIR)/bin/managerd' -profiles "$$dir" -systems holdfast,controllers,grpc -rounds 2 -time 2s \
		-clients 1,64 -works create,transaction,get,list,typed,put,typed-get,transfer,resources; \
	$(GO) tool pprof -proto -output cmd/managerd/cpu.pgo "$$dir"/*.pprof

.PHONY: bench-ui
bench-ui: ## Measure the views of ctl ui with 1,000 services and 95,000 tasks, for about three minutes.
	$(GO) test -timeout 30m -run '^$$' -bench Page -benchtime 1x ./test/workers

.PHONY: microbench
microbench: ## Run the benchmarks of the packages.
	$(GO) test -run '^$$' -bench . -benchmem $(UNIT)

.PHONY: clean
clean: ## Remove the build output, but not the tools.
	rm -rf bin dist '$(LINKED)'

.PHONY: help
help: ## List the targets.
	@awk -F ':.*## ' -v everyday='build quick test lint fmt generate demo' ' \
		/^[a-z0-9-]+:.*## / { names[++n] = $$1; line[$$1] = sprintf("  %-17s %s", $$1, $$2) } \
		END { \
			print "Everyday targets:"; \
			count = split(everyday, first, " "); \
			for (i = 1; i <= count; i++) { print line[first[i]]; delete line[first[i]] } \
			print "\nOther targets:"; \
			for (i = 1; i <= n; i++) if (names[i] in line) print line[names[i]] \
		}' $(MAKEFILE_LIST)

# Import paths of the tools from other projects.
apidiff.path := golang.org/x/exp/cmd/apidiff
protoc-gen-gogofaster.path := github.com/gogo/protobuf/protoc-gen-gogofaster
protoc-gen-go-grpc.path := google.golang.org/grpc/cmd/protoc-gen-go-grpc
golangci-lint.path := github.com/golangci/golangci-lint/v2/cmd/golangci-lint
gotestsum.path := gotest.tools/gotestsum
gofumpt.path := mvdan.cc/gofumpt
go-md2man.path := github.com/cpuguy83/go-md2man/v2
go-md2man.module := tools/dist
nfpm.path := github.com/goreleaser/nfpm/v2/cmd/nfpm
nfpm.module := tools/dist

# Rename a tool only when it is complete, so that interrupted or concurrent builds do no harm.
$(TOOLS)/%:
	@echo "building $*"; mkdir -p $(TOOLS); tmp=$@.$$$$.tmp; trap 'rm -f $$tmp' EXIT; \
	$(GO) build -C $(or $($*.module),tools) -o $$tmp $(or $($*.path),holdfast/tools/$*); \
	mv $$tmp $@
