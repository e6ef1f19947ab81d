package streamtime

import (
	"context"
	"encoding/hex"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/wasm/state"
)

func TestTickGolden(t *testing.T) {
	tick := Tick{Derivation: 7, Offset: 5, Tick: state.Tick{Watermark: -2, Stalled: true, Idle: true, Elapsed: 300}}
	batch, err := tick.Batch(1000)
	if err != nil {
		t.Fatal(err)
	}
	var d record.Decoder
	records, err := d.Decode(batch, nil)
	const want = "00005754" + "0000000000000007" + "0000000000000005" + "fffffffffffffffe" + "000000000000012c" + "03"
	if err != nil || hex.EncodeToString(records[0].Key)+hex.EncodeToString(records[0].Value) != want {
		t.Fatalf("%x, %v", batch, err)
	}
	if !batch.IsControl() || batch.IsTransactional() || batch.ProducerID() != record.NoProducerID {
		t.Errorf("attributes %#x, producer %d", batch.Attributes(), batch.ProducerID())
	}
	batch.SetBaseOffset(5)
	if got, err := ParseTick(batch); err != nil || got != tick {
		t.Errorf("read as %+v, %v", got, err)
	}
	batch.SetBaseOffset(6) // a record came first
	tick.Idle, tick.Elapsed = false, 0
	if got, err := ParseTick(batch); err != nil || got != tick {
		t.Errorf("at a later offset, read as %+v, %v", got, err)
	}
	if _, err := ParseTick(recordtest.Batch(t, "a")); !errors.Is(err, ErrFormat) {
		t.Errorf("a record: %v", err)
	}
}

func TestLaneGolden(t *testing.T) {
	lane := Lane{Source: Unknown, Output: 3, Shifted: true}
	stored := lane.Encode()
	if got, err := DecodeLane(stored); err != nil || got != lane || hex.EncodeToString([]byte(stored)) != "8000000000000000000000000000000301" {
		t.Errorf("%x is read as %+v, %v", stored, got, err)
	}
	if _, err := DecodeLane(stored[1:]); !errors.Is(err, ErrFormat) {
		t.Errorf("a short lane: %v", err)
	}
}

// reports is a graph of derivations by id. A report with a negative Next is missing.
type reports map[uint64][]Report

func (g reports) Upstream(id uint64) (Upstream, bool) {
	return Upstream{ID: id, Partitions: int32(len(g[id])), Advances: true}, g[id] != nil
}

func (g reports) Reports(_ context.Context, of Upstream) map[int32]Report {
	found := map[int32]Report{}
	for number, r := range g[of.ID] {
		if r.Next >= 0 {
			found[int32(number)] = r
		}
	}
	return found
}

func (reports) Origins(Upstream, time.Duration) (map[int32]Origin, bool) { return nil, false }

const timeout = time.Minute

func fedBy(ids ...uint64) Inflow {
	return Inflow{Fed: len(ids) > 0, Feeders: ids, Produced: Unknown, ProducedAgo: Forever}
}

// at is a partition that is caught up at a time, with changes.
func at(reached int64, changes ...func(*Report)) Report {
	r := Report{Lane: Lane{Source: reached, Output: reached}, Inflow: fedBy()}
	for _, change := range changes {
		change(&r)
	}
	return r
}

func quiet(r *Report)     { r.Quiet = timeout }
func lagging(r *Report)   { r.Inflow.End = r.Next + 1 }
func paused(r *Report)    { r.Stalled = "paused" }
func missing(r *Report)   { r.Next = -1 }
func shifted(r *Report)   { r.Lane.Source, r.Lane.Shifted = 1000, true }
func buffering(r *Report) { r.Lane.Source, r.Buffering = 1000, true }
func produced(r *Report)  { r.Inflow.Produced, r.Inflow.ProducedAgo = 2, 0 }

func timerAt(due int64) func(*Report) {
	return func(r *Report) { r.Timer = Timer{Pending: true, At: due} }
}

func from(ids ...uint64) func(*Report) { return func(r *Report) { r.Inflow = fedBy(ids...) } }

