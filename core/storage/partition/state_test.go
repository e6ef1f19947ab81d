package partition

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
)

func batchOf(t testing.TB, base int64, p *record.Producer, values ...string) record.Batch {
	t.Helper()
	b := recordtest.Build(t, record.BuilderOptions{Producer: p}, recordtest.Values(values...)...)
	b.SetBaseOffset(base)
	return b
}

func exampleState(t testing.TB) *state {
	t.Helper()
	s := newState()
	at := time.UnixMilli(1_700_000_000_000)
	apply := func(data, ext []byte) {
		if err := s.apply(data, ext, at); err != nil {
			t.Fatal(err)
		}
	}
	apply(batchOf(t, 0, nil, "a", "b"), nil)
	apply(batchOf(t, 2, &record.Producer{ID: 9, Epoch: 1}, "c"), nil)
	apply(batchOf(t, 3, &record.Producer{ID: 9, Epoch: 1, BaseSequence: 1}, "d"),
		entryMeta{positions: []Position{{Origin: "derivation/1/0", Kind: PositionOffset, Next: 44}}, trimTo: -1}.encode())
	apply(nil, entryMeta{trimTo: 2}.encode())
	apply(nil, entryMeta{trimTo: -1, positions: []Position{{Origin: "d", Kind: PositionOffset, Next: 7, Plan: "AB"}}}.encode())
	apply(nil, entryMeta{trimTo: -1, producer: &producerPlan{id: 9, epoch: 1, plan: "CDE"}}.encode())
	return s
}

func TestStateRoundTrip(t *testing.T) {
	want := exampleState(t)
	if want.next != 4 || want.logStart != 2 {
		t.Fatalf("next %d, log start %d; want 4 and 2", want.next, want.logStart)
	}
	got, err := decodeState(want.encode())
	if err != nil {
		t.Fatal(err)
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("decoded state differs:\n got %+v\nwant %+v", got, want)
	}
}

// TestStateGolden reads the bytes of version 3, which were checked against the byte table.
func TestStateGolden(t *testing.T) {
	const golden = "574d505303000400000000000000020000000000000000" + // magic, version, next, logStart
		"68e5cf8b010000" + "0068e5cf8b010000" + "0000000000000000" + "0000000000000000" + // lastMs, passed, no jump
		"01000000" + "0900000000000000" + "0100" + "0068e5cf8b010000" + "02" + // one producer, 2 batches
		"00000000" + "00000000" + "0200000000000000" +
		"01000000" + "01000000" + "0300000000000000" + "0300" + "434445" + // the last is its plan
		"02000000" + "0000000000000000" + "0c00" + "01" + "0000" + "0700000000000000" + "64" + "0200" + "4142" +
		"0000000000000000" + "1900" + "01" + "0000" + "2c00000000000000" + "64657269766174696f6e2f312f30" + "0000"
	want := exampleState(t)
	want.othersEnd = want.next // that version did not know it
	wantStored(t, golden, want)
}

func wantStored(t *testing.T, golden string, want *state) {
	t.Helper()
	stored, err := hex.DecodeString(golden)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := decodeState(stored); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("read as %+v, %v; want %+v", got, err, want)
	}
}

// TestStateOfEarlierVersions reads what they wrote: version 2 knew no more of the clock than the append time of the
// newest entry, and version 1 no plans besides.
func TestStateOfEarlierVersions(t *testing.T) {
	want := exampleState(t)
	want.jump = jump{}
	v2 := want.encode()
	const emptyParts = 4 + 4 + 8 + 4 + 4 // of versions 4 and 5
	v2 = append(v2[:30:30], v2[54:len(v2)-emptyParts]...)
	v2[4] = 2
	if got, err := decodeState(v2); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("version 2: %+v, %v", got, err)
	}
	for _, version := range []byte{0, stateVersion + 1} {
		v2[4] = version
		if _, err := decodeState(v2); !errors.Is(err, ErrState) {
			t.Errorf("version %d: %v", version, err)
		}
	}
}

// TestStateIsTheSameFromAnySnapshot: a replica that began with a snapshot of any moment has what one has that
// applied every entry, and neither remembers what has been silent for long.
func TestStateIsTheSameFromAnySnapshot(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		all, some := newState(), newState()
		at := time.UnixMilli(1_700_000_000_000)
		origins := map[string]bool{}
		for range rapid.SampledFrom([]int{1, 10, 100, 200}).Draw(rt, "entries") {
			at = at.Add(rapid.SampledFrom([]time.Duration{-time.Hour, 0, time.Minute, 50 * time.Minute, 3 * time.Hour}).Draw(rt, "time"))
			id := rapid.Int64Range(0, 9).Draw(rt, "id")
			meta := entryMeta{trimTo: -1}
			var data []byte
			switch rapid.IntRange(0, 4).Draw(rt, "kind") {
			case 0, 1:
				data = batchOf(t, all.next, &record.Producer{ID: id, BaseSequence: all.producers[id].expected()}, "x")
			case 2:
				meta.positions = []Position{{Origin: fmt.Sprint("r", id), Kind: PositionSequence, Next: 1}}
				origins[meta.positions[0].Origin] = true
			case 3:
				meta.positions = []Position{{Origin: fmt.Sprint("d", id), Kind: PositionOffset, Next: 1}}
				origins[meta.positions[0].Origin] = true
			case 4:
				meta.producer = &producerPlan{id: id, plan: strings.Repeat("p", int(id))}
			}
			for _, s := range []*state{all, some} {
				if err := s.apply(data, meta.encode(), at); err != nil {
					rt.Fatal(err)
				}
			}
			if rapid.IntRange(0, 3).Draw(rt, "snapshot") == 0 {
				var err error
				if some, err = decodeState(some.encode()); err != nil {
					rt.Fatal(err)
				}
			}
			if !reflect.DeepEqual(some, all) {
				rt.Fatalf("states differ:\n%+v\n%+v", some, all)
			}
			checkNothingExpired(rt, all)
			for origin := range origins { // none has ended
				if _, ok := all.positions[origin]; !ok {
					rt.Fatalf("the position of %s is forgotten", origin)
				}
			}
		}
	})
}

