# Targets need only Go, make and git unless their description names another tool. Pinned tools are installed in ./.tools.
# `make help` lists the targets; CONTRIBUTING.md says when to use which.

SHELL := /bin/sh
.DEFAULT_GOAL := help

GO      ?= go
BIN     := bin
TOOLS   := $(CURDIR)/.tools
# Overrides the version that cmd/internal/release gives.
VERSION ?=

# Tests compile packages as releases do, so all targets share one set of compiled packages.
# Releases contain no DWARF data, and omitting it from the packages saves a seventh of the compile time.
COMPILE_FLAGS := -trimpath -gcflags=all=-dwarf=false
export CGO_ENABLED := 0
export GOFLAGS     := $(filter-out $(COMPILE_FLAGS),$(shell $(GO) env GOFLAGS)) $(COMPILE_FLAGS)
# The race detector needs cgo. The tag keeps Pebble on the Go implementation of zstd that releases use.
RACE_ENV := CGO_ENABLED=1 GOFLAGS='$(GOFLAGS) -tags=pebblegozstd'

# Tools, pinned. Each lies under its version, so that a new pin is a new file.
GOLANGCI_VERSION  := v2.16.0
GOTESTSUM_VERSION := v1.13.0
BENCHSTAT_VERSION := v0.0.0-20260929162123-406019bb8b68
VULN_VERSION      := v1.11.0
GREMLINS_VERSION  := v0.6.0
GOLANGCI  := $(TOOLS)/golangci-lint-$(GOLANGCI_VERSION)/golangci-lint
GOTESTSUM := $(TOOLS)/gotestsum-$(GOTESTSUM_VERSION)/gotestsum
BENCHSTAT := $(TOOLS)/benchstat-$(BENCHSTAT_VERSION)/benchstat
VULN      := $(TOOLS)/govulncheck-$(VULN_VERSION)/govulncheck
GREMLINS  := $(TOOLS)/gremlins-$(GREMLINS_VERSION)/gremlins

# Packages and additional flags for test, test-full and test-race.
PACKAGES  ?= ./...
TESTFLAGS ?=
# Most slow tests wait for elections and timeouts, so twice as many packages and tests run at once as there are CPUs.
TESTJOBS  ?= $(shell echo $$((2 * $$(getconf _NPROCESSORS_ONLN))))
# Tests and their brokers share the machine code of modules: see wasm/compile/shared.go. .ci/run starts with none.
export TEST_LDFLAGS := -X=github.com/wasmill/wasmill/wasm/compile.sharedDir=$(CURDIR)/$(BIN)/test/code
# The compiler needs a seventh less time with this setting. Tests and brokers must not inherit it.
FEWER_COLLECTIONS := -toolexec='env GOGC=400'
# make vet and make lint run every analyzer, so go test does not repeat its subset.
GOTESTFLAGS := -vet=off $(FEWER_COLLECTIONS) -ldflags=$(TEST_LDFLAGS)
RUNTESTS   = $(GO) test
GOTEST     = $(RUNTESTS) $(GOTESTFLAGS) -p $(TESTJOBS) -parallel $(TESTJOBS)
# Tests that start broker processes share this binary.
TEST_BINARY := $(CURDIR)/$(BIN)/test/wasmill
WITH_BINARY := TEST_BROKER_BINARY=$(TEST_BINARY)
SEAWEEDFS   := WASMILL_TEST_SEAWEEDFS=$(TOOLS)/seaweedfs/bin/weed
ICEBERG     := $(SEAWEEDFS) WASMILL_TEST_ICEBERG_TOOLS=$(TOOLS)/iceberg-test
CLICKHOUSE  := WASMILL_TEST_CLICKHOUSE=$(TOOLS)/clickhouse/clickhouse-server
WITH_KAFKA  := $(WITH_BINARY) WASMILL_TEST_KAFKA_TOOLS=$(TOOLS)/kafka-test

