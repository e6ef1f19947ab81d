package partition

import (
	"slices"
	"sync/atomic"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/storage/replica"
)

// What is pending counts for sequence checks as if it were written: an idempotent producer sends its next
// batches before the first is answered. So a request is checked against the state, which has what is
// applied, and against what is pending: appends that Raft has and that were not answered yet.
//
// Between the two there is an overlap. An entry is applied, then its future is answered, and only then
// does the request's goroutine wake up and take its append out of what is pending:
//
//	Raft                          request A (sequence 0)       request B (sequence 1), C (0 again)
//	applies A: the state has 0    -                            -
//	answers A's future            -                            -
//	-                             settle: proposal.done closed -
//	-                             -                            B, C are checked here
//	-                             untrack: A is not pending    -
//
// Checked in the overlap, A is in the state and pending too. What is settled is therefore not taken for
// pending (duplicateOfLocked, pendingOfLocked), and what the state has already does not count either, as
// it may be applied while its future is still to be answered.
//
// When the leadership changes, appends may still be pending that were proposed under the last one. Their
// outcome is decided before this replica is ready again: what was committed is applied by then, and all
// else never will be. So they count no longer, although their goroutines may not have run since:
//
//	leadership 1                    leadership 2
//	A (sequence 0) is proposed
//	ends: A's future is answered
//	with LEADERSHIP LOST            ready; the state has no A
//	                                B (sequence 1) is checked: it must not follow A, which is lost
//	A's request wakes up
//
// What Raft refuses at once is over at once too (proposeLocked), and a request that joins no proposal closes
// the open one before it is checked: else it would follow what the replica then refuses.

// producers admits appends: it checks sequences, positions, fences and transactions against the state and against the
// pending appends, which it tracks. appender.mu covers it, because the order of checks must be the order of entries.
type producers struct {
	ops     *ops
	config  *atomic.Pointer[Config]
	machine *machine

	pending          map[int64][]*pendingAppend // by producer id
	pendingPositions map[string]*pendingAppend  // by origin
	fixing           map[int64]*proposal        // plans that are about to be fixed, by producer id
	markers          map[int64]*proposal        // of transactions that are about to end, by producer id
}

func newProducers(o *ops, config *atomic.Pointer[Config], m *machine) producers {
	return producers{
		ops: o, config: config, machine: m,
		pending: map[int64][]*pendingAppend{}, pendingPositions: map[string]*pendingAppend{},
		fixing: map[int64]*proposal{}, markers: map[int64]*proposal{},
	}
}

// duplicateOfLocked finds a pending append that carries the same batch or one of the same positions.
func (ps *producers) duplicateOfLocked(l replica.Leadership, a *pendingAppend) *pendingAppend {
	for _, position := range a.positions {
		if d := ps.pendingPositions[position.Origin]; d != nil && !d.proposal.over(l) {
			return d
		}
	}
	if a.seq.id < 0 {
		return nil
	}
	for _, d := range ps.pending[a.seq.id] {
		if d.seq == a.seq && !d.proposal.over(l) {
			return d
		}
	}
	return nil
}

// pendingOfLocked is a producer's appends that are still to be written, without those whose outcome is
// known or which the state has already: answers come back in any order, and only what is not in the
// state decides what may come after it.
func (ps *producers) pendingOfLocked(l replica.Leadership, id int64, known *producer) []*pendingAppend {
	return slices.DeleteFunc(slices.Clone(ps.pending[id]), func(a *pendingAppend) bool {
		if a.proposal.over(l) {
			return true
		}
		return known.has(a.seq)
	})
}

// admitLocked checks positions and sequences against what is written and what is pending, and tells the producer's
// plan.
func (ps *producers) admitLocked(l replica.Leadership, a *pendingAppend) (Peeked, error) {
	ps.machine.stateMu.RLock()
	defer ps.machine.stateMu.RUnlock()
	if ps.machine.allReached(a.positions) {
		return Peeked{Appended: Appended{BaseOffset: -1, Duplicate: true}}, nil
	}
	if err := ps.machine.fencedLocked(ps.ops.append, a.fence); err != nil {
		return Peeked{}, err
	}
	if a.seq.id < 0 {
		return Peeked{}, nil
	}
	known := ps.machine.state.producers[a.seq.id]
	pending := ps.pendingOfLocked(l, a.seq.id, known)
	if a.seq.id >= FirstKeyID && isOtherRequest(known, pending, a.seq.epoch) {
		return Peeked{}, errcode.New(errcode.IdempotencyKeyReused,
			"%s: the key was already used with other records, possibly concurrently; send new records with a new key", ps.ops.append)
	}
	peeked := Peeked{Plan: known.planned()}
	verdict, offset := known.check(a.seq)
	if verdict == admitDuplicate {
		peeked.Appended = Appended{BaseOffset: offset, Duplicate: true}
		return peeked, nil
	}
	expected := known.expectedIn(a.seq.epoch)
	if len(pending) > 0 {
		verdict, expected = checkAfter(known, pending, a.seq)
	} else if a.resume && ps.machine.state.mayResume(a.seq) {
		verdict = admit
	} else if a.resume && verdict == refuseGap && (known == nil || known.n == 0) {
		if verdict = refuseUnknown; a.retried {
			verdict = admit
		}
	}
	return peeked, ps.sequenceError(verdict, a.seq, expected)
}

