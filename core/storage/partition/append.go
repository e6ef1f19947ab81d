package partition

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/replica"
	"github.com/wasmill/wasmill/raftstore/log"
)

const (
	// maxOutstanding bounds the bytes of a partition's entries that Raft has not yet answered for.
	// Every request weighs at least minWeight, so that there are no more entries than a replica takes.
	maxOutstanding = 16 << 20
	minWeight      = maxOutstanding / 512

	// coalesceBelow is the size up to which a request that finds others pending joins a shared
	// proposal: there an entry costs more than the copy.
	coalesceBelow = 16 << 10
	// maxShared closes a shared proposal.
	maxShared = 256 << 10
	// sharedPending lets one shared proposal be written while the next takes requests.
	sharedPending = 1
	// crowdedFor is the number of shared proposals that expect further requests after one was joined.
	crowdedFor = 4
)

// Append is one request to write record batches.
type Append struct {
	// Data is record batches back to back, validated. The log patches their base offsets and leader
	// epochs in place; the caller leaves it alone until Append returns. Only the first batch may
	// belong to an idempotent producer, and those that continue it. Data may be empty when Positions are to be
	// written alone.
	Data      []byte
	Positions []Position
	// Submitted, unless nil, is called when the batches have their place in the log, before they are committed.
	Submitted func()
	// Plan is the one by which an idempotent producer's batch was routed; empty if nothing was. Unless it is
	// the producer's, see Peek and FixPlan, nothing is written and the error is ErrOtherPlan.
	Plan string
	// Fence is the leadership of the partition that the records come from, if they do. After a newer one is known
	// here, nothing is written.
	Fence Fence
	// Leadership is the one under which this is to be written, as Lead has told it: under any other the error is
	// NOT_LEADER_OR_FOLLOWER. 0 for any.
	Leadership replica.Leadership
	// Registered says that the coordinator of the transaction, to which all of Data belongs, will send its marker here.
	Registered bool
	Serial     int64 // of the transaction, as the coordinator gave it when it registered the partition
	// Resume accepts any first sequence from a producer that the partition may have forgotten, as Kafka does.
	Resume bool
	// Retried, with Resume, says that the producer has no earlier batch outstanding. Any first sequence is then accepted
	// from a producer that has no batch in the partition; without it, the error is ErrUnknownProducer.
	Retried bool
	// Essential marks a small write that retention may be waiting for, such as the decision of a transaction. It may use
	// the room that the log keeps for a full disk. The number of such writes must be bounded.
	Essential bool
	// Guard, unless nil, is checked immediately before the batches get their place in the log.
	Guard Guard

	copyAt *int64 // the offset at which a Copier expects the log to end
}

// Guard can refuse an append at the last moment.
type Guard interface {
	// Check returns why nothing may be written now. It must not block or call the partition.
	Check() error
}

// ErrUnknownProducer marks an OUT_OF_ORDER_SEQUENCE error that Append.Retried would avoid. Either the batch has
// overtaken its producer's first batch, or the producer wrote to an earlier topic of the same name.
var ErrUnknownProducer = errors.New("the partition has no batch of this producer")

// ErrOtherPlan is returned by Append when the batch's producer has another plan than the one that it was
// routed by.
var ErrOtherPlan = errors.New("the producer has another plan")

// Appended says where the records went.
type Appended struct {
	BaseOffset int64 // of the first batch; -1 for a repetition whose offset is no longer known
	Duplicate  bool  // it had been written before; nothing was written now
}

// proposal is one Raft entry and the requests that share it.
type proposal struct {
	data       []byte
	parts      [][]byte // of a shared proposal, until it is closed: the data of its requests
	size       int      // of parts
	ext        []byte
	leadership replica.Leadership // under which its requests were checked
	future     replica.Future     // once it was proposed and taken
	done       chan struct{}      // closed when err is final
	err        error
}

func newProposal(l replica.Leadership, data, ext []byte) *proposal {
	return &proposal{data: data, ext: ext, leadership: l, done: make(chan struct{})}
}