# A number of inputs, or a time such as 1m.
FUZZTIME ?= 50000x
FUZZ_PACKAGES ?= $(sort $(patsubst %/,%,$(dir $(shell git grep -l '^func Fuzz' -- '*_test.go'))))
CRASH    ?= Crash|Kill|Pause|Torn|Garbled|Fault|Power|DiskFull|Damage|Corrupt
ROUNDS   ?= 30
SECONDS  ?= 60
BENCHFLAGS ?=
CRASH_PACKAGES ?= ./core/... ./raftstore/... ./tests/...

# Packages whose code make mutate changes. A package's result is a file under .mutate; one that is there is kept.
MUTATE ?= core/record core/storage/replica core/storage/partition raftstore/log raftstore/stable raftstore/snapshot \
	raftstore/boltlog raftstore/group raftstore/vfs

# What the code must build for besides the machine at hand. Linux is what is tested.
PLATFORMS ?= $(filter-out $(shell $(GO) env GOOS)/$(shell $(GO) env GOARCH), \
	linux/amd64 linux/arm64 darwin/amd64 darwin/arm64 windows/amd64)

# Platforms for which make dist builds archives.
DIST_PLATFORMS ?= linux/amd64 linux/arm64 darwin/amd64 darwin/arm64 windows/amd64

.PHONY: help build dist deploy-test plugins test test-full test-race api-check sdk-test client-test install-test docs-test interop-test \
	generate console console-test kafka-test memory-test s3-test race lint lint-other fmt fmt-check tidy-check vet fuzz crash kill faults kafka-faults upgrades setups mutate cross vuln \
	bench compare peers results demo cluster-demo check ci ci-full ci-test ci-race ci-kafka ci-kafka-faults ci-slow ci-crash ci-fuzz \
	ci-sdk ci-cross test-binary librdkafka seaweedfs iceberg-tools iceberg-test iceberg-bench nexmark-tools nexmark-test \
	clickhouse-test postgres-test tpch-tools tpch-test tpch nexmark lint-types tools clean

help: ## list the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  %-13s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

build: ## build bin/wasmill
	$(GO) build -ldflags '-s -w -X main.version=$(VERSION)' -o $(BIN)/wasmill ./cmd/wasmill

dist: ## build reproducible archives for DIST_PLATFORMS and an OCI image for its Linux platforms, with license notices and SHA256SUMS, into bin/dist
	rm -rf $(BIN)/dist
	$(GO) run ./cmd/internal/dist -version '$(VERSION)' -o $(BIN)/dist $(DIST_PLATFORMS)

plugins: ## rebuild the built-in plugins and their locks; installs Rust's target
	plugins/build.sh

generate: ## rewrite the files that follow from core/api and the flags; then run make console
	$(GO) test -vet=off ./cmd/internal/apigen ./core/api ./cmd/wasmill ./cmd/wasmill/internal/cli/apply -update \
		-run '^Test(GeneratedFilesAreCurrent|Golden|Documentation|ChartSettings|PublishedSchemaMatchesTheReader)$$'

console: ## rebuild the web console's bundle and its lock; needs Node.js
	cmd/console/build.sh

test: fmt-check vet api-check test-binary ## formatting, vet, API compatibility and the short tests of every package
	$(WITH_BINARY) $(GOTEST) -short -timeout 50m $(TESTFLAGS) $(PACKAGES)

test-full: test-binary ## all Go tests, including the slow ones; some need the tools that .ci/setup.sh installs
	$(WITH_BINARY) $(GOTEST) -timeout 90m $(TESTFLAGS) $(PACKAGES)

# go build touches an output that is up to date, which would discard the cached results of the tests that run it.
# Linking takes half the time without DWARF.
test-binary:
	$(GO) build $(FEWER_COLLECTIONS) -ldflags='-w $(TEST_LDFLAGS)' -o $(TEST_BINARY).linked ./cmd/wasmill
	@cmp -s $(TEST_BINARY).linked $(TEST_BINARY) || { rm -f $(TEST_BINARY) && cp $(TEST_BINARY).linked $(TEST_BINARY); }

librdkafka:
	tests/kafka/install.sh $(TOOLS)/kafka-test confluent-kafka

seaweedfs:
	tests/backup/install.sh $(TOOLS)/seaweedfs

