# Everything a developer does here. build, demo, fmt, test, bench, lint and cross need only Go; make help-all
# says what the other targets need.

export CGO_ENABLED = 0

GO       ?= go
export GO
# With -trimpath, a clone in another folder reuses the compiled packages and the linters' results.
# It is exported, so that the builds that tests start reuse them too.
override GOFLAGS := $(or $(GOFLAGS),$(shell $(GO) env GOFLAGS 2>/dev/null))
override GOFLAGS := $(strip $(GOFLAGS) $(if $(filter -trimpath%,$(GOFLAGS)),,-trimpath))
export GOFLAGS
# Property tests draw the same cases in each run; 0 means new ones.
export RAPID_SEED ?= 1

ARGS     ?=
SEEDS    ?= 1000
FROM     ?= 1
# Of make chaos and make nemesis; seed 0 means that one is chosen.
SEED     ?= 0
EVENTS   ?= 2000000
ROUNDS   ?= 1
FOR      ?= 10m
RATE     ?= 1000
PACKAGES ?= ./...
SIMULATION = ./connector/internal/simulation
# Of make test-debezium.
CHANGES  ?= 100000
# Of make bench: which, how long and how often. Those skipped measure disk and network rather than code.
BENCH     ?= .
SKIP      ?= Disk|Propose
BENCHTIME ?= 0.3s
COUNT     ?= 5
# Of make race. The tests run with -short, because the detector makes them ten times slower.
RACED    ?= ./connector/... ./ingest/... ./raftlog/... ./store/...
TAGS      = external
# make lint runs vet once, with all tags.
GOTEST    = $(GO) test -vet=off
INVARIANTS = -ldflags=-X=nyala/offsets/assert.invariants=on
PLATFORMS ?= linux/amd64 linux/arm64 darwin/amd64 darwin/arm64
BIN       = $(CURDIR)/bin

# Of make kafka.
PORT     ?= 9092
# Of make install and make package.
PREFIX   ?= /usr/local
DESTDIR  ?=
VERSION  ?= $(shell sed -n 's/^const Number = "\(.*\)"/\1/p' internal/release/release.go)
ARCHS    ?= amd64 arm64

.PHONY: help build install package test-package demo test test-benchmarks release-check test-kafka test-debezium test-overload chaos
.PHONY: nemesis test-nemesis test-foreign kafka soak soak-healing failpoints test-mistakes mistakes race race-cluster bench bench-store lint
.PHONY: lint-python api cross clean gate compile test-long test-seeds test-full test-race test-real test-changed
.PHONY: race-seed race-long pairs

.PHONY: help-all nightly
HELP = build demo fmt test lint docs gate test-changed release-check nightly soak bench api kafka install package image clean help-all
help: ## the most common targets
	@for target in $(HELP); do \
		awk -F ':.*## ' -v target=$$target '$$1 == target { printf "  make %-16s %s\n", $$1, $$2 }' $(MAKEFILE_LIST); \
	done

help-all: ## all targets, with each suite and benchmark
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  make %-16s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

build: ## ./nyala for this machine
	@[ -x nyala ] || echo 'building nyala; the first build takes a few minutes, because it downloads and compiles the libraries'
	$(GO) build -o nyala .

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

.PHONY: nfpm dist
nfpm:
	GOBIN=$(BIN) $(GO) install -C packaging github.com/goreleaser/nfpm/v2/cmd/nfpm

package: nfpm ## tar.gz, deb and rpm for Linux, in bin/package; VERSION=v1.2.3 ARCHS="amd64 arm64"
	@rm -rf $(BIN)/package
	packaging/build $(VERSION) $(BIN)/nfpm $(BIN)/package $(addprefix linux/,$(ARCHS))

dist: nfpm ## all files of a release, in bin/dist; needs python3 with venv, a JDK and mvn; PLATFORMS=linux/amd64
	@rm -rf $(BIN)/dist
	packaging/build $(VERSION) $(BIN)/nfpm $(BIN)/dist wheel jar chart $(PLATFORMS)

test-package: dist ## installs those files, and runs the manual's examples with them; also needs Linux, curl, git, psql, file, dpkg-deb, rpm and systemd
	packaging/test $(VERSION) $(BIN)/dist $(PLATFORMS)

.PHONY: image-context image image-sql test-containers test-monitoring
IMAGE  ?= localhost/nyala:dev
ENGINE ?= docker
ARCH   ?= $(shell $(GO) env GOARCH)
IMAGE_SQL ?= localhost/nyala-sql:dev
image-context:
	GOOS=linux GOARCH=$(ARCH) $(GO) build -ldflags '-s -w -X nyala/connector/command.version=$(VERSION)' -o $(BIN)/nyala-image .
	packaging/container/context $(BIN)/nyala-image $(BIN)/image

