package replica

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/raftstore/group"
)

// Replica is this server's member of a Raft group. Safe for concurrent use.
type Replica struct {
	options Options
	logger  *slog.Logger
	machine StateMachine
	stores  Stores
	raft    atomic.Pointer[raft.Raft]     // what orders the entries, if it is Raft
	failure atomic.Pointer[errcode.Error] // set once, under mu
	slots   chan struct{}                 // one for each proposal that is not answered
	close   func() error

	// caughtUp is whether the state machine has had every entry of earlier terms since this server was
	// last elected. It is false from the moment that the group loses its leadership, whatever the state.
	caughtUp atomic.Bool
	epoch    atomic.Uint64 // of the last leadership under which it was ready
	soleTerm atomic.Uint64 // see SoleTerm
	applied  atomic.Uint64 // index of the last entry that the state machine has seen since Start
	discard  atomic.Bool   // no last snapshot
	complete atomic.Bool   // see Complete

	needsRaft atomic.Bool // see StartRaft
	hasJoined atomic.Bool // it is noted that the replica has joined; see joined

	// withheld is what Raft gets instead of the log while that begins after what the state machine has: see
	// rebase.
	withheld atomic.Pointer[error]
	replay   replay

	// condition is the state and the leadership. It is read without mu and changed under it.
	condition atomic.Uint64

	// mu covers every change of the state, and what must happen in one and the same state: adding to work,
	// and handing a proposal to the orderer, which does not block, as maxPending is below the capacity of Raft's
	// queue. It is never held while waiting for an outcome. OnChange is called under it.
	mu      sync.Mutex
	orderer orderer       // nil until Start, and while another one is started
	newest  orderer       // orderer, or the one before it while there is none
	changed chan struct{} // closed, and replaced, at every change of state

	changing      chan struct{} // has an element while SetMembers runs
	ended         atomic.Uint64 // the leadership that stepDown has ended last
	reconfiguring atomic.Uint64 // the condition under which the group's servers may be changed

	replacing sync.Mutex // held while StartRaft and StopRaft replace the orderer; above mu
	fsm       *fsm       // the orderer's; changed between two of them only

	// work counts what must end before the orderer does: proposals, barriers, snapshots. Added to under mu and in
	// states before Failed only, so that no Add can race with a Wait.
	work sync.WaitGroup
	// ending counts those who end the orderer after a failure, or start another. Added to under mu and in
	// states before Closing only.
	ending sync.WaitGroup
}

// New makes a replica that is not started.
func New(o Options) (*Replica, error) {
	if err := o.Validate(); err != nil {
		return nil, err
	}
	o = o.withDefaults()
	r := &Replica{
		options: o, logger: o.Logger, machine: o.Machine,
		slots: make(chan struct{}, maxPending), changed: make(chan struct{}),
		changing: make(chan struct{}, 1),
	}
	r.close = sync.OnceValue(r.shutdown)
	return r, nil
}

// Start restores the newest snapshot and lets the group go on. A replica without any history
// founds the group, unless it joins one. It does not wait for a leader. After an error the replica cannot be used.
func (r *Replica) Start(s Stores) error {
	r.stores = s
	if err := r.start(); err != nil {
		return fmt.Errorf("start %s: %w", r.options.Name, err)
	}
	return nil
}

func (r *Replica) start() error {
	if records, ok := r.stores.Log.(RecordLog); ok {
		if err := r.reconcile(records); err != nil {
			return err
		}
	}
	r.fsm = &fsm{r: r}
	if err := r.restore(r.fsm); err != nil {
		return err
	}
	if r.options.ApplyAlone {
		r.complete.Store(r.applyAlone(r.fsm))
	}
	return r.order()
}

// order starts an orderer, which goes on after what the state machine has.
func (r *Replica) order() error {
	r.withheld.Store(nil)
	connection := r.options.Transport(r.options.Group)
	installs := &installGate{SnapshotStore: r.stores.Snapshots, fail: r.Fail}
	o := group.Options{
		Name: r.options.Group, ID: r.options.ID, Log: storeGate{Log: r.stores.Log, r: r}, Stable: r.stores.Stable,
		Snapshots: installs, Transport: connection, FSM: r.fsm,
		Founders: r.options.Founders, Join: r.options.Join, Logger: r.logger, SkipRestore: true, OnLeadership: r.onLeadership, Timing: r.options.Timing,
		CatchUp: r.options.CatchUp, OnFailed: r.onFailed,
	}
	var served snapshots
	if records, ok := r.stores.Log.(RecordLog); ok {
		served.Snapshots, served.log, served.r = r.stores.Snapshots, records, r
		installs.SnapshotStore, o.ReuseEntries = &served, true
	}
	history, err := group.Open(o)
	if err != nil {
		return err
	}
	// A replica that is copying back its log may have reached only an old configuration, in which it was alone.
	if servers, _ := history.Configuration(); !r.needsRaft.Load() && group.IsAlone(servers, r.options.ID) && r.MayVote() {
		r.raft.Store(nil)
		return r.started(newSoleVoter(r, history, connection))
	}
	g, err := history.Start()
	if err != nil {
		return err
	}
	r.raft.Store(g.Raft())
	if err := r.started(raftOrderer{g}); err != nil {
		return errors.Join(err, g.Close())
	}
	served.runs.Store(true)
	installs.group.Store(g)
	r.restartIfDiverged() // it may have diverged before started took it over
	if f := r.options.Founders; len(f) > 1 && f[0] == r.options.ID {
		g.Stand()
	}
	return nil
}