iceberg-tools: seaweedfs
	tests/iceberg/install.sh $(TOOLS)/iceberg-test

tpch-tools:
	benchmarks/tpch/install.sh $(TOOLS)/tpch

nexmark-tools:
	benchmarks/nexmark/install.sh $(TOOLS)/nexmark

test-race: ## test-full with the race detector; needs a C compiler
	$(RACE_ENV) $(GO) test $(GOTESTFLAGS) -race -timeout 30m $(TESTFLAGS) $(PACKAGES)

api-check: ## compare the exported Go API with the released versions
	$(GO) -C tests/compat/goapi test -count=1 .

sdk-test: ## rebuild and test the guest SDKs and plugins; installs clang, Rust and Node.js
	sdk/test-langs.sh
	plugins/build.sh $(CURDIR)/$(BIN)/plugins
	PLUGINS=$(CURDIR)/$(BIN)/plugins $(GO) test $(GOTESTFLAGS) -count=1 ./plugins

client-test: test-binary ## test the Python and TypeScript clients; needs Python and Node.js
	$(WITH_BINARY) WASMILL=$(TEST_BINARY) sdk/client/python/test.sh
	$(WITH_BINARY) WASMILL=$(TEST_BINARY) sdk/client/ts/test.sh

console-test: test-binary ## check the web console's bundle and test it in a browser; needs Node.js and Chromium
	WASMILL=$(TEST_BINARY) cmd/console/build.sh test

install-test: ## install and use the broker and the clients outside the checkout; needs Python and Node.js
	tests/install/run.sh

docs-test: test-binary ## run the examples of the manual and of --help; needs bash, curl, jq, kcat and openssl
	$(WITH_BINARY) $(GO) test $(GOTESTFLAGS) -count=1 ./tests/docs

interop-test: test-binary ## test with nginx and with the Java client of Apache Kafka; needs nginx, a JDK and Maven
	$(WITH_BINARY) WASMILL_TEST_NGINX=$$(command -v nginx || echo /usr/sbin/nginx) \
		$(GO) test $(GOTESTFLAGS) -count=1 -run '^TestNginx' ./tests/e2e
	mvn -B -q -f core/record/testdata/java/pom.xml validate dependency:copy-dependencies -DoutputDirectory=$(TOOLS)/kafka-jars
	WASMILL_TEST_KAFKA_JARS=$(TOOLS)/kafka-jars $(GO) test $(GOTESTFLAGS) -count=1 -run '^TestJava' ./core/record

kafka-test: test-binary ## test with Kafka clients and programs; needs Linux, a JDK, Maven, Python and Node.js
	tests/kafka/install.sh $(TOOLS)/kafka-test
	$(WITH_KAFKA) $(GO) test $(GOTESTFLAGS) -count=1 -timeout 30m $(TESTFLAGS) ./tests/kafka

deploy-test: test-binary ## test docs/deploy and a rolling upgrade; needs Linux, Python, micromamba, and Prometheus or apt-get
	tests/deploy/install.sh $(TOOLS)/deploy-test
	tests/deploy/install-kubernetes.sh $(TOOLS)/kubernetes
	$(WITH_BINARY) WASMILL_TEST_DEPLOY_TOOLS=$(TOOLS)/deploy-test WASMILL_TEST_KUBERNETES=$(TOOLS)/kubernetes \
		$(GO) test $(GOTESTFLAGS) -count=1 -timeout 60m ./tests/deploy $(TESTFLAGS)

memory-test: test-binary ## load every memory consumer within 512 MiB, in a cgroup if one can be created
	$(WITH_BINARY) WASMILL_TEST_MEMORY=1 $(GO) test $(GOTESTFLAGS) -count=1 -v -run '^TestAllConsumersStayWithinTheMemoryLimit$$' ./tests/e2e

s3-test: test-binary seaweedfs ## test backups and tiered storage against SeaweedFS; needs micromamba
	$(WITH_BINARY) $(SEAWEEDFS) $(GO) test $(GOTESTFLAGS) -count=1 -run '^TestS3$$' $(TESTFLAGS) ./tests/backup
	$(WITH_BINARY) $(SEAWEEDFS) $(GOTEST) -count=1 -timeout 20m $(TESTFLAGS) ./tests/tiered

