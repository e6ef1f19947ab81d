// Package queues runs work queues: it reads their topics, hands the records to waiting consumers, and writes dead letters. What
// package queue decides is written to a statelog.Log before anybody hears of it, leases included. So a new coordinator honours
// the leases and delivery counts of its predecessor, and one that has been replaced can deliver nothing.
//
// Records are read first and leased then: a topic that cannot be read uses up no deliveries. The package has no goroutines that
// outlast a call.
package queues

import (
	"cmp"
	"context"
	"maps"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/consume/queuestate"
	"github.com/wasmill/wasmill/core/consume/statebudget"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/errcode/remedy"
	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/statelog"
)

// Topics is the broker as a Coordinator needs it. Safe for concurrent use.
type Topics interface {
	// Source is what the name of a topic or view stands for now.
	Source(name string) queuestate.Source
	// Read reads ranges of a queue's topic, about maxBytes of all, and calls visit with their records in order.
	// Nothing is read while the topic is missing, or is not q.Source.
	Read(ctx context.Context, q *queuestate.Queue, ranges []queuestate.Range, maxBytes int, visit Visit) ([]Read, error)
	// Await returns when one of the ranges may have records, or after wait, or when ctx ends.
	Await(ctx context.Context, topic string, ranges []queuestate.Range, wait time.Duration)
	// Write appends a dead letter to a topic, through its pipeline. It returns nil only if the letter is stored.
	Write(ctx context.Context, topic string, r record.Record) error
}

// Visit is shown a record, which is valid during the call; false ends the read before it. fetched is how many bytes of the
// coordinator's memory budget the read itself holds. r is nil if the queue's view rejected the record or failed on it.
type Visit func(p queuestate.Place, r *record.Record, fetched int64) bool

// Read is the result of reading a range. Its Scan is as far as that has come, also after an error.
type Read struct {
	queuestate.Scan
	Truncated bool // the log has lost records: it ends at To, before From
	Deleted   bool // retention or a purge has deleted the records before To
	More      bool // the range has committed records after To
	// LeaderEpoch, unless 0, is the epoch under which the queue's position, or To if Truncated, was found valid.
	LeaderEpoch int32
	Err         error
}

// maxQueues bounds the queues in a partition.
const maxQueues = 1000

// Coordinator runs the queues in one partition, while this broker leads that. Safe for concurrent use.
type Coordinator struct {
	lifetime context.Context // of the broker
	log      *statelog.Log[*change]
	topics   Topics
	bindings Bindings
	memory   *admission.Budget    // for records, from their read until their leases or dead letters are written
	state    *statebudget.Account // for queues; nil for no limit

	mu     sync.Mutex                   // covers the fields below; held for moments
	queues map[string]*queuestate.Queue // as they are written; a Queue in here never changes
	// lines are by queue and by line.partitions. A line for all partitions stays as long as its queue.
	lines map[string]map[string]*line
}

// New makes a coordinator of the queues in a partition. It reads them when it is first asked. Waits end with lifetime.
func New(lifetime context.Context, p statelog.Partition, topics Topics, memory *admission.Budget) *Coordinator {
	c := &Coordinator{lifetime: lifetime, topics: topics, bindings: bindingsOf(topics), memory: memory, lines: map[string]map[string]*line{}}
	c.log = statelog.New("work queues", p, statelog.Machine[*change]{Load: c.load, CarryOut: c.carryOut, Count: c.countRecords, Records: c.records})
	return c
}

// LimitState counts the state of the queues against a budget. It must be called before the coordinator is used.
func (c *Coordinator) LimitState(account *statebudget.Account) { c.state = account }

// Unload frees the state if this broker no longer leads the partition.
func (c *Coordinator) Unload() { c.log.Unload() }

// change is a request that changes a queue.
type change struct {
	name string
	// apply returns the state that follows; nil is a queue that does not exist. It may change q, unless it fails.
	apply func(q *queuestate.Queue) (*queuestate.Queue, error)
	err   error
}

