package queuestate

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// delayMachine is what the simulation of delays drives. The broken variants replace parts of it.
type delayMachine struct {
	observe func(q *Queue, s Scan, now int64)
	release func(q *Queue, now int64)
	changes func(name string, from, to *Queue) []Record
	trim    func(q *Queue, logStart Place)
	cut     func(q *Queue, end Place)
}

var soundDelays = delayMachine{(*Queue).Observe, (*Queue).Release, Changes, (*Queue).Trim, (*Queue).Truncate}

// delayedJob is the model of a record with a due time.
type delayedJob struct {
	due  int64
	gone bool // acknowledged, dead-lettered or purged
}

// delaySimulation produces enough jobs to split and merge chunks, while the log is purged and truncated, the settings
// change, and coordinators with other clocks take over.
type delaySimulation struct {
	delayMachine
	rng     *rand.Rand
	q       *Queue
	replica map[string]*Queue
	now     int64
	log     [2][]delayedJob
	fault   string
}

func simulateDelays(m delayMachine, seed uint64) (fault string) {
	s := &delaySimulation{delayMachine: m, rng: rand.New(rand.NewPCG(seed, 1)), replica: map[string]*Queue{}, now: 1000}
	s.q = New(Config{Topic: "t", MaxPending: 60, DueHeader: "due"}, Source{ID: 1, Partitions: 2}, nil)
	s.write(nil)
	steps := slices.Repeat([]func(){s.produce, s.read, s.read, s.work, s.work, s.archive, s.failOver}, 3)
	steps = append(steps, s.purge, s.truncate, s.configure)
	for range 100 {
		before := s.q.Clone()
		steps[s.rng.IntN(len(steps))]()
		s.now += s.rng.Int64N(10)
		if s.write(before); s.fault != "" {
			return s.fault
		}
	}
	s.q.Configure(Config{Topic: "t", MaxPending: 1000, DueHeader: "due", DeadLetterTopic: "d"}, s.now)
	for range 100 {
		s.now += 100
		s.work()
		s.archive()
	}
	lost := slices.IndexFunc(slices.Concat(s.log[:]...), func(j delayedJob) bool { return !j.gone })
	s.expect(lost < 0 && !s.q.HasPending(), "job %d is lost, or the queue is not empty", lost)
	return s.fault
}

func (s *delaySimulation) expect(holds bool, format string, args ...any) {
	if !holds && s.fault == "" {
		s.fault = fmt.Sprintf(format, args...)
	}
}

// write stores the changes, and checks that the queue has each unfinished job that it has read exactly once.
func (s *delaySimulation) write(before *Queue) {
	for _, r := range s.changes("q", before, s.q) {
		s.expect(Restore(s.replica, r) == nil, "record %s cannot be restored", r.Key)
	}
	for partition, p := range s.q.Progress(s.now) {
		var want []int64
		for offset, j := range s.log[partition][:min(p.Next, int64(len(s.log[partition])))] {
			if !j.gone {
				want = append(want, int64(offset))
			}
		}
		got := s.offsets(int32(partition))
		s.expect(slices.Equal(got, want), "partition %d has the offsets %v, want %v", partition, got, want)
		s.expect(p.Available+p.Delayed+p.Dead == int64(len(want)), "the progress is %+v with %d jobs", p, len(want))
		s.expect(s.q.Settled()[partition] == append(want, p.Next)[0], "partition %d is settled too far", partition)
	}
}

func (s *delaySimulation) offsets(partition int32) (all []int64) {
	for _, c := range slices.Concat(s.q.delayed, s.q.invalid) {
		for _, t := range c.appendTo(nil) {
			if c.Partition == partition {
				all = append(all, t.Offset)
			}
		}
	}
	for _, span := range s.q.pending {
		for offset := span.From; span.Partition == partition && offset < span.To; offset++ {
			all = append(all, offset)
		}
	}
	slices.Sort(all)
	return all
}

func (s *delaySimulation) produce() {
	p := s.rng.IntN(len(s.log))
	for range s.rng.IntN(150) {
		due := []int64{0, InvalidDue, s.now + s.rng.Int64N(1000)}[min(2, s.rng.IntN(12))]
		s.log[p] = append(s.log[p], delayedJob{due: due})
	}
}

func (s *delaySimulation) failOver() {
	s.q = s.replica["q"].Clone()
	s.now -= s.rng.Int64N(10)
}

func (s *delaySimulation) configure() {
	config := s.q.Config
	config.DeadLetterTopic = []string{"", "d"}[s.rng.IntN(2)]
	s.q.Configure(config, s.now)
}

func (s *delaySimulation) purge() {
	partition := s.rng.Int32N(2)
	start := Place{partition, s.rng.Int64N(s.q.next[partition]/2 + 1)}
	for offset := range start.Offset {
		s.log[partition][offset].gone = true
	}
	s.trim(s.q, start)
}

func (s *delaySimulation) truncate() {
	partition := s.rng.Int32N(2)
	end := Place{partition, max(0, s.q.next[partition]-s.rng.Int64N(200))}
	s.log[partition] = s.log[partition][:end.Offset]
	s.cut(s.q, end)
}

// scan reads the beginning of each range, and returns the records. It omits finished ones, which the queue must ignore.
func (s *delaySimulation) scan(ranges []Range) (found []Place) {
	for _, r := range ranges {
		scan := Scan{Range: r}
		scan.To = min(r.To, r.From+1+s.rng.Int64N(600), int64(len(s.log[r.Partition])))
		for offset := r.From; offset < scan.To; offset++ {
			p, j := Place{r.Partition, offset}, s.log[r.Partition][offset]
			if j.gone {
				continue
			}
			found, scan.Found = append(found, p), append(scan.Found, offset)
			// The due time of a released job is not read again, so that an early release becomes visible.
			if j.due == InvalidDue && s.q.Undelivered(p) || j.due > s.now && s.q.Need(p, s.now) == FirstDelivery {
				scan.Delayed = append(scan.Delayed, Timer{offset, j.due, s.now})
			}
		}
		s.observe(s.q, scan, s.now)
	}
	return found
}