iceberg-test: test-binary iceberg-tools ## test the Iceberg sink with PyIceberg, DuckDB and Spark; needs a JDK, Maven, Python and micromamba
	$(WITH_BINARY) $(ICEBERG) $(GOTEST) -count=1 -timeout 20m $(TESTFLAGS) ./tests/iceberg

clickhouse-test: test-binary ## deliver a masked view into ClickHouse while brokers are killed; needs apt-get
	tests/clickhouse/install.sh $(TOOLS)/clickhouse
	$(WITH_BINARY) $(CLICKHOUSE) $(GOTEST) -count=1 $(TESTFLAGS) ./tests/clickhouse

postgres-test: test-binary ## test the PostgreSQL sink with a real server, also through kills; needs apt-get
	tests/postgres/install.sh
	$(WITH_BINARY) WASMILL_TEST_POSTGRES_SINK=1 $(GOTEST) -count=1 -timeout 20m $(TESTFLAGS) ./tests/postgres

nexmark-test: test-binary nexmark-tools ## compare the results of the Nexmark queries with DuckDB's; needs Cargo and Python
	$(WITH_BINARY) WASMILL_TEST_NEXMARK_TOOLS=$(TOOLS)/nexmark $(GOTEST) -count=1 -timeout 40m $(TESTFLAGS) ./benchmarks/nexmark

tpch-test: test-binary tpch-tools ## compare the results of the TPC-H queries with DuckDB's while the tables change; needs Python
	$(WITH_BINARY) WASMILL_TEST_TPCH_TOOLS=$(TOOLS)/tpch $(GOTEST) -count=1 -timeout 40m ./benchmarks/tpch $(TESTFLAGS)

race: ## every test under the race detector, three times over, in a random order
	for round in 1 2 3; do $(RACE_ENV) $(GO) test $(GOTESTFLAGS) -race -count=1 -shuffle=on -timeout 40m ./... || exit; done

lint: $(GOLANGCI) ## golangci-lint (built once into .tools, about two minutes)
	$(GOLANGCI) run ./...
	cd tests/compat/goapi && $(GOLANGCI) run ./...

lint-other: ## shellcheck, ruff, ESLint, rustfmt and clippy on all files except those in .ci/lint-exempt
	.ci/lint.sh

lint-types: ## type checkers and linters of the Python client, the TypeScript client and the web console
	sdk/client/python/lint.sh
	cd sdk/client/ts && npm install --no-audit --no-fund --no-package-lock --ignore-scripts --loglevel=error && npx tsc --noEmit
	cmd/console/build.sh lint

fmt: ## format the tree
	gofmt -w $$(git ls-files -co --exclude-standard '*.go')

fmt-check: # every file is formatted
	@unformatted=$$(gofmt -l $$(git ls-files -co --exclude-standard '*.go')); \
	if [ -n "$$unformatted" ]; then echo "not formatted, run make fmt:"; echo "$$unformatted"; exit 1; fi

tidy-check: # go.mod and go.sum name what is needed, and nothing else
	$(GO) mod tidy -diff
	$(GO) -C tests/compat/goapi mod tidy -diff
	$(GO) -C tests/oidcprovider mod tidy -diff
	$(GO) -C tests/kafka/testdata/sarama mod tidy -diff
	$(GO) -C tests/kafka/testdata/kafkago mod tidy -diff

vet: # go vet
	$(GO) vet ./...