func TestWatermark(t *testing.T) {
	for name, c := range map[string]struct {
		graph reports
		time  int64
		idle  bool
	}{
		"the slowest partition":        {reports{1: {at(9), at(5)}}, 5, false},
		"an idle partition":            {reports{1: {at(9), at(5, quiet)}}, 9, false},
		"all idle":                     {reports{1: {at(5, quiet), at(9, quiet), at(7, quiet)}}, 9, true},
		"quiet with lag":               {reports{1: {at(9), at(5, quiet, lagging)}}, 5, false},
		"quiet and paused":             {reports{1: {at(9), at(5, quiet, paused)}}, 5, false},
		"no report":                    {reports{1: {at(9), at(5, missing)}}, Unknown, false},
		"deleted":                      {reports{}, Unknown, true},
		"changed timestamps":           {reports{1: {at(5, shifted)}}, 5, false},
		"pending timers":               {reports{1: {at(9), at(5, quiet, buffering)}}, 5, false},
		"outputs ahead of a timer":     {reports{1: {at(9, shifted, buffering, timerAt(5))}}, 5, false},
		"an idle partition's timer":    {reports{1: {at(9), at(5, quiet, timerAt(7))}}, 7, false},
		"chain, a timer has not fired": {reports{1: {at(9, from(2), timerAt(5))}, 2: {at(9)}}, 5, false},
		"chain, a timer further up":    {reports{1: {at(9, from(2), quiet)}, 2: {at(9, quiet, timerAt(7))}}, 7, true},
		"chain":                        {reports{1: {at(9, from(2))}, 2: {at(9), at(5)}}, 5, false},
		"chain with lag":               {reports{1: {at(9, from(2), lagging)}, 2: {at(9)}}, Unknown, false},
		"chain with producers":         {reports{1: {at(9, from(2), produced)}, 2: {at(9)}}, 2, false},
		"chain, all idle":              {reports{1: {at(5, from(2), quiet)}, 2: {at(9, quiet)}}, 9, true},
		"chain, first deleted":         {reports{1: {at(5, from(2))}}, 5, false},
		"chain, nothing routed yet":    {reports{1: {at(Unknown, quiet), at(9, from(2), quiet)}, 2: {at(5, quiet, paused)}}, 5, false},
		"chain, changed timestamps":    {reports{1: {at(5, from(2), shifted)}, 2: {at(1000)}}, 5, false},
		"the same with a stall":        {reports{1: {at(5, from(2), shifted)}, 2: {at(1000, paused)}}, Unknown, false},
		"the same, one partition idle": {reports{1: {at(5, from(2), shifted, quiet), at(9, from(2), shifted)}, 2: {at(1000)}}, 9, false},
		"cycle":                        {reports{1: {at(9, from(2))}, 2: {at(5, from(1, 7))}, 7: {at(0)}}, 5, false},
	} {
		tracker := NewTracker(c.graph, 7, timeout)
		if w, _ := tracker.Watermark(t.Context(), fedBy(1)); w.Time != c.time || tracker.Idle(w) != c.idle {
			t.Errorf("%s: %+v, want time %d and idle %v", name, w, c.time, c.idle)
		}
	}
}

func TestAFeederThatWasJustDeletedHoldsTheWatermark(t *testing.T) {
	tracker := NewTracker(reports{1: {at(9, quiet)}}, 7, timeout)
	if w, _ := tracker.Watermark(t.Context(), fedBy(1, 2), 1, 2); w.Time != Unknown || tracker.Idle(w) {
		t.Errorf("the watermark is %+v, although derivation 2 may have a successor", w)
	}
}

func TestWatermarkPassesATaskThatNeverCatchesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		graph := reports{}
		tracker := NewTracker(graph, 7, timeout)
		for i, step := range []struct{ first, next, end, want int64 }{
			{100, 0, 10, Unknown}, {200, 9, 20, Unknown}, {300, 10, 30, 100}, {400, 35, 40, 300}, {500, 50, 50, 500},
		} {
			second := at(1000, from(2))
			second.Next, second.Inflow.End = step.next, step.end
			graph[1], graph[2] = []Report{second}, []Report{at(step.first)}
			if w, _ := tracker.Watermark(t.Context(), fedBy(1)); w.Time != step.want {
				t.Errorf("step %d: %d, want %d", i, w.Time, step.want)
			}
			<-time.After(reuseFor)
		}
	})
}
