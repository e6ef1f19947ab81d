package derive

import (
	"bytes"
	"context"
	"math"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/stream/statestore"
	"github.com/wasmill/wasmill/wasm/state"
)

// checkpoint is a local copy with the marker of its content.
type checkpoint struct {
	copy *statestore.Copy
	statestore.Marker
}

// localState is the local copy of one source partition's state, if there is one. It outlives the task, so that a new
// version or a pause does not reload it.
type localState struct {
	atomic.Pointer[checkpoint]
	content sync.RWMutex // keeps the copy at its marker while ReadState reads it
}

// apply moves the copy to its next checkpoint. After a failure it drops the copy, before ReadState can read a part of the changes.
func (l *localState) apply(ctx context.Context, changes *statestore.Batch, marker statestore.Marker) error {
	l.content.Lock()
	defer l.content.Unlock()
	next := &checkpoint{copy: l.Load().copy, Marker: marker}
	if err := changes.Apply(ctx); err != nil {
		l.drop()
		return err
	}
	l.Store(next)
	return nil
}

func (l *localState) drop() {
	if old := l.Swap(nil); old != nil {
		old.copy.Drop()
	}
}

// localOf returns the local state of a source partition. Only Manager.Reconcile calls it.
func (d *derivation) localOf(number int32) *localState {
	if d.locals[number] == nil {
		d.locals[number] = new(localState)
	}
	return d.locals[number]
}

// dropLocals frees the copies of the partitions that have none of these tasks. Their tasks must have ended.
func (d *derivation) dropLocals(tasks []*task) {
	for number, local := range d.locals {
		if !slices.ContainsFunc(tasks, func(t *task) bool { return t.Number == number }) {
			local.drop()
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
	t.state.local.content.RLock()
	defer t.state.local.content.RUnlock()
	local := t.state.local.Load()
	if local == nil || local.Position < saved.Next {
		if why := t.failed.Load(); why != nil {
			return nil, errcode.New(errcode.NotLeaderOrFollower, "the state of partition %d is not loaded: %s", q.Partition, *why)
		}
		return nil, notHere
	}
	page := &StatePage{Stage: name, NextOffset: local.Position, Bytes: local.Usage.Bytes}
	table := state.NewTable(local.copy, local.Usage)
	page.fill(table.Stage(name), q)
	page.Timers = table.Stage(name).NextTimer() != math.MaxInt64
	if now := t.state.local.Load(); now == nil || now.copy != local.copy { // it was dropped during the read
		return nil, notHere
	}
	return page, table.Err()
}

func (p *StatePage) fill(stage *state.Stage, q StateQuery) {
	for from, size := q.From, 0; ; {
		key, value, found := stage.First(from, q.To)
		if p.More = found; !found || len(p.Entries) == q.Limit || size >= maxPageBytes {
			return
		}
		p.Entries = append(p.Entries, StateEntry{Key: key, Value: value})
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