image: image-context ## the container image; IMAGE=localhost/nyala:dev ENGINE=docker (or podman, buildah) ARCH=arm64
	$(ENGINE) build --platform linux/$(ARCH) --label org.opencontainers.image.version=$(VERSION) \
		--file $(BIN)/image/Containerfile --tag $(IMAGE) $(BIN)/image

image-sql: image-context ## the SQL gateway's image, with DuckDB; needs python3 with venv; IMAGE_SQL=localhost/nyala-sql:dev SQL_BASE=IMAGE
	packaging/container/context-sql $(ARCH) $(BIN)/image
	$(ENGINE) build --platform linux/$(ARCH) --label org.opencontainers.image.version=$(VERSION) \
		$(if $(SQL_BASE),--build-arg BASE=$(SQL_BASE)) --file $(BIN)/image/Containerfile-sql --tag $(IMAGE_SQL) $(BIN)/image

test-containers: ## the images, Compose file and Helm chart; needs root on Linux, buildah, umoci, runc, openssl, python3 with venv and micromamba
	$(GOTEST) -tags external -count 1 -timeout 20m ./test/manual/containers $(ARGS)

test-monitoring: ## the alert rules and the dashboard; needs prometheus, promtool and python3 with venv
	$(GOTEST) -tags external -count 1 ./test/interop/prometheus

demo: build ## three nodes, a Kafka broker and a producer on this machine; ARGS="--for 60s --chaos"
	./nyala demo $(ARGS)

.PHONY: docs
docs: ## rewrites the generated pages of docs/reference: commands, routes, errors and metrics
	$(GOTEST) $(INVARIANTS) -count 1 -run '^Test(Help|RoutesPage|ErrorsPage|MetricsPage)$$' ./connector/command \
		./connector/internal/http/routes -update

gate: ## what each commit must pass: .ci/run
	.ci/run

# go list compiles the tests without linking them.
compile: ## downloads the libraries, and compiles the packages and their tests
	$(GO) list -export -test $(INVARIANTS) ./... >/dev/null

# GOGC: the tests trade memory for less CPU time in the garbage collector. -cpu 1: a cluster in virtual
# time is mostly sequential, and a second thread mostly spins. The packages still run in parallel.
SHORT = GOGC=300 $(GOTEST) $(INVARIANTS) -short -cpu 1 -count 1 -timeout 10m
# The Go client is a module of its own.
GO_CLIENT = cd clients/go && $(GOTEST) -count 1 -timeout 2m .
test: ## the style rules and the quick tests, which need only Go; with PACKAGES=./store/... or ARGS, also the slow tests
ifeq ($(origin PACKAGES)$(ARGS),file)
	@$(MAKE) --no-print-directory style
	$(SHORT) $(PACKAGES)
	$(GO_CLIENT)
	@echo 'These were the quick tests. To run the slow ones too, name the packages: make test PACKAGES=./store/...'
else
	$(if $(filter-out ./clients/go,$(PACKAGES)),$(SHORT) $(filter-out ./clients/go,$(PACKAGES)) $(ARGS))
	$(if $(filter ./... ./clients/go,$(PACKAGES)),$(GO_CLIENT) $(if $(filter ./clients/go,$(PACKAGES)),$(ARGS)))
endif

test-long: ## in full, the long tests, which -short skips or shortens
	GOGC=300 .ci/go-test long invariants '$(PACKAGES)' -vet=off -cpu 1 -count 1 -timeout 10m $(ARGS)

test-seeds: ## the simulation with fixed seeds that cover every feature
	GOGC=300 $(GOTEST) $(INVARIANTS) -count 1 -timeout 9m -run '^Test(Healing|Lasting|LostObject)?Simulation$$' $(SIMULATION) $(ARGS)

test-full: ## the tests of the three targets above in one run, each on all cores
	GOGC=300 $(GOTEST) $(INVARIANTS) -count 1 -timeout 30m $(PACKAGES) $(ARGS)

test-real: ## kills and the last upgrade with Apache Kafka, and DuckDB on a live table; needs a JDK, mvn and python3 with venv
	.ci/go-test 'TestExactlyOnceWithRealKafka|TestUpgradeFromLastRelease' external ./test/acceptance \
		-vet=off -count 1 -timeout 15m -chaos.events 500000 $(ARGS)
	.ci/go-test TestDuckDBReadsLiveTables external ./test/interop/engines -vet=off -count 1 -timeout 8m $(ARGS)

test-changed: ## the suites that the changes touch; BASE=main DRY_RUN=1 SUITES="test-login test-console"
	@.ci/suites changed $(if $(DRY_RUN),--dry-run) $(if $(BASE),--base '$(BASE)') $(SUITES)