// isOtherRequest reports whether the key of a single request, whose epoch stands for its records, is written or pending
// with another epoch. Between producers that would be a new instance, which may go on.
func isOtherRequest(known *producer, pending []*pendingAppend, epoch int16) bool {
	return known != nil && known.epoch != epoch ||
		slices.ContainsFunc(pending, func(a *pendingAppend) bool { return a.seq.epoch != epoch })
}

// checkAfter decides whether s may follow what is pending, which follows known, and says which sequence
// comes next. It is no repetition of a pending batch (see duplicateOfLocked); one that repeats several of
// them, or a part of one, is refused: it is not decided yet whether they will be written.
func checkAfter(known *producer, pending []*pendingAppend, s sequenced) (verdict sequenceVerdict, expected int32) {
	last := pending[len(pending)-1].seq
	expected = nextSequence(last.last)
	switch {
	case s.epoch < last.epoch:
		return refuseStale, expected
	case s.epoch > last.epoch:
		if s.first != 0 {
			return refuseGap, 0
		}
		return admit, 0
	}
	var oldest int32
	if known != nil && known.n > 0 && known.epoch == last.epoch {
		oldest = known.batches[0].first
	} // else all of the epoch that is written or pending begins with 0
	if verdict = compare(oldest, expected, s); verdict == admitDuplicate {
		verdict = refuseOverlap
	}
	return verdict, expected
}

// allReached reports whether there are positions and the state has all of them. The caller holds stateMu.
func (m *machine) allReached(positions []Position) bool {
	for _, position := range positions {
		saved, ok := m.state.positions[position.Origin]
		if !ok || !position.Reached(saved) {
			return false
		}
	}
	return len(positions) > 0
}

func (ps *producers) sequenceError(v sequenceVerdict, s sequenced, expected int32) error {
	var e *errcode.Error
	switch v {
	case refuseStale:
		e = errcode.New(errcode.InvalidProducerEpoch,
			"%s: producer %d no longer has epoch %d; stop this producer because a newer one has replaced it", ps.ops.append, s.id, s.epoch)
	case refuseGap:
		e = errcode.New(errcode.OutOfOrderSequence,
			"%s: producer %d sent sequence %d, expected %d: send the missing batches first, or start at 0 with a new producer id",
			ps.ops.append, s.id, s.first, expected)
	case refuseUnknown:
		e = errcode.New(errcode.OutOfOrderSequence,
			"%s: producer %d sent sequence %d: %w", ps.ops.append, s.id, s.first, ErrUnknownProducer)
	case refuseOverlap:
		e = errcode.New(errcode.OverlappingSequence,
			"%s: producer %d sent sequences %d to %d, of which only some are written or pending; the batch was not "+
				"written: retry batches unchanged, and continue with %d", ps.ops.append, s.id, s.first, s.last, expected)
	default:
		return nil
	}
	return e.With("expected_sequence", expected)
}

// trackLocked makes an append pending; untrackLocked ends that once its entry is applied (or has failed: then
// what follows must be sent again too, as Kafka's clients do).
func (ps *producers) trackLocked(a *pendingAppend) {
	if a.seq.id >= 0 {
		ps.pending[a.seq.id] = append(ps.pending[a.seq.id], a)
	}
	for _, position := range a.positions {
		ps.pendingPositions[position.Origin] = a
	}
}

func (ps *producers) untrackLocked(a *pendingAppend) {
	for _, position := range a.positions {
		if ps.pendingPositions[position.Origin] == a {
			delete(ps.pendingPositions, position.Origin)
		}
	}
	if a.seq.id < 0 {
		return
	}
	rest := slices.DeleteFunc(ps.pending[a.seq.id], func(other *pendingAppend) bool { return other == a })
	if len(rest) == 0 {
		delete(ps.pending, a.seq.id)
		return
	}
	ps.pending[a.seq.id] = rest
}

// fixingLocked is the proposal of a producer's plan whose outcome is not known; nil when there is none.
func (ps *producers) fixingLocked(l replica.Leadership, id int64) *proposal {
	if fixing := ps.fixing[id]; fixing != nil && !fixing.over(l) {
		return fixing
	}
	return nil
}

// trackPlanLocked makes a producer's plan pending.
func (ps *producers) trackPlanLocked(id int64, fix *proposal) { ps.fixing[id] = fix }

// untrackPlanLocked forgets a pending plan, unless a later plan has replaced it.
func (ps *producers) untrackPlanLocked(id int64, fix *proposal) {
	if ps.fixing[id] == fix {
		delete(ps.fixing, id)
	}
}

// trackMarkerLocked makes a producer's transaction marker pending.
func (ps *producers) trackMarkerLocked(id int64, marker *proposal) { ps.markers[id] = marker }

// untrackMarkerLocked forgets a producer's pending marker if its outcome is known.
func (ps *producers) untrackMarkerLocked(id int64) {
	if marker := ps.markers[id]; marker != nil && marker.over(marker.leadership) {
		delete(ps.markers, id)
	}
}

// movingLocked is the pending append that moves an origin's position; nil when there is none.
func (ps *producers) movingLocked(origin string) *pendingAppend { return ps.pendingPositions[origin] }