// started takes over the running orderer. Raft may have been elected, and the replica have failed, or have been
// closed, meanwhile. A sole voter leads from here on.
func (r *Replica) started(o orderer) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch r.State() {
	case Failed:
		return r.Failure()
	case Closing, Closed:
		return r.refusal("start "+r.options.Name, Closed) // Close has not seen the orderer, and will not end it
	}
	r.orderer, r.newest = o, o
	if _, alone := o.(*soleVoter); alone {
		r.toLocked(CatchingUp)
	}
	if r.State() == CatchingUp {
		r.catchUpLocked(o)
	}
	return nil
}

// Leader is the server that leads the group, as far as this one knows; empty while none is known. It may not take
// proposals yet.
func (r *Replica) Leader() raft.ServerID {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.orderer == nil || r.State() >= Failed {
		return ""
	}
	return r.orderer.leader()
}

// restore loads the newest sound snapshot. Raft itself would fall back to an older one when the newest
// cannot be decoded; after a downgrade that would silently lose what the newer version knew.
func (r *Replica) restore(machine *fsm) error {
	list, err := r.stores.Snapshots.List()
	if err != nil || len(list) == 0 {
		return err
	}
	_, data, err := r.stores.Snapshots.Open(list[0].ID)
	if err != nil {
		return err
	}
	if err := errors.Join(machine.restore(list[0].Index, data), data.Close()); err != nil {
		return fmt.Errorf("restore snapshot %s: %w", list[0].ID, err)
	}
	return nil
}

// Complete reports whether the state machine had, when Start returned, every entry that was committed before.
func (r *Replica) Complete() bool { return r.complete.Load() }

// State is what the replica may do just now.
func (r *Replica) State() State { return condition(r.condition.Load()).state() }

// toLocked changes the state and wakes the callers of WaitReady. A change that the table does not have is a
// bug of this package.
func (r *Replica) toLocked(next State) {
	now := condition(r.condition.Load())
	if !now.state().mayBecome(next) {
		panic(fmt.Sprintf("%s: state %s cannot follow %s", r.options.Name, next, now.state()))
	}
	leadership := now.leadership()
	if next == CatchingUp {
		leadership++
	}
	r.condition.Store(uint64(newCondition(next, leadership)))
	close(r.changed)
	r.changed = make(chan struct{})
	r.options.OnChange(next)
}

// WaitReady waits until this server leads the group and its state machine has applied every entry of
// earlier terms. The error is the failure of the replica, SHUTTING_DOWN, or the context's.
func (r *Replica) WaitReady(ctx context.Context) error {
	op := "wait until " + r.options.Name + " is ready"
	for {
		r.mu.Lock()
		state, changed := r.State(), r.changed
		r.mu.Unlock()
		switch state {
		case Ready:
			return nil
		case Failed, Closing, Closed:
			return r.refusal(op, state)
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return fmt.Errorf("%s (it is %s): %w", op, state, context.Cause(ctx))
		}
	}
}

// Failure is why the replica takes no proposals until it is opened again, nil if it has not failed.
func (r *Replica) Failure() *errcode.Error { return r.failure.Load() }

// Fail stops the replica: it takes no more proposals, and its orderer ends when all earlier ones are answered. The
// owner of the log calls it when the log takes no more entries. It does not wait. Only the first call
// counts.
func (r *Replica) Fail(cause error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.Failure() != nil {
		return
	}
	r.failure.Store(errcode.New(errcode.StorageFailed,
		"%s refuses writes: %w; check the disk, then restart the broker", r.options.Name, cause))
	if s := r.State(); s == Closing || s == Closed {
		return // Close ends the orderer
	}
	r.logger.Error("replica stopped: its storage failed; reads continue", "error", cause)
	r.toLocked(Failed)
	if o := r.orderer; o != nil {
		r.ending.Go(func() { r.endFailed(o) })
	}
}