fuzz: ## run each fuzz target of FUZZ_PACKAGES (all) on FUZZTIME (50000x) new inputs
	@set -e; for package in $(FUZZ_PACKAGES); do \
		for target in $$(git grep -h '^func Fuzz' -- $$package/*_test.go | sed 's/^func \(Fuzz[A-Za-z0-9_]*\).*/\1/'); do \
			echo "$$package $$target"; \
			$(GO) test -vet=off -run '^$$' -fuzz "^$$target\$$" -fuzztime $(FUZZTIME) ./$$package; \
		done; \
	done

crash: test-binary ## the crash and fault tests, uncached, with ROUNDS (30) kills per loop
	$(WITH_BINARY) WASMILL_CRASH_ROUNDS=$(ROUNDS) $(GO) test $(GOTESTFLAGS) -count=1 -timeout 30m -run '$(CRASH)' $(CRASH_PACKAGES)

kill: ## the kill loops only: ROUNDS kills under load per loop, with statistics
	WASMILL_CRASH_ROUNDS=$(ROUNDS) $(GO) test $(GOTESTFLAGS) -count=1 -timeout 4h -v -run 'Kill' ./tests/crash

faults: setups kafka-faults upgrades seaweedfs ## setups, kafka-faults and upgrades, then copies and broker, network, clock, disk and tier store faults for SECONDS (60) in each of ROUNDS (30) clusters
	$(SEAWEEDFS) WASMILL_CLUSTER_MACHINES=1 WASMILL_CLUSTER_ROUNDS=$(ROUNDS) WASMILL_CLUSTER_SECONDS=$(SECONDS) \
		$(GO) test $(GOTESTFLAGS) -count=1 -timeout 4h -v -run ClusterFaults ./tests/crash

kafka-faults: test-binary librdkafka seaweedfs ## Kafka clients under faults for SECONDS (60) in each of ROUNDS (30) clusters; needs Python and micromamba
	$(WITH_KAFKA) $(SEAWEEDFS) WASMILL_CLUSTER_ROUNDS=$(ROUNDS) WASMILL_CLUSTER_SECONDS=$(SECONDS) \
		$(GO) test $(GOTESTFLAGS) -count=1 -timeout 4h -v -run '^TestKafkaTransactionFaults$$' ./tests/crash

upgrades: test-binary ## mixed clusters, rolling upgrades and a rollback, with the previous release; needs the Git history
	$(WITH_BINARY) $(GO) test $(GOTESTFLAGS) -count=1 -timeout 30m -run '^Test(MixedVersions|Rollback|RollingUpgrade|UpgradeFromBelowTheFloor)$$' $(TESTFLAGS) ./tests/deploy

setups: ## compare random transform set-ups with a model, for ROUNDS (30) times SECONDS (60)
	WASMILL_SETUPS_SECONDS=$$(($(ROUNDS) * $(SECONDS))) $(GO) test $(GOTESTFLAGS) -count=1 -timeout 4h -v -run '^TestRandomSetups$$' ./tests/setups

mutate: $(MUTATE:%=.mutate/%.json) ## mutation testing of the packages in MUTATE

# One change at a time, at the lowest priority, so that timeouts are those of a machine that is not busy with it.
# The time limit of a change is a multiple of the first run of the tests: that one must not come from the cache.
# A run that is interrupted leaves no file and is repeated as a whole; those of other packages are kept.
.mutate/%.json: $(GREMLINS)
	mkdir -p $(@D)
	GOFLAGS='$(GOFLAGS) -count=1 -failfast' nice -n 19 $(GREMLINS) unleash ./$* --workers 1 --timeout-coefficient 5 --invert-loopctrl --output $@.part > $(@:.json=.txt)
	mv $@.part $@

cross: ## build everything for each of PLATFORMS, unoptimised for speed
	@set -e; for platform in $(PLATFORMS); do \
		echo "build for $$platform"; \
		GOOS=$${platform%/*} GOARCH=$${platform#*/} $(GO) build $(FEWER_COLLECTIONS) -gcflags='all=-N -l' -ldflags='-s -w' ./...; \
	done

vuln: $(VULN) ## check dependencies against Go's vulnerability database
	$(VULN) ./...

bench: ## benchmark against the raw limits of this machine (options in BENCHFLAGS)
	$(GO) run ./benchmarks $(BENCHFLAGS)

compare: ## benchmark against another binary in alternating rounds: make compare BASE=path/to/wasmill
	@test -x '$(BASE)' || { echo "name the other version's binary: make compare BASE=path/to/wasmill"; exit 2; }
	$(GO) run ./benchmarks -compare $(abspath $(BASE)) $(BENCHFLAGS)

peers: ## benchmark against Apache Kafka and NATS (options in BENCHFLAGS); needs a JDK and Maven
	$(GO) run ./benchmarks/peers $(BENCHFLAGS)

iceberg-bench: iceberg-tools ## benchmark the Iceberg sink against PyIceberg (options in BENCHFLAGS); needs what iceberg-test needs
	$(ICEBERG) $(GO) run ./benchmarks/iceberg $(BENCHFLAGS)

nexmark: nexmark-tools ## benchmark the Nexmark queries against Flink with Kafka (options in BENCHFLAGS); needs Cargo, Python, a JDK and Maven
	$(GO) run ./benchmarks/nexmark -tools $(TOOLS) $(BENCHFLAGS)

tpch: tpch-tools ## benchmark TPC-H under changes against Flink with Kafka (options in BENCHFLAGS); needs Python, a JDK and Maven
	$(GO) run ./benchmarks/tpch -tools $(TOOLS) $(BENCHFLAGS)

results: iceberg-tools nexmark-tools ## measure this commit and write benchmarks/RESULTS.md and the README's figures; see benchmarks/README.md
	tests/clickhouse/install.sh $(TOOLS)/clickhouse
	$(ICEBERG) $(CLICKHOUSE) $(GO) run ./benchmarks/results $(BENCHFLAGS)

demo: ## the main job, start to end, on real input
	$(GO) run ./tests/demo

cluster-demo: ## the same on three brokers: the leader is killed, a fourth joins, one is taken out
	$(GO) run ./tests/demo -cluster

check: lint test build ## lint, the short tests and the binary

ci: ## the merge check; installs missing tools from Debian packages
	.ci/run

ci-full: ## the merge check, then race tests, outside toolchains and programs, kill loops, broken variants and cross builds
	.ci/run --full

# The merge check skips these tests. ci-crash runs the kill loops, ci-slow the tests that build further brokers
# (broken variants and release archives) or process much data, and interop-test the tests with nginx.
CI_LOOPS  := ^Test(Kill|Pause)Loop
CI_BUILDS := ^Test(AcknowledgementBeforeQuorum|Archive|BackupWithoutHoldIsTorn|EarlySinkPositionIsCaught|HalfCommitIsCaught|Image|JoinWithoutAlignmentIsCaught|LateMarkerIsCaught|LinkWithoutExpectedOffsetIsCaught|LostStateIsFound|RecoverySafetyChecks|SetupsFindRevertedFixes|StateOnABacklogIsBoundedAtAnySpeed)$$
CI_LARGE  := ^Test(JoinStateIsBoundedOnABacklog|OneChangeAffectsManyRows|RandomChangesInACluster|RebuildContinuesAtAnotherBroker|RebuildOfDependentsInACluster|RebuildOfDependentsSurvivesAKillInEachPhase|RebuildOfEventsInACluster|RebuildOfEventsSurvivesAKillInEachPhase|RebuildSurvivesAKillInEachPhase|RowDoesNotLoadALargeTable|SchemaWorkStaysWithinTheMemoryLimit|SplitGetsAllResultsOfManyWindows)$$

# The race detector slows tests about fourfold, so CI uses it only for the short tests of CI_RACED and for whole
# brokers in a cluster. CONTRIBUTING.md lists the checks for a release.
CI_RACED := ./raftstore/group ./raftstore/peer ./raftstore/transport ./core/storage/replica ./core/storage/partition ./core/stream/derive \
	./core/broker/internal/produce ./core/broker/internal/fetch ./core/broker/internal/coordination ./core/server/kafkaapi \
	./core/server/kafkaapi/internal/share ./core/consume/queues ./sdk/client/go

# The longest packages are named first, so that they start first. deploy-test runs tests/deploy, and lint the
# analyzers of vet.
ci-test: PACKAGES = ./tests/e2e ./tests/crash ./tests/rows $(filter-out %/tests/deploy,$(shell $(GO) list ./...))
ci-test: TESTFLAGS = -count=1 -skip '$(CI_LOOPS)|$(CI_BUILDS)|$(CI_LARGE)|^TestNginx'
ci-test: RUNTESTS = $(GOTESTSUM) --format standard-quiet --hide-summary skipped --jsonfile $(BIN)/test/events.json --
ci-test: $(GOTESTSUM) fmt-check api-check test-binary
	$(WITH_BINARY) $(GOTEST) -timeout 50m $(TESTFLAGS) $(PACKAGES)
	@$(GOTESTSUM) tool slowest --num 20 --jsonfile $(BIN)/test/events.json | sed 's/^/slow /'

ci-race:
	$(MAKE) test-race TESTFLAGS='-short -count=1 -p $(TESTJOBS)' PACKAGES='$(CI_RACED)'
	$(MAKE) test-race TESTFLAGS="-short -count=1 -run 'Concurrent|Reader|Sync'" PACKAGES=./raftstore/log
	$(MAKE) test-race TESTFLAGS='-short -count=1 -run Cluster' PACKAGES=./tests/e2e

# librdkafka, with both group protocols and transactions, on three brokers that are killed in turn.
ci-kafka: test-binary librdkafka
	$(WITH_KAFKA) WASMILL_TEST_KAFKA_CLIENTS=confluent-kafka $(GOTEST) -count=1 -run '^TestClients$$' ./tests/kafka

# One short round of kafka-faults, and its broken variant.
ci-kafka-faults: test-binary librdkafka
	$(WITH_KAFKA) $(GOTEST) -count=1 -timeout 30m -run '^Test(KafkaTransactionFaults|LateEndIsCaught)$$' ./tests/crash

# Only the packages that declare these tests are linked.
CI_SLOW := $(CI_BUILDS)|$(CI_LARGE)
CI_SLOW_FILES = $(shell git grep -lE '$(subst ^,^func ,$(subst $$,\b,$(CI_SLOW)))' -- '*_test.go')
ci-slow: test-binary
	$(WITH_BINARY) $(GO) test $(GOTESTFLAGS) -count=1 -timeout 30m -run '$(CI_SLOW)' $(sort $(dir $(CI_SLOW_FILES:%=./%)))

ci-crash:
	$(MAKE) crash CRASH='$(CI_LOOPS)' CRASH_PACKAGES=./tests/crash ROUNDS=10

# The tests run the committed inputs of every fuzz target. CI generates new inputs for the log's formats only.
ci-fuzz:
	$(MAKE) fuzz FUZZTIME=3000x FUZZ_PACKAGES='core/record raftstore/log'

# The plugins are tested as committed; their lock ties them to their sources.
ci-sdk: test-binary
	sdk/test-langs.sh
	$(WITH_BINARY) WASMILL_TEST_GUESTS=1 $(GOTEST) -count=1 -run '^TestJobsOnWasmill$$' ./benchmarks/peers

# These two cover every operating system and architecture.
ci-cross:
	$(MAKE) cross PLATFORMS='darwin/arm64 windows/amd64'

tools: $(GOLANGCI) $(GOTESTSUM) $(BENCHSTAT) $(VULN) $(GREMLINS) ## build the pinned tools into .tools

$(GOLANGCI):
	GOBIN=$(@D) $(GO) install github.com/golangci/golangci-lint/v2/cmd/golangci-lint@$(GOLANGCI_VERSION)

$(GOTESTSUM):
	GOBIN=$(@D) $(GO) install gotest.tools/gotestsum@$(GOTESTSUM_VERSION)

$(BENCHSTAT):
	GOBIN=$(@D) $(GO) install golang.org/x/perf/cmd/benchstat@$(BENCHSTAT_VERSION)

$(VULN):
	GOBIN=$(@D) $(GO) install golang.org/x/vuln/cmd/govulncheck@$(VULN_VERSION)

$(GREMLINS):
	GOBIN=$(@D) $(GO) install github.com/go-gremlins/gremlins/cmd/gremlins@$(GREMLINS_VERSION)

clean: ## remove build output; keeps .tools
	rm -rf $(BIN)
