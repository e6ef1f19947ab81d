package derive

import (
	"bytes"
	"context"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/stream/statestore"
	"github.com/wasmill/wasmill/wasm/state"
)

// maxStateWait is how long ReadState waits for a task to lend its state.
const maxStateWait = 2 * time.Second

// localState is one source partition's state on this broker, if that is loaded. It outlives the task, so that a failure, a new
// version or a pause does not reload it.
//
// The holder of the turn may use the other fields. That is the task, which gives it up only while the table is at its checkpoint.
type localState struct {
	turn    chan struct{} // full while it is held
	readers atomic.Int32  // that wait for the turn

	copy     *statestore.Copy // the base of the table
	table    *state.Table     // nil unless it is loaded
	position int64            // the source offset of the last checkpoint
}

func (l *localState) take() { l.turn <- struct{}{} }
func (l *localState) give() { <-l.turn }

// borrow is take for a reader. It reports whether that has got the turn in time.
func (l *localState) borrow(ctx context.Context) bool {
	l.readers.Add(1)
	defer l.readers.Add(-1)
	select {
	case l.turn <- struct{}{}:
		return true
	case <-time.After(maxStateWait):
	case <-ctx.Done():
	}
	return false
}

func (l *localState) drop() {
	if l.table != nil {
		l.copy.Drop()
	}
	l.copy, l.table = nil, nil
}

// localOf returns the local state of a source partition. Only Manager.Reconcile calls it.
func (d *derivation) localOf(number int32) *localState {
	if d.locals[number] == nil {
		d.locals[number] = &localState{turn: make(chan struct{}, 1)}
	}
	return d.locals[number]
}

// dropLocals frees the copies of the partitions that have none of these tasks. Their tasks must have ended.
func (d *derivation) dropLocals(tasks []*task) {
	for number, local := range d.locals {
		if !slices.ContainsFunc(tasks, func(t *task) bool { return t.Number == number }) {
			local.take()
			local.drop()
			local.give()
			delete(d.locals, number)
		}
	}
}

// StateQuery selects the entries of one stage in one source partition with From <= key < To.
type StateQuery struct {
	ID        uint64 // of the derivation
	Partition int32
	Stage     string // empty: the only stateful stage
	From, To  []byte // an empty To means no upper bound
	Limit     int
}

// StatePage is the result of a StateQuery, as of the last checkpoint.
type StatePage struct {
	Stage      string
	NextOffset int64 // of the source
	Bytes      int64 // of the partition's state, in all stages
	Entries    []StateEntry
	More       bool
	Timers     bool // the stage has a pending timer
}

// StateEntry is a key with its value.
type StateEntry struct{ Key, Value []byte }

// maxPageBytes ends a page early.
const maxPageBytes = 1 << 20

// ReadState reads the state of a source partition that this broker leads. While the state is loading, or another broker
// leads, the error is NOT_LEADER_OR_FOLLOWER.
func (m *Manager) ReadState(ctx context.Context, q StateQuery) (*StatePage, error) {
	notHere := errcode.New(errcode.NotLeaderOrFollower, "the state of partition %d is not loaded yet; retry in a moment", q.Partition)
	t := m.taskOf(q.ID, q.Partition)
	if t == nil {
		return nil, notHere
	}
	name, err := chooseStage(t.Pipeline.StateNames(), q.Stage)
	if err != nil {
		return nil, err
	}
	saved, _, err := t.Source.Position(ctx, t.Origin)
	if err != nil {
		return nil, err
	}
	local := t.state.local
	borrowed := local.borrow(ctx)
	if borrowed {
		defer local.give()
	}
	if !borrowed || local.table == nil || local.position < saved.Next {
		if why := t.failed.Load(); why != nil {
			return nil, errcode.New(errcode.NotLeaderOrFollower, "the state of partition %d is not loaded: %s", q.Partition, *why)
		}
		return nil, notHere
	}
	page := &StatePage{Stage: name, NextOffset: local.position, Bytes: local.table.Usage().Bytes}
	page.fill(local.table.Stage(name), q)
	page.Timers = local.table.Stage(name).NextTimer() != math.MaxInt64
	return page, local.table.Err()
}

func (p *StatePage) fill(stage *state.Stage, q StateQuery) {
	for from, size := q.From, 0; ; {
		key, value, found := stage.First(from, q.To)
		if p.More = found; !found || len(p.Entries) == q.Limit || size >= maxPageBytes {
			return
		}
		p.Entries = append(p.Entries, StateEntry{Key: key, Value: bytes.Clone(value)})
		from, size = append(bytes.Clone(key), 0), size+len(key)+len(value)
	}
}

func chooseStage(names []string, wanted string) (string, error) {
	switch {
	case len(names) == 0:
		return "", errcode.New(errcode.InvalidRequest, "the derivation has no stage that keeps state")
	case wanted == "" && len(names) == 1:
		return names[0], nil
	case !slices.Contains(names, wanted):
		return "", errcode.New(errcode.InvalidRequest, "stage must be one of %q, which keep state", names)
	}
	return wanted, nil
}

func (m *Manager) taskOf(id uint64, number int32) *task {
	for _, t := range m.tasksOf(id) {
		if t.Number == number {
			return t
		}
	}
	return nil
}