func checkNothingExpired(t *rapid.T, s *state) {
	oldest := s.passed - (producerExpiry + countedGap).Milliseconds()
	plans := 0
	for id, p := range s.producers {
		if plans += len(p.planned()); p.lastMs < oldest {
			t.Fatalf("producer %d is remembered", id)
		}
	}
	if plans != s.planBytes {
		t.Fatalf("%d bytes of plans are counted, there are %d", s.planBytes, plans)
	}
}

// TestStateClipsTheLogStart: it never lies behind the records, and never moves back.
func TestStateClipsTheLogStart(t *testing.T) {
	s := newState()
	at := time.UnixMilli(1_700_000_000_000)
	for _, c := range []struct{ to, want int64 }{{1, 1}, {0, 1}, {3, 3}, {99, 3}, {2, 3}} {
		var data []byte
		if s.next == 0 {
			data = batchOf(t, 0, nil, "a", "b", "c")
		}
		if err := s.apply(data, entryMeta{trimTo: c.to}.encode(), at); err != nil || s.logStart != c.want {
			t.Errorf("trimmed to %d of 3 the log begins at %d, %v; want %d", c.to, s.logStart, err, c.want)
		}
	}
}

func TestStateBoundsProducers(t *testing.T) {
	s := newState()
	for id := range int64(maxProducers + 1) {
		s.passed = id
		s.applyProducer(batchOf(t, id, &record.Producer{ID: id}, "x"))
	}
	if n := len(s.producers); n > maxProducers {
		t.Errorf("%d producers are remembered, the bound is %d", n, maxProducers)
	}
	if s.producers[0] != nil || s.producers[maxProducers] == nil {
		t.Error("not the oldest producers were forgotten")
	}
}

// Keys of requests are as many as there are requests: they make room for each other alone.
func TestStateBoundsKeysApart(t *testing.T) {
	s := newState()
	s.applyProducer(batchOf(t, 0, &record.Producer{ID: 5}, "x"))
	for i := range int64(maxProducers + 1) {
		s.passed = i + 1
		s.applyProducer(batchOf(t, i, &record.Producer{ID: FirstKeyID + i}, "x"))
	}
	if s.producers[5] == nil || s.producers[FirstKeyID] != nil || s.producers[FirstKeyID+maxProducers] == nil {
		t.Error("not the oldest key was forgotten")
	}
	if s.keys != len(s.producers)-1 || s.keys > maxProducers {
		t.Errorf("%d keys are counted among %d producers, the bound is %d", s.keys, len(s.producers), maxProducers)
	}
}

func TestStateBoundsPlans(t *testing.T) {
	s := newState()
	plan := strings.Repeat("p", MaxPlanBytes)
	for id := range int64(maxPlansBytes/MaxPlanBytes + 1) {
		s.passed = id
		s.applyPlan(producerPlan{id: id, plan: plan})
		s.applyPlan(producerPlan{id: id, plan: plan}) // again: it counts once
	}
	total := 0
	for _, p := range s.producers {
		total += len(p.planned())
	}
	if total > maxPlansBytes || s.planBytes != total {
		t.Errorf("plans take %d bytes, %d were counted; the bound is %d", total, s.planBytes, maxPlansBytes)
	}
	if s.producers[0] != nil || s.producers[maxPlansBytes/MaxPlanBytes] == nil {
		t.Error("not the oldest producers were forgotten")
	}
	restored, err := decodeState(s.encode())
	if err != nil {
		t.Fatal(err)
	}
	if restored.planBytes != total {
		t.Errorf("after a restart %d bytes of plans are counted, there are %d", restored.planBytes, total)
	}
}

func FuzzDecodeState(f *testing.F) {
	f.Add(transactionalState().encode())
	f.Add(exampleState(f).encode())
	f.Add([]byte("WMPS"))
	f.Fuzz(func(t *testing.T, b []byte) {
		s, err := decodeState(b)
		if err != nil {
			return
		}
		again, err := decodeState(s.encode())
		if err != nil {
			t.Fatalf("own encoding is refused: %v", err)
		}
		if !bytes.Equal(again.encode(), s.encode()) {
			t.Error("encoding is not canonical")
		}
	})
}

func FuzzDecodeEntryMeta(f *testing.F) {
	f.Add(entryMeta{positions: []Position{{Origin: "a", Kind: PositionOffset, Next: 1}}, trimTo: 7}.encode())
	f.Add([]byte{1, 2, 8, 0})
	f.Add([]byte("\x01\x02\x08\x000000000\xfc")) // trims to a negative offset
	f.Fuzz(func(t *testing.T, b []byte) {
		m, err := decodeEntryMeta(b)
		if err != nil {
			return
		}
		if again, err := decodeEntryMeta(m.encode()); err != nil || fmt.Sprint(again) != fmt.Sprint(m) {
			t.Errorf("round trip of %x: %+v, %v; want %+v", b, again, err, m)
		}
	})
}