test-benchmarks: ## runs each benchmark once, so that none fails unnoticed
	@mkdir -p $(BIN)
	$(GOTEST) $(INVARIANTS) -run '^$$' -bench . -skip '$(SKIP)' -benchtime 1x ./... >$(BIN)/once.log || { cat $(BIN)/once.log; exit 1; }

TIER_FLAGS = $(if $(DRY_RUN),--dry-run) $(if $(filter-out file,$(origin FROM)),--from $(FROM)) $(PART)
release-check: ## upgrades, packages and the suites with real programs; PART=3; DRY_RUN=1 lists the parts
	@.ci/suites release $(TIER_FLAGS)

nightly: ## fresh seeds, mutations, long race runs and large tables; PART=3 FROM=17; DRY_RUN=1 lists the parts
	@.ci/suites nightly $(TIER_FLAGS)

test-kafka: ## tests with Apache Kafka, which is downloaded once into a cache folder; needs a JDK and mvn; SEED=17
	$(GOTEST) $(INVARIANTS) -tags external -timeout 10m -count 1 ./test/kafka $(ARGS)
	$(GOTEST) $(INVARIANTS) -tags external -timeout 40m -count 1 ./test/acceptance $(addprefix -chaos.seed=,$(filter-out 0,$(SEED))) $(ARGS)

.PHONY: test-failover
test-failover: ## a failover and a failback with MirrorMaker 2, and unclean leader elections; needs a JDK and mvn
	$(GOTEST) -tags external -timeout 30m -count 1 ./test/faults/failover $(ARGS)

.PHONY: test-login
test-login: ## logins to Apache Kafka with OAuth, Kerberos and TLS; needs a JDK, mvn, npm, openssl, krb5-kdc and krb5-admin-server
	$(GOTEST) $(INVARIANTS) -tags external -timeout 15m -count 1 -run RealKafka ./test/interop/kafkalogin $(ARGS)

test-debezium: ## Debezium with three databases; needs postgresql, a JDK, mvn, micromamba, python3 with venv; CHANGES=100000 SEED=17
	$(GOTEST) $(INVARIANTS) -tags external -timeout 40m -count 1 -v -run RealPrograms ./test/interop/debezium -changes $(CHANGES) -seed $(SEED)

.PHONY: test-envelopes
test-envelopes: ## Maxwell on MariaDB, and MongoDB's connector; needs mariadbd, a JDK, mvn, micromamba, python3 with venv; SEED=17
	$(GOTEST) $(INVARIANTS) -tags external -timeout 20m -count 1 -v -run RealEnvelopes ./test/interop/debezium -seed $(SEED)

test-overload: ## tests of memory, with nodes that have more to do than they can; Linux only
	$(GOTEST) -tags external -timeout 20m -count 1 -v ./test/faults/overload

chaos: ## the long form of test-kafka, with every fault; SEED=17 EVENTS=2000000 ROUNDS=1
	$(GOTEST) $(INVARIANTS) -tags external -timeout 0 -count 1 -v -run 'ExactlyOnce|Retention' ./test/acceptance \
		-chaos -chaos.seed $(SEED) -chaos.events $(EVENTS) -chaos.rounds $(ROUNDS)

# Without the tag invariants: its checks grow with the rows in memory, and the nodes are to work as they do for users.
nemesis: ## five node processes under load and faults; FOR=10m RATE=1000 SEED=17 ARGS="-nemesis.faults ring,clocks"
	$(GOTEST) -tags external -timeout 0 -count 1 -v -run '^TestNemesis$$' ./test/faults/nemesis \
		-nemesis.for $(FOR) -nemesis.rate $(RATE) -nemesis.seed $(SEED) $(ARGS)

.PHONY: scale
scale: ## tables far larger than memory, with plots in bin/scale; needs Linux, a JDK and mvn; PART=1 or SHAPE=zipf; ARGS=-scale.size=0.1
	$(GOTEST) -tags external -timeout 0 -count 1 -parallel 9 -v ./test/scale -scale.part='$(PART)' -scale.shape='$(SHAPE)' $(ARGS)

test-nemesis: ## a short nemesis, and the procedures of docs/operate
	$(GOTEST) -tags external -timeout 20m -count 1 -parallel 3 ./test/faults/nemesis -nemesis.short -nemesis.seed 1

.PHONY: test-network
test-network: ## faults of networks, zones, disks and brokers; needs root on Linux, ip, mkfs.ext4, a JDK and mvn; ARGS='-run /flapping'
	$(GOTEST) -tags external -timeout 40m -count 1 -parallel 4 -v ./test/faults/network $(ARGS)