// endFailed ends the orderer, in a goroutine of its own: most failures are found on one that orders entries.
func (r *Replica) endFailed(o orderer) {
	r.work.Wait()
	if err := o.close(); err != nil {
		r.logger.Error("stopping Raft after the storage failed", "error", err)
	}
}

// Close refuses new proposals, waits until the earlier ones are answered, takes a last snapshot, so that the
// next start reads little of the log, and ends. It is idempotent.
func (r *Replica) Close() error { return r.close() }

// Discard is Close without the last snapshot, for a replica whose stores are about to be deleted.
func (r *Replica) Discard() error {
	r.discard.Store(true)
	return r.close()
}

// Leave is Discard for a replica whose log will be removed while the group, or its topic, lives on. It notes what the log
// has, so that this server can come back by Options.Join, and votes again when it has as much. It may be called again
// after an error. The log must not be removed before it has succeeded.
func (r *Replica) Leave() error {
	closing := r.Discard()
	last, err := r.stores.Log.LastIndex()
	if l, ok := r.stores.Log.(RecordLog); ok && last == 0 {
		last = baseOf(l).index // there are records, and no entries for Raft
	}
	var entry raft.Log
	if err == nil && last > 0 {
		err = r.stores.Log.GetLog(last, &entry)
	}
	if err == nil && closing == nil {
		err = group.MarkLost(r.stores.Stable, last, entry.Term)
	} else {
		err = group.MarkLostAt(r.stores.Stable)
	}
	if err != nil {
		return fmt.Errorf("leave the group of %s: %w", r.options.Name, err)
	}
	return nil
}

func (r *Replica) shutdown() error {
	r.mu.Lock()
	r.toLocked(Closing)
	o := r.orderer
	l := condition(r.condition.Load()).leadership()
	r.mu.Unlock()
	limit := time.AfterFunc(closePatience*r.options.Timing.Heartbeat, func() { r.stepDown(l) })
	defer limit.Stop()
	r.work.Wait()
	r.ending.Wait()
	var err error
	if o != nil {
		r.lastSnapshot(o)
		err = o.close()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.toLocked(Closed)
	return err
}

func (r *Replica) lastSnapshot(o orderer) {
	if r.discard.Load() || r.Failure() != nil {
		return
	}
	if err := r.takeSnapshot(o, 0); err != nil {
		r.logger.Warn("no snapshot was taken at shutdown; the next startup replays more of the log", "error", err)
	}
}

// Sync makes durable what was applied before the call: in this log if the server is alone, and else in those of a majority,
// for which it must lead. Whatever a log's flush mode, it is synced before it acknowledges an entry of Raft's own. So an
// entry that changes nothing, when it is committed, says that a majority has made everything before it durable; and one that
// changes the group's servers, that a majority of the new ones has.
func (r *Replica) Sync(op string) error {
	if r.IsAlone() {
		if err := r.stores.Log.Sync(); err != nil {
			return errcode.New(errcode.StorageFailed, "%s: %w", op, err)
		}
		return nil
	}
	l, err := r.Lead(op)
	if err != nil {
		return err
	}
	g, leave, err := r.enterRaft(op)
	if err != nil {
		return err
	}
	defer leave()
	if err := r.await(l, g.Raft().Barrier(0).Error); err != nil {
		return r.Error(op, err)
	}
	return nil
}

// IsAlone reports whether this server orders the entries without Raft.
func (r *Replica) IsAlone() bool { return r.raft.Load() == nil }

// Snapshot makes the state durable if an entry was applied since the last snapshot. Followers take
// snapshots too. The entries of elections count: they change no state, but the log keeps a segment until the
// snapshots cover its last entry.
func (r *Replica) Snapshot() error {
	o, err := r.begin("snapshot " + r.options.Name)
	if err != nil {
		return err
	}
	defer r.work.Done()
	var applied uint64
	if running := r.raft.Load(); running != nil {
		applied = running.AppliedIndex()
	}
	return r.takeSnapshot(o, applied)
}

// begin adds to work, unless the replica has failed or is closed. The orderer does not end before that is done.
func (r *Replica) begin(op string) (orderer, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if s := r.State(); s >= Failed || r.orderer == nil {
		return nil, r.refusal(op, s)
	}
	r.work.Add(1)
	return r.orderer, nil
}

// takeSnapshot does nothing if the newest snapshot covers the state and the entry through.
func (r *Replica) takeSnapshot(o orderer, through uint64) error {
	// Raft's own AppliedIndex is too low for a moment after an entry was answered.
	if index, _, ok := r.stores.Snapshots.Newest(); ok && index >= max(r.applied.Load(), through) {
		return nil
	}
	if err := o.snapshot(); err != nil {
		return fmt.Errorf("snapshot %s: %w", r.options.Name, err)
	}
	return nil
}
