package intake

import (
	"slices"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/streamtime"
)

// Lanes knows the event time that producers have reached in the partitions that this broker leads. The log does not show
// it: a write pipeline sends records elsewhere, and its routes look like producers there. It is safe for concurrent use.
type Lanes struct {
	Catalog *catalog.Catalog
	topics  sync.Map // *sync.Map by metadata.TopicID, which has a *lane by partition
}

type lane struct {
	mu sync.Mutex // guards all fields

	// The records that the write pipeline has finished during one leadership.
	streamtime.Lane
	fence       partition.Fence
	activeAt    time.Time // of the last one, or when the leadership was first seen
	transaction record.Transaction

	// The records that producers have stored in the partition itself.
	stored   int64
	storedAt time.Time // zero for none
}

// lock returns a locked lane.
func (ls *Lanes) lock(topic metadata.TopicID, number int32) *lane {
	partitions, known := ls.topics.Load(topic)
	if !known {
		partitions, _ = ls.topics.LoadOrStore(topic, new(sync.Map))
	}
	e, known := partitions.(*sync.Map).Load(number)
	if !known {
		e, _ = partitions.(*sync.Map).LoadOrStore(number, &lane{stored: streamtime.Unknown})
	}
	l := e.(*lane)
	l.mu.Lock()
	return l
}

// followLocked forgets an earlier leadership, because another broker has taken the writes since.
func (l *lane) followLocked(fence partition.Fence) {
	if l.fence != fence || l.activeAt.IsZero() {
		l.Lane, l.fence, l.activeAt = streamtime.NewLane(), fence, time.Now()
	}
}

// Stored notes batches that a producer is about to store in a partition.
func (ls *Lanes) Stored(topic metadata.TopicID, number int32, batches []byte) {
	l := ls.lock(topic, number)
	defer l.mu.Unlock()
	for b, err := range record.All(batches) {
		if err == nil && b.Count() > 0 {
			l.stored, l.storedAt = max(l.stored, b.MaxTimestamp()), time.Now()
		}
	}
}

// Produced returns streamtime.Inflow.Produced and ProducedAgo without the records that write pipelines have routed there.
func (ls *Lanes) Produced(topic metadata.TopicID, number int32) (timestamp int64, ago time.Duration) {
	l := ls.lock(topic, number)
	defer l.mu.Unlock()
	return l.stored, time.Since(l.storedAt) // it saturates
}

// Routed is a write whose routes and dead letters are stored, and whose own append is still to come.
type Routed struct {
	Partition   *partition.Partition
	Times       streamtime.Times
	Transaction *record.Transaction // nil for none
	Sequenced   bool                // it is an idempotent producer's
}

// Advance notes a write that has passed the write pipeline.
func (ls *Lanes) Advance(topic metadata.TopicID, number int32, w Routed) {
	fence, err := w.Partition.Fence()
	if err != nil {
		return
	}
	in := w.Transaction
	open := in != nil && slices.Contains(w.Partition.OpenTransactions(), *in)
	l := ls.lock(topic, number)
	defer l.mu.Unlock()
	l.followLocked(fence)
	reached := w.Times.Lane
	if in != nil { // after an abort, the producer repeats the transaction from its first record
		reached.Source, reached.Output = streamtime.Unknown, streamtime.Unknown
		if !open && (w.Sequenced || *in != l.transaction) { // a write without a sequence may leave nothing in the partition
			reached.Source, reached.Output = min(w.Times.Source, w.Times.Least), min(w.Times.Output, w.Times.Least)
		}
		l.transaction = *in
	}
	if reached.Shifted {
		reached.Clock = streamtime.ProducerClock
	}
	l.Lane, l.activeAt = l.Merge(reached), time.Now()
}

// Reports returns the event time that a topic's write pipeline has reached in the partitions that this broker leads.
func (ls *Lanes) Reports(topic *metadata.Topic) (reports []streamtime.Report) {
	t := ls.Catalog.Table().Topics.Get(topic.Name)
	if t == nil || t.ID != topic.ID {
		return nil
	}
	for number, p := range t.Now().Replicas {
		fence, err := p.Fence()
		if err != nil || !p.Leads() {
			continue
		}
		l := ls.lock(t.ID, number)
		l.followLocked(fence)
		l.Lane = l.At(streamtime.Present())
		reports = append(reports, streamtime.Report{
			Partition: number, Lane: l.Lane, Quiet: max(time.Since(later(l.activeAt, l.storedAt)), 1),
			Inflow: streamtime.Inflow{Produced: streamtime.Unknown, ProducedAgo: streamtime.Forever},
		})
		l.mu.Unlock()
	}
	return reports
}