test-foreign: ## DuckDB, pandas, Polars, Spark, and other programs' times; needs python3 with venv, micromamba, npm, postgresql, mariadbd
	$(GOTEST) -tags external -run 'ForeignReaders|EnginesOpen' -count 1 -timeout 15m ./store/rowset ./test/interop/parquet
	$(GOTEST) -tags external -count 1 ./test/serializers
	$(GOTEST) -tags external -run ForeignClocks -count 1 -v ./ingest/decode/json
	$(GOTEST) -tags external -run 'EnginesRead|LoadEquals' -count 1 -timeout 25m ./test/interop/engines
	$(GOTEST) -tags external -run 'BackupAndRestore|ExportsThrough|MinIOConforms' -count 1 -timeout 15m ./test/interop/s3

.PHONY: test-hdfs
test-hdfs: ## exports and backups in a real HDFS, with a failover, Kerberos and TLS; needs a JDK and mvn
	$(GOTEST) $(INVARIANTS) -tags external -count 1 -timeout 20m -v ./test/interop/hdfs $(ARGS)

.PHONY: test-old-readers
test-old-readers: ## Spark 3.3, Hive 2.3's reader and Iceberg 1.10 read exports and live tables; needs a JDK and mvn
	$(GOTEST) -tags external -run OldSpark -count 1 -timeout 20m ./test/interop/parquet

.PHONY: test-catalogs test-lake-readers bench-lake
test-catalogs: ## exports in Iceberg's REST catalog, on SQLite and on a Hive Metastore, and in moto's Glue; needs python3 with venv, a JDK and mvn
	$(GOTEST) -tags external -p 1 -count 1 -timeout 20m ./test/interop/catalogs ./test/interop/glue $(ARGS)

test-lake-readers: ## seven engines read Iceberg exports that 0.6.0 has begun; needs python3 with venv, micromamba, a JDK and mvn
	$(GOTEST) -tags external -run AllReadersFollow -count 1 -timeout 20m ./test/interop/engines $(ARGS)

bench-lake: ## files, bytes and DuckDB's CPU time after 200 Iceberg exports, and an export of one row; needs python3 with venv; ARGS=-exports.release=7014cd67
	$(GOTEST) -tags external -run '^$$' -bench 'AgedExport|ExportOfOneRow' -benchtime 1x -timeout 1h ./test/interop/engines $(ARGS)

.PHONY: test-cold bench-cold
test-cold: ## cold ranges with MinIO, SeaweedFS and DuckDB, through outages and purges; needs git, python3 with venv, micromamba and unshare; ARGS='-run /lost'
	$(GOTEST) -tags external -run ColdRanges -count 1 -parallel 20 -timeout 30m -v ./test/interop/s3 $(ARGS)

bench-cold: ## scans of a cold range with 30 ms of latency, against a local range; needs python3 with venv and micromamba
	$(GOTEST) -tags external -run '^$$' -bench ColdScan -benchtime 1x -timeout 30m ./test/interop/s3 $(ARGS)

.PHONY: bench-folders
bench-folders: ## publishing 10 million rows beside a one-time export, and a quiet year of folders; needs Linux, python3 with venv and micromamba
	$(GOTEST) -tags external -run '^$$' -bench 'PublishPeriod|QuietYear' -benchtime 1x -timeout 2h ./test/interop/s3 $(ARGS)

.PHONY: test-online test-spark test-trino tpch bench-live bench-engines
test-online: ## changes a running cluster, with Apache Kafka, kills and DuckDB; needs python3 with venv, a JDK and mvn
	$(GOTEST) -tags external -count 1 -timeout 20m ./test/faults/tablechanges $(ARGS)

.PHONY: test-connect
test-connect: ## the Kafka Connect interface beside a real worker, and with three clients; needs python3 with venv, a JDK and mvn
	$(GOTEST) -tags external -count 1 -timeout 15m ./test/interop/kafkaconnect

.PHONY: test-etl
test-etl: ## Parquet folders in HDFS and MinIO, with Apache Kafka, kills and Spark 3.3; needs python3 with venv, micromamba, a JDK and mvn
	$(GOTEST) $(INVARIANTS) -tags external -count 1 -timeout 25m -v ./test/interop/etl $(ARGS)

.PHONY: test-hbase
test-hbase: ## docs/sources/hbase.md with HBase, Apache Kafka and kills; needs python3 with venv, a JDK, mvn and curl; ARGS='-proxy CHECKOUT -seed 2'
	$(GOTEST) -tags external -count 1 -timeout 20m -v ./test/interop/hbase $(ARGS)

