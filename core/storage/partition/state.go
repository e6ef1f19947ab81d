package partition

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/tier"
)

// ErrState is returned for a partition snapshot that this version cannot read.
var ErrState = errors.New("malformed partition snapshot")

// producerExpiry is how long a silent producer is remembered, by the time of the entries (Kafka:
// producer.id.expiration.ms).
const producerExpiry = 24 * time.Hour

// maxProducers bounds the memory of a partition against clients that take a new producer id for
// every request; the producers that have been silent for longest are forgotten first.
const maxProducers = 100_000

// FirstKeyID is the first of the producer ids that stand for the keys of single requests: each is a producer of one
// batch. No producer is given one. A partition remembers as many of them as it does producers, and counts them apart, so
// that clients with a key for every request do not make it forget producers.
const FirstKeyID = 1 << 62

// maxPlansBytes bounds the plans of a partition's producers, as a snapshot has them; the producers that have
// been silent for longest are forgotten first.
const maxPlansBytes = 64 << 20

// state is what the entries of a partition add up to, apart from the records themselves. It depends on
// the entries alone, without clock or I/O, so that every replica has the same, whatever snapshot it began with.
// The exception is the list of aborted transactions: see forgetCompacted.
type state struct {
	next     int64 // offset after the last applied record: the high watermark
	logStart int64 // offsets below it are deleted
	// othersEnd is the position of OthersOrigin. A snapshot of an earlier release makes it greater on some replicas.
	othersEnd int64
	entryClock
	transactions
	producers map[int64]*producer
	keys      int                 // how many of the producers are keys
	positions map[string]Position // by origin, until that has ended: see forgetEnded
	planBytes int                 // of the producers' plans, each counted as if no other were the same
	// forgottenBelow is above the id of every producer that was forgotten, except keys. Snapshots before version 5 lack it.
	forgottenBelow int64
	tier           tier.Manifest
	index          uint64 // of the Raft entry that is being applied; not part of a snapshot
}

func newState() *state {
	return &state{transactions: newTransactions(), producers: map[int64]*producer{}, positions: map[string]Position{}}
}

// apply adds one entry. data is the entry's record batches with their offsets assigned.
func (s *state) apply(data, ext []byte, appendedAt time.Time) error {
	before := s.passed
	s.tick(appendedAt)
	meta, err := decodeEntryMeta(ext)
	if err != nil {
		return err
	}
	if err := s.applyBatches(data, slices.ContainsFunc(meta.positions, Position.feeds)); err != nil {
		return fmt.Errorf("entry after offset %d: %w", s.next, err)
	}
	for _, p := range meta.positions {
		s.applyPosition(p)
	}
	for _, origin := range meta.ended {
		delete(s.positions, origin)
	}
	if meta.producer != nil {
		s.applyPlan(*meta.producer)
	}
	if meta.trimTo > s.logStart {
		s.logStart = min(meta.trimTo, s.next)
		s.forgetAborted(s.logStart)
		s.tier = s.tier.Trim(s.logStart)
	}
	if meta.tier != nil {
		s.tier = s.tier.Apply(*meta.tier, s.logStart, s.index)
	}
	s.expire(before)
	return nil
}

func (s *state) applyBatches(data []byte, derived bool) error {
	for entry := s.next; len(data) > 0; {
		b, rest, err := record.Split(data)
		if err == nil && b.IsTransactional() {
			err = s.applyTransactional(b, entry)
		}
		if err != nil {
			return err
		}
		if b.HasSequence() || b.ContinuesProducer() {
			s.applyProducer(b)
		}
		if s.next, data = b.NextOffset(), rest; !derived && !b.IsControl() {
			s.othersEnd = s.next
		}
	}
	return nil
}

// expire forgets the producers that have been silent for long, once in a countedGap: before is the time of the entry
// before.
func (s *state) expire(before int64) {
	interval := countedGap.Milliseconds()
	if s.passed/interval == before/interval {
		return
	}
	oldest := s.passed - producerExpiry.Milliseconds()
	for id, p := range s.producers {
		if p.lastMs < oldest {
			s.forget(id)
		}
	}
}

