package partition

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/raftstore/log"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// TestPlanIsKept: a producer's plan is in force until another is fixed, over restarts with and without a
// snapshot, and a batch that was routed by another plan is not written.
func TestPlanIsKept(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	p := r.open()
	next := int32(0)
	producer := func() *record.Producer { return &record.Producer{ID: 9, BaseSequence: next} }
	appendUnder := func(plan string) error {
		_, err := p.Append(t.Context(), Append{Data: batchOf(t, 0, producer(), "x"), Plan: plan})
		if err == nil {
			next++
		}
		return err
	}
	peek := func() string {
		t.Helper()
		peeked, err := p.Peek(batchOf(t, 0, producer(), "x"))
		if err != nil || peeked.Duplicate {
			t.Fatalf("peek: %+v, %v", peeked, err)
		}
		return peeked.Plan
	}
	fix := func(plan string) {
		t.Helper()
		if done, err := p.FixPlan(t.Context(), batchOf(t, 0, producer(), "x"), plan); err != nil || done.Duplicate {
			t.Fatalf("fix plan %q: %+v, %v", plan, done, err)
		}
	}
	for round, plan := range []string{"a", "b", ""} {
		before := peek()
		fix(plan)
		if got := peek(); got != plan {
			t.Fatalf("the plan is %q, want %q", got, plan)
		}
		if err := appendUnder(before); !errors.Is(err, ErrOtherPlan) {
			t.Errorf("a batch routed by plan %q instead of %q: %v", before, plan, err)
		}
		if err := appendUnder(plan); err != nil {
			t.Fatal(err)
		}
		if round == 1 {
			if err := p.Maintain(time.Now()); err != nil { // takes a snapshot
				t.Fatal(err)
			}
		}
		r.close(p)
		p = r.open()
		if got := peek(); got != plan {
			t.Errorf("after a restart the plan is %q, want %q", got, plan)
		}
		if err := appendUnder(plan); err != nil {
			t.Fatal(err)
		}
	}
	r.close(p)
}

// TestPlanOfAnUnknownProducer: a plan makes a producer known, but not its sequences.
func TestPlanOfAnUnknownProducer(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	p := r.open()
	defer r.close(p)
	later := batchOf(t, 0, &record.Producer{ID: 9, BaseSequence: 5}, "x")
	if _, err := p.FixPlan(t.Context(), later, "a"); !errcode.Is(err, errcode.OutOfOrderSequence) {
		t.Errorf("a plan for a batch that cannot be written: %v", err)
	}
	first := batchOf(t, 0, &record.Producer{ID: 9}, "x")
	if _, err := p.FixPlan(t.Context(), first, "a"); err != nil {
		t.Fatal(err)
	}
	if _, err := p.Append(t.Context(), Append{Data: later, Plan: "a"}); !errcode.Is(err, errcode.OutOfOrderSequence) {
		t.Errorf("a producer of which only a plan is known began with 5: %v", err)
	}
	if _, err := p.Append(t.Context(), Append{Data: first, Plan: "a"}); err != nil {
		t.Error(err)
	}
	if done, err := p.FixPlan(t.Context(), first, "b"); err != nil || !done.Duplicate {
		t.Errorf("a plan for a batch that is written: %+v, %v", done, err)
	}
}

// TestPlanFencesOlderEpochs: when a plan is fixed for a newer epoch, records of that may have been routed, and nothing
// follows in an older one.
func TestPlanFencesOlderEpochs(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	p := r.open()
	batch := func(epoch int16, sequence int32) record.Batch {
		return batchOf(t, 0, &record.Producer{ID: 9, Epoch: epoch, BaseSequence: sequence}, "x")
	}
	if _, err := p.Append(t.Context(), Append{Data: batch(0, 0)}); err != nil {
		t.Fatal(err)
	}
	if _, err := p.FixPlan(t.Context(), batch(1, 0), "a"); err != nil {
		t.Fatal(err)
	}
	r.close(p)
	p = r.open()
	defer r.close(p)
	_, err := p.Append(t.Context(), Append{Data: batch(0, 1), Plan: "a"})
	wantCode(t, err, errcode.InvalidProducerEpoch)
	_, err = p.Append(t.Context(), Append{Data: batch(1, 1), Plan: "a"})
	wantCode(t, err, errcode.OutOfOrderSequence)
	if _, err := p.Append(t.Context(), Append{Data: batch(1, 0), Plan: "a"}); err != nil {
		t.Error(err)
	}
}

// TestPlanWaitsForPendingBatches: a plan is not fixed while a batch is pending that was routed by another, and
// no batch is admitted while a plan is pending.
func TestPlanWaitsForPendingBatches(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	p := r.open()
	defer r.close(p)
	leadership, err := p.lead("append")
	if err != nil {
		t.Fatal(err)
	}
	first, second := sequenced{id: 9}, sequenced{id: 9, first: 1, last: 1}
	undecided := newProposal(leadership, nil, nil)
	p.mu.Lock()
	p.producers.trackLocked(&pendingAppend{proposal: undecided, seq: first})
	p.mu.Unlock()
	if wait, fix, _, err := p.submitPlan(&pendingAppend{seq: second}, nil); wait != undecided || fix != nil || err != nil {
		t.Errorf("with a batch pending a plan waits for %p and proposes %p, %v; want to wait for %p", wait, fix, err, undecided)
	}
	close(undecided.done)
	wait, fix, _, err := p.submitPlan(&pendingAppend{seq: first}, nil)
	if wait != nil || fix == nil || err != nil {
		t.Fatalf("with no batch pending a plan waits for %p and proposes %p, %v", wait, fix, err)
	}
	p.settle(fix)

	undecided = newProposal(leadership, nil, nil)
	p.mu.Lock()
	p.producers.fixing[9] = undecided
	p.mu.Unlock()
	if wait, _, err := p.submit(&pendingAppend{seq: first}, Append{}); wait != undecided || err != nil {
		t.Errorf("with a plan pending a batch waits for %p, %v; want %p", wait, err, undecided)
	}
	if wait, _, _, err := p.submitPlan(&pendingAppend{seq: first}, nil); wait != undecided || err != nil {
		t.Errorf("with a plan pending another waits for %p, %v; want %p", wait, err, undecided)
	}
	close(undecided.done)
}

func TestPlanIsBounded(t *testing.T) {
	long := entryMeta{trimTo: -1, producer: &producerPlan{plan: strings.Repeat("p", MaxPlanBytes+1)}}
	if _, err := decodeEntryMeta(long.encode()); !errors.Is(err, ErrEntry) {
		t.Errorf("an entry with a plan over the bound: %v", err)
	}
}

// TestPlanSurvivesAPowerLoss in every flush mode: where the batch was routed to, records may be durable when the plan is
// fixed.
func TestPlanSurvivesAPowerLoss(t *testing.T) {
	for name, flush := range map[string]log.FlushMode{"fsync": log.FlushFsync, "relaxed": log.FlushRelaxed} {
		disk := vfs.NewMem()
		r := newRig(t, disk)
		r.config.Flush = flush
		p := r.open()
		batch := batchOf(t, 0, &record.Producer{ID: 9}, "x")
		if _, err := p.FixPlan(t.Context(), batch, "a"); err != nil {
			t.Fatal(err)
		}
		left := disk.CrashClone(nil)
		r.close(p)
		r.fs = left
		p = r.open()
		if peeked, err := p.Peek(batch); err != nil || peeked.Plan != "a" {
			t.Errorf("%s: after a power loss the plan is %q, %v", name, peeked.Plan, err)
		}
		r.close(p)
	}
}
