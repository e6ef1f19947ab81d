package queuestate

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

// machine is what the simulation drives; the broken variants replace parts of it.
type machine struct {
	settle  func(q *Queue, a Action, r Receipt, until int64) bool
	lease   func(q *Queue, r Receipt, now, until int64) int32
	observe func(q *Queue, s Scan, now int64)
	changes func(name string, from, to *Queue) []Record
	block   func(q *Queue, p Place, now, retry int64)
	trim    func(q *Queue, logStart Place)
}

var sound = machine{(*Queue).Settle, (*Queue).Lease, (*Queue).Observe, Changes, (*Queue).Block, (*Queue).Trim}

// job is the model of a record: no spans, no ranges, no log.
type job struct {
	deliveries              int32
	lease                   uint64
	until                   int64
	held, dead, done, wiped bool
	unviewable              bool // the current view fails on it
}

// simulation has consumers settle with current and old receipts while the log grows and is compacted, time passes, and
// coordinators take over from the written records.
type simulation struct {
	machine
	rng      *rand.Rand
	q        *Queue
	replica  map[string]*Queue
	now      int64
	log      [2][]*job
	receipts []Receipt
	faults   []string
}

const modelDeliveries, modelPending = 3, 12

func simulate(m machine, seed uint64) []string {
	s := &simulation{machine: m, rng: rand.New(rand.NewPCG(seed, 0)), replica: map[string]*Queue{}}
	s.q = New(Config{Topic: "t", MaxDeliveries: modelDeliveries, MaxPending: modelPending}, Source{ID: 1, Partitions: 2}, nil)
	s.write(nil)
	steps := []func(){s.produce, s.compact, s.receive, s.receive, s.settleOne, s.settleOne, s.settleOne, s.archive, s.failOver}
	steps = append(slices.Repeat(steps, 3), s.purge, s.breakView, s.breakView, s.fixView)
	for range 300 {
		before := s.q.Clone()
		steps[s.rng.IntN(len(steps))]()
		s.now += s.rng.Int64N(3)
		s.write(before)
	}
	s.fixView()
	for range 600 { // nobody acknowledges any more: all that is left dies
		s.now += 100
		s.receive()
		s.archive()
	}
	for _, j := range slices.Concat(s.log[:]...) {
		s.expect(j.done || j.wiped, "a record is lost: %+v", j)
	}
	s.expect(len(s.q.pending) == 0, "records stay pending: %+v", s.q.pending)
	return s.faults
}

func (s *simulation) expect(holds bool, format string, args ...any) {
	if !holds {
		s.faults = append(s.faults, fmt.Sprintf(format, args...))
	}
}

func (s *simulation) write(before *Queue) {
	for _, r := range s.changes("q", before, s.q) {
		s.expect(Restore(s.replica, r) == nil, "record %s cannot be restored", r.Key)
	}
	pending := int64(0)
	for _, p := range s.q.Progress(s.now) {
		pending += p.Available + p.Leased + p.Delayed + p.Dead
	}
	s.expect(pending == modelPending-s.q.Room(), "%d records are pending", pending)
}

func (s *simulation) failOver() { s.q = s.replica["q"].Clone() }

func (s *simulation) produce() {
	p := s.rng.IntN(len(s.log))
	for range s.rng.IntN(5) {
		s.log[p] = append(s.log[p], &job{})
	}
}

func (s *simulation) compact() {
	if log := s.log[s.rng.IntN(len(s.log))]; len(log) > 0 {
		log[s.rng.IntN(len(log))].wiped = true
	}
}

func (s *simulation) purge() {
	partition := s.rng.Int32N(int32(len(s.log)))
	start := Place{partition, s.rng.Int64N(s.q.next[partition] + 1)}
	for _, j := range s.log[partition][:start.Offset] {
		j.wiped = true
	}
	room := s.q.Room() + s.q.PendingBefore(start)
	s.trim(s.q, start)
	s.expect(s.q.Room() == room, "room for %d records after a purge, want %d", s.q.Room(), room)
}

func (s *simulation) breakView() {
	for _, j := range slices.Concat(s.log[:]...) {
		j.unviewable = s.rng.IntN(5) == 0
	}
}

func (s *simulation) fixView() {
	for _, j := range slices.Concat(s.log[:]...) {
		j.unviewable = false
	}
	source := s.q.Source
	source.AsOf, source.View = source.AsOf+1, source.View+1
	s.q.Follow(source)
}

// scan reads the beginning of ranges, and calls found with their records.
func (s *simulation) scan(ranges []Range, found func(Place, *job)) {
	for _, r := range ranges {
		log, scan := s.log[r.Partition], Scan{Range: r}
		scan.To = min(r.To, r.From+1+s.rng.Int64N(8), int64(len(log)))
		for offset := r.From; offset < scan.To; offset++ {
			if !log[offset].wiped {
				scan.Found = append(scan.Found, offset)
			}
		}
		s.observe(s.q, scan, s.now)
		for _, offset := range scan.Found {
			if p := (Place{r.Partition, offset}); log[offset].unviewable {
				s.block(s.q, p, s.now, s.now+1e9) // only fixView ends this delay
			} else {
				found(p, log[offset])
			}
		}
	}
}