// over reports whether the proposal's outcome is known, or that of every proposal of its leadership is in
// the state: see admit.go.
func (pr *proposal) over(now replica.Leadership) bool {
	if pr.leadership != now {
		return true
	}
	select {
	case <-pr.done:
		return true
	default:
		return false
	}
}

// pendingAppend is a request whose entry has been, or will be, proposed and that is not answered yet.
type pendingAppend struct {
	proposal  *proposal
	opened    bool // the request has opened a shared proposal, and sees it through
	joined    bool // it has joined one, and waits for that
	start     int  // where the request's data begins in the proposal's
	seq       sequenced
	positions []Position
	ext       []byte // the positions as the entry carries them
	plan      string // by which the batch was routed; for FixPlan the one to be fixed
	fence     Fence
	resume    bool // see Append.Resume
	retried   bool // see Append.Retried
}

// appender is the write half of a partition: it orders requests, proposes their entries and waits for the outcome.
type appender struct {
	ops     *ops
	config  *atomic.Pointer[Config]
	life    *life
	replica *replica.Replica
	log     *log.Log
	members *membership
	machine *machine
	durable *durable

	budget *admission.Budget // bytes outstanding, of those that all partitions may have
	slots  chan struct{}     // shared proposals outstanding
	// crowded is positive while small requests arrive together. A relaxed write ends before the next request can join
	// it, so a shared proposal then lets the runnable goroutines go first.
	crowded atomic.Int32

	// mu covers the fields below. One critical section checks a request against the state and what is
	// pending, makes it pending, and proposes it or adds it to the open proposal: the order of checks is
	// the order of entries.
	mu        sync.Mutex
	open      *proposal // shared proposal that still takes requests
	producers producers
	stamps    stampOrder
}

// Append writes the batches as one unit and returns when they are committed: on disk, unless the
// topic's flush mode is relaxed. It is safe for concurrent use; requests of one producer must be
// made in order. Errors are ErrOtherPlan, ErrUnregistered and *errcode.Error: STORAGE_FAILED, DISK_FULL, OVERLOADED,
// NOT_LEADER_OR_FOLLOWER, FENCED_LEADER_EPOCH, SHUTTING_DOWN, INVALID_REQUEST for a position that cannot be written, and those
// of producer sequences and transactions. ctx bounds the wait for a turn; an entry that Raft has is waited for whatever ctx
// says, as its bytes are in use.
func (w *appender) Append(ctx context.Context, a Append) (done Appended, err error) {
	a.Data = w.config.Load().Stamp(a.Data)
	if a.Transactional() {
		done, err = w.appendTransactional(ctx, a)
	} else {
		done, err = w.append(ctx, a)
	}
	return done, w.confirmGap(err)
}

func (w *appender) append(ctx context.Context, a Append) (Appended, error) {
	if err := w.checkPositions(a.Positions); err != nil {
		return Appended{}, err
	}
	pending := &pendingAppend{
		positions: a.Positions, ext: entryMeta{positions: a.Positions, trimTo: -1}.encode(), seq: sequenced{id: -1}, plan: a.Plan, fence: a.Fence,
		resume: a.Resume, retried: a.Retried,
	}
	leave, err := w.enterAppend(ctx, &a, len(pending.ext))
	if err != nil {
		return Appended{}, err
	}
	defer leave()
	if len(a.Data) > 0 && record.Batch(a.Data).HasSequence() {
		pending.seq = sequencesOf(a.Data)
	}
	for {
		same, done, err := w.submit(pending, a)
		if err != nil || done.Duplicate {
			return done, err
		}
		if same == nil {
			break
		}
		<-same.done // the same batch, its position, or its producer's plan or marker is pending: the outcome decides
	}
	if a.Submitted != nil {
		a.Submitted()
	}
	return w.await(pending, len(a.Data) > 0)
}

