package queues

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wasmill/wasmill/core/consume/queuestate"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/statelog/statelogtest"
)

// topic has equal partitions in memory, so that the tests run in simulated time. Those of package broker use real topics.
type topic struct {
	end     int64
	record  record.Record // at every offset
	failure error         // of reads
	write   func(record.Record) error

	perRead  int64                             // bounds the records of a range in one read, unless 0
	hangsAt  int64                             // a read from this offset does not return, unless 0
	recordAt func(offset int64) *record.Record // replaces record, unless nil
}

func (m *topic) at(offset int64) *record.Record {
	if m.recordAt != nil {
		return m.recordAt(offset)
	}
	return &m.record
}

func (*topic) Source(string) queuestate.Source { return queuestate.Source{ID: 1, Partitions: 1} }

func (m *topic) Read(ctx context.Context, _ *queuestate.Queue, ranges []queuestate.Range, _ int, visit Visit) (reads []Read, _ error) {
	if m.hangsAt != 0 && ranges[0].From == m.hangsAt {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	for _, asked := range ranges {
		r := Read{Err: m.failure}
		r.Partition = asked.Partition
		end := min(asked.To, m.end, asked.From+cmp.Or(m.perRead, m.end))
		for r.From, r.To = asked.From, asked.From; r.Err == nil && r.To < end && visit(queuestate.Place{Partition: r.Partition, Offset: r.To}, m.at(r.To), 0); r.To++ {
			r.Found = append(r.Found, r.To)
		}
		r.More = r.Err == nil && r.To < min(asked.To, m.end)
		reads = append(reads, r)
	}
	return reads, nil
}

func (*topic) Await(ctx context.Context, _ string, _ []queuestate.Range, wait time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	<-ctx.Done()
}

func (m *topic) Write(_ context.Context, _ string, r record.Record) error { return m.write(r) }

const lease = 2500 * time.Millisecond

// fixture is a coordinator of one queue.
type fixture struct {
	*testing.T
	log   *statelogtest.Log
	topic *topic
	c     *Coordinator
}

func run(t *testing.T, records, maxPending int64, test func(f fixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := fixture{T: t, log: new(statelogtest.Log), topic: &topic{end: records}}.successor()
		f.ask(Request{Do: Put, Source: f.topic.Source(""), Config: queuestate.Config{Topic: "t", LeaseMS: lease.Milliseconds(), DeadLetterTopic: "d", MaxPending: maxPending}})
		test(f)
		if held := f.c.memory.InUse(); held != 0 {
			t.Errorf("%d bytes were not released", held)
		}
	})
}

func (f fixture) successor() fixture {
	f.c = New(f.Context(), f.log.Elect(), f.topic, admission.Default().Answers)
	return f
}

func (f fixture) ask(r Request) *Answer {
	f.Helper()
	answer, err := f.c.Serve(f.Context(), &r)
	if err != nil {
		f.Fatal(err)
	}
	return answer
}

func (f fixture) refused(r Request, code errcode.Code) {
	f.Helper()
	if _, err := f.c.Serve(f.Context(), &r); !errcode.Is(err, code) {
		f.Errorf("%s: %v, want %v", r.Do, err, code)
	}
}

var receiveOne = Request{Do: Receive, Want: Want{MaxRecords: 1, Wait: time.Minute}}

func settle(action queuestate.Action, r queuestate.Receipt, d time.Duration) Request {
	return Request{Do: Settle, Action: action, Receipts: []queuestate.Receipt{r}, ForMS: d.Milliseconds()}
}

// expect receives a record, which has to come after exactly so long.
func (f fixture) expect(offset int64, count int32, after time.Duration) queuestate.Receipt {
	f.Helper()
	began := time.Now()
	got := f.ask(receiveOne).Received.Records
	if len(got) != 1 || got[0].Receipt.Offset != offset || got[0].Count != count || time.Since(began) != after {
		f.Fatalf("received %+v after %v, want delivery %d of offset %d after %v", got, time.Since(began), count, offset, after)
	}
	return got[0].Receipt
}

func TestSuccessorHonoursLeasesAndDelays(t *testing.T) {
	run(t, 1, 10, func(f fixture) {
		f.expect(0, 1, 0)
		f = f.successor()
		f.ask(settle(queuestate.Extend, f.expect(0, 2, lease), 3*lease))
		f = f.successor()
		f.ask(settle(queuestate.Nack, f.expect(0, 3, 3*lease), 1234*time.Millisecond))
		last := f.successor().expect(0, 4, 1234*time.Millisecond)
		f.successor().ask(settle(queuestate.Ack, last, 0))
		if got := f.successor().ask(receiveOne).Received.Records; len(got) > 0 {
			f.Errorf("delivered after its acknowledgement: %+v", got)
		}
	})
}

