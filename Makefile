# Everything that a developer does here. docs/internals/testing.md describes the checks.

export CGO_ENABLED = 0
export GO ?= go
# With -trimpath, a clone in another folder reuses the compiled packages and the linters' results.
# It is exported, so that the builds that tests start reuse them too.
override GOFLAGS := $(or $(GOFLAGS),$(shell $(GO) env GOFLAGS 2>/dev/null))
override GOFLAGS := $(strip $(GOFLAGS) $(if $(filter -trimpath%,$(GOFLAGS)),,-trimpath))
export GOFLAGS
# Property tests draw the same cases in each run; 0 means new ones.
export RAPID_SEED ?= 1

BIN        = $(CURDIR)/bin
PREFIX    ?= /usr/local
VERSION   ?= $(shell sed -n 's/^const Number = "\(.*\)"/\1/p' internal/release/release.go)
PLATFORMS ?= linux/amd64 linux/arm64 darwin/amd64 darwin/arm64
ONLY      ?= wheel jar chart $(PLATFORMS)
IMAGE     ?= localhost/nyala:dev
ENGINE    ?= docker
ARCH      ?= $(shell $(GO) env GOARCH)
FOR       ?= 1h
# Some systems have the host's name in the variable NAME, so only the command line sets it.
NAME       =

# GOGC: the tests trade memory for less CPU time in the garbage collector. -cpu 1: a cluster in virtual
# time is mostly sequential, and a second thread mostly spins. The packages still run in parallel.
GOTEST = GOGC=300 $(GO) test -vet=off -ldflags=-X=nyala/offsets/assert.invariants=on -cpu 1 -count 1 -timeout 30m
GOFMT  = "$$($(GO) env GOROOT)/bin/gofmt" -s

.PHONY: help build demo test fmt lint docs gate suite release-check soak bench install dist image clean

help:
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  make %-14s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

build: ## ./nyala for this machine
	@[ -x nyala ] || echo 'building nyala; the first build takes a few minutes, because it downloads and compiles the libraries'
	$(GO) build -o nyala .

demo: build ## three nodes, a Kafka broker and a producer on this machine; ARGS="--for 60s --chaos"
	./nyala demo $(ARGS)

# Without PACKAGES, this omits the packages whose tests depend on an entire node. -short skips most of
# their tests, and to link each takes longer than all the tests of a usual package.
WITHOUT_NODE = $(shell $(GO) list -test -f '{{.ImportPath}} {{.Deps}}' ./... | \
	awk '!/nyala\/connector\/internal\/node[] ]/ && sub(/\.test$$/, "", $$1) { print $$1 }')
test: ## the quick tests; with PACKAGES=./store/..., all tests of those packages; ARGS="-run TestModel"
ifdef PACKAGES
	$(GOTEST) $(PACKAGES) $(ARGS)
else
	@$(GOTEST) -short $(or $(WITHOUT_NODE),$(error go list has failed)) $(ARGS)
	@echo 'These were the quick tests. To run all tests of some packages, name them: make test PACKAGES=./connector/read'
endif
# The Go client is a module of its own.
ifneq ($(filter ./...,$(or $(PACKAGES),./...)),)
	cd clients/go && $(GO) test -vet=off -count 1 .
endif

# ruff and Biome run if make suite NAME=linters has installed them.
fmt: ## formats the code
	@$(GOFMT) -l -w .
	@[ ! -x $(BIN)/ruff/bin/ruff ] || $(BIN)/ruff/bin/ruff format --quiet --no-cache --config clients/python/pyproject.toml \
		clients/python test/clients/python test/clients/drivers/python
	@[ ! -d $(BIN)/console ] || $(BIN)/console/node_modules/.bin/biome format --write connector/internal/http/console test/interop/console

lint: ## gofmt, vet, staticcheck, and the rules of docs/internals/style.md
	@unformatted="$$($(GOFMT) -l .)" || exit 1; \
	if [ -n "$$unformatted" ]; then echo "make fmt is needed for:"; echo "$$unformatted"; exit 1; fi
	$(GOTEST) -run '^TestStyle' ./test/repo
	$(GO) vet -tags external ./...
	GOBIN=$(BIN) $(GO) install -C tools/lint honnef.co/go/tools/cmd/staticcheck
	$(BIN)/staticcheck -tags external ./...
	for module in clients/go test/clients/drivers/go test/clients/testdata; do (cd $$module && $(GO) vet . && $(BIN)/staticcheck .) || exit 1; done
	$(GO) run ./tools/internal/lint

