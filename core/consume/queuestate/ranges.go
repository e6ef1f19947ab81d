package queuestate

import (
	"math"
	"slices"

	"github.com/wasmill/wasmill/core/errcode"
)

// A consumer of a share group leases all its records under one id, and settles them by offset.

// RangeAction is an action on the records with the offsets from From up to To, exclusive.
type RangeAction struct {
	From   int64  `json:"from"`
	To     int64  `json:"to"`
	Action Action `json:"action"`
}

// SettleRanges is Settle for ascending, disjoint ranges of a partition. It carries out all actions or none. Its cost does not
// depend on the number of finished records in the ranges.
func (q *Queue) SettleRanges(partition int32, lease uint64, actions []RangeAction, now int64) error {
	var held []span
	var todo []Action
	for _, a := range actions {
		if a.To > q.next[partition] {
			return errcode.New(errcode.InvalidRequest, "offset %d was never delivered; acknowledge only received records", a.To-1)
		}
		var pending int64
		for _, s := range q.pending.overlapping(Range{partition, a.From, a.To}) {
			s.From, s.To = max(s.From, a.From), min(s.To, a.To)
			if s.Lease != lease || !s.allows(a.Action) {
				return errNotHeld(s.From)
			}
			held, todo, pending = append(held, s), append(todo, a.Action), pending+s.len()
		}
		if a.Action == Extend && pending < a.To-a.From {
			return errNotHeld(a.From)
		}
	}
	for i, s := range held {
		if at, _ := q.pending.search(s.first()); todo[i] == Ack && q.pending[at].Range == s.Range { // the usual case
			q.pending = slices.Delete(q.pending, at, at+1)
			continue
		}
		var until int64
		if todo[i] == Extend {
			until = now + q.LeaseMS
		}
		for offset := s.From; offset < s.To; offset++ {
			q.Settle(todo[i], Receipt{Place{partition, offset}, lease}, until)
		}
	}
	return nil
}

func errNotHeld(offset int64) error {
	return errcode.New(errcode.InvalidRecordState, "the consumer does not hold the record at offset %d, so nothing in its partition "+
		"was acknowledged; if work takes longer than the lock, renew the lock", offset)
}

// EndLeases lets the leases with an id run out now, because their consumer is gone.
func (q *Queue) EndLeases(lease uint64, now int64) {
	for i := range q.pending {
		if s := &q.pending[i]; s.Lease == lease && s.State == leased && !s.Blocked {
			s.Until = min(s.Until, now)
		}
	}
}

// Seek makes the records of a partition unread from p on, and finishes the earlier ones. Earlier records that wait for their
// dead letter still get it. The leader epoch is that of Position.
func (q *Queue) Seek(p Place, leaderEpoch int32, now int64) {
	all := Range{p.Partition, 0, math.MaxInt64}
	q.delayed.cut(all)
	q.invalid.cut(all)
	q.pending = slices.DeleteFunc(q.pending, func(s span) bool {
		waits := q.DeadLetterTopic != "" && (s.State == dead || q.need(s.status, now) == DeadLetter)
		return s.Partition == p.Partition && (s.From >= p.Offset || !waits)
	})
	if i, split := q.pending.search(p); split {
		q.pending[i].To = p.Offset
	}
	q.next[p.Partition] = p.Offset
	delete(q.epochs, p.Partition)
	q.SetLeaderEpoch(p.Partition, leaderEpoch)
}
