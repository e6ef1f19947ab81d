package telemetry

import (
	"strconv"
	"sync/atomic"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"

	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/raftstore/log"
)

// PartitionStat is the state of one partition of this broker.
type PartitionStat struct {
	Topic          string
	Partition      int32
	LogStartOffset int64
	HighWatermark  int64 // exclusive
	SizeBytes      int64
	Failed         bool // takes no writes for good
}

// RegisterPartitions names the function that lists the broker's partitions. It is called whenever
// metrics are read, from several goroutines, until Shutdown has returned.
func (t *Telemetry) RegisterPartitions(list func() []PartitionStat) { t.partitionsNow.Store(&list) }

// ComparisonStat is what came of running a candidate of a write pipeline beside the version in force, in records.
type ComparisonStat struct {
	Topic                    string
	Same, Differing, Skipped int64
}

// RegisterComparisons names the function that lists the comparisons of this broker. It is called as RegisterPartitions' is.
func (t *Telemetry) RegisterComparisons(list func() []ComparisonStat) { t.comparisonsNow.Store(&list) }

func (t *Telemetry) collectComparisons(o metric.Observer) {
	list := t.comparisonsNow.Load()
	if list == nil {
		return
	}
	for _, s := range (*list)() {
		for _, outcome := range []struct {
			name    string
			records int64
		}{{"same", s.Same}, {"different", s.Differing}, {"skipped", s.Skipped}} {
			o.ObserveInt64(t.instruments.comparedRecords, outcome.records, labels(attribute.String("topic", s.Topic), attribute.String("outcome", outcome.name)))
		}
	}
}

// RegisterNames names the function that reports whether there is a topic or a view of a name. Whatever was counted for
// a name that is gone is forgotten when metrics are read next, also if they were never read while it was there. It is
// called as RegisterPartitions' is. A topic must be known before its first partition is opened.
func (t *Telemetry) RegisterNames(known func(name string) bool) { t.known.Store(&known) }

type partitionKey struct {
	topic     string
	partition int32 // -1: all
}

// partitionCell is what a partition's offsets and size are shown under.
type partitionCell struct{ labels metric.MeasurementOption }

func newPartitionCell(k partitionKey) *partitionCell {
	return &partitionCell{labels(attribute.String("topic", k.topic), attribute.String("partition", strconv.Itoa(int(k.partition))))}
}

// logCell counts for the logs of a topic's partitions together. It is their observer.
type logCell struct {
	telemetry *Telemetry
	labels    metric.MeasurementOption

	bytes, entries, syncs atomic.Int64
	compacted, removed    atomic.Int64
}

func (t *Telemetry) newLogCell(topic string) *logCell {
	return &logCell{telemetry: t, labels: labels(attribute.String("topic", topic))}
}

// Log implements broker.Observer. It is called when a partition is opened.
func (t *Telemetry) Log(topic string, _ int32) log.Observer { return t.logs.of(topic) }

// Compacted implements broker.Observer.
func (t *Telemetry) Compacted(topic string, done log.Compacted) {
	c := t.logs.of(topic)
	c.compacted.Add(done.Read)
	c.removed.Add(done.Records)
}

// Appended implements log.Observer.
func (c *logCell) Appended(entries int, bytes int64) {
	c.entries.Add(int64(entries))
	c.bytes.Add(bytes)
}

// Synced implements log.Observer.
func (c *logCell) Synced(took time.Duration) {
	c.syncs.Add(1)
	c.telemetry.Phase(phaseSync, took)
}

// collectPartitions observes offsets and sizes as they are now, and what the logs counted.
func (t *Telemetry) collectPartitions(o metric.Observer) {
	i := &t.instruments
	if list := t.partitionsNow.Load(); list != nil {
		for _, s := range (*list)() {
			t.collectPartition(o, s)
		}
	}
	for c := range t.logs.each() {
		o.ObserveInt64(i.appendedBytes, c.bytes.Load(), c.labels)
		o.ObserveInt64(i.appendedEntries, c.entries.Load(), c.labels)
		o.ObserveInt64(i.syncs, c.syncs.Load(), c.labels)
		o.ObserveInt64(i.compactedBytes, c.compacted.Load(), c.labels)
		o.ObserveInt64(i.removedRecords, c.removed.Load(), c.labels)
	}
}

func (t *Telemetry) collectPartition(o metric.Observer, s PartitionStat) {
	i := &t.instruments
	c := t.partitions.of(partitionKey{s.Topic, s.Partition})
	if c == t.partitions.rest {
		return // offsets of different partitions cannot be shown as one
	}
	o.ObserveInt64(i.logStart, s.LogStartOffset, c.labels)
	o.ObserveInt64(i.highWatermark, s.HighWatermark, c.labels)
	o.ObserveInt64(i.size, s.SizeBytes, c.labels)
	if s.Failed {
		o.ObserveInt64(i.failed, 1, c.labels)
	}
}

// forgetDeleted drops the cells of topics and views that are gone.
func (t *Telemetry) forgetDeleted() {
	known := t.known.Load()
	if known == nil {
		return
	}
	t.partitions.forget(func(k partitionKey, _ *partitionCell) bool { return !(*known)(k.topic) })
	t.logs.forget(func(name string, _ *logCell) bool { return !(*known)(name) })
	t.topics.forget(func(name string, _ *topicCell) bool { return !(*known)(name) })
}

// RegisterMemory names the function that returns the state of the memory budgets. As RegisterPartitions',
// it is called until Shutdown has returned.
func (t *Telemetry) RegisterMemory(usage func() []admission.Usage) { t.memoryUsage.Store(&usage) }

func (t *Telemetry) collectRequests(o metric.Observer) {
	i := &t.instruments
	o.ObserveInt64(i.activeRequests, t.activeRequests.Load())
	for c := range t.requests.each() {
		o.ObserveInt64(i.requestBytes, c.received.Load(), c.labels)
		o.ObserveInt64(i.answerBytes, c.sent.Load(), c.labels)
	}
	if usage := t.memoryUsage.Load(); usage != nil {
		for _, u := range (*usage)() {
			budget := labels(attribute.String("budget", u.Budget))
			if u.InUse != admission.Unmeasured {
				o.ObserveInt64(i.memoryInUse, u.InUse, budget)
			}
			o.ObserveInt64(i.memoryLimit, u.Limit, budget)
		}
	}
}
