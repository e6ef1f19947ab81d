package partition

import (
	"bytes"
	"encoding/binary"
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// checkNothingPending: what was answered takes no memory.
func checkNothingPending(t *testing.T, p *Partition) {
	t.Helper()
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.producers.pending)+len(p.producers.pendingPositions)+len(p.producers.fixing) > 0 {
		t.Errorf("answered, yet pending: %v, %v, %v", p.producers.pending, p.producers.pendingPositions, p.producers.fixing)
	}
}

// TestProducerZero: it is as idempotent as any other.
func TestProducerZero(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	p := r.open()
	defer r.close(p)
	batch := func(sequence int32) record.Batch {
		return batchOf(t, 0, &record.Producer{BaseSequence: sequence}, "x")
	}
	_, err := p.Append(t.Context(), Append{Data: batch(5)})
	wantCode(t, err, errcode.OutOfOrderSequence)
	_, err = p.Peek(batch(5))
	wantCode(t, err, errcode.OutOfOrderSequence)
	if _, err := p.FixPlan(t.Context(), batch(0), "plan"); err != nil {
		t.Fatal(err)
	}
	if _, err := p.Append(t.Context(), Append{Data: batch(0)}); !errors.Is(err, ErrOtherPlan) {
		t.Errorf("a batch that was routed by another plan: %v", err)
	}
	for _, again := range []bool{false, true} {
		if done, err := p.Append(t.Context(), Append{Data: batch(0), Plan: "plan"}); err != nil || done != (Appended{Duplicate: again}) {
			t.Errorf("batch 0: %+v, %v; want a duplicate: %t", done, err, again)
		}
	}
	checkNothingPending(t, p)

	leadership, err := p.lead("append")
	if err != nil {
		t.Fatal(err)
	}
	undecided := &pendingAppend{proposal: newProposal(leadership, nil, nil), seq: sequenceOf(batch(1))}
	p.mu.Lock()
	p.producers.trackLocked(undecided)
	p.mu.Unlock()
	if wait, _, err := p.submit(&pendingAppend{seq: undecided.seq}, Append{}); wait != undecided.proposal || err != nil {
		t.Errorf("the repetition of a pending batch does not wait for it: %v", err)
	}
	p.untrack(undecided)
	checkNothingPending(t, p)
}

// TestOnlyRetentionMovesTheLogStart: the other entries without records leave the records alone, and have no offset.
func TestOnlyRetentionMovesTheLogStart(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	r.ended = func(string) bool { return true }
	p := r.open()
	defer r.close(p)
	appendValues(t, p, nil, "a", "b", "c")
	position := Append{Positions: []Position{OffsetPosition("derivation/1/0", 7)}}
	for _, again := range []bool{false, true} {
		if done, err := p.Append(t.Context(), position); err != nil || done != (Appended{BaseOffset: -1, Duplicate: again}) {
			t.Errorf("a position alone: %+v, %v; want a duplicate: %t", done, err, again)
		}
	}
	if err := p.Maintain(time.Now()); err != nil {
		t.Fatal(err)
	}
	if _, ok, err := p.Position(t.Context(), "derivation/1/0"); ok || err != nil {
		t.Errorf("the position of an ended origin is still there, %v", err)
	}
	producer := batchOf(t, 0, &record.Producer{ID: 3}, "x")
	if done, err := p.FixPlan(t.Context(), producer, strings.Repeat("p", MaxPlanBytes)); err != nil || done != (Appended{BaseOffset: -1}) {
		t.Errorf("the longest plan: %+v, %v", done, err)
	}
	if got, want := p.Bounds(), (Bounds{HighWatermark: 3}); got != want {
		t.Errorf("bounds %+v, want %+v", got, want)
	}
	checkNothingPending(t, p)
}

