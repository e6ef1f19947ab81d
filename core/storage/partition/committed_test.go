package partition

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
)

// TestReadersSeeOnlyWhatIsCommitted: records that a leader has in its log and no majority has are shown by no read,
// as another leader may write others in their place.
func TestReadersSeeOnlyWhatIsCommitted(t *testing.T) {
	simulate(t, func(t *testing.T) {
		rs := startReplicas(t, replicatest.Timing, nil)
		a, b, c := rs.all["a"], rs.all["b"], rs.all["c"]
		rs.write("a", 0, 2)
		rs.caughtUp(b, a)
		rs.caughtUp(c, a)
		later := recordtest.Build(t, record.BuilderOptions{}, recordtest.At(recordtest.Time+1000, recordtest.Values("lost", "lost"))...)
		answer := make(chan error, 1)
		rs.network.Cut("a")
		for a.log.EndOffset() == 2 { // again, if it has given up before it had them in its log
			go func() {
				_, err := a.Append(t.Context(), Append{Data: later})
				answer <- err
			}()
			replicatest.Await(t, "a has the records in its log", func() bool { return a.log.EndOffset() == 4 || len(answer) > 0 })
			if a.log.EndOffset() == 2 {
				if err := <-answer; err == nil {
					t.Fatal("acknowledged, and not in the log")
				}
				rs.network.Heal("a")
				rs.lead("a")
				rs.network.Cut("a")
			}
		}
		if err := a.log.Sync(); err != nil {
			t.Fatal(err)
		}
		check := func(when string) {
			t.Helper()
			if got := a.Bounds(); got != (Bounds{LogStart: 0, HighWatermark: 2}) || a.DurableEnd() != 2 {
				t.Errorf("%s: bounds %+v, durable to %d", when, got, a.DurableEnd())
			}
			reads := map[string]func([]byte, int64, int) (Fetched, error){"fetch": a.Fetch, "durable": a.FetchDurable}
			for name, read := range reads {
				for offset, want := range []string{"0,1", "1", ""} {
					f, err := read(nil, int64(offset), 1<<20)
					if got := strings.Join(recordtest.ValuesOf(t, f.Batches), ","); err != nil || got != want || f.Next != 2 || f.HighWatermark != 2 {
						t.Errorf("%s: %s from %d: %q, next %d, %v", when, name, offset, got, f.Next, err)
					}
				}
				for offset := int64(3); offset <= 5; offset++ {
					_, err := read(nil, offset, 1<<20)
					wantCode(t, err, errcode.OffsetOutOfRange)
				}
			}
			if at, err := a.OffsetForTime(t.Context(), time.UnixMilli(recordtest.Time+1000)); err != nil || at != 2 {
				t.Errorf("%s: the time of what is not committed is at %d, %v", when, at, err)
			}
			select {
			case <-a.Advanced(2):
				t.Errorf("%s: readers are woken", when)
			default:
			}
		}
		check("before a gives up")
		if err := <-answer; err == nil {
			t.Error("acknowledged by one of three")
		}
		check("after it")
		rs.write("b", 2, 6)
		check("while others go on")
		rs.network.Heal("a")
		replicatest.Await(t, "a has what the others have", func() bool { return a.Bounds().HighWatermark == 6 })
		if got := strings.Join(values(t, a, 0), ","); got != "0,1,2,3,4,5" {
			t.Errorf("in the end a has %q", got)
		}
	})
}

// write has a replica, as the leader, write the records from number from to number to, each once although it may lose
// its leadership on a slow machine.
func (rs *replicas) write(id raft.ServerID, from, to int) {
	rs.t.Helper()
	p := rs.lead(id)
	for i := from; i < to; i++ {
		for {
			_, err := p.Append(rs.t.Context(), Append{Data: batchOf(rs.t, 0, &record.Producer{ID: 1, BaseSequence: int32(i)}, fmt.Sprint(i))})
			if err == nil {
				break
			}
			p = rs.lead(id)
		}
	}
}

// A leader that is cut off does not know the plans of its successor, even while its lease lasts.
func TestCutOffLeaderReportsNoPlan(t *testing.T) {
	simulate(t, func(t *testing.T) {
		rs := startReplicas(t, replicatest.Timing, nil)
		rs.write("a", 0, 2)
		a := rs.all["a"]
		if _, err := a.Plan(7); err != nil {
			t.Fatal(err)
		}
		rs.network.Cut("a")
		if plan, err := a.Plan(7); !errcode.Is(err, errcode.NotLeaderOrFollower) {
			t.Errorf("the plan is %q, %v", plan, err)
		}
	})
}