func (s *simulation) receive() {
	id, until := s.rng.Uint64(), s.now+1+s.rng.Int64N(30)
	s.scan(append(s.q.Due(Redelivery, s.now), s.q.Unread()...), func(p Place, j *job) {
		count := s.lease(s.q, Receipt{p, id}, s.now, until)
		if count == 0 {
			return
		}
		s.expect(!j.done && !j.dead && j.until <= s.now && count == j.deliveries+1 && count <= modelDeliveries, "delivery %d at %d of %+v", count, s.now, j)
		j.deliveries, j.lease, j.until, j.held = count, id, until, true
		s.receipts = append(s.receipts, Receipt{p, id})
	})
}

func (s *simulation) settleOne() {
	if len(s.receipts) == 0 {
		return
	}
	r := s.receipts[len(s.receipts)-1-s.rng.IntN(min(len(s.receipts), 15))]
	action, until := []Action{Ack, Ack, Nack, Nack, Extend, Reject, Undo}[s.rng.IntN(7)], s.now+s.rng.Int64N(30)
	switch j, ok := s.log[r.Partition][r.Offset], s.settle(s.q, action, r, until); {
	case j.wiped:
	case j.done:
		s.expect(ok == (action != Extend), "%s of a finished record: %v", action, ok)
	case j.lease != r.Lease:
		s.expect(!ok, "%s with an old receipt succeeds", action)
	case !j.held:
		s.expect(ok == (action == Nack || action == Reject && j.dead || action == Undo && !j.dead),
			"%s of %+v: %v", action, j, ok)
	default:
		s.expect(ok, "%s of the holder is refused", action)
		j.until, j.held, j.done = until, action == Extend, action == Ack
		j.dead = action == Reject || action == Nack && j.deliveries == modelDeliveries
		if action == Undo {
			j.deliveries--
		}
	}
}

func (s *simulation) archive() {
	s.scan(s.q.Due(DeadLetter, s.now), func(p Place, j *job) {
		if s.q.MarkDead(p, s.now, s.now+5) == 0 {
			return
		}
		s.expect(!j.done && (j.dead || j.deliveries == modelDeliveries && j.until <= s.now), "%+v is dead at %d", j, s.now)
		if j.held, j.dead, j.done = false, true, s.rng.IntN(3) > 0; j.done { // else its letter was refused
			s.q.Archive(p)
		}
	})
}

func TestQueueAgreesWithAModel(t *testing.T) {
	for seed := range uint64(80) {
		if faults := simulate(sound, seed); len(faults) > 0 {
			t.Fatalf("seed %d: %s", seed, faults[0])
		}
	}
}

func TestBrokenQueuesAreCaught(t *testing.T) {
	anyReceipt, early, skipping, forgetful := sound, sound, sound, sound
	anyReceipt.settle = func(q *Queue, a Action, r Receipt, until int64) bool {
		s, _ := q.pending.get(r.Place)
		return q.Settle(a, Receipt{r.Place, s.Lease}, until)
	}
	early.lease = func(q *Queue, r Receipt, now, until int64) int32 { return q.Lease(r, now+1, until) }
	skipping.observe = func(q *Queue, s Scan, now int64) {
		q.Observe(s, now)
		q.next[s.Partition] = max(q.next[s.Partition], s.To)
	}
	forgetful.changes = func(name string, from, to *Queue) []Record {
		return slices.DeleteFunc(Changes(name, from, to), func(r Record) bool { return r.Value == nil })
	}
	counting, dropping, charging, keeping, overtrimming := sound, sound, sound, sound, sound
	counting.settle = func(q *Queue, a Action, r Receipt, until int64) bool {
		if s, _ := q.pending.get(r.Place); a == Undo && s.State == leased {
			a = Nack
		}
		return q.Settle(a, r, until)
	}
	dropping.block = func(q *Queue, p Place, _, _ int64) { q.pending.remove(p) }
	charging.block = func(q *Queue, p Place, now, _ int64) { q.Lease(Receipt{p, 1}, now, now) }
	keeping.trim = func(*Queue, Place) {}
	overtrimming.trim = func(q *Queue, p Place) { q.Trim(Place{p.Partition, p.Offset + 1}) }
	for name, m := range map[string]machine{
		"counts released deliveries": counting, "drops records that the view fails on": dropping,
		"counts view failures": charging, "keeps purged records": keeping, "trims too much": overtrimming,
		"takes any receipt": anyReceipt, "ends leases early": early, "skips what has no room": skipping, "does not write acknowledgements": forgetful,
	} {
		for seed := uint64(0); len(simulate(m, seed)) == 0; seed++ {
			if seed == 200 {
				t.Fatalf("a queue that %s goes unnoticed", name)
			}
		}
	}
}