func (s *state) applyProducer(b record.Batch) {
	if b.ContinuesProducer() {
		s.producers[b.ProducerID()].extend(b)
		return
	}
	q := sequenceOf(b)
	s.producer(q.id, q.epoch).append(q, b.BaseOffset(), s.passed)
	s.boundProducers()
}

// applyPlan fixes a producer's plan. It is of the epoch of the batch that it is fixed for: from now on nothing may
// follow in an older one, as records of the newer one may have been routed.
func (s *state) applyPlan(q producerPlan) {
	p := s.raiseEpoch(q.id, q.epoch)
	s.planBytes += len(q.plan) - len(p.planned())
	p.fix(q.plan)
	s.boundProducers()
}

// raiseEpoch notes that a producer is in use, and takes nothing of it any more in an epoch before this one.
func (s *state) raiseEpoch(id int64, epoch int16) *producer {
	p := s.producer(id, epoch)
	if epoch > p.epoch {
		*p = producer{epoch: epoch, plan: p.plan}
	}
	p.lastMs = s.passed
	return p
}

// producer is what is remembered of a producer, made when there is nothing.
func (s *state) producer(id int64, epoch int16) *producer {
	p := s.producers[id]
	if p == nil {
		p = &producer{epoch: epoch, returning: id < s.forgottenBelow}
		s.remember(id, p)
	}
	return p
}

// mayResume reports whether q may have any first sequence, because its producer's earlier batches may be forgotten.
func (s *state) mayResume(q sequenced) bool {
	if p := s.producers[q.id]; p != nil {
		return p.returning && p.epoch == q.epoch
	}
	return q.id < s.forgottenBelow
}

func (s *state) remember(id int64, p *producer) {
	s.producers[id] = p
	if id >= FirstKeyID {
		s.keys++
	}
}

// boundProducers forgets producers while there are too many, or their plans take too much.
func (s *state) boundProducers() {
	for len(s.producers)-s.keys > maxProducers || s.planBytes > maxPlansBytes {
		s.forgetOldest(func(id int64) bool { return id < FirstKeyID || s.planBytes > maxPlansBytes })
	}
	for s.keys > maxProducers {
		s.forgetOldest(func(id int64) bool { return id >= FirstKeyID })
	}
}

// forgetOldest drops the longest silent tenth of those that count, by time and then by id so that replicas agree.
// Producers with a serial go last: without it, a repeated marker would end their next transaction.
func (s *state) forgetOldest(counts func(id int64) bool) {
	ids := slices.DeleteFunc(slices.Collect(maps.Keys(s.producers)), func(id int64) bool { return !counts(id) })
	slices.SortFunc(ids, func(a, b int64) int {
		x, y := s.producers[a], s.producers[b]
		return cmp.Or(cmp.Compare(min(x.serial, 1), min(y.serial, 1)), cmp.Compare(x.lastMs, y.lastMs), cmp.Compare(a, b))
	})
	for _, id := range ids[:max(1, len(ids)/10)] {
		s.forget(id)
	}
}

func (s *state) forget(id int64) {
	s.planBytes -= len(s.producers[id].planned())
	if id >= FirstKeyID {
		s.keys--
	} else {
		s.forgottenBelow = max(s.forgottenBelow, id+1)
	}
	delete(s.producers, id)
}

// sequencesOf is the sequences of the batch that data begins with, together with those that continue it.
func sequencesOf(data []byte) sequenced {
	first, rest, err := record.Split(data)
	q := sequenceOf(first)
	for err == nil && len(rest) > 0 {
		var b record.Batch
		if b, rest, err = record.Split(rest); err != nil || !b.ContinuesProducer() {
			break
		}
		q.last = record.AddSequence(q.last, b.LastOffsetDelta()+1)
	}
	return q
}

func sequenceOf(b record.Batch) sequenced {
	return sequenced{id: b.ProducerID(), epoch: b.ProducerEpoch(), first: b.BaseSequence(), last: b.LastSequence()}
}
