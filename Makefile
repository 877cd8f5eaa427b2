# Needs Go, gcc (for the race detector) and make. All other tools are built once, from tools/go.mod, into a cache that
# all checkouts of a user share.

SHELL := /bin/bash
.SHELLFLAGS := -eu -o pipefail -c
.DEFAULT_GOAL := build
.NOTPARALLEL:

# Git refuses to describe a checkout that another user owns, which would make the build fail.
export GOFLAGS := $(strip $(GOFLAGS) -buildvcs=false)

GO ?= go
SOAK ?= 10m
SWARM2K ?= 2384 95000

# The tools are rebuilt, in a new folder, when their versions, our own generators or Go change.
TOOLS_SOURCES := tools/go.mod tools/go.sum $(sort $(wildcard tools/*/*.go))
TOOLS_HASH := $(shell { $(GO) env GOVERSION; cat $(TOOLS_SOURCES); } | sha256sum | cut -c1-16)
CACHE := $(or $(XDG_CACHE_HOME),$(HOME)/.cache)/holdfast
TOOLS := $(CACHE)/tools/$(TOOLS_HASH)

# Programs of other projects that tests run.
export PATH := $(PATH):$(CACHE)/bin

GENERATORS := $(addprefix $(TOOLS)/,protogen protoc-gen-gogofaster protoc-gen-go-grpc protoc-gen-holdfast)
PROTOGEN = $(TOOLS)/protogen -root . -plugins $(TOOLS)
UNIT = $$($(GO) list ./... | grep -v '^holdfast/test\(/\|$$\)')

.PHONY: build
build: ## Build bin/managerd and bin/ctl.
	@mkdir -p bin
	$(GO) build -trimpath -o bin/ ./cmd/managerd ./cmd/ctl

.PHONY: generate
generate: $(GENERATORS) ## Generate the code of api/ from its .proto files.
	$(PROTOGEN)

.PHONY: check-generate
check-generate: $(GENERATORS) ## Fail if the generated code of api/ is out of date.
	$(PROTOGEN) -check

.PHONY: fmt
fmt: $(TOOLS)/gofumpt ## Format the Go code.
	$(TOOLS)/gofumpt -w .

.PHONY: check-fmt
check-fmt: $(TOOLS)/gofumpt ## Fail if Go code is not formatted.
	@files=$$($(TOOLS)/gofumpt -l .); \
	if [ -n "$$files" ]; then echo "not formatted; run make fmt:"; echo "$$files"; exit 1; fi

.PHONY: vet
vet: ## Run go vet, which is a part of lint, and needs no tool.
	$(GO) vet ./...
	$(GO) -C tools vet ./...
	$(GO) -C contrib vet ./...
	$(GO) -C test/swarmkit vet ./...
	$(GO) -C test/moby vet ./...
	$(GO) -C bench vet ./...

.PHONY: lint
lint: $(TOOLS)/golangci-lint ## Run the linters. The first run builds them, which takes minutes.
	$(TOOLS)/golangci-lint run ./...
	cd tools && $(TOOLS)/golangci-lint run --config ../.golangci.yml ./...
	cd contrib && $(TOOLS)/golangci-lint run --config ../.golangci.yml ./...
	cd test/swarmkit && $(TOOLS)/golangci-lint run --config ../../.golangci.yml ./...
	cd test/moby && $(TOOLS)/golangci-lint run --config ../../.golangci.yml ./...
	cd bench && $(TOOLS)/golangci-lint run --config ../.golangci.yml ./...

.PHONY: unit
unit: postgres ## Run all tests except those in test/, with the race detector (except for contrib/helm).
	$(GO) test -race $(UNIT)
	$(GO) -C contrib test -race ./release/...
	$(GO) -C contrib test ./helm

.PHONY: postgres
postgres: ## Install PostgreSQL for the tests that need it, if it is missing and this user can.
	@./scripts/postgres

.PHONY: docker
docker: ## Install a Docker Engine for the tests that need it, if it is missing and CI is set.
	@./scripts/docker

.PHONY: promtool
promtool: ## Get promtool for the tests of the alert rules, if it is missing.
	@./scripts/promtool $(CACHE)/bin

.PHONY: integration
integration: docker promtool ## Run the tests in test/ in their short form: real processes, engines, the simulator and a few mutants.
	$(GO) test -count=1 -short ./test/... # -count=1, since Go's cache does not notice changes to the binaries they start
	$(GO) -C test/swarmkit test -count=1 ./...
	$(GO) -C test/moby test -count=1 ./...

# On a new machine, most of the time goes into compiling. No test needs data for a debugger, and lint has the checks of vet.
test: export GOFLAGS += -gcflags=all=-dwarf=false -ldflags=-w -vet=off
lint check-generate check-fmt: export GOGC = 400
unit: export GORACE = atexit_sleep_ms=0

.PHONY: test
test: check-generate check-fmt lint unit integration ## Run everything that CI runs.

.PHONY: sim
sim: ## Run the simulator for about six minutes.
	./scripts/sim

.PHONY: mutants
mutants: ## Check that the simulators catch each of the known faults.
	$(GO) test -count=1 -timeout 0 -run TestMutants -v ./test/sim $(if $(HOLDFAST_MUTANTS),,./test/placement) | grep -v '^=== \|^ *--- PASS\|^PASS\|^ok'

.PHONY: demo
demo: build ## Start a cluster, serve a web page from a container, and kill the leader.
	CGO_ENABLED=0 $(GO) build -trimpath -o bin/ ./scripts/web
	./scripts/demo

.PHONY: docker-clients
docker-clients: docker ## Get three versions of the docker CLI and Traefik, and let them drive a cluster.
	GO=$(GO) ./scripts/docker-clients $(CACHE)/bin
	$(GO) test -count=1 -timeout 30m -run '^TestDocker' -v ./test/engines

.PHONY: soak
soak: promtool ## Look for rare faults: run the tests in test/ for SOAK (default 10m) each.
	GO=$(GO) ./scripts/docker-clients $(CACHE)/bin
	HOLDFAST_SOAK=$(SOAK) $(GO) test -count=1 -timeout 0 -v $$($(GO) list ./test/... | grep -v /sim$$)
	SIM_TIME=$(SOAK) ./scripts/sim

.PHONY: swarm2k
swarm2k: ## Run 95,000 tasks on 2,384 simulated engines, and print what that takes. SWARM2K="100 2000" is a small run.
	HOLDFAST_SWARM2K="$(SWARM2K)" $(GO) test -count=1 -timeout 30m -run '^TestSwarm2K$$' -v ./test/workers | sed 's/^    |/|/'

.PHONY: bench
bench: ## Compare the performance with etcd's, for about three minutes. BENCH="-rounds 5 -time 10s" takes longer.
	$(GO) -C bench run . $(or $(BENCH),-rounds 2 -time 2s)

.PHONY: microbench
microbench: ## Run the benchmarks of the packages.
	$(GO) test -run '^$$' -bench . -benchmem $(UNIT)

.PHONY: clean
clean: ## Remove the build output, but not the tools.
	rm -rf bin dist

.PHONY: help
help: ## List the targets.
	@awk -F ':.*## ' '/^[a-z0-9-]+:.*## / { printf "%-16s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

# Import paths of the tools from other projects.
protoc-gen-gogofaster.path := github.com/gogo/protobuf/protoc-gen-gogofaster
protoc-gen-go-grpc.path := google.golang.org/grpc/cmd/protoc-gen-go-grpc
golangci-lint.path := github.com/golangci/golangci-lint/v2/cmd/golangci-lint
gofumpt.path := mvdan.cc/gofumpt

# Rename a tool only when it is complete, so that interrupted or concurrent builds do no harm.
$(TOOLS)/%:
	@echo "building $*"; mkdir -p $(TOOLS); tmp=$@.$$$$.tmp; trap 'rm -f $$tmp' EXIT; \
	$(GO) build -C tools -o $$tmp $(or $($*.path),holdfast/tools/$*); \
	mv $$tmp $@
