package telemetry

import (
	"context"
	"errors"
	"runtime"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"
)

// Bounds of how many labels are counted each by itself. See docs/telemetry.md.
const (
	maxTopics       = 10_000
	maxPartitions   = 20_000
	maxModules      = 1_000
	maxTransforms   = 1_000 // pipelines, views and derivations together
	maxGuestMetrics = 64    // names of one module
	maxPhases       = 32
	maxRequests     = 2_000
	maxFailures     = 500
)

type (
	counter = metric.Int64ObservableCounter
	gauge   = metric.Int64ObservableGauge
)

// instruments are what the meter has; their values are read from cells. Histograms are in histogram.go.
type instruments struct {
	buildInfo gauge
	uptime    metric.Float64ObservableGauge

	producedBytes, producedBatches, producedRecords counter
	writtenRecords, divertedRecords, duplicates     counter
	fetchedBytes, fetchedBatches, fetchedRecords    counter

	appendedBytes, appendedEntries, syncs  counter
	compactedBytes, removedRecords         counter
	transactionsEnded, transactionTimeouts counter
	transactionsOpen, transactionAge       gauge

	unreachable, underReplicated, leaderless, failingReplicas gauge
	peerCalls                                                 counter
	underReplicatedTopics, catchingUp, ready, fenced          gauge
	maintenance, maintenanceRemaining                         gauge
	metadataVersion, metadataLag, diskFree, diskFull          gauge
	overdueErasures                                           gauge

	certificateExpiry                         gauge
	failedAuthentications, denials, throttled counter

	logStart, highWatermark, size, failed gauge

	derivationLag, derivationFailing, derivationPaused    gauge
	groupMembers, groupLag, queueBacklog                  gauge
	comparedRecords, queueDeletedJobs, queueDiscardedJobs counter

	transformRecords, transformDiscarded  counter
	transformDiscarding, derivationHalted gauge

	tableKeys, tableSize, tableLag, tableReady gauge
	connectorState                             gauge
	tableLookups                               counter
	sinks                                      sinkInstruments
	sources                                    sourceInstruments
	links                                      linkInstruments
	tiers                                      tierInstruments
	backups                                    backupInstruments

	moduleCalls, moduleInput, moduleRecords, moduleFuel counter
	moduleInstances, moduleMemory, moduleMetrics        gauge
	moduleBreakers                                      gauge

	requestBytes, answerBytes, failures counter
	refusedConnections                  metric.Int64Counter // rare, so it needs no cell
	activeRequests                      gauge
	kafkaReceived, kafkaSent            counter
	kafkaRackFetched                    counter
	memoryInUse, memoryLimit            gauge
}

// make declares every instrument and has collect called when a reader wants their values.
func (i *instruments) make(m metric.Meter, collect metric.Callback) error {
	var errs []error
	var all []metric.Observable
	count := func(into *counter, name, unit, help string) {
		c, err := m.Int64ObservableCounter(name, metric.WithUnit(unit), metric.WithDescription(help))
		*into, all, errs = c, append(all, c), append(errs, err)
	}
	show := func(into *gauge, name, unit, help string) {
		g, err := m.Int64ObservableGauge(name, metric.WithUnit(unit), metric.WithDescription(help))
		*into, all, errs = g, append(all, g), append(errs, err)
	}

	show(&i.buildInfo, "wasmill.build.info", "", "Always 1; the labels identify the build.")
	uptime, err := m.Float64ObservableGauge("wasmill.uptime", metric.WithUnit("s"), metric.WithDescription("Time since the broker started."))
	i.uptime, all, errs = uptime, append(all, uptime), append(errs, err)

	count(&i.producedBytes, "wasmill.topic.produced", "By", "Record batches received in produce requests, before any transform.")
	count(&i.producedBatches, "wasmill.topic.produced.batches", "{batch}", "Record batches received in produce requests.")
	count(&i.producedRecords, "wasmill.topic.produced.records", "{record}", "Records received in produce requests, before any transform.")
	count(&i.writtenRecords, "wasmill.topic.written.records", "{record}", "Records of produce requests that were written to the topic, after its write pipeline.")
	count(&i.divertedRecords, "wasmill.topic.diverted.records", "{record}", "Records of produce requests that the write pipeline dropped, rejected or routed to another topic.")
	count(&i.duplicates, "wasmill.topic.duplicates", "{repetition}", "Retries by idempotent producers that were acknowledged without being written again.")
	count(&i.fetchedBytes, "wasmill.topic.fetched", "By", "Record batches in fetch responses.")
	count(&i.fetchedBatches, "wasmill.topic.fetched.batches", "{batch}", "Record batches in fetch responses.")
	count(&i.fetchedRecords, "wasmill.topic.fetched.records", "{record}", "Records in fetch responses.")

	count(&i.appendedBytes, "wasmill.log.appended", "By", "Bytes written to the topic's partition logs, including framing.")
	count(&i.appendedEntries, "wasmill.log.appended.entries", "{entry}", "Raft entries written to the topic's partition logs.")
	count(&i.syncs, "wasmill.log.syncs", "{sync}", "Disk syncs of the topic's partition logs.")
	count(&i.compactedBytes, "wasmill.log.compacted", "By", "Segments processed by compaction.")
	count(&i.removedRecords, "wasmill.log.compacted.records", "{record}", "Records that compaction has removed.")
	show(&i.logStart, "wasmill.partition.log_start_offset", "", "First offset that can be read.")
	show(&i.highWatermark, "wasmill.partition.high_watermark", "", "Offset after the last committed record.")
	show(&i.size, "wasmill.partition.size", "By", "Disk space used by the partition's records.")
	show(&i.failed, "wasmill.partition.failed", "", "1 while the partition refuses writes after a storage failure; otherwise absent.")

	i.makeCluster(count, show)
	i.makeSecurity(count, show)
	i.makeTransactions(count, show)
	i.makeAccounts(count, show)
	i.makeTables(count, show)
	i.makeConnectors(count, show)
	i.tiers.make(count, show)
	i.backups.make(show)

	show(&i.groupMembers, "wasmill.group.members", "", "Members of a consumer group, as reported by its coordinator.")
	show(&i.groupLag, "wasmill.group.lag", "", "Records of a partition that a consumer group has not committed yet.")
	i.makeQueues(count, show)
	count(&i.comparedRecords, "wasmill.candidate.records", "{record}", "Records processed by a shadow candidate, by whether the result matched the write pipeline's.")

	count(&i.moduleCalls, "wasmill.module.calls", "{call}", "Calls of a module, each with one batch.")
	count(&i.moduleInput, "wasmill.module.input", "By", "Bytes that were copied into a module.")
	count(&i.moduleFuel, "wasmill.module.fuel", "{unit}", "Fuel that a module used, in units of about an instruction.")
	count(&i.moduleRecords, "wasmill.module.records", "{record}", "Records processed by a module, by result.")
	show(&i.moduleBreakers, "wasmill.module.breakers.open", "", "Stages whose circuit breaker is open because the module has failed on at least the last 16 records.")
	show(&i.moduleInstances, "wasmill.module.instances", "{instance}", "Instances of a module that are running.")
	show(&i.moduleMemory, "wasmill.module.memory", "By", "Total linear memory of a module's instances.")
	show(&i.moduleMetrics, "wasmill.module.guest", "", "Custom counters that a module reports through metric_add.")

	errs = append(errs, i.makeConnections(m))
	i.makeRequests(count, show)

	_, err = m.RegisterCallback(collect, all...)
	return errors.Join(append(errs, err)...)
}