func (s *delaySimulation) read() {
	s.scan(s.q.Unread())
	s.work()
}

func (s *delaySimulation) work() {
	s.release(s.q, s.now)
	for _, p := range s.scan(append(s.q.Due(Redelivery, s.now), s.q.Unread()...)) {
		if r := (Receipt{p, 1}); s.q.Lease(r, s.now, s.now+1) > 0 {
			j := &s.log[p.Partition][p.Offset]
			s.expect(j.due <= s.now, "%+v is due at %d, and delivered at %d", p, j.due, s.now)
			j.gone = s.q.Settle(Ack, r, 0)
		}
	}
}

func (s *delaySimulation) archive() {
	for _, p := range s.scan(s.q.Due(DeadLetter, s.now)) {
		if s.q.Need(p, s.now) == DeadLetter {
			j := &s.log[p.Partition][p.Offset]
			s.expect(j.due == InvalidDue && s.q.DeadLetterTopic != "", "%+v is discarded: %+v", p, j)
			s.q.MarkDead(p, s.now, s.now+5)
			s.q.Archive(p)
			j.gone = true
		}
	}
}

func TestDelaysAgreeWithAModel(t *testing.T) {
	for seed := range uint64(40) {
		if fault := simulateDelays(soundDelays, seed); fault != "" {
			t.Fatalf("seed %d: %.500s", seed, fault)
		}
	}
}

func TestBrokenDelaysAreCaught(t *testing.T) {
	ignoring, early, never := soundDelays, soundDelays, soundDelays
	forgetful, keeping, stale := soundDelays, soundDelays, soundDelays
	ignoring.observe = func(q *Queue, s Scan, now int64) { q.Observe(Scan{Range: s.Range, Found: s.Found}, now) }
	early.observe = func(q *Queue, s Scan, now int64) {
		for i := range s.Delayed {
			if s.Delayed[i].Due != InvalidDue {
				s.Delayed[i].Due--
			}
		}
		q.Observe(s, now)
	}
	never.release = func(*Queue, int64) {}
	forgetful.changes = func(name string, from, to *Queue) []Record {
		return slices.DeleteFunc(Changes(name, from, to), func(r Record) bool {
			return r.Value == nil && strings.HasSuffix(string(r.Key), delayedKey)
		})
	}
	keepTimers := func(change func(*Queue, Place)) func(*Queue, Place) {
		return func(q *Queue, p Place) {
			delayed := slices.Clone(q.delayed)
			change(q, p)
			q.delayed = delayed
		}
	}
	keeping.trim, stale.cut = keepTimers((*Queue).Trim), keepTimers((*Queue).Truncate)
	for name, m := range map[string]delayMachine{
		"ignores due times": ignoring, "is a millisecond early": early, "releases nothing": never,
		"does not delete chunks": forgetful, "keeps purged timers": keeping, "keeps truncated timers": stale,
	} {
		for seed := uint64(0); simulateDelays(m, seed) == ""; seed++ {
			if seed == 40 {
				t.Fatalf("a queue that %s goes unnoticed", name)
			}
		}
	}
}

const goldenDelays = `q {"topic":"t","lease_ms":0,"max_pending":10,"due_header":"at","source":{"id":3,"partitions":1,"as_of":0}}
q/0 9
q/0/5/delayed {"timers":"AMgBFALIAQAEYwI="}
q/0/7/invalid {"timers":"AAIA"}
q {"topic":"t","lease_ms":0,"max_pending":10,"due_header":"at","source":{"id":3,"partitions":1,"as_of":0},"revision":1,"deleted_jobs":1}
q/0/8 {"to":9,"state":1,"deliveries":0,"lease":0,"until":150}
q/0/5/delayed
q/0/6/delayed {"timers":"AJADFA=="}`

func TestDelaysGolden(t *testing.T) {
	before := New(Config{Topic: "t", MaxPending: 10, DueHeader: "at"}, Source{ID: 3, Partitions: 1}, []int64{5})
	delayed := []Timer{{5, 100, 10}, {6, 200, 10}, {7, InvalidDue, 10}, {8, 150, 11}}
	before.Observe(Scan{Range{0, 5, 9}, []int64{5, 6, 7, 8}, delayed}, 20)
	after := before.Clone()
	after.Trim(Place{0, 6})
	after.Release(150)
	after.Configure(after.Config, 150)
	var lines []string
	for _, r := range append(Changes("q", nil, before), Changes("q", before, after)...) {
		lines = append(lines, strings.TrimSpace(fmt.Sprintf("%s %s", r.Key, r.Value)))
	}
	if got := strings.Join(lines, "\n"); got != goldenDelays {
		t.Errorf("the records are\n%s", got)
	}
}

func FuzzTimers(f *testing.F) {
	f.Add(uint32(5), newChunk(0, []Timer{{5, 100, 10}, {9, InvalidDue, -1}}).data)
	f.Add(uint32(0), []byte{0, 0, 0, 0, 0, 0})
	f.Fuzz(func(t *testing.T, from uint32, data []byte) {
		all, err := decodeTimers(nil, int64(from), data)
		if err != nil {
			return
		}
		c := newChunk(0, all)
		if c.From != int64(from) || c.len() < c.count || c.count > chunkTimers || !slices.Equal(c.appendTo(nil), all) {
			t.Errorf("%v became %+v", all, c)
		}
	})
}