.PHONY: test-telemetry
test-telemetry: ## OpenTelemetry's SDK, with Apache Kafka and kills; needs python3 with venv, a JDK and mvn
	$(GOTEST) -tags external -count 1 -timeout 15m -v ./test/interop/opentelemetry

.PHONY: test-clients
test-clients: ## the conformance suite, and the clients' pages through restarts; needs curl, nginx, python3 with venv, a JDK and mvn; ARGS=-languages=go
	$(GOTEST) -tags external -count 1 -p 1 -timeout 20m ./test/clients ./test/clients/conformance $(ARGS)

.PHONY: test-application
test-application: ## the worked application, the tutorial and the recipes, with DuckDB and Apache Kafka; needs curl, psql, python3 with venv, a JDK and mvn
	$(GOTEST) $(INVARIANTS) -tags external -count 1 -timeout 15m ./test/manual/tutorial -tutorial.install $(ARGS)

.PHONY: test-openapi
test-openapi: ## schemathesis against the OpenAPI document; needs python3 with venv; ARGS="-openapi.seed=2 -openapi.examples=200"
	$(GOTEST) -tags external -count 1 -timeout 20m -v ./test/interop/openapi $(ARGS)

.PHONY: test-dashboards bench-aggregate
test-dashboards: ## conditions, aggregates and time macros against DuckDB, and the set-ups of Grafana, SQLAlchemy and JDBC; needs python3 with venv, a JDK and mvn; ARGS=-aggregate.seed=2, -condition.seed=2 or -utc.seed=2
	$(GOTEST) -tags external -run 'AggregatesEqual|ConditionsEqual|JSONLookups|TimeMacros|Dashboard|JDBC' -count 1 -timeout 15m ./test/interop/engines $(ARGS)

.PHONY: test-sql
test-sql: ## the SQL gateway with real clients, beside PostgreSQL; needs Linux, postgresql, odbc-postgresql, unixodbc, python3 with venv, a JDK, mvn, npm and cargo
	$(GOTEST) -tags external -skip Superset -count 1 -timeout 30m ./test/interop/postgres $(ARGS)

.PHONY: test-sql-generated test-sql-paths bench-sql
test-sql-paths: ## 20,000 generated statements on the SQL gateway's fast path and in DuckDB, and every time zone; needs python3 with venv; SEED=2
	$(GOTEST) -tags external -run 'BothPathsReturn|EveryZone' -count 1 -timeout 90m -v ./test/interop/postgres \
		-paths.statements 20000 -paths.zones 1 -paths.seed $(SEED) $(ARGS)

test-sql-generated: ## 20,000 generated statements in the SQL gateway and in PostgreSQL; needs postgresql and python3 with venv; SEED=2
	$(GOTEST) -tags external -run GeneratedStatements -count 1 -timeout 90m -v ./test/interop/postgres \
		-generated.statements 20000 -generated.seed $(SEED) $(ARGS)

bench-sql: ## the CPU time of the SQL gateway's adaptations, beside DuckDB's own spellings; needs Linux and python3 with venv
	$(GOTEST) -tags external -run '^$$' -bench Adaptations -benchtime 1x -timeout 0 ./test/interop/postgres $(ARGS)

.PHONY: test-superset
test-superset: ## Apache Superset draws the demo's events through the SQL gateway; needs python3 with venv and chromium; ARGS="-superset.shot /tmp/chart.png"
	$(GOTEST) -tags external -run Superset -count 1 -timeout 30m ./test/interop/postgres $(ARGS)

.PHONY: test-dbt
test-dbt: ## the incremental models of docs/query/dbt.md, with dbt-duckdb and kills; needs python3 with venv
	$(GOTEST) -tags external -run DBT -count 1 -timeout 25m ./test/interop/engines $(ARGS)

.PHONY: bench-copy
bench-copy: ## Polars reads 5 million rows from the SQL gateway and from PostgreSQL; needs Linux, postgresql and python3 with venv
	$(GOTEST) -tags external -run SpeedOfCopy -count 1 -timeout 30m -v ./test/interop/postgres -copy.rows 5000000 $(ARGS)

.PHONY: bench-time
bench-time: ## grouping by time in nyala sql, beside DuckDB's built-in functions
	$(GOTEST) -tags external -run '^$$' -bench GroupByTime -benchtime 1x -timeout 0 ./test/interop/engines $(ARGS)

bench-aggregate: ## a count by minute over 20 million rows, beside DuckDB's over their export
	$(GOTEST) -tags external -run '^$$' -bench CountByMinute -benchtime 1x -timeout 0 ./test/interop/engines $(ARGS)

.PHONY: test-console lint-console
CONSOLE = $(BIN)/console/node_modules
$(CONSOLE)/.package-lock.json: test/interop/console/package-lock.json
	@mkdir -p $(BIN)/console
	cp test/interop/console/package*.json $(BIN)/console
	cd $(BIN)/console && npm ci --ignore-scripts --no-audit --no-fund --prefer-offline