func TestReplacedCoordinatorDeliversNothing(t *testing.T) {
	run(t, 2, 10, func(old fixture) {
		first, second := old.expect(0, 1, 0), old.successor().expect(1, 1, 0)
		for _, r := range []Request{receiveOne, settle(queuestate.Ack, first, 0), settle(queuestate.Ack, second, 0), {Do: List}, {Do: Describe, Queue: "new"}} {
			old.refused(r, errcode.NotLeaderOrFollower)
		}
	})
}

func TestFailuresUseUpNoDeliveries(t *testing.T) {
	run(t, 1, 10, func(f fixture) {
		f.topic.failure = errcode.New(errcode.Overloaded, "busy")
		f.refused(receiveOne, errcode.Overloaded)
		f.topic.failure, f.log.Fail = nil, errcode.New(errcode.DiskFull, "no space")
		f.refused(receiveOne, errcode.DiskFull)
		f.expect(0, 1, 0)
	})
}

// TestFullQueueWaits also has the consumer go away that serves the line.
func TestFullQueueWaits(t *testing.T) {
	run(t, 2, 1, func(f fixture) {
		held := f.expect(0, 1, 0)
		impatient, cancel := context.WithTimeout(f.Context(), time.Millisecond)
		defer cancel()
		go func() { _, _ = f.c.Serve(impatient, &receiveOne) }()
		synctest.Wait()
		time.AfterFunc(7*time.Millisecond, func() { f.ask(settle(queuestate.Ack, held, 0)) })
		f.expect(1, 1, 7*time.Millisecond)
		time.AfterFunc(time.Millisecond, func() { f.ask(Request{Do: Delete}) })
		f.refused(receiveOne, errcode.UnknownQueue)
	})
}

func TestFailingRecordsStarveNoOthers(t *testing.T) {
	run(t, 3, 10, func(f fixture) {
		counts := make([]int32, 3)
		for range 15 {
			d := f.ask(receiveOne).Received.Records[0]
			counts[d.Receipt.Offset] = d.Count
			<-time.After(time.Millisecond)
			f.ask(settle(queuestate.Nack, d.Receipt, 0))
		}
		if slices.Min(counts) < 3 {
			f.Errorf("deliveries by offset: %v", counts)
		}
	})
}

func TestWaitingConsumersShareAWrite(t *testing.T) {
	const consumers = 500
	run(t, consumers, consumers, func(f fixture) {
		l, before := f.c.line(""), f.log.Appends
		l.turn <- struct{}{}
		got := make([]bool, consumers)
		var all sync.WaitGroup
		for range consumers {
			all.Go(func() { got[f.ask(receiveOne).Received.Records[0].Receipt.Offset] = true })
		}
		synctest.Wait()
		<-l.turn
		all.Wait()
		if writes := f.log.Appends - before; writes != 1 || slices.Contains(got, false) {
			f.Errorf("%d writes; delivered: %v", writes, got)
		}
	})
}

func TestDeadLetterOutlastsFailures(t *testing.T) {
	run(t, 1, 10, func(f fixture) {
		f.ask(settle(queuestate.Reject, f.expect(0, 1, 0), 0))
		for _, step := range []struct {
			name  string
			write func() error
			left  int64
		}{
			{"refused", func() error { return errcode.New(errcode.DiskFull, "no space") }, 1},
			{"coordinator lost", func() error { f.log.Elect(); return nil }, 1},
			{"written", func() error { return nil }, 0},
		} {
			f.topic.write = func(record.Record) error { return step.write() }
			err := f.c.Maintain()
			f = f.successor()
			if p := f.ask(Request{Do: Describe}).Queues[0].Progress[0]; p != (queuestate.Progress{Next: 1, Dead: step.left}) || (err == nil) != (step.left == 0) {
				f.Errorf("%s: %+v, %v", step.name, p, err)
			}
			<-time.After(letterRetry)
		}
	})
}

func TestLogStaysShort(t *testing.T) {
	run(t, 1<<20, 2000, func(f fixture) {
		f.expect(0, 1, 0)
		for range 60 { // every other record first, which takes the most spans
			var halves [2][]queuestate.Receipt
			for i, d := range f.ask(Request{Do: Receive, Want: Want{MaxRecords: 1000}}).Received.Records {
				halves[i%2] = append(halves[i%2], d.Receipt)
			}
			for _, half := range halves {
				f.ask(Request{Do: Settle, Action: queuestate.Ack, Receipts: half})
			}
		}
		err := f.c.Maintain()
		if b := f.log.Elect().Bounds(); err != nil || b.HighWatermark-b.LogStart != 3 {
			f.Errorf("the log is %+v, %v", b, err)
		}
		f.topic.end = 60_001
		f.successor().expect(0, 2, lease)
	})
}