// TestMaintainSaysWhatFailed: whoever calls it logs that, and nobody else knows.
func TestMaintainSaysWhatFailed(t *testing.T) {
	fsys := vfs.NewFaulty(vfs.NewMem(), nil)
	r := newRig(t, fsys)
	p := r.open()
	defer r.close(p)
	appendValues(t, p, nil, "a")
	fsys.SetHook(func(op vfs.Op) error {
		if strings.Contains(op.Name, "snapshots") {
			return errors.New("broken")
		}
		return nil
	})
	if err := p.Maintain(time.Now()); err == nil {
		t.Error("without a snapshot it says nothing")
	}
	fsys.SetHook(nil)
}

// TestCloseLeavesASnapshot, so that the next start reads no log.
func TestCloseLeavesASnapshot(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	p := r.open()
	appendValues(t, p, nil, "a")
	last, err := p.log.LastIndex()
	if err != nil {
		t.Fatal(err)
	}
	r.close(p)
	p = r.open()
	defer r.close(p)
	if index, _, ok := p.snaps.Newest(); !ok || index < last {
		t.Errorf("the newest snapshot is of entry %d, the log ended with %d", index, last)
	}
}

// TestNobodyWaitsForAClosingPartition: who comes after those who wait were woken is not woken any more.
func TestNobodyWaitsForAClosingPartition(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	p := r.open()
	defer r.close(p)
	p.life.become(closing)
	select {
	case <-p.Advanced(0):
	default:
		t.Error("a reader waits for records of a partition that is closing")
	}
}

// TestOffsetForTimeDespiteClaims: earlier versions stored the max timestamp that a producer claimed.
func TestOffsetForTimeDespiteClaims(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	p := r.open()
	defer r.close(p)
	at := func(ms int64, claim int64) []byte {
		b := recordtest.Build(t, record.BuilderOptions{}, recordtest.At(ms, recordtest.Values("x"))...)
		binary.BigEndian.PutUint64(b[recordtest.AtMaxTimestamp:], uint64(claim))
		return recordtest.Seal(b)
	}
	if _, err := p.Append(t.Context(), Append{Data: slices.Concat(at(5, 1000), at(7, 7), at(900, 900))}); err != nil {
		t.Fatal(err)
	}
	for ms, want := range map[int64]int64{6: 1, 7: 1, 8: 2, 900: 2, 901: 3} {
		if got, err := p.OffsetForTime(t.Context(), time.UnixMilli(ms)); got != want || err != nil {
			t.Errorf("from %d ms on: offset %d, %v; want %d", ms, got, err, want)
		}
	}
}

// TestRestoredRecordsAreNotCommitted: a snapshot may know records that this log has not, all of them too.
func TestRestoredRecordsAreNotCommitted(t *testing.T) {
	var snapshot bytes.Buffer
	s := newState()
	s.next = 5
	snapshot.Write(s.encode())
	for _, committed := range []int64{0, 3} {
		r := newRig(t, vfs.NewMem())
		p := r.open()
		if err := p.machine.Restore(bytes.NewReader(snapshot.Bytes()), committed); err != nil {
			t.Fatal(err)
		}
		if got := p.Bounds().HighWatermark; got != committed {
			t.Errorf("readers see up to %d, committed is what is before %d", got, committed)
		}
		r.close(p)
	}
}

// TestSequencesAfterPendingOnes: what is remembered decides how far back a repetition is known, but not that of an
// older epoch.
func TestSequencesAfterPendingOnes(t *testing.T) {
	known := &producer{epoch: 1}
	for first := int32(0); first < 70; first += 10 { // from 20 on is remembered
		known.append(sequenced{epoch: 1, first: first, last: first + 9}, int64(first), 0)
	}
	same, newer := sequenced{epoch: 1, first: 70, last: 79}, sequenced{epoch: 2, first: 0, last: 2}
	for name, c := range map[string]struct {
		pending, next sequenced
		want          sequenceVerdict
		expected      int32
	}{
		"next":                 {same, sequenced{epoch: 1, first: 80, last: 81}, admit, 80},
		"gap":                  {same, sequenced{epoch: 1, first: 81, last: 81}, refuseGap, 80},
		"remembered":           {same, sequenced{epoch: 1, first: 20, last: 29}, refuseOverlap, 80},
		"forgotten":            {same, sequenced{epoch: 1, first: 0, last: 9}, refuseGap, 80},
		"older epoch":          {newer, sequenced{epoch: 1, first: 70, last: 70}, refuseStale, 3},
		"newer epoch":          {same, sequenced{epoch: 2}, admit, 0},
		"newer epoch with gap": {same, sequenced{epoch: 2, first: 80, last: 80}, refuseGap, 0},
		"gap in a newer epoch": {newer, sequenced{epoch: 2, first: 60, last: 61}, refuseGap, 3},
	} {
		if got, expected := checkAfter(known, []*pendingAppend{{seq: c.pending}}, c.next); got != c.want || expected != c.expected {
			t.Errorf("%s: verdict %d, %d expected; want %d, %d", name, got, expected, c.want, c.expected)
		}
	}
}