test-console: $(CONSOLE)/.package-lock.json ## the console in Chromium; needs npm and chromium; ARGS="-console.shots /tmp/shots"
	node --test-reporter=spec test/interop/console/units.test.js
	$(GOTEST) -tags external -count 1 -timeout 20m ./test/interop/console $(ARGS)

lint-console: $(CONSOLE)/.package-lock.json ## Biome and tsc on the console, and whether its uPlot is the pinned one; needs npm
	$(CONSOLE)/.bin/biome ci --error-on-warnings connector/internal/http/console test/interop/console test/interop/postgres/drivers
	$(CONSOLE)/.bin/tsc -p test/interop/console
	for file in LICENSE dist/uPlot.iife.min.js dist/uPlot.min.css; do \
		cmp $(CONSOLE)/uplot/$$file connector/internal/http/console/static/uplot/$${file#dist/} || exit 1; \
	done

test-spark: ## Spark reads live tables while nodes are killed, and writes a DataFrame; needs python3 with venv, a JDK and mvn
	$(GOTEST) -tags external -run 'SparkReads|SparkWrites' -count 1 -timeout 20m ./test/interop/engines

test-trino: ## the same with Trino; needs python3 with venv, mvn and micromamba
	$(GOTEST) -tags external -run TrinoReads -count 1 -timeout 20m ./test/interop/engines

SCALE ?= 1
tpch: ## TPC-H through Kafka: DuckDB over live tables and over the raw files; SCALE=1
	$(GOTEST) -tags external -run TPCH -count 1 -timeout 0 -v ./test/interop/engines -tpch.scale $(SCALE)

bench-live: ## ingestion at half of its highest rate while ten DuckDB sessions query; EVENTS=2000000
	$(GOTEST) -tags external -run '^$$' -bench IngestBesideQueries -benchtime 1x -timeout 0 ./test/interop/engines -live.events $(EVENTS)

bench-engines: ## DuckDB's queries of 7 and 730 daily ranges, and of updated tables; 25 minutes; ARGS="-ranges.other BINARY"
	$(GOTEST) -tags external -run '^$$' -bench 'Ranges|Updates|Changes' -benchtime 1x -timeout 0 ./test/interop/engines $(ARGS)

.PHONY: compare
compare: build ## benchmarks beside HBase, Kudu, ClickHouse and QuestDB; needs a JDK, mvn and python3 with venv; ARGS="-only dashboard"
	@mkdir -p $(BIN)
	$(GO) build -o $(BIN)/compare ./test/compare
	@$(BIN)/compare $(ARGS)

kafka: ## a real Kafka with the topic app-events at 127.0.0.1:9092, until Ctrl-C; PORT=9093
	@mkdir -p $(BIN)
	$(GO) build -o $(BIN)/kafka ./test/kafka/serve
	@$(BIN)/kafka -topic app-events -port $(PORT)

# The test binary runs directly, so that it prints its progress.
SOAK = $(GOTEST) -c $(INVARIANTS) -o $(BIN)/simulation.test $(SIMULATION) && cd $(SIMULATION) && $(BIN)/simulation.test -test.timeout 0
soak: ## simulated clusters under faults; SEEDS=1000 FROM=1; prints how to run a failed seed again
	$(SOAK) -test.run '^TestSimulation$$' -sim.seed $(FROM) -sim.seeds $(SEEDS) $(ARGS)

soak-healing: ## the same with five and seven nodes that come and go; SEEDS=1000 FROM=1
	$(SOAK) -test.run '^TestHealingSimulation$$' -sim.seed $(FROM) -sim.seeds $(SEEDS) $(ARGS)

.PHONY: soak-lasting soak-large soak-lost soak-replaced
soak-lasting: ## the same with faults that do not heal; SEEDS=1000 FROM=1
	$(SOAK) -test.run '^TestLastingSimulation$$' -sim.seed $(FROM) -sim.seeds $(SEEDS) $(ARGS)

soak-large: ## a simulated cluster that grows to 30 nodes, with a full and a slow disk; one seed, FROM=1
	$(SOAK) -test.run '^TestLargeSimulation$$' -sim.large -sim.seed $(FROM) $(ARGS)

soak-lost: ## the same with objects that cold storage loses; SEEDS=1000 FROM=1
	$(SOAK) -test.run '^TestLostObjectSimulation$$' -sim.seed $(FROM) -sim.seeds $(SEEDS) $(ARGS)

soak-replaced: ## the same with tablets that lose all their replicas; SEEDS=1000 FROM=1
	$(SOAK) -test.run '^TestReplacedTabletSimulation$$' -sim.seed $(FROM) -sim.seeds $(SEEDS) $(ARGS)

failpoints: ## cuts the power of a node at each step on the way of a record, three times
	.ci/go-test TestFailpoints invariants ./connector/... -vet=off -timeout 20m -count 1 -failpoints.all

pairs: ## each pair of features in both orders; make test-long runs one
	GOGC=300 .ci/go-test 'TestFeaturePairs|TestSumsAreNotRewoundBelowSeek|TestSumsAreExactAfterRecoveryOfCatalog' invariants \
		./connector/internal/job -vet=off -cpu 1 -timeout 20m -count 1 -pairs.all

.PHONY: sequences
SEQUENCES ?= 1000
sequences: ## random settings and operations against a model; prints a shrunk failure; SEQUENCES=1000 FROM=1
	GOGC=300 $(GOTEST) $(INVARIANTS) -cpu 1 -count 1 -timeout 0 -v -run '^Test(Sequences|Lifetimes|Tracking|Repairs)$$' \
		./connector/internal/sequences -sequences $(SEQUENCES) -rapid.seed $(FROM) -rapid.shrinktime 3m -rapid.nofailfile $(ARGS)

test-mistakes: ## the mutations that are detected quickly
	$(GOTEST) -tags mistakes -timeout 30m -count 1 ./tools/mistakes

.PHONY: test-sql-guards
test-sql-guards: ## the mutations of the SQL gateway whose tests need DuckDB; needs Linux and python3 with venv
	$(GOTEST) -tags mistakes -timeout 30m -count 1 -run NamedTests ./tools/mistakes -duckdb $(ARGS)

mistakes: ## mutation testing: breaks each safety rule, and expects a test to fail; SHARD=2/6
	$(GOTEST) -tags mistakes ./tools/mistakes -count 1 -timeout 0 -v -all $(if $(SHARD),-shard $(SHARD))

# -cpu 1: a timer of a synctest bubble that is due when someone looks at its channel runs there, in a race context that
# all of the bubble shares; two at once, and Go 1.26's race detector crashes. It finds races by order, not by chance.
RACEENV   = CGO_ENABLED=1 GOGC=300
RACEFLAGS = -vet=off -race -cpu 1 -count 1 -timeout 45m
race: ## short tests under the race detector; needs a C compiler; RACED=./store/...
	$(RACEENV) $(GO) test $(INVARIANTS) $(RACEFLAGS) -short $(RACED)

race-long: ## the tests of make test-long under the race detector; RACED=./ingest
	$(RACEENV) .ci/go-test long invariants '$(RACED)' $(RACEFLAGS) $(ARGS)

CLUSTER ?= TestSimulation
race-cluster: ## some cluster tests under the race detector; CLUSTER='TestReplay|TestPage'
	$(RACEENV) .ci/go-test '$(CLUSTER)' invariants ./connector/... $(RACEFLAGS) -short \
		$(if $(filter TestSimulation,$(CLUSTER)),-sim.seed 44) $(ARGS)

race-seed:
	$(MAKE) race-cluster CLUSTER=TestSimulation

# One test for each area whose goroutines share state with the rest of a node.
GATE_CLUSTER = TestClusterOfThree|TestRemoteReadsAndWrites|TestTransformsChange|TestDropUnderLoad|TestReplaceNode|TestOldRangesSleep|$\
	TestLiveFilesOutliveTheirNode|TestApplyStartsAndStopsConnectors|TestRebuildWhileFed|TestRestoreContinuesAtTheCheckpoints
# The build comes first, so that the parallel jobs do not each compile the same packages.
test-race: ## the gate's cluster tests under the race detector; needs a C compiler
	$(RACEENV) $(GO) build -race $(INVARIANTS) ./connector/internal/clustertest
	$(MAKE) -j 2 race-seed race-cluster CLUSTER='$(GATE_CLUSTER)'

bench: ## benchmarks, compared with docs/internals/bench.txt; BENCH=Scan COUNT=5 BENCHTIME=0.3s
	@mkdir -p $(BIN)
	@GOBIN=$(BIN) $(GO) install -C tools/lint golang.org/x/perf/cmd/benchstat
	$(GOTEST) -run '^$$' -bench '$(BENCH)' -skip '$(SKIP)' -benchtime $(BENCHTIME) -count $(COUNT) -timeout 60m $(PACKAGES) \
		>$(BIN)/bench.log || { cat $(BIN)/bench.log; exit 1; }
	@grep -E '^(goos|goarch|pkg|cpu|Benchmark)' $(BIN)/bench.log >$(BIN)/bench.txt
	@$(BIN)/benchstat stored=docs/internals/bench.txt now=$(BIN)/bench.txt

bench-store: bench ## the same, and writes docs/internals/bench.txt anew
	cp $(BIN)/bench.txt docs/internals/bench.txt

.PHONY: fmt style lint-go
GOFMT = "$$($(GO) env GOROOT)/bin/gofmt" -s
# ruff and Biome run if make lint-python and make lint-console have installed them.
fmt: ## formats the code, wraps long comments, and lists what is left of the style rules
	@$(GOFMT) -l -w .
	@[ ! -x $(BIN)/ruff/bin/ruff ] || $(BIN)/ruff/bin/ruff format --quiet --no-cache $(PYTHON_CLIENT)
	@[ ! -x $(CONSOLE)/.bin/biome ] || $(CONSOLE)/.bin/biome format --write connector/internal/http/console test/interop/console
	@$(MAKE) --no-print-directory style

style: ## gofmt, and the rules of docs/internals/style.md that need no types; takes seconds
	@unformatted="$$($(GOFMT) -l .)" || exit 1; \
	if [ -n "$$unformatted" ]; then echo "make fmt is needed for:"; echo "$$unformatted"; exit 1; fi
	$(GOTEST) $(INVARIANTS) -count 1 -run '^TestStyle' ./test/repo

lint: style lint-go ## gofmt, vet, staticcheck, and the rules of docs/internals/style.md

lint-go: ## make lint without make style
	$(GO) vet -tags $(TAGS) ./...
	GOBIN=$(BIN) $(GO) install -C tools/lint honnef.co/go/tools/cmd/staticcheck
	$(BIN)/staticcheck -tags $(TAGS) ./...
	$(BIN)/staticcheck ./offsets/assert # the only package with code that the tags exclude
	for module in clients/go test/clients/drivers/go test/clients/testdata; do (cd $$module && $(GO) vet . && $(BIN)/staticcheck .) || exit 1; done
	$(GO) run ./tools/internal/lint

.PHONY: linters
# With warm caches, each of these uses only one core.
linters: ## the linters of all languages and make api, without make style
	$(MAKE) -j 2 lint-go lint-python lint-java lint-console api

PYTHON_CLIENT = --config clients/python/pyproject.toml clients/python test/clients/python test/clients/drivers/python
lint-python: ## ruff and mypy on the Python client, and ruff on the scripts of the tests; needs python3 with venv
	@[ -x $(BIN)/ruff/bin/pip ] || python3 -m venv $(BIN)/ruff
	$(BIN)/ruff/bin/pip install --quiet --no-compile --disable-pip-version-check ruff==0.17.8 mypy==2.5.0 urllib3==2.8.1 aiohttp==3.14.5
	$(BIN)/ruff/bin/ruff check --no-cache --isolated --select E4,E7,E9,F $$(git ls-files '*.py')
	$(BIN)/ruff/bin/ruff check --no-cache $(PYTHON_CLIENT)
	$(BIN)/ruff/bin/ruff format --no-cache --check $(PYTHON_CLIENT)
	cd clients/python && $(BIN)/ruff/bin/mypy --cache-dir /dev/null src

.PHONY: lint-java
QUICK_JAVA = -XX:TieredStopAtLevel=1 -XX:+UseSerialGC
$(BIN)/checkstyle: tools/lint/pom.xml
	rm -rf $@ $@.partial
	MAVEN_OPTS="$$MAVEN_OPTS $(QUICK_JAVA)" mvn --batch-mode --quiet --file $< dependency:copy-dependencies -DoutputDirectory=$@.partial
	mv $@.partial $@

lint-java: $(BIN)/checkstyle ## Checkstyle on the Java client, and on the Java programs of the tests; needs a JDK and mvn
	java $(QUICK_JAVA) -cp '$</*' com.puppycrawl.tools.checkstyle.Main -c tools/lint/checkstyle.xml $$(git ls-files '*.java')

api: ## compares the Go API with the releases; needs the repository's full history
	GOBIN=$(BIN) $(GO) install -C tools/lint golang.org/x/exp/cmd/apidiff
	@tools/api/check $(BIN)/apidiff "$${XDG_CACHE_HOME:-$$HOME/.cache}/nyala/api/$$(git hash-object tools/lint/go.mod)"

cross: ## builds and vets for every platform, into bin
	@for platform in $(PLATFORMS); do \
		export GOOS=$${platform%/*} GOARCH=$${platform#*/}; echo "cross: $$platform"; \
		$(GO) build -o $(BIN)/nyala-$$GOOS-$$GOARCH . && $(GO) vet -tags $(TAGS) ./... || exit 1; \
	done

clean: ## removes what was built here
	rm -rf nyala $(BIN)
