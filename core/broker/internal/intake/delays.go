// Package intake follows the writes of clients for the sake of stream time: when the broker delays them, and which event
// time they have reached. Nothing of it is stored. A new leader restarts the idle timeout instead.
package intake

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
)

// shortestDelay is the duration from which a slow write, a quota or a stop of the process counts as a delay. Shorter ones
// are part of normal operation, and would keep an empty partition from ever becoming idle.
const shortestDelay = time.Second

// allTopics stands for the whole broker in the place of a topic's id.
const allTopics metadata.TopicID = 0

// Delays knows until when the broker has kept producers from writing. That time is not idle time, because their records
// are still to come. It is safe for concurrent use.
type Delays struct {
	catalog *catalog.Catalog
	epoch   time.Time
	beat    atomic.Int64 // since epoch, when the process was last seen running
	topics  sync.Map     // *topicDelays by metadata.TopicID
}

// NewDelays returns delays that a Watcher must keep current.
func NewDelays(c *catalog.Catalog) *Delays { return &Delays{catalog: c, epoch: time.Now()} }

type topicDelays struct {
	topic *catalog.Topic // nil for allTopics

	// New writes count in running[side]. The watcher changes sides whenever the other side is empty, so the writes of the
	// other side have been running since turned.
	running [2]atomic.Int32
	side    atomic.Int32
	turned  time.Time // only the watcher uses it

	refused atomic.Bool // a write has failed, and the watcher has not seen the topic accept writes since

	mu     sync.Mutex          // guards the maps, which are by partition, or request.AnyPartition for all
	until  map[int32]time.Time // the end of the last delay
	unsent map[int32]bool      // the other brokers do not know of it
}

// of returns nil for a topic that does not exist.
func (d *Delays) of(name string) *topicDelays {
	t := d.catalog.Table().Topics.Get(name)
	if t == nil {
		return nil
	}
	return d.entry(t.ID, t)
}

func (d *Delays) entry(id metadata.TopicID, t *catalog.Topic) *topicDelays {
	e, known := d.topics.Load(id)
	if !known {
		e, _ = d.topics.LoadOrStore(id, &topicDelays{topic: t, until: map[int32]time.Time{}, unsent: map[int32]bool{}})
	}
	return e.(*topicDelays)
}

// extend notes a delay that ends after wait. local is false if another broker has reported it.
func (t *topicDelays) extend(number int32, wait time.Duration, local bool) {
	if number != request.AnyPartition && (t.topic == nil || number < 0 || number >= t.topic.Now().Meta.Partitions) {
		return
	}
	until := time.Now().Add(wait)
	t.mu.Lock()
	defer t.mu.Unlock()
	if until.After(t.until[number]) {
		t.until[number] = until
	}
	if local {
		t.unsent[number] = true
	}
}

// Write is a write that is running. The zero value is one to a topic that does not exist.
type Write struct {
	topic *topicDelays
	side  int32
}

// Begin notes the start of an authorized write. The caller must call End.
func (d *Delays) Begin(topic string) Write {
	w := Write{topic: d.of(topic)}
	if w.topic != nil {
		w.side = w.topic.side.Load()
		w.topic.running[w.side].Add(1)
	}
	return w
}

// End notes that the write has returned.
func (w Write) End() {
	if w.topic != nil {
		w.topic.running[w.side].Add(-1)
	}
}

// Note takes the outcome of the write to a partition or to request.AnyPartition. It ignores errors that a retry does not
// overcome.
func (w Write) Note(number int32, err error) {
	if w.topic == nil {
		return
	}
	if err == nil {
		w.topic.refused.CompareAndSwap(true, false)
		return
	}
	switch e := errcode.From(err); {
	case e.Code == errcode.ConcurrentTransactions: // a normal step between two transactions
	case e.Retriable() || e.Code == errcode.InvalidPipeline || e.Code == errcode.InvalidModule || e.Code == errcode.UnknownModule:
		w.topic.extend(number, 0, true) // Kafka clients also retry while a pipeline cannot be loaded
		w.topic.refused.Store(true)
	}
}

// Throttle notes that a producer of a topic must wait for its quota.
func (d *Delays) Throttle(topic string, wait time.Duration) {
	if t := d.of(topic); t != nil && wait >= shortestDelay {
		t.extend(request.AnyPartition, wait, true)
	}
}

// Block notes that a write, whose topic is not known yet, has been waiting for a duration.
func (d *Delays) Block(waited time.Duration) {
	if waited >= shortestDelay {
		d.entry(allTopics, nil).extend(request.AnyPartition, 0, true)
	}
}

// Since returns the time since writes to a partition were last delayed: 0 while they are, and a very long one if they
// never were.
func (d *Delays) Since(topic metadata.TopicID, number int32) time.Duration {
	if d.frozenFor() >= shortestDelay { // the watcher has not run since the process continued
		return 0
	}
	var until time.Time
	for _, id := range [...]metadata.TopicID{allTopics, topic} {
		if e, known := d.topics.Load(id); known {
			t := e.(*topicDelays)
			t.mu.Lock()
			until = later(until, later(t.until[number], t.until[request.AnyPartition]))
			t.mu.Unlock()
		}
	}
	return max(time.Since(until), 0) // it saturates
}

// frozenFor returns the time since the watcher last ran.
func (d *Delays) frozenFor() time.Duration { return time.Since(d.epoch) - time.Duration(d.beat.Load()) }

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
