package queues

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wasmill/wasmill/core/consume/queuestate"
)

func TestAcknowledgmentsShareTheEntryOfAReceive(t *testing.T) {
	run(t, 4, 2, func(f fixture) {
		receive := Request{Do: Receive, Want: Want{MaxRecords: 1, Lease: 7}}
		accept := func(from, to int64) time.Duration {
			began := time.Now()
			_, err := f.c.Serve(f.Context(), &Request{
				Do: SettleRanges, Source: f.topic.Source(""), Lease: 7, Receiving: true,
				Ranges: []PartitionActions{{Actions: []queuestate.RangeAction{{From: from, To: to, Action: queuestate.Ack}}}},
			})
			if err != nil {
				f.Error(err)
			}
			return time.Since(began)
		}
		f.ask(receive)
		before := f.log.Appends
		var accepting sync.WaitGroup
		accepting.Go(func() { accept(0, 1) })
		synctest.Wait()
		f.ask(receive)
		if accepting.Wait(); f.log.Appends != before+1 {
			f.Errorf("%d entries were written, want 1", f.log.Appends-before)
		}
		f.ask(receive)
		if full, alone := accept(1, 2), accept(2, 3); full != 0 || alone != settleLinger {
			f.Errorf("acknowledgments waited %v in a full queue, and %v without a receive", full, alone)
		}
		if p := f.successor().ask(Request{Do: Describe}).Queues[0].Progress[0]; p != (queuestate.Progress{Next: 3}) {
			f.Errorf("the stored progress is %+v", p)
		}
	})
}

func TestAShortReadIsContinuedOnce(t *testing.T) {
	run(t, 10, 20, func(f fixture) {
		f.topic.perRead = 2
		for _, first := range []int64{0, 4} {
			got := f.ask(Request{Do: Receive, Want: Want{MaxRecords: 5}}).Received.Records
			if len(got) != 4 || got[0].Receipt.Offset != first || got[3].Receipt.Offset != first+3 {
				f.Errorf("received %+v, want 4 records from offset %d", got, first)
			}
		}
		f.topic.end, f.topic.hangsAt = 20, 10
		began := time.Now()
		if got := f.ask(Request{Do: Receive, Want: Want{MaxRecords: 5}}).Received.Records; len(got) != 2 || time.Since(began) != topUpWait {
			f.Errorf("received %d records after %v while the second read hung", len(got), time.Since(began))
		}
	})
}
