package partition

import (
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// TestPositionsOfTheVersionBefore: an entry and a snapshot that a version without plans wrote are read as it
// meant them. On disk a position of a sequence is the last one that was written; in
// memory it is what comes next, also behind the largest sequence, after which 0 follows. The bytes were printed
// by that version.
func TestPositionsOfTheVersionBefore(t *testing.T) {
	const (
		entry = "01" + // version
			"01" + "1600" + "02" + "0300" + "0500000000000000" + "726f7574652f312f302f39" +
			"01" + "1700" + "02" + "0000" + "ffffff7f00000000" + "726f7574652f312f302f3130" +
			"01" + "1900" + "01" + "0000" + "2c00000000000000" + "64657269766174696f6e2f312f30"
		snapshot = "574d505301000000000000000000000000000000000000" + "68e5cf8b010000" + "00000000" + "03000000" +
			"0068e5cf8b010000" + "1900" + "01" + "0000" + "2c00000000000000" + "64657269766174696f6e2f312f30" +
			"0068e5cf8b010000" + "1700" + "02" + "0000" + "ffffff7f00000000" + "726f7574652f312f302f3130" +
			"0068e5cf8b010000" + "1600" + "02" + "0300" + "0500000000000000" + "726f7574652f312f302f39"
	)
	want := []Position{
		{Origin: "route/1/0/9", Kind: PositionSequence, Epoch: 3, Next: 6},
		{Origin: "route/1/0/10", Kind: PositionSequence, Next: math.MaxInt32 + 1},
		{Origin: "derivation/1/0", Kind: PositionOffset, Next: 44},
	}
	b, err := hex.DecodeString(entry)
	if err != nil {
		t.Fatal(err)
	}
	meta, err := decodeEntryMeta(b)
	if err != nil || !slices.Equal(meta.positions, want) {
		t.Errorf("the entry's positions are %+v, %v; want %+v", meta.positions, err, want)
	}
	if got := hex.EncodeToString(meta.encode()); got != entry {
		t.Errorf("the entry is written again as\n%s, it was\n%s", got, entry)
	}
	if b, err = hex.DecodeString(snapshot); err != nil {
		t.Fatal(err)
	}
	s, err := decodeState(b)
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range want {
		if got := s.positions[p.Origin]; got != p {
			t.Errorf("the snapshot's position is %+v, want %+v", got, p)
		}
	}
	again, err := decodeState(s.encode())
	if err != nil || !reflect.DeepEqual(again, s) {
		t.Errorf("the snapshot of this version is read as %+v, %v; want %+v", again, err, s)
	}
	// An entry that is replayed and a snapshot that is restored give the same positions.
	replayed := newState()
	if b, err = hex.DecodeString(entry); err != nil {
		t.Fatal(err)
	}
	if err := replayed.apply(nil, b, time.UnixMilli(1_700_000_000_000)); err != nil {
		t.Fatal(err)
	}
	if !reflect.DeepEqual(replayed.positions, s.positions) {
		t.Errorf("replayed %v, restored %v", slices.Sorted(maps.Keys(replayed.positions)), slices.Sorted(maps.Keys(s.positions)))
	}
}

// TestSequencesWrap: behind the largest sequence 0 follows. It is not covered by the position of the largest,
// which covers itself and what came before it.
func TestSequencesWrap(t *testing.T) {
	upTo := func(last int32) Position {
		return Position{Origin: "route/1/0/9", Kind: PositionSequence, Next: int64(last) + 1}
	}
	for _, tt := range []struct {
		last, saved int32
		reached     bool
	}{
		{math.MaxInt32, math.MaxInt32, true},
		{math.MaxInt32 - 1, math.MaxInt32, true},
		{0, math.MaxInt32, false},
		{1, math.MaxInt32, false},
		{math.MaxInt32, 0, true},
		{0, 0, true},
		{1, 0, false},
	} {
		saved, err := decodePosition(appendPosition(nil, upTo(tt.saved)))
		if err != nil {
			t.Fatal(err)
		}
		if got := upTo(tt.last).Reached(saved); got != tt.reached {
			t.Errorf("%d is covered by %d: %v, want %v", tt.last, tt.saved, got, tt.reached)
		}
	}
}

// TestOtherPlanAtTheSamePlace: a position may get another plan where it is, and none takes it back.
func TestOtherPlanAtTheSamePlace(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	p := r.open()
	save := func(next int64, plan string) bool {
		t.Helper()
		done, err := p.Append(t.Context(), Append{Positions: []Position{{Origin: "d", Kind: PositionOffset, Next: next, Plan: plan}}})
		if err != nil {
			t.Fatal(err)
		}
		return !done.Duplicate
	}
	wrote := []bool{save(5, "a"), save(5, "a"), save(5, "b"), save(4, "c"), save(5, "b")}
	if want := []bool{true, false, true, false, false}; !slices.Equal(wrote, want) {
		t.Errorf("written: %v, want %v", wrote, want)
	}
	r.close(p)
	p = r.open()
	defer r.close(p)
	if got, _, err := p.Position(t.Context(), "d"); err != nil || got.Next != 5 || got.Plan != "b" {
		t.Errorf("the position is %+v, %v; want 5 under b", got, err)
	}
}

// TestPositionsAreCheckedBeforeTheyAreWritten: an entry that cannot be read back would stop every replica.
func TestPositionsAreCheckedBeforeTheyAreWritten(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	p := r.open()
	longest := strings.Repeat("o", MaxOriginBytes)
	sound := OffsetPosition(longest, 5)
	sound.Plan = strings.Repeat("p", MaxPlanBytes)
	if _, err := p.Append(t.Context(), Append{Data: batchOf(t, 0, nil, "a"), Positions: []Position{sound}}); err != nil {
		t.Fatal(err)
	}
	planned := OffsetPosition("o", 5)
	planned.Plan = sound.Plan + "p"
	for name, position := range map[string]Position{
		"no origin":         OffsetPosition("", 5),
		"origin":            OffsetPosition(longest+"o", 5),
		"origin of 64 KiB":  OffsetPosition(strings.Repeat("o", 1<<16), 5),
		"plan":              planned,
		"kind 0":            {Origin: "o", Next: 5},
		"kind 3":            {Origin: "o", Kind: 3, Next: 5},
		"negative offset":   OffsetPosition("o", -1),
		"negative sequence": {Origin: "o", Kind: PositionSequence, Next: 0},
	} {
		_, err := p.Append(t.Context(), Append{Data: batchOf(t, 0, nil, "b"), Positions: []Position{OffsetPosition("q", 1), position}})
		if !errcode.Is(err, errcode.InvalidRequest) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if _, err := p.FixPlan(t.Context(), batchOf(t, 0, &record.Producer{ID: 1}, "b"), planned.Plan); !errcode.Is(err, errcode.InvalidRequest) {
		t.Errorf("a producer's plan: %v", err)
	}
	r.close(p)
	p = r.open()
	defer r.close(p)
	if got := strings.Join(values(t, p, 0), ","); got != "a" {
		t.Errorf("the records are %q", got)
	}
	if saved, ok, err := p.Position(t.Context(), longest); err != nil || !ok || saved != sound {
		t.Errorf("position %.20v, %v, %v", saved, ok, err)
	}
}

// TestUnknownPositionKindIsRefused: how its positions are ordered is not known.
func TestUnknownPositionKindIsRefused(t *testing.T) {
	for _, kind := range []PositionKind{0, 3, 255} {
		ext := entryMeta{trimTo: -1, positions: []Position{{Origin: "o", Kind: kind, Next: 5}}}.encode()
		if err := newState().apply(nil, ext, time.Now()); !errors.Is(err, ErrEntry) {
			t.Errorf("an entry with kind %d: %v", kind, err)
		}
		s := newState()
		s.positions["o"] = Position{Origin: "o", Kind: kind, Next: 5}
		if _, err := decodeState(s.encode()); !errors.Is(err, ErrState) {
			t.Errorf("a snapshot with kind %d: %v", kind, err)
		}
	}
}

// TestEndedOriginsAreForgotten: only those, by the leader, and on every replica.
func TestEndedOriginsAreForgotten(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	ended := map[string]bool{}
	r.ended = func(origin string) bool { return ended[origin] }
	p := r.open()
	all := []Position{
		OffsetPosition("derivation/1/0", 3), OffsetPosition("derivation/2/0", 4), {Origin: "route/1/0/9", Kind: PositionSequence, Next: 5},
	}
	if _, err := p.Append(t.Context(), Append{Data: batchOf(t, 0, nil, "a"), Positions: all}); err != nil {
		t.Fatal(err)
	}
	check := func(p *Partition, want ...Position) {
		t.Helper()
		p.machine.stateMu.RLock()
		defer p.machine.stateMu.RUnlock()
		got := p.machine.state.positions
		for _, position := range want {
			if got[position.Origin] != position {
				t.Errorf("position %+v, want %+v", got[position.Origin], position)
			}
		}
		if len(got) != len(want) {
			t.Errorf("%d positions are remembered, want %d", len(got), len(want))
		}
	}
	maintain := func() {
		t.Helper()
		if err := p.Maintain(time.Now()); err != nil {
			t.Fatal(err)
		}
	}
	maintain()
	check(p, all...)
	fed := OffsetPosition(fedOrigin, 0)
	ended["derivation/2/0"], ended["route/1/0/9"] = true, true
	maintain()
	check(p, all[0], fed)
	last, err := p.log.LastIndex()
	if err != nil {
		t.Fatal(err)
	}
	maintain()
	if again, err := p.log.LastIndex(); err != nil || again != last {
		t.Errorf("maintenance writes entry %d although there is nothing to forget (%v)", again, err)
	}
	r.close(p)
	p = r.open()
	defer r.close(p)
	check(p, all[0], fed)
	// An origin that has ended may begin again, as one that was slow to end does: it is forgotten again.
	if _, err := p.Append(t.Context(), Append{Positions: []Position{all[1]}}); err != nil {
		t.Fatal(err)
	}
	check(p, all[0], all[1], fed)
	maintain()
	check(p, all[0], fed)
	// However many they are.
	var many []Position
	for n := range maxEnded + 1 {
		many = append(many, Position{Origin: fmt.Sprint("many/", n), Kind: PositionSequence, Next: 1})
		ended[many[n].Origin] = true
	}
	if _, err := p.Append(t.Context(), Append{Positions: many}); err != nil {
		t.Fatal(err)
	}
	maintain()
	check(p, all[0], fed)
}

// TestFollowerForgetsNothingOfItsOwn: what its owner knows there may be older than what the leader's knows.
func TestFollowerForgetsNothingOfItsOwn(t *testing.T) {
	rs := startReplicas(t, replicatest.Patient, nil)
	a, b := rs.lead("a"), rs.all["b"]
	replicatest.Await(t, "the position is written", func() bool {
		_, err := a.Append(t.Context(), Append{Data: batchOf(t, 0, nil, "a"), Positions: []Position{OffsetPosition("o", 3)}})
		return err == nil || rs.lead("a") != a // on a slow machine it may lose its leadership
	})
	rs.caughtUp(b, a)
	ended := func(string) bool { return true }
	b.ended = ended
	if err := b.Maintain(time.Now()); err != nil {
		t.Fatal(err)
	}
	known := func(p *Partition) bool {
		p.machine.stateMu.RLock()
		defer p.machine.stateMu.RUnlock()
		_, ok := p.machine.state.positions["o"]
		return ok
	}
	if !known(a) || !known(b) {
		t.Error("a follower forgot a position")
	}
	a.ended = ended
	replicatest.Await(t, "the leader has forgotten", func() bool { return rs.lead("a").Maintain(time.Now()) == nil && !known(a) })
	replicatest.Await(t, "the follower has forgotten", func() bool { return !known(b) })
}
