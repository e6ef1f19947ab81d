package queues

import (
	"fmt"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/consume/queuestate"
	"github.com/wasmill/wasmill/core/consume/statebudget"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
)

func dueIn(d time.Duration) string { return strconv.FormatInt(time.Now().Add(d).UnixMilli(), 10) }

// withDues gives each offset a due header. The last value is that of all further offsets.
func (f fixture) withDues(values ...string) {
	f.topic.recordAt = func(offset int64) *record.Record {
		return withDue(-1, values[min(int(offset), len(values)-1)])
	}
}

func (f fixture) setRequest(dueHeader, deadLetterTopic string) Request {
	config := f.ask(Request{Do: Describe}).Queues[0].Config
	config.DueHeader, config.DeadLetterTopic = dueHeader, deadLetterTopic
	return Request{Do: Put, Config: config}
}

func (f fixture) finish(offset int64, after time.Duration) {
	f.Helper()
	f.ask(settle(queuestate.Ack, f.expect(offset, 1, after), 0))
}

func (f fixture) maintain() View {
	f.Helper()
	if err := f.c.Maintain(); err != nil {
		f.Fatal(err)
	}
	return f.ask(Request{Do: Describe}).Queues[0]
}

func TestJobsAreDeliveredWhenDueAcrossFailovers(t *testing.T) {
	run(t, 5, 1, func(f fixture) {
		f.ask(f.setRequest("due", "d"))
		f.withDues(dueIn(30*time.Second), dueIn(1234*time.Millisecond), dueIn(40*time.Second), dueIn(-time.Hour), "0")
		f.finish(3, 0)
		f.finish(4, 0)
		f.successor().finish(1, 1234*time.Millisecond)
		<-time.After(35*time.Second - 1234*time.Millisecond) // without a coordinator or a consumer
		f.successor().finish(0, 0)
		f = f.successor()
		f.ask(settle(queuestate.Nack, f.expect(2, 1, 5*time.Second), 0))
		f.expect(2, 2, 0)
	})
}

func TestQueueWithoutADueHeaderIgnoresDueTimes(t *testing.T) {
	run(t, 2, 10, func(f fixture) {
		f.withDues(dueIn(time.Minute), "soon")
		if v := f.maintain(); v.Progress[0].Next != 0 {
			f.Errorf("the queue has read ahead: %+v", v)
		}
		f.finish(0, 0)
		f.finish(1, 0)
	})
}

func TestDueHeaderChangesOnlyWithoutDelayedJobs(t *testing.T) {
	run(t, 1, 10, func(f fixture) {
		f.withDues(dueIn(time.Second))
		f.ask(settle(queuestate.Undo, f.expect(0, 1, 0), 0))
		f.ask(f.setRequest("due", "d")) // applies to the pending record
		if got := f.ask(Request{Do: Receive, Want: Want{MaxRecords: 1}}).Received.Records; len(got) > 0 {
			f.Fatalf("delivered before its time: %+v", got)
		}
		f.refused(f.setRequest("", "d"), errcode.InvalidRequest)
		f.refused(f.setRequest("other", "d"), errcode.InvalidRequest)
		f.ask(f.setRequest("due", ""))
		f.finish(0, time.Second)
		f.ask(f.setRequest("", ""))
	})
}

func TestReadUnderAnotherDueHeaderIsDiscarded(t *testing.T) {
	run(t, 1, 10, func(f fixture) {
		f.withDues(dueIn(time.Second))
		waiters := []*waiter{newLine().join(f.Context(), receiveOne.Want)}
		s, err := f.c.selectFor(f.Context(), "", waiters, newLine())
		if err != nil {
			f.Fatal(err)
		}
		f.ask(f.setRequest("due", "d"))
		if err := f.c.deliver("", newLine(), s, waiters); err != nil || waiters[0].answered() {
			f.Errorf("delivered before its time: %+v, %v", waiters[0].got, err)
		}
		f.finish(0, time.Second)
	})
}