docs: ## rewrites the generated pages of docs/reference: commands, routes, errors and metrics
	$(GOTEST) -run '^Test(Help|RoutesPage|ErrorsPage|MetricsPage)$$' ./connector/command ./connector/internal/http/routes -update

gate: ## what each commit must pass; needs git, a JDK, mvn, npm and python3
	@.ci/run

suite: ## one suite, such as NAME=sql; without NAME, it lists them; SEED=17 ARGS="-run TestDialect"
	@VERSION=$(VERSION) PLATFORMS='$(PLATFORMS)' .ci/suite '$(NAME)' $(ARGS)

release-check: ## the suites that a release must pass
	@.ci/release-check

soak: ## fresh seeds, the race detector and the other suites, in turn; FOR=20m
	@.ci/soak '$(FOR)' '$(FROM)' '$(SEED)'

bench: ## Nyala beside other systems, ARGS="-only ingest"; NAME=list lists the other measurements
	@.ci/bench '$(or $(NAME),compare)' $(ARGS)

install: build ## nyala, its systemd units, example files and the manual, below PREFIX=/usr/local
	mkdir -p $(DESTDIR)$(PREFIX)/bin $(DESTDIR)$(PREFIX)/lib/systemd/system $(DESTDIR)$(PREFIX)/share/nyala
	cp nyala $(DESTDIR)$(PREFIX)/bin/nyala
	sed 's|/usr/bin/|$(PREFIX)/bin/|' packaging/nyala@.service >$(DESTDIR)$(PREFIX)/lib/systemd/system/nyala@.service
	sed 's|/usr/bin/|$(PREFIX)/bin/|' packaging/nyala-sql.service >$(DESTDIR)$(PREFIX)/lib/systemd/system/nyala-sql.service
	cp configs/examples/*.yaml packaging/nyala-sql.env $(DESTDIR)$(PREFIX)/share/nyala/
	cp -R packaging/container packaging/helm packaging/monitoring $(DESTDIR)$(PREFIX)/share/nyala/
	mkdir -p $(DESTDIR)$(PREFIX)/share/doc/nyala/configs
	ln -sfn ../../nyala $(DESTDIR)$(PREFIX)/share/doc/nyala/packaging
	rm -rf $(DESTDIR)$(PREFIX)/share/doc/nyala/docs $(DESTDIR)$(PREFIX)/share/doc/nyala/licenses
	cp -R README.md LICENSE docs $(DESTDIR)$(PREFIX)/share/doc/nyala/
	cp -R configs/examples $(DESTDIR)$(PREFIX)/share/doc/nyala/configs/
	packaging/licenses nyala $(DESTDIR)$(PREFIX)/share/doc/nyala/licenses

dist: ## the files of a release, in bin/dist; PLATFORMS=linux/amd64; ONLY=linux/amd64 omits the clients and the chart
	GOBIN=$(BIN) $(GO) install -C packaging github.com/goreleaser/nfpm/v2/cmd/nfpm
	@rm -rf $(BIN)/dist
	packaging/build $(VERSION) $(BIN)/nfpm $(BIN)/dist $(ONLY)

BUILD_IMAGE = $(ENGINE) build --platform linux/$(ARCH) --label org.opencontainers.image.version=$(VERSION)
image: ## the container image; IMAGE=NAME:TAG ENGINE=podman ARCH=arm64; with IMAGE_SQL=NAME:TAG, also the SQL gateway's
	GOOS=linux GOARCH=$(ARCH) $(GO) build -ldflags '-s -w -X nyala/connector/command.version=$(VERSION)' -o $(BIN)/nyala-image .
	packaging/container/context $(BIN)/nyala-image $(BIN)/image
	$(BUILD_IMAGE) --file $(BIN)/image/Containerfile --tag $(IMAGE) $(BIN)/image
ifdef IMAGE_SQL
	packaging/container/context-sql $(ARCH) $(BIN)/image
	$(BUILD_IMAGE) $(if $(SQL_BASE),--build-arg BASE=$(SQL_BASE)) --file $(BIN)/image/Containerfile-sql --tag $(IMAGE_SQL) $(BIN)/image
endif

clean: ## removes what was built here
	rm -rf nyala $(BIN)