func (i *instruments) makeRequests(count func(into *counter, name, unit, help string), show func(into *gauge, name, unit, help string)) {
	count(&i.requestBytes, "wasmill.http.received", "By", "Size of HTTP request bodies.")
	count(&i.answerBytes, "wasmill.http.sent", "By", "Size of HTTP response bodies.")
	count(&i.failures, "wasmill.errors", "{error}", "Errors by source and code.")
	count(&i.kafkaReceived, "wasmill.kafka.received", "By", "Size of Kafka requests.")
	count(&i.kafkaSent, "wasmill.kafka.sent", "By", "Size of Kafka responses.")
	count(&i.kafkaRackFetched, "wasmill.kafka.rack.fetched", "By",
		"Record bytes sent to Kafka consumers that name their rack, by whether this broker is in that rack.")
	show(&i.activeRequests, "wasmill.http.active_requests", "{request}", "HTTP requests in flight, including long polls and streams.")
	show(&i.memoryInUse, "wasmill.memory.in_use", "By", "Memory in use by requests, by budget.")
	show(&i.memoryLimit, "wasmill.memory.limit", "By", "Memory limit for requests, by budget.")
}

func buildInfo(o Options) metric.MeasurementOption {
	return labels(attribute.String("version", o.Version), attribute.String("go_version", runtime.Version()))
}

func (t *Telemetry) makeCells() {
	t.topics = newCells(maxTopics, other, newTopicCell)
	t.partitions = newCells(maxPartitions, partitionKey{other, -1}, newPartitionCell)
	t.logs = newCells(maxTopics, other, t.newLogCell)
	t.modules = newCells(maxModules, other, newModuleCell)
	t.phases = newCells(maxPhases, other, newPhaseHistogram)
	t.requests = newCells(maxRequests, requestKey{method: other, route: other}, newRequestCell)
	t.kafka = newCells(maxRequests, other, newKafkaCell)
	t.failures = newCells(maxFailures, failureKey{operation: other}, newFailureCell)
}

// collect gives a reader the present values. Readers may call it at the same time.
func (t *Telemetry) collect(_ context.Context, o metric.Observer) error {
	i := &t.instruments
	o.ObserveInt64(i.buildInfo, 1, t.build)
	o.ObserveFloat64(i.uptime, time.Since(t.started).Seconds())
	t.forgetDeleted()
	t.collectPartitions(o)
	t.collectCluster(o)
	t.collectSecurity(o)
	t.collectTransactions(o)
	t.collectDerivations(o)
	t.collectAccounts(o)
	t.collectTables(o)
	t.instruments.links.collect(o)
	t.collectConnectors(o)
	t.instruments.sinks.collect(o)
	t.instruments.sources.collect(o)
	t.instruments.tiers.collect(o)
	t.instruments.backups.collect(o)
	t.collectGroups(o)
	t.collectQueues(o)
	t.collectComparisons(o)
	for c := range t.topics.each() {
		c.observe(i, o)
	}
	for c := range t.modules.each() {
		c.observe(i, o)
	}
	t.collectRequests(o)
	t.collectKafka(o)
	for c := range t.failures.each() {
		o.ObserveInt64(i.failures, c.count.Load(), c.labels)
	}
	return nil
}