func TestInvalidDueTimeFailsOnlyItsRecord(t *testing.T) {
	run(t, 3, 1, func(f fixture) {
		var reasons []string
		f.topic.write = func(r record.Record) error {
			reasons = append(reasons, fmt.Sprintf("%s", r.Headers[1:]))
			return nil
		}
		f.ask(f.setRequest("due", ""))
		f.withDues("secret", "9999-01-01T00:00:00Z", "0")
		f.finish(2, 0)
		f = f.successor()
		if v := f.maintain(); v.Delays.Invalid != 2 || v.Progress[0].Dead != 2 || len(reasons) > 0 {
			f.Fatalf("without a dead-letter topic: %+v, %q", v, reasons)
		}
		f.ask(f.setRequest("due", "d"))
		for range 2 { // max_pending is 1
			if got := f.ask(receiveOne).Received.Records; len(got) > 0 {
				f.Fatalf("delivered %+v", got)
			}
			f.maintain()
		}
		if len(reasons) != 2 || !strings.Contains(reasons[0], "RFC 3339") || !strings.Contains(reasons[1], "limit") {
			f.Fatalf("the dead letters have the headers %q", reasons)
		}
		if all := fmt.Sprint(reasons); strings.Contains(all, "secret") || strings.Contains(all, "9999") {
			f.Errorf("a diagnostic header quotes the record: %s", all)
		}
	})
}

func TestDelayedJobsStayWithinTheStateBudget(t *testing.T) {
	const jobs = 200_000
	run(t, jobs, 1000, func(f fixture) {
		budget := statebudget.New(400_000)
		f = f.successor()
		f.c.LimitState(budget.Account())
		f.ask(f.setRequest("due", "d"))
		f.withDues(dueIn(time.Minute))
		if v := f.maintain(); !v.TimersFull || v.Progress[0].Next == jobs || budget.Used() > budget.Limit() {
			f.Fatalf("%d bytes are used by %+v", budget.Used(), v)
		}
		f.finish(0, time.Minute-waitForRest(f))
		for range 3 { // the full budget does not prevent releases
			got := f.ask(Request{Do: Receive, Want: Want{MaxRecords: 1000}}).Received
			if len(got.Records) == 0 {
				f.Fatal("no job is delivered")
			}
			f.ask(Request{Do: Settle, Action: queuestate.Ack, Receipts: got.Receipts()})
		}
	})
}

// waitForRest checks that a consumer waits at a full queue without writes, and returns for how long.
func waitForRest(f fixture) time.Duration {
	const wait = 10 * time.Second
	before := f.log.Appends
	if got := f.ask(Request{Do: Receive, Want: Want{MaxRecords: 1, Wait: wait}}).Received.Records; len(got) > 0 || f.log.Appends != before {
		f.Errorf("%d records and %d writes", len(got), f.log.Appends-before)
	}
	return wait
}

func liveHeap() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

func TestMillionDelayedJobsBlockNoReadyOne(t *testing.T) {
	const jobs = 1_000_000
	run(t, jobs+1, 100, func(f fixture) {
		f.ask(f.setRequest("due", "d"))
		now, r := time.Now().UnixMilli(), withDue(-1, "")
		f.topic.recordAt = func(offset int64) *record.Record {
			due := now + 1000 + offset*2_654_435_761%86_400_000 // scattered over a day
			if offset == jobs {
				due = now
			}
			r.Headers[0].Value = strconv.AppendInt(r.Headers[0].Value[:0], due, 10)
			return r
		}
		f.finish(jobs, 0)
		heap := liveHeap()
		next := f.successor()
		v := next.maintain()
		heap = liveHeap() - heap
		counted, stored := next.c.written("").Bytes(), 0
		for _, r := range next.c.records() {
			stored += len(r.Key) + len(r.Value)
		}
		f.Logf("per job: %.1f bytes of heap, %.1f counted, %.1f stored", float64(heap)/jobs, float64(counted)/jobs, float64(stored)/jobs)
		if v.Progress[0].Delayed != jobs || max(heap, counted, int64(stored)) > jobs*queuestate.TimerBytes {
			f.Errorf("the progress is %+v, or the state is too large", v.Progress)
		}
		next.finish(0, time.Second)
		runtime.KeepAlive(f.c)
	})
}

func TestJobsThatAreDueTogetherLeaveRoomForNewOnes(t *testing.T) {
	const jobs = 5000
	run(t, jobs, 10, func(f fixture) {
		f.ask(f.setRequest("due", "d"))
		f.withDues(dueIn(time.Second))
		f.maintain()
		<-time.After(time.Second)
		f.topic.end++
		for range 2 {
			got := f.ask(Request{Do: Receive, Want: Want{MaxRecords: 10}}).Received
			if got.Records[len(got.Records)-1].Receipt.Offset == jobs {
				return
			}
		}
		f.Error("the new record waits behind the released jobs")
	})
}