// change makes a change, and returns when that is written. The linger is that of statelog.Log.SubmitWithin.
func (c *Coordinator) change(name string, linger time.Duration, apply func(q *queuestate.Queue) (*queuestate.Queue, error)) error {
	own := &change{name: name, apply: apply}
	err := c.log.SubmitWithin(own, linger)
	return cmp.Or(err, own.err)
}

// update is change for a queue that must exist. now is in milliseconds since 1970.
func (c *Coordinator) update(name string, apply func(q *queuestate.Queue, now int64)) error {
	return c.change(name, 0, ifExists(name, apply))
}

// ifExists returns a change that fails for a queue that does not exist.
func ifExists(name string, apply func(q *queuestate.Queue, now int64)) func(q *queuestate.Queue) (*queuestate.Queue, error) {
	return func(q *queuestate.Queue) (*queuestate.Queue, error) {
		if q == nil {
			return nil, Unknown(name)
		}
		apply(q, time.Now().UnixMilli())
		return q, nil
	}
}

// Unknown is the error for a queue that does not exist.
func Unknown(name string) error {
	return remedy.CreateQueue.New(errcode.UnknownQueue, "there is no queue %.255q", name)
}

func (c *Coordinator) carryOut(changes []*change, write func([]statelog.Record) error) error {
	next := map[string]*queuestate.Queue{}
	for _, ch := range changes {
		q, begun := next[ch.name]
		if before := c.written(ch.name); !begun && before != nil {
			q = before.Clone()
			q.Follow(c.source(q))
		}
		if q, ch.err = ch.apply(q); ch.err == nil {
			next[ch.name] = q
		}
	}
	var records []statelog.Record
	for name, q := range next {
		records = append(records, queuestate.Changes(name, c.written(name), q)...)
	}
	if len(records) == 0 { // no write shows that the answers come from the newest state
		return c.log.Confirm()
	}
	if err := write(records); err != nil {
		return err
	}
	c.publish(next)
	return nil
}

// publish shows what has been written.
func (c *Coordinator) publish(next map[string]*queuestate.Queue) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for name, q := range next {
		for _, l := range c.lines[name] {
			l.wake()
		}
		c.state.Add(q.Bytes() - c.queues[name].Bytes())
		if c.queues[name] = q; q == nil {
			delete(c.queues, name)
			delete(c.lines, name)
		}
	}
}

func (c *Coordinator) written(name string) *queuestate.Queue {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.queues[name]
}

func (c *Coordinator) all() map[string]*queuestate.Queue {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.queues)
}

// current returns a queue as it is written, after it has followed the changes of its topic.
func (c *Coordinator) current(name string) (*queuestate.Queue, error) {
	for {
		if err := c.log.Load(); err != nil {
			return nil, err
		}
		if q := c.written(name); q != nil && !q.Outdated(c.source(q)) {
			return q, nil
		}
		if err := c.update(name, func(*queuestate.Queue, int64) {}); err != nil {
			return nil, err
		}
	}
}

func (c *Coordinator) load(replay statelog.Replay) error {
	queues := map[string]*queuestate.Queue{}
	if err := replay(func(r statelog.Record) error { return queuestate.Restore(queues, r) }); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	var bytes int64
	for _, q := range queues {
		bytes += q.Bytes()
	}
	c.state.Set(bytes)
	c.queues = queues
	maps.DeleteFunc(c.lines, func(name string, _ map[string]*line) bool { return queues[name] == nil })
	return nil
}

func (c *Coordinator) countRecords() (n int) {
	for _, q := range c.all() {
		n += q.RecordCount()
	}
	return n
}

func (c *Coordinator) records() (records []statelog.Record) {
	for name, q := range c.all() {
		records = append(records, queuestate.Changes(name, nil, q)...)
	}
	return records
}
