// Package statelog keeps a coordinator's state in a partition of an internal topic, as records of which the last with each key
// counts. The broker that leads the partition has the state in memory: it replays the records when it begins to lead.
//
// Changes are carried out in turns, by one caller for all that have gathered, and written as one entry. That is proposed under
// the leadership under which the state was read, so that nothing of a coordinator takes effect once another may have begun.
package statelog

import (
	"context"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/storage/replica"
)

// Partition has the records. *partition.Partition implements it.
type Partition interface {
	// Lead is the leadership under which this broker leads the partition, or an error that says that it does not.
	Lead() (replica.Leadership, error)
	// Confirm returns nil if this broker leads the partition and a majority has said so since the call.
	Confirm() error
	Append(ctx context.Context, a partition.Append) (partition.Appended, error)
	Fetch(dst []byte, offset int64, maxBytes int) (partition.Fetched, error)
	Bounds() partition.Bounds
	DeleteRecords(ctx context.Context, before int64) (logStart int64, err error)
}

// Record is a part of the state.
type Record = struct {
	Key   []byte
	Value []byte // nil: there is none any more
}

// Replay calls restore with every record, in the order in which they were written. Their bytes are valid during the call.
type Replay func(restore func(Record) error) error

// Machine is the state that a Log keeps, with changes of type C. Its functions are called one at a time.
type Machine[C any] struct {
	// Load replaces the state by what the log has.
	Load func(Replay) error
	// CarryOut makes changes, calls write with the records of all, and shows the new state only if that succeeds.
	CarryOut func(changes []C, write func([]Record) error) error
	// Count is how many records the state takes, and Records are these.
	Count   func() int
	Records func() []Record
	// Essential reports whether changes that were just made are written as partition.Append.Essential. It may be nil.
	Essential func(changes []C) bool
}

// Log keeps the state of a Machine. Safe for concurrent use. Errors are *errcode.Error: NOT_LEADER_OR_FOLLOWER says that
// another broker leads the partition.
type Log[C any] struct {
	what      string
	partition Partition
	machine   Machine[C]

	turn chan struct{} // held while the machine is called

	mu         sync.Mutex         // covers the fields below; held for moments
	waiting    *round[C]          // nil: no change waits
	leadership replica.Leadership // under which the state was read; 0: it was not. Changed with the turn
}

// round is the changes that share an entry.
type round[C any] struct {
	changes []C
	done    chan struct{} // closed when err is final
	err     error
}

// New makes a log, which is read when it is first used. what names its content in errors, as "consumer groups".
func New[C any](what string, p Partition, m Machine[C]) *Log[C] {
	return &Log[C]{what: what, partition: p, machine: m, turn: make(chan struct{}, 1)}
}

// Submit has a change carried out, and returns when that is written. The error is that of all changes of its turn.
func (l *Log[C]) Submit(change C) error { return l.SubmitWithin(change, 0) }

// SubmitWithin is Submit for a change that waits up to linger for a later one, so that both share an entry.
func (l *Log[C]) SubmitWithin(change C, linger time.Duration) error {
	l.mu.Lock()
	if l.waiting == nil {
		l.waiting = &round[C]{done: make(chan struct{})}
	}
	own := l.waiting
	own.changes = append(own.changes, change)
	l.mu.Unlock()
	if linger > 0 {
		select {
		case <-own.done:
			return own.err
		case <-time.After(linger):
		}
	}
	select {
	case <-own.done:
	case l.turn <- struct{}{}:
		l.carryOut(own)
		<-l.turn
	}
	return own.err
}

// carryOut carries out a round, unless an earlier turn has. The caller has the turn.
func (l *Log[C]) carryOut(r *round[C]) {
	l.mu.Lock()
	waits := l.waiting == r
	if waits {
		l.waiting = nil
	}
	l.mu.Unlock()
	if !waits {
		return
	}
	if r.err = l.load(); r.err == nil {
		r.err = l.machine.CarryOut(r.changes, func(records []Record) error {
			return l.write(records, l.machine.Essential != nil && l.machine.Essential(r.changes))
		})
	}
	close(r.done)
}

// Load returns when the machine has the state, if this broker leads as far as it knows.
func (l *Log[C]) Load() error {
	if _, loaded, err := l.loaded(); loaded || err != nil {
		return err
	}
	l.turn <- struct{}{}
	defer func() { <-l.turn }()
	return l.load()
}

// Confirm returns nil if the machine's state was the newest at the time of the call: a majority has confirmed the leadership
// under which it was read.
func (l *Log[C]) Confirm() error {
	if err := l.partition.Confirm(); err != nil {
		return err
	}
	_, loaded, err := l.loaded()
	if err == nil && !loaded {
		return errcode.New(errcode.NotLeaderOrFollower, "the %s log has a new leader; retry", l.what)
	}
	return err
}

// loaded reports whether the state was read under the leadership that there is.
func (l *Log[C]) loaded() (now replica.Leadership, loaded bool, err error) {
	now, err = l.partition.Lead()
	l.mu.Lock()
	defer l.mu.Unlock()
	return now, err == nil && l.leadership == now, err
}

// load is Load for a caller that has the turn.
func (l *Log[C]) load() error {
	now, loaded, err := l.loaded()
	if loaded || err != nil {
		return err
	}
	if err := l.machine.Load(l.replay); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.leadership = now
	return nil
}

// Unload frees the state if the leadership under which it was read has ended: the machine loads an empty log.
func (l *Log[C]) Unload() {
	l.turn <- struct{}{}
	defer func() { <-l.turn }()
	if _, loaded, _ := l.loaded(); loaded || l.leadership == 0 {
		return
	}
	l.mu.Lock()
	l.leadership = 0
	l.mu.Unlock()
	_ = l.machine.Load(func(func(Record) error) error { return nil }) // only a record can make it fail
}