// enterAppend waits for a turn to propose an entry, and reserves room for it. leave gives both back.
func (w *appender) enterAppend(ctx context.Context, a *Append, extensions int) (leave func(), err error) {
	if s, entered := w.life.enter(); !entered {
		return nil, w.members.refusal(w.ops.append, s)
	}
	weight := w.budget.Clip(int64(max(len(a.Data), minWeight)))
	if err := w.budget.Acquire(ctx, weight); err != nil {
		w.life.work.Done()
		return nil, fmt.Errorf("%s: %w", w.ops.append, err)
	}
	size, err := w.reserve(a, extensions)
	if err != nil {
		w.budget.Release(weight)
		w.life.work.Done()
		return nil, w.replica.Error(w.ops.append, err)
	}
	return func() {
		w.log.Release(size)
		w.budget.Release(weight)
		w.life.work.Done()
	}, nil
}

// submit checks sequences and positions and hands the request to the replica, all under the lock: the order
// of checks is the order of entries. It returns the proposal of a pending request that this one repeats,
// or an outcome that is known already, or neither: then pending.proposal is set.
func (w *appender) submit(pending *pendingAppend, a Append) (*proposal, Appended, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	leadership, err := w.members.lead(w.ops.append)
	if err == nil && a.Leadership != 0 && a.Leadership != leadership {
		err = errcode.New(errcode.NotLeaderOrFollower, "%s: leadership changed after the write was prepared; retry", w.ops.append)
	}
	if err == nil && a.Guard != nil {
		err = a.Guard.Check()
	}
	if err != nil {
		return nil, Appended{}, err
	}
	if d := w.producers.duplicateOfLocked(leadership, pending); d != nil {
		return d.proposal, Appended{}, nil
	}
	if err := w.checkLinkLocked(&a); err != nil {
		return nil, Appended{}, err
	}
	if fixing := w.producers.fixingLocked(leadership, pending.seq.id); fixing != nil {
		return fixing, Appended{}, nil // the plan is about to be another
	}
	if a.Transactional() {
		if marker, done, err := w.producers.admitTransactionalLocked(leadership, &a); marker != nil || done.Duplicate || err != nil {
			return marker, done, err
		}
	}
	small := len(a.Data) > 0 && len(a.Data) <= coalesceBelow && len(a.Positions) == 0
	if w.open != nil && (!small || w.open.leadership != leadership) {
		w.proposeOpenLocked() // earlier requests go first, and are refused if their leadership is over
	}
	if known, err := w.producers.admitLocked(leadership, pending); err != nil || known.Duplicate {
		return nil, known.Appended, err
	} else if known.Plan != pending.plan && pending.seq.id >= 0 {
		return nil, Appended{}, ErrOtherPlan
	}
	if a.copyAt == nil && len(a.Positions) == 0 { // copied and derived records keep their timestamps
		w.stamps.order(a.Data)
	}
	w.placeLocked(leadership, pending, a.Data, small)
	if a.IsMarker() {
		w.producers.trackMarkerLocked(record.Batch(a.Data).ProducerID(), pending.proposal)
	}
	w.producers.trackLocked(pending)
	return nil, Appended{}, nil
}

// placeLocked gives an admitted request its proposal: a shared one if it is small and others are pending.
func (w *appender) placeLocked(leadership replica.Leadership, pending *pendingAppend, data []byte, small bool) {
	switch {
	case small && w.open != nil:
		w.joinLocked(pending, data)
		w.crowded.Store(crowdedFor)
	case small && (w.replica.Pending() > 0 || w.crowded.Load() > 0):
		w.open = newProposal(leadership, nil, nil)
		w.joinLocked(pending, data)
		pending.opened, pending.joined = true, false
	default:
		pending.proposal = newProposal(leadership, data, pending.ext)
		w.proposeLocked(pending.proposal)
	}
}

// joinLocked adds the request's bytes to the open proposal. They are copied when it closes, unless no other request has joined.
func (w *appender) joinLocked(pending *pendingAppend, data []byte) {
	open := w.open
	pending.proposal, pending.start, pending.joined = open, open.size, true
	open.parts, open.size = append(open.parts, data), open.size+len(data)
	if open.size >= maxShared {
		w.proposeOpenLocked()
	}
}