// TestJumpIsDoubtedForAShareOfIt in both directions.
func TestJumpIsDoubtedForAShareOfIt(t *testing.T) {
	hour := time.Hour.Milliseconds()
	for by, limit := range map[int64]int64{2 * hour: hour / 12, 48 * hour: 2 * hour, 5000 * hour: 24 * hour} {
		j := jump{by: by, at: 1000}
		if before, after := j.doubted(1000+limit-1), j.doubted(1000+limit); before != by || after != 0 {
			t.Errorf("a jump of %d h: %d ms are doubted before %d ms have passed, %d then", by/hour, before, limit, after)
		}
	}
	var j jump
	for _, step := range []struct{ by, want int64 }{
		{hour, 0}, {-hour, 0}, {10 * hour, 10 * hour}, {hour / 2, 10 * hour}, {-hour, 10 * hour}, // up to an hour is none
		{-4 * hour, 6 * hour}, {2 * hour, 8 * hour}, {-20 * hour, 0},
	} {
		if j.add(step.by, 5, 6); j.by != step.want {
			t.Errorf("after a step of %d h %d ms are doubted, want %d h", step.by/hour, j.by, step.want/hour)
		}
	}
}

// TestEntryMetaReadsBack at the bounds of its fields.
func TestEntryMetaReadsBack(t *testing.T) {
	longest := strings.Repeat("p", MaxPlanBytes)
	position := OffsetPosition(strings.Repeat("o", MaxOriginBytes), 0)
	position.Plan = longest
	if err := position.check(); err != nil {
		t.Error(err)
	}
	for name, m := range map[string]entryMeta{
		"nothing":       {trimTo: -1},
		"trim to 0":     {trimTo: 0},
		"position":      {trimTo: -1, positions: []Position{position}},
		"producer":      {trimTo: -1, producer: &producerPlan{id: 0, epoch: 0, plan: longest}},
		"without plan":  {trimTo: -1, producer: &producerPlan{id: 1, epoch: 1}},
		"empty origins": {trimTo: 5, ended: []string{"", "a", ""}},
	} {
		if got, err := decodeEntryMeta(m.encode()); err != nil || !reflect.DeepEqual(got, m) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestSharedProposalsAreClosed when they have enough: who joined first does not wait for ever more.
func TestSharedProposalsAreClosed(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	p := r.open()
	defer r.close(p)
	release := holdSlots(p)
	defer release()
	open := openProposal(t, p)
	small := batchOf(t, 0, nil, strings.Repeat("x", coalesceBelow-100))
	p.mu.Lock()
	for joined := 0; p.open == open && joined < 100; joined++ {
		p.joinLocked(&pendingAppend{}, small)
	}
	size := open.size
	p.mu.Unlock()
	if size < maxShared || size >= maxShared+len(small) {
		t.Errorf("%d bytes of requests of %d share an entry", size, len(small))
	}
	release()
	<-open.done
	if open.err != nil {
		t.Error(open.err)
	}
}

func TestSequencePosition(t *testing.T) {
	got := SequencePosition("o", batchOf(t, 0, &record.Producer{ID: 3, Epoch: 2, BaseSequence: 5}, "x", "y"))
	if want := (Position{Origin: "o", Kind: PositionSequence, Epoch: 2, Next: 7}); got != want {
		t.Errorf("%+v, want %+v", got, want)
	}
}