// TestPoisonTakesNoOthersWithIt has consumers that crash on one record, before they acknowledge any that came with it.
func TestPoisonTakesNoOthersWithIt(t *testing.T) {
	for _, limit := range []int32{0, 2, 5} {
		run(t, 10, 10, func(f fixture) {
			f.ask(Request{Do: Put, Config: queuestate.Config{Topic: "t", LeaseMS: lease.Milliseconds(), MaxDeliveries: limit, MaxPending: 10}})
			done := 0
			for range 20 {
				got := f.ask(Request{Do: Receive, Want: Want{MaxRecords: 10, Wait: 2 * lease}}).Received.Records
				if slices.ContainsFunc(got, func(d Delivery) bool { return d.Receipt.Offset == 4 }) {
					continue
				}
				for _, d := range got {
					f.ask(settle(queuestate.Ack, d.Receipt, 0))
					done++
				}
			}
			if done != 9 {
				f.Errorf("max_deliveries %d: %d of 9 good records were done", limit, done)
			}
		})
	}
}

func TestConsumerThatLeavesDuringARoundUsesUpNoDelivery(t *testing.T) {
	run(t, 1, 10, func(f fixture) {
		gone, cancel := context.WithCancel(f.Context())
		l := f.c.line("")
		w := l.join(gone, receiveOne.Want)
		cancel()
		f.c.round(f.Context(), "", l)
		l.leave(w)
		f.successor().expect(0, 1, 0)
	})
}

// TestCopiesStayWithinTheBudget has records of 2 kB that take 50 kB when they are decoded.
func TestCopiesStayWithinTheBudget(t *testing.T) {
	run(t, 100, 100, func(f fixture) {
		f.topic.record.Headers = make([]record.RecordHeader, 1000)
		const room = 120_000
		f.c.memory.TryAcquire(f.c.memory.Limit())
		f.refused(receiveOne, errcode.Overloaded)
		f.c.memory.Release(room)
		if got := f.ask(Request{Do: Receive, Want: Want{MaxRecords: 100}}).Received.Records; len(got) != 2 || got[0].Count != 1 {
			f.Errorf("received %d records, want the first delivery of 2", len(got))
		}
		f.c.memory.Release(f.c.memory.Limit() - room)
	})
}

func TestRefusedLettersStarveNoOtherPartition(t *testing.T) {
	run(t, lettersAtOnce, 1, func(f fixture) {
		f.ask(Request{Do: Delete})
		f.ask(Request{Do: Put, Source: queuestate.Source{ID: 1, Partitions: 2}, Config: queuestate.Config{Topic: "t", DeadLetterTopic: "d", MaxPending: 1000}})
		got := f.ask(Request{Do: Receive, Want: Want{MaxRecords: 1000}}).Received
		f.ask(Request{Do: Settle, Action: queuestate.Reject, Receipts: got.Receipts()})
		f.topic.write = func(r record.Record) error {
			if partition := string(r.Headers[3].Value); partition == "0" {
				return errcode.New(errcode.InvalidRecord, "refused")
			}
			return nil
		}
		for rounds := 0; f.ask(Request{Do: Describe}).Queues[0].Progress[1].Dead > 0; rounds++ {
			if err := f.c.Maintain(); rounds == 64 {
				f.Fatalf("the letters of partition 1 are never written: %v", err)
			}
			<-time.After(letterRetry)
		}
	})
}

func TestReadOfAReplacedTopicIsDiscarded(t *testing.T) {
	run(t, 1, 10, func(f fixture) {
		waiters := []*waiter{newLine().join(f.Context(), receiveOne.Want)}
		s, err := f.c.selectFor(f.Context(), "", waiters, newLine())
		if err != nil {
			f.Fatal(err)
		}
		f.ask(Request{Do: Delete})
		f.ask(Request{Do: Put, Source: queuestate.Source{ID: 2, Partitions: 1}, Config: s.queue.Config})
		if err := f.c.deliver("", newLine(), s, waiters); err != nil || waiters[0].answered() {
			f.Errorf("a record of the old topic was leased as one of the new: %+v, %v", waiters[0].got, err)
		}
	})
}

func TestRepeatedRewindIsDiscarded(t *testing.T) {
	run(t, 1, 10, func(f fixture) {
		f.expect(0, 1, 0)
		s := &selection{queue: f.c.written(""), memory: f.c.memory, reads: []Read{{Truncated: true, LeaderEpoch: 2}}}
		rewind := func() {
			if err := f.c.deliver("", newLine(), s, nil); err != nil {
				f.Fatal(err)
			}
		}
		rewind()
		f.expect(0, 1, 0)
		rewind()
		f.expect(0, 2, lease)
	})
}
