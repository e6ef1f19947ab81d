package txn

import (
	"context"
	"log/slog"
	"maps"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/consume/statebudget"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/statelog"
)

// maxIDs bounds the transactional ids in a partition.
const maxIDs = 10_000

// Cluster is what a coordinator acts on. Errors are *errcode.Error.
type Cluster interface {
	// NewProducerID is an id that was never used, by which requests find the coordinator of a transactional id.
	NewProducerID(ctx context.Context, id string) (int64, error)
	// Stage has a group check a member's offsets, and keep them until the transaction's marker comes.
	Stage(ctx context.Context, t record.Transaction, group string, at api.GroupPosition) error
	// Mark returns when a participant has the transaction's marker durably, or was deleted.
	Mark(ctx context.Context, t record.Transaction, p Participant, commit bool) error
	// Go runs a task in the background, with a context that ends with the broker.
	Go(task func(ctx context.Context))
}

// Counts are the transactions that coordinators have completed, and how many they have aborted for their timeout.
type Counts struct{ Committed, Aborted, TimedOut atomic.Int64 }

// Coordinator runs the transactional ids in one partition, while this broker leads that. Safe for concurrent use.
type Coordinator struct {
	log     *statelog.Log[*change]
	cluster Cluster
	counts  *Counts
	logger  *slog.Logger
	account *statebudget.Account // nil: no limit
	loads   atomic.Int64         // how often written was replaced

	mu         sync.Mutex // covers the fields below; held for moments
	written    table
	maintained map[string]bool // the ids for which a task of Maintain runs
}

// table is the states of transactional ids.
type table struct {
	states map[string]State
	ids    map[int64]string // by State.producerIDs
}

func (t table) set(id string, s State) {
	old := t.states[id]
	for _, producer := range old.producerIDs() {
		delete(t.ids, producer)
	}
	for _, producer := range s.producerIDs() {
		t.ids[producer] = id
	}
	if t.states[id] = s; s.Status == "" {
		delete(t.states, id)
	}
}

// New makes a coordinator. It reads its partition when it is first asked.
func New(p statelog.Partition, cluster Cluster, counts *Counts, logger *slog.Logger) *Coordinator {
	c := &Coordinator{cluster: cluster, counts: counts, logger: logger, maintained: map[string]bool{}}
	c.log = statelog.New("transactions", p, statelog.Machine[*change]{
		Load: c.load, CarryOut: c.carryOut, Count: c.count, Records: c.records, Essential: onlyDecisions,
	})
	return c
}

// change is a request that changes the state of a transactional id.
type change struct {
	id    string
	apply func(s *State) error

	after State
	err   error
}

// onlyDecisions reports whether all changes decide a transaction. A decision must be written on a full disk too, because
// retention cannot pass an open transaction.
func onlyDecisions(changes []*change) bool {
	return !slices.ContainsFunc(changes, func(ch *change) bool { return ch.err == nil && !ch.after.decided() })
}

// change makes a change, and returns the state that follows when that is written.
func (c *Coordinator) change(id string, apply func(s *State) error) (State, error) {
	own := &change{id: id, apply: apply}
	if err := c.log.Submit(own); err != nil {
		return State{}, err // a refusal may rest on a change before it that was not written
	}
	return own.after, own.err
}

func (c *Coordinator) carryOut(changes []*change, write func([]statelog.Record) error) error {
	next := map[string]State{}
	var growth int64
	for _, ch := range changes {
		before, changed := next[ch.id]
		if !changed {
			before = c.state(ch.id)
		}
		ch.after = before
		if ch.err = ch.apply(&ch.after); ch.err == nil {
			ch.err = c.admit(ch.id, before, ch.after, &growth)
		}
		if ch.err == nil && !reflect.DeepEqual(ch.after, before) {
			next[ch.id] = ch.after
		}
	}
	var records []statelog.Record
	for id, s := range next {
		records = append(records, s.encode(id))
	}
	if err := write(records); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for id, s := range next {
		c.written.set(id, s)
	}
	c.account.Add(growth)
	return nil
}

func (c *Coordinator) load(replay statelog.Replay) error {
	read := table{states: map[string]State{}, ids: map[int64]string{}}
	err := replay(func(r statelog.Record) error {
		s, err := decodeState(r.Value)
		read.set(string(r.Key), s)
		return err
	})
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.loads.Add(1)
	c.written = read
	var size int64
	for id, s := range read.states {
		size += stateSize(id, s)
	}
	c.account.Set(size)
	return nil
}

// state is that of a transactional id as it is written.
func (c *Coordinator) state(id string) State {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.written.states[id]
}

// idOf is the transactional id that has a transaction's producer id; empty for none.
func (c *Coordinator) idOf(t record.Transaction) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.written.ids[t.ProducerID]
}

// States are those of all transactional ids, as far as this coordinator knows. The map is the caller's.
func (c *Coordinator) States() map[string]State {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.written.states)
}

func (c *Coordinator) count() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.written.states)
}

func (c *Coordinator) records() (records []statelog.Record) {
	for id, s := range c.States() {
		records = append(records, s.encode(id))
	}
	return records
}