// proposeOpenLocked closes the open proposal, if there is one, and hands it to the replica.
func (w *appender) proposeOpenLocked() {
	if open := w.open; open != nil {
		if len(open.parts) == 1 {
			open.data = open.parts[0]
		} else {
			open.data = bytes.Join(open.parts, nil)
		}
		w.open, open.parts = nil, nil
		w.proposeLocked(open)
	}
}

// proposeLocked hands a proposal to the replica, which takes it or refuses it at once. What is refused is
// settled before another request is checked, which must not follow it.
func (w *appender) proposeLocked(pr *proposal) {
	pr.future, pr.err = w.replica.Propose(pr.leadership, replica.Proposal{Op: w.ops.append, Data: pr.data, Extensions: pr.ext})
	if pr.err != nil {
		close(pr.done)
	}
}

// runShared sees a shared proposal through: it lets requests join until a slot is free, then proposes it,
// unless a larger request has already done so, and waits for the outcome. The request that has opened it calls it.
func (w *appender) runShared(pr *proposal) {
	w.slots <- struct{}{}
	defer func() { <-w.slots }()
	if w.crowded.Load() > 0 {
		w.crowded.Add(-1)
		runtime.Gosched()
	}
	w.mu.Lock()
	if w.open == pr {
		w.proposeOpenLocked()
	}
	w.mu.Unlock()
	w.settle(pr)
}

// settle waits for the outcome of a proposal that was proposed, and publishes it. An error there is before
// the wait is a refusal, which is published already. It is called once for a proposal.
func (w *appender) settle(pr *proposal) {
	if pr.err != nil {
		return
	}
	_, pr.err = pr.future.Wait()
	close(pr.done)
}

// await waits until the request's entry is committed and applied.
func (w *appender) await(pending *pendingAppend, hasData bool) (Appended, error) {
	pr := pending.proposal
	switch {
	case pending.opened:
		w.runShared(pr)
	case pending.joined:
		<-pr.done
	default:
		w.settle(pr)
	}
	w.untrack(pending)
	if pr.err != nil {
		return Appended{}, pr.err
	}
	if !hasData {
		return Appended{BaseOffset: -1}, nil
	}
	return Appended{BaseOffset: record.Batch(pr.data[pending.start:]).BaseOffset()}, nil
}

// untrack ends the pending state of an append whose outcome is known.
func (w *appender) untrack(a *pendingAppend) {
	if a.seq.id < 0 && len(a.positions) == 0 {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.producers.untrackLocked(a)
}

// confirmGap lets OUT_OF_ORDER_SEQUENCE stand only if this replica can still commit an entry. A leader that was replaced, and does
// not know yet, lacks the batches that its successor has acknowledged; their producer must go there, and not give up. The caller
// holds no lock.
func (w *appender) confirmGap(refusal error) error {
	if refusal == nil || !errcode.Is(refusal, errcode.OutOfOrderSequence) || len(w.replica.Members()) == 1 {
		return refusal
	}
	if err := w.replica.Sync(w.ops.append); err != nil {
		return errcode.New(errcode.NotLeaderOrFollower, "%s: this broker may no longer lead the partition; nothing was written, retry: %w", w.ops.append, err)
	}
	return refusal
}

// write proposes an entry of maintenance, and waits for it.
func (w *appender) write(meta entryMeta) error {
	if s, entered := w.life.enter(); !entered {
		return w.members.refusal(w.ops.maintain, s)
	}
	defer w.life.work.Done()
	w.mu.Lock()
	leadership, err := w.members.lead(w.ops.maintain)
	if err != nil {
		w.mu.Unlock()
		return err
	}
	pr := newProposal(leadership, nil, meta.encode())
	w.proposeLocked(pr)
	w.mu.Unlock()
	w.settle(pr)
	return pr.err
}
