package queues

import (
	"errors"
	"testing"

	"github.com/wasmill/wasmill/core/consume/queuestate"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/hopcount"
)

// TestDeadLetterCycleEnds feeds a queue its own letters. Removing the dead-letter topic then revives the last one.
func TestDeadLetterCycleEnds(t *testing.T) {
	run(t, 1, 10, func(f fixture) {
		f.topic.write = func(r record.Record) error {
			f.topic.record, f.topic.end = r, f.topic.end+1
			return nil
		}
		for trip := range int64(hopcount.Max + 1) {
			f.ask(settle(queuestate.Reject, f.expect(trip, 1, 0), 0))
			if err := f.c.Maintain(); errors.Is(err, errCycle) != (trip == hopcount.Max) {
				f.Fatalf("trip %d: %v", trip, err)
			}
		}
		if p := f.ask(Request{Do: Describe}).Queues[0].Progress[0]; p != (queuestate.Progress{Next: f.topic.end, Dead: 1}) {
			f.Errorf("the progress is %+v, want one dead record", p)
		}
		f.ask(Request{Do: Put, Config: queuestate.Config{Topic: "t", MaxPending: 10}})
		f.expect(hopcount.Max, 1, 0)
	})
}
